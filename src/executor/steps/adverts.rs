//! Owns the capture of VRRP adverts during a drill, on a host that does not fail. They show what
//! keepalived told its peers, beside what clients noticed.

use rmqtop_commands::Read;
use rmqtop_connections::Operate;
use rmqtop_model::{Advert, MayProbe, Moment};
use rmqtop_runbooks::{Capture, Noticed};
use std::sync::Arc;
use tokio::sync::mpsc::{Sender, UnboundedSender};

/// Reports every advert of the drill's virtual router. Drops `begun` at the first one, or if the host has
/// no tcpdump.
pub(super) async fn capture(
    capture: Capture,
    may_probe: MayProbe,
    link: Arc<dyn Operate>,
    clock: fn() -> Moment,
    news: UnboundedSender<(Moment, Noticed)>,
    begun: Sender<()>,
) {
    let mut begun = Some(begun);
    let Ok(mut lines) = link.lines(&Read::WatchAdverts(may_probe)).await else {
        return;
    };
    while let Some(Ok(line)) = lines.recv().await {
        let ours =
            Advert::parse(&line).filter(|it| capture.router_id.is_none_or(|id| id == it.router_id));
        let Some(Advert {
            from: address,
            priority,
            ..
        }) = ours
        else {
            continue;
        };
        drop(begun.take());
        let known = capture.senders.iter().find(|(it, _)| *it == address);
        let from = known.map_or_else(|| address.to_string(), |(_, host)| host.to_string());
        news.send((clock(), Noticed::Advert { from, priority }))
            .ok();
    }
}
