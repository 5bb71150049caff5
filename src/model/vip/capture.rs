//! Owns the capture of VRRP adverts on a host, and the parser of tcpdump's lines.

use crate::collections::Ordered;
use crate::readings::source::Payload;
use crate::readings::spec::Script;
use rmqtop_scripts::read::ADVERTS;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// It is not in the table of sources, whose scripts anybody may run.
pub const SCRIPT: Script = Script {
    text: ADVERTS,
    read: |text| read(text).map(Payload::Adverts),
};

/// One advert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Advert {
    /// Its sender.
    pub from: IpAddr,
    /// The virtual router.
    pub router_id: u8,
    /// The sender's effective priority; 0 when it gives the VIP up.
    pub priority: u8,
}

impl Advert {
    /// Parses a line of tcpdump.
    pub fn parse(line: &str) -> Option<Self> {
        let (before, after) = line.split_once(" > ")?;
        let number = |key: &str| after.split_once(key)?.1.split(',').next()?.parse().ok();
        Some(Self {
            from: before.rsplit(' ').next()?.parse().ok()?,
            router_id: number(", vrid ")?,
            priority: number(", prio ")?,
        })
    }
}

/// The latest advert of each sender and router; `None` if the output has no end.
fn read(text: &str) -> Option<Vec<Advert>> {
    let mut latest: Vec<Advert> = Vec::new();
    for advert in text
        .trim_end()
        .strip_suffix("end")?
        .lines()
        .filter_map(Advert::parse)
    {
        latest.retain(|it| (it.from, it.router_id) != (advert.from, advert.router_id));
        latest.push(advert);
    }
    latest.order_by_key(|it| (it.from, it.router_id));
    Some(latest)
}

#[cfg(test)]
mod tests {
    use super::{Advert, read};

    #[test]
    fn the_latest_advert_of_a_sender_counts() {
        let line = |priority| {
            format!(
                "eth0  In  IP 192.168.0.12 > 192.168.0.14: VRRPv2, Advertisement, vrid 51, \
                 prio {priority}, authtype simple, intvl 1s, length 20\n"
            )
        };
        let text = format!(
            "{}{}IP 10.0.0.1 > 10.0.0.2: ip-proto-112 8\n",
            line(110),
            line(0)
        );
        let last = Advert {
            from: "192.168.0.12".parse().unwrap(),
            router_id: 51,
            priority: 0,
        };
        assert_eq!(read(&format!("{text}end\n")), Some(vec![last]));
        assert_eq!(read(&text), None);
    }
}
