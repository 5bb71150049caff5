//! Owns the configuration files of a simulated host. They match the article until a run edits them.

use super::{ADDRESSES, BACKEND, FRONTS, Host, VIP};
use rmqtop_commands::FileVerb;
use rmqtop_model::{DataPath, Stamp};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

/// The path of haproxy.cfg.
pub const HAPROXY: &str = "/etc/haproxy/haproxy.cfg";
/// The path of keepalived.conf.
pub const KEEPALIVED: &str = "/etc/keepalived/keepalived.conf";
/// The path of rmqtop's rsyslog rules.
pub const RSYSLOG: &str = "/etc/rsyslog.d/20-rmqtop.conf";
/// The path of rmqtop's logrotate rule.
pub const LOGROTATE: &str = "/etc/logrotate.d/rmqtop";

/// A file and its backups.
#[derive(Debug, Clone, Default)]
pub struct ConfigFile {
    /// Its lines.
    pub lines: Vec<String>,
    kept: BTreeMap<Stamp, Vec<String>>,
}

impl Host {
    /// The file at this path.
    pub(super) fn file(&mut self, path: &DataPath) -> Option<&mut ConfigFile> {
        match path.as_str() {
            KEEPALIVED => Some(&mut self.keepalived.as_mut()?.config),
            RSYSLOG => Some(&mut self.rsyslog),
            LOGROTATE => Some(&mut self.logrotate),
            _ => Some(&mut self.haproxy_cfg),
        }
    }
}

impl ConfigFile {
    /// The initial haproxy.cfg.
    pub(super) fn of_haproxy() -> Self {
        let servers = (1..=ADDRESSES.len()).map(|at| {
            format!("    server mq-node{at} rabbit-node{at}:5672 check inter 700 rise 2 fall 3")
        });
        let text = format!(
            "global\n    stats socket /run/haproxy/admin.sock mode 660 level admin\n\n\
             defaults\n    mode tcp\n    retries 3\n    timeout connect 5s\n    timeout client 120s\n    timeout server 120s\n\n\
             listen {BACKEND}\n    bind :5671\n    balance roundrobin"
        );
        Self::new(text.lines().map(str::to_owned).chain(servers))
    }

    /// keepalived.conf for the host at this index, with this priority.
    pub(super) fn of_keepalived(at: usize, priority: u8) -> Self {
        let state = if at == 0 { "MASTER" } else { "BACKUP" };
        let own = ADDRESSES.get(at).copied().unwrap_or_default();
        let fronts = ADDRESSES.iter().take(FRONTS);
        let peers: Vec<&str> = fronts.copied().filter(|other| *other != own).collect();
        let peers = peers.join("\n        ");
        let text = format!(
            "global_defs {{\n    router_id rabbit-node{number}\n    script_user root\n    enable_script_security\n}}\n\
             vrrp_script chk_haproxy {{\n    script \"/etc/keepalived/haproxy_check.sh\"\n    interval 2\n    weight 20\n}}\n\
             vrrp_instance VI_1 {{\n    state {state}\n    interface eth0\n    virtual_router_id 51\n    priority {priority}\n    advert_int 1\n\
             \x20   unicast_src_ip {own}\n    unicast_peer {{\n        {peers}\n    }}\n    track_script {{\n        chk_haproxy\n    }}\n\
             \x20   virtual_ipaddress {{\n        {VIP}/32\n    }}\n}}",
            number = at + 1
        );
        Self::new(text.lines().map(str::to_owned))
    }

    fn new(lines: impl Iterator<Item = String>) -> Self {
        Self {
            lines: lines.collect(),
            kept: BTreeMap::new(),
        }
    }

    /// A stand-in for the file's digest.
    pub fn digest(&self) -> String {
        let words = (0..4_u8).map(|part| {
            let mut hasher = DefaultHasher::new();
            (&self.lines, part).hash(&mut hasher);
            format!("{:016x}", hasher.finish())
        });
        words.collect()
    }

    /// Applies the change as the script on a real host would.
    ///
    /// # Errors
    ///
    /// The script's error message if it refuses.
    pub(super) fn change(&mut self, stamp: &Stamp, verb: &FileVerb) -> Result<(), String> {
        let changed = || "the file was changed meanwhile\n".to_owned();
        match verb {
            FileVerb::Edit {
                kind: _,
                digest,
                at,
                drop,
                text,
            } => {
                if self.digest() != digest.as_str() {
                    return Err(changed());
                }
                let old = self.lines.clone();
                let (mut new, mut in_place) = (Vec::new(), text.iter().filter(|_| at.is_none()));
                for (number, line) in (1..).zip(&old) {
                    if Some(number) == *at {
                        new.extend_from_slice(text);
                    }
                    if drop.contains(&number) {
                        new.extend(in_place.next().cloned());
                    } else {
                        new.push(line.clone());
                    }
                }
                if *at > Some(old.len()) {
                    new.extend_from_slice(text);
                }
                self.lines = new;
                self.kept.insert(stamp.clone(), old);
            }
            FileVerb::Restore => {
                self.lines = self.kept.get(stamp).cloned().ok_or_else(changed)?;
            }
        }
        Ok(())
    }
}
