//! Owns the capture of VRRP adverts during a drill, on a host that does not fail. They show what
//! keepalived told its peers, beside what clients noticed.

use crate::executor::event::Noticed;
use crate::invocation::Read;
use crate::model::moment::Moment;
use crate::remote::Operate;
use crate::runbook::plan::Capture;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::sync::mpsc::{Sender, UnboundedSender};

/// Reports every advert of the drill's virtual router. Drops `begun` at the first one, or if the host has
/// no tcpdump.
pub(super) async fn capture(
    capture: Capture,
    link: Arc<dyn Operate>,
    clock: fn() -> Moment,
    news: UnboundedSender<(Moment, Noticed)>,
    begun: Sender<()>,
) {
    let mut begun = Some(begun);
    let Ok(mut lines) = link.lines(&Read::WatchAdverts).await else {
        return;
    };
    while let Some(Ok(line)) = lines.recv().await {
        let ours = advert(&line).filter(|(_, id, _)| capture.router_id.is_none_or(|it| it == *id));
        let Some((address, _, priority)) = ours else {
            continue;
        };
        drop(begun.take());
        let known = capture.senders.iter().find(|(it, _)| *it == address);
        let from = known.map_or_else(|| address.to_string(), |(_, host)| host.to_string());
        news.send((clock(), Noticed::Advert { from, priority }))
            .ok();
    }
}

/// The sender, virtual router id and priority in a line of tcpdump.
fn advert(line: &str) -> Option<(IpAddr, u8, u8)> {
    let (before, after) = line.split_once(" > ")?;
    let number = |key: &str| after.split_once(key)?.1.split(',').next()?.parse().ok();
    let from = before.rsplit(' ').next()?.parse().ok()?;
    Some((from, number(", vrid ")?, number(", prio ")?))
}

#[cfg(test)]
mod tests {
    use super::advert;

    #[test]
    fn an_advert_has_a_sender_a_router_and_a_priority() {
        let line = "eth0  In  IP 192.168.0.12 > 192.168.0.14: VRRPv2, Advertisement, vrid 51, \
            prio 0, authtype simple, intvl 1s, length 20";
        assert_eq!(advert(line), Some(("192.168.0.12".parse().unwrap(), 51, 0)));
        assert_eq!(advert("IP 10.0.0.1 > 10.0.0.2: ip-proto-112 8"), None);
    }
}
