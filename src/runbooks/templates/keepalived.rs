//! Owns the keepalived.conf lines of the VRRP instance that keeps a VIP on a healthy host, and of
//! the check that it tracks. Tested with keepalived 2.2.7, 2.3.3 and 2.3.4.

pub mod place;

use std::collections::BTreeSet;
use std::net::IpAddr;

/// The VRRP instance of a host that may hold the VIP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Instance {
    /// The cluster's name in the configuration.
    pub cluster: String,
    /// The name of the existing instance with the VIP, looked up in keepalived's whole
    /// configuration.
    pub known_as: Option<String>,
    /// Its interface.
    pub interface: String,
    /// Its virtual router id: the same on all hosts, and unique on the network.
    pub router_id: u8,
    /// The host with the highest priority takes the VIP first.
    pub priority: u8,
    /// The address from which it sends adverts.
    pub own: IpAddr,
    /// The hosts to which it sends them; empty for multicast.
    pub peers: Vec<IpAddr>,
    /// The VIPs.
    pub addresses: Vec<IpAddr>,
    /// The VRRP password as written in the file, if the file has one.
    pub password: Option<String>,
    /// How it checks the local HAProxy; `None` without HAProxy.
    pub check: Option<HaproxyCheck>,
}

/// How keepalived checks HAProxy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HaproxyCheck {
    /// HAProxy returns any HTTP response.
    Answers {
        /// A name or an address.
        host: String,
        /// Its port.
        port: u16,
    },
    /// The HAProxy process exists.
    Exists,
}

/// Keys that we always replace.
const OURS: [&str; 5] = ["state", "preempt", "nopreempt", "preempt_delay", "priority"];

impl Instance {
    /// The name for a new instance and for its check.
    fn word(&self) -> String {
        let fits = |c: char| c.is_ascii_alphanumeric() || c == '-';
        self.cluster
            .replace(|c: char| !fits(c), "_")
            .chars()
            .take(30)
            .collect()
    }

    /// The definition of the check. If `/bin` is a symlink, keepalived 2.3 considers programs in it
    /// insecure.
    fn script(&self) -> Vec<String> {
        let Some(check) = &self.check else {
            return Vec::new();
        };
        let (words, command) = match check {
            HaproxyCheck::Answers { host, port } => (
                "# Whether HAProxy answers anything at all. It may hang although its process is there.",
                format!(
                    "/usr/bin/bash -c 'exec 3<>/dev/tcp/{host}/{port} && echo HEAD / HTTP/1.0 >&3 && echo >&3 \
                     && read -t 2 -u 3 answer'"
                ),
            ),
            HaproxyCheck::Exists => (
                "# Whether HAProxy runs. Without a statistics page, a hanging HAProxy goes unnoticed.",
                "/usr/bin/pgrep -x haproxy".to_owned(),
            ),
        };
        let text = format!(
            "vrrp_script rmqtop_{} {{\n    {words}\n    script \"{command}\"\n    user root\n    interval 2\n    \
             # A restart of HAProxy takes less than two checks.\n    fall 2\n    rise 2\n}}",
            self.word()
        );
        text.lines().map(str::to_owned).collect()
    }

    /// The lines of its block, without the keys that somebody else has set there.
    fn settings(&self, theirs: &BTreeSet<&str>) -> Vec<String> {
        let mut lines = vec![
            "# When the other host is back the VIP stays here: to move it again would break every connection again."
                .to_owned(),
            "state BACKUP".to_owned(),
            "nopreempt".to_owned(),
            format!("priority {}", self.priority),
        ];
        let shared = [
            ("interface", self.interface.clone()),
            ("virtual_router_id", self.router_id.to_string()),
            ("advert_int", "1".to_owned()),
        ];
        let shared = shared.iter().filter(|(key, _)| !theirs.contains(key));
        lines.extend(shared.map(|(key, value)| format!("{key} {value}")));
        if !self.peers.is_empty() && !theirs.contains("unicast_peer") {
            lines.push(format!("unicast_src_ip {}", self.own));
            lines.extend(block("unicast_peer", &self.peers));
        }
        if let Some(password) = self
            .password
            .as_ref()
            .filter(|_| !theirs.contains("authentication"))
        {
            lines.extend([
                "authentication {".to_owned(),
                "    auth_type PASS".to_owned(),
                format!("    auth_pass {password}"),
                "}".to_owned(),
            ]);
        }
        if !theirs.contains("virtual_ipaddress") {
            // Adverts carry addresses of one family.
            let first = self.addresses.first().is_some_and(IpAddr::is_ipv4);
            let (same, other): (Vec<IpAddr>, Vec<IpAddr>) =
                self.addresses.iter().partition(|it| it.is_ipv4() == first);
            lines.extend(block("virtual_ipaddress", &same));
            if !other.is_empty() {
                lines.extend(block("virtual_ipaddress_excluded", &other));
            }
        }
        if self.check.is_some() {
            lines.extend([
                "track_script {".to_owned(),
                "    # It has no weight, so that a host whose HAProxy does not work gives the VIP up."
                    .to_owned(),
                format!("    rmqtop_{}", self.word()),
                "}".to_owned(),
            ]);
        }
        lines
    }
}

fn block(key: &str, addresses: &[IpAddr]) -> Vec<String> {
    let inner = addresses.iter().map(|address| format!("    {address}"));
    let lines = std::iter::once(format!("{key} {{")).chain(inner);
    lines.chain(["}".to_owned()]).collect()
}
