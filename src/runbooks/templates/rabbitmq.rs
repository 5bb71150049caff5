//! Owns what a new broker gets beside its own rabbitmq.conf, as a file in `conf.d`, and the kernel
//! setting that this needs. A comment in each file gives the reason for each line.

use super::{Edit, Marks};
use std::net::SocketAddr;

/// The settings of one broker; each is left out where it is not wanted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Settings {
    /// The only address besides loopback at which it accepts AMQP.
    pub listener: Option<SocketAddr>,
    /// Whether the minority of a partition pauses (Mnesia).
    pub pauses_minority: bool,
    /// Whether it blocks publishers at 1 GB of free disk space instead of 50 MB.
    pub keeps_disk_reserve: bool,
}

/// The edit of our file in `conf.d`; `None` if there is nothing to write.
pub fn edit(lines: &[String], settings: Settings) -> Option<Edit> {
    let mut body = Vec::new();
    if let Some(at) = settings.listener {
        body.extend([
            "# Not on the VIP: clients that reach the broker there would bypass HAProxy."
                .to_owned(),
            format!("listeners.tcp.default = {}:{}", at.ip(), at.port()),
            format!("listeners.tcp.local = 127.0.0.1:{}", at.port()),
        ]);
    }
    if settings.pauses_minority {
        body.extend([
            "# By default both sides of a network partition keep running, and their data diverges."
                .to_owned(),
            "cluster_partition_handling = pause_minority".to_owned(),
        ]);
    }
    if settings.keeps_disk_reserve {
        body.extend([
            "# The default of 50 MB is used up between two checks of the disk.".to_owned(),
            "disk_free_limit.absolute = 1GB".to_owned(),
        ]);
    }
    ours(lines, body)
}

/// The edit of our file in `sysctl.d` for a broker that listens at `at`.
pub fn sysctl(lines: &[String], at: SocketAddr) -> Option<Edit> {
    let family = if at.is_ipv4() { "ipv4" } else { "ipv6" };
    let why = "# RabbitMQ listens on one address, and may start before the host has it.";
    ours(
        lines,
        vec![why.to_owned(), format!("net.{family}.ip_nonlocal_bind = 1")],
    )
}

fn ours(lines: &[String], body: Vec<String>) -> Option<Edit> {
    if body.is_empty() {
        return None;
    }
    let marks = Marks::of("this host");
    let drop = marks.range(lines).collect();
    Edit::of(lines, drop, marks.around("bootstrap", body))
}

#[cfg(test)]
mod tests {
    use super::{Settings, edit};
    use rmqtop_model::syntax::rabbitmq::read;

    #[test]
    fn settings_are_valid_and_written_once() {
        assert_eq!(edit(&[], Settings::default()), None);
        let settings = Settings {
            listener: "10.0.0.1:5672".parse().ok(),
            pauses_minority: true,
            keeps_disk_reserve: true,
        };
        let lines = edit(&[], settings).unwrap().text;
        let text = lines.join("\n");
        let config = read(&text);
        assert_eq!((config.settings.len(), config.refused.len()), (4, 0));
        assert_eq!(config.settings[0].value, "10.0.0.1:5672");
        assert_eq!(edit(&lines, settings), None);
    }
}
