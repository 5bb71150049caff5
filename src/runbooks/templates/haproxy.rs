//! Owns the haproxy.cfg lines of the proxy through which clients reach the brokers. The settings
//! were taken from a working HAProxy pair; comments in the generated file explain the less obvious
//! ones.

pub mod place;
pub(crate) mod server;

/// The data from which the proxy is generated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proxy {
    /// The cluster's name in the configuration; several clusters may share a load balancer.
    pub cluster: String,
    /// The name of a new proxy, unless it is taken.
    pub name: String,
    /// The port for clients, if the configuration sets one.
    pub port: Option<u16>,
    /// Whether the load balancer is reached over IPv6 too.
    pub has_ipv6: bool,
    /// The certificate file for that port, if HAProxy terminates TLS.
    pub certificate: Option<String>,
    /// How HAProxy checks the health of a member.
    pub check: HealthCheck,
    /// The nodes, in order.
    pub members: Vec<BackendMember>,
    /// The statistics page to add.
    pub page: Option<Page>,
    /// The path of the runtime socket to add, unless the file has one.
    pub socket: Option<String>,
}

/// HAProxy's statistics over HTTP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    /// The address to bind; empty for all addresses.
    pub host: String,
    /// The port.
    pub port: u16,
    /// The path, including the leading slash.
    pub path: String,
    /// User and password as written in the file; `None` if the page needs no login.
    pub login: Option<String>,
}

/// How HAProxy checks the health of a member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HealthCheck {
    /// Queries the management API, without a login (`ready-to-serve-clients`, RabbitMQ 4.1.1 and
    /// later).
    Api {
        /// Its port.
        port: u16,
        /// Its path up to `/api/`.
        path: String,
    },
    /// Sends an AMQP protocol header and expects the broker's reply.
    Amqp,
}

/// A node of the cluster, as a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackendMember {
    /// The name of a new server.
    pub name: String,
    /// Its address.
    pub address: String,
    /// Its AMQP port.
    pub port: u16,
    /// Whether the node is not a member at the moment: a new server for it is `disabled`.
    pub is_out: bool,
    /// The names and addresses of its host.
    pub hosts: Vec<String>,
    /// The names of its servers on that load balancer, from HAProxy's statistics.
    pub known_as: Vec<String>,
}

impl BackendMember {
    /// The `server` line for a node that has none yet.
    pub(super) fn line(&self) -> String {
        let Self {
            name,
            address,
            port,
            ..
        } = self;
        format!("server {name} {address}:{port} check")
    }
}

impl Proxy {
    /// The `bind` line for clients.
    pub(super) fn bind(&self, port: u16) -> String {
        let place = self.everywhere(port);
        match &self.certificate {
            Some(certificate) => format!("bind {place} ssl crt {certificate}"),
            None => format!("bind {place}"),
        }
    }

    /// A port on all addresses. `:PORT` is IPv4 only, and `:::PORT` fails on a host without IPv6.
    fn everywhere(&self, port: u16) -> String {
        if self.has_ipv6 {
            format!(":::{port} v4v6")
        } else {
            format!(":{port}")
        }
    }

    /// The section of the statistics page.
    fn lines_of(&self, name: &str, page: &Page) -> Vec<String> {
        let place = match page.host.as_str() {
            "" => self.everywhere(page.port),
            host => format!("{host}:{}", page.port),
        };
        let text = PAGE.replace("NAME", name).replace("PLACE", &place);
        let text = text.replace("PATH", &page.path);
        let login = page.login.iter();
        let login = login.map(|login| format!("    stats auth {login}"));
        text.lines().map(str::to_owned).chain(login).collect()
    }

    /// The settings, without name, port and servers. `also` holds the parameters to keep from an
    /// existing `default-server`; `idle` names the sides, `client` and `server`, that get our timeout.
    pub(super) fn settings(&self, also: &str, idle: &[&str]) -> Vec<String> {
        let mut text = SETTINGS.to_owned();
        if !idle.is_empty() {
            text += "# Longer than two heartbeats; RabbitMQ asks for one every 60 s.\n";
        }
        text.extend(
            idle.iter()
                .map(|side| format!("timeout {side} {IDLE_MINUTES}m\n")),
        );
        let every = match &self.check {
            HealthCheck::Api { port, path } => {
                text += API_CHECK;
                text = text.replace("PATH", path);
                format!("port {port} inter 3s")
            }
            HealthCheck::Amqp => {
                text += AMQP_CHECK;
                "inter 30s fastinter 2s downinter 3s observe layer4 error-limit 1 on-error fastinter"
                    .to_owned()
            }
        };
        let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
        lines.extend([
            "# Clients of a member that is down connect again at once.".to_owned(),
            format!("default-server {every} fall 3 rise 2 on-marked-down shutdown-sessions{also}"),
        ]);
        lines
    }
}

/// The opening lines of a new file, modelled on the packaged examples.
pub fn global(socket: Option<&str>) -> Vec<String> {
    let text = GLOBAL.replace("SOCKET", socket.unwrap_or("/var/lib/haproxy/admin.sock"));
    text.lines().map(str::to_owned).collect()
}

/// An additional `global` section with a runtime socket. HAProxy reads any number of them.
fn socket_lines(path: &str) -> [String; 3] {
    [
        "# Over this socket rmqtop drains a server before its member stops.".to_owned(),
        "global".to_owned(),
        format!("    stats socket {path} mode 660 level admin"),
    ]
}

const GLOBAL: &str = "\
global
    log /dev/log local0
    chroot /var/lib/haproxy
    user haproxy
    group haproxy
    stats socket SOCKET mode 660 level admin

defaults
    log global

";

/// The statistics page, which `rmqtop` and keepalived query to see whether HAProxy works.
const PAGE: &str = "\
# What HAProxy counts. Nothing can be changed there.
listen NAME_statistics
    bind PLACE
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
    stats enable
    stats uri PATH
    stats show-legends
";

const SETTINGS: &str = "\
mode tcp
option tcplog
# Clients stay connected for days: a new one goes to the member that has the fewest.
balance leastconn
timeout connect 5s
# A client whose member does not answer is tried on another one, before the checks have noticed.
option redispatch 1
";

/// How long a connection may be idle.
const IDLE_MINUTES: u64 = 3;

const API_CHECK: &str = "\
# 503 while a member is in maintenance mode or not ready; needs no login.
option httpchk
http-check send meth GET uri PATHhealth/checks/ready-to-serve-clients
http-check expect status 200
";

/// RabbitMQ logs three lines per check (seen on 3.10.8). There is no `tcp-check connect` rule:
/// HAProxy connects implicitly with the server's options, which such a rule would override.
const AMQP_CHECK: &str = "\
# A port that accepts connections is no broker yet: it must speak AMQP. RabbitMQ logs each check as a
# lost client, so checks are rare; they speed up as soon as a client's connection fails.
option tcp-check
tcp-check send-binary 414d515000000901
tcp-check expect binary 000a000a
# Otherwise each check of a broker that hangs would wait for the whole interval.
timeout check 5s
";
