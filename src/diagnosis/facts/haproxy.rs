//! The facts about HAProxy, its servers and its health checks.

mod words;

pub(crate) use words::{Balancers, Maxconn, Rejection, SetAside};

use super::{Fact, facts};
use rmqtop_model::text::format::{age, rate};
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{
    ClientOrigin, GreetingFault, HeaderMismatch, HostName, NodeName, NodeState, Reach, ServerRow,
    Shares, Shown, SourceFailure, Subject, UnitState,
};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;
use words::quoting;

facts! { HaproxyFact;
    // H1: a load balancer is down.
    BalancerHostSilent { host: HostName } in Haproxy => ("the load balancer host {host} does not answer");
    HaproxyStarting { host: HostName } in Services => ("HAProxy on {host} is starting and accepts no clients yet");
    HaproxyRefuses { host: HostName } in Haproxy
        => ("HAProxy on {host} accepts no clients: its statistics page and its client port refuse connections");
    HaproxyStopped { host: HostName } in Services => ("HAProxy is down on {host}");
    /// Only its ports show it.
    HaproxyDown { host: HostName } in Haproxy => ("HAProxy is down on {host}");
    StatsRefused { host: HostName } in Haproxy => ("nothing listens on the stats endpoint of HAProxy on {host}; it may be down");
    HaproxyHung { host: HostName } in Haproxy => ("HAProxy hangs on {host}");
    DownWithVip { fact: Box<Fact> } in (fact.origin()) => ("{fact}, which holds the VIP");
    DownWithoutRelief { fact: Box<Fact> } in (fact.origin()) => ("{fact}, and no other load balancer is up");
    DownWithVipShut { fact: Box<Fact> } in (fact.origin()) => ("{fact}, and the VIP accepts no clients");
    /// `keeper` is systemd or the container engine.
    HaproxyUnit { keeper: &'static str, unit: UnitState } in Services => ("{keeper} says {}", unit.word());
    StatsFailure { failure: SourceFailure } in Haproxy => ("{failure}");
    HaproxyMute in Haproxy => ("it accepts connections, but does not answer");
    HungOrFull in Haproxy => ("it looks the same if {} is reached", Maxconn::Global);

    // H2: it has no backend for the brokers.
    BackendMissing { host: HostName, declared: Option<String> } in Haproxy
        => ("HAProxy on {host} has no backend {}", declared.as_deref().unwrap_or("with servers that match the nodes"));
    NoBackends in Haproxy => ("it has no backend at all");
    Backends { names: Vec<Shown> } in Haproxy => ("its backends: {}", and(names));
    UnknownBackend { backends: Vec<Shown> } in Haproxy
        => ("`backend` in rmqtop's configuration names none of HAProxy's backends ({}), or the one that it names is `disabled`",
            and(backends));
    BackendGuessed { backend: Shown } in Haproxy
        => ("{backend} is matched to the nodes only by server names; set `backend` in your configuration to be sure");

    // D4: it has no server left.
    BackendEmpty { host: HostName, backend: Shown, rejection: Rejection } in Haproxy
        => ("backend {backend} of HAProxy on {host} has no server: {rejection}");
    NoServerLeft { host: HostName, backend: Shown, rejection: Rejection } in Haproxy
        => ("HAProxy on {host} has no server left for {backend}: {rejection}");
    ServersLeftUnknown { host: HostName, backend: Shown } in Haproxy
        => ("whether HAProxy on {host} has a server left for {backend} is not known");
    ServerState { server: Box<ServerRow> } in Haproxy => ("{} is {}", server.name, words::kept_out(server));
    BackendFigures { status: Shown, active: Option<u64>, backup: Option<u64>, weight: Option<u64> } in Haproxy
        => ("{}", words::backend_figures(status, *active, *backup, *weight));
    StandbyHasServers { host: HostName } in Haproxy => ("HAProxy on {host} has servers");
    NoServerLines { backend: Shown } in Haproxy => ("`{backend}` in haproxy.cfg names no server");
    ServerNamesUnresolved { host: HostName } in Haproxy => ("no server name resolves on {host}: DNS or its resolver fails");
    AllWeightsZero in Haproxy => ("every server has weight 0");
    AllServersDisabled in Haproxy => ("every server is disabled, manually or by `disabled` in haproxy.cfg");
    AllServersDrained in Haproxy => ("somebody took every server out of rotation");
    AllAgentsDown in Haproxy => ("every server's agent says that it is down");
    BalancerCutOff { host: HostName, others: Vec<HostName> } in Haproxy
        => ("{host} cannot reach running brokers that {} reaches", and(others));

    // H3: it lets no new client through.
    FrontendClosed { host: HostName, frontend: Shown, status: Shown } in Haproxy
        => ("HAProxy on {host} accepts no clients at {frontend}: it is {status}");
    FrontendWithoutRoom { host: HostName, frontend: Shown } in Haproxy
        => ("HAProxy on {host} accepts no clients at {frontend}: its `maxconn` is 0");
    FrontendFull { host: HostName, frontend: Shown, sessions: Option<u64>, limit: Option<u64> } in Haproxy
        => ("HAProxy on {host} is full at {frontend}: {} of {} sessions; new clients wait",
            words::figure(*sessions), words::figure(*limit));
    FrontendUnknown { host: HostName, frontend: Shown, status: Shown } in Haproxy
        => ("whether HAProxy on {host} accepts clients at {frontend} is not known: it says {status}");
    HaproxyFull { host: HostName, backend: Shown, limit: u64 } in Haproxy
        => ("HAProxy on {host} is full: {limit} connections in total; new clients of {backend} wait");
    ServersFull { host: HostName, backend: Shown } in Haproxy => ("every server of {backend} is full on {host}: new clients wait");
    HttpExpected { host: HostName, backend: Shown } in Haproxy
        => ("HAProxy on {host} expects HTTP at {backend}: no AMQP client gets through");
    WrongBackendPort { host: HostName, port: u16 } in Haproxy => ("HAProxy on {host} sends AMQP clients to port {port}: none gets through");
    FrontendPaused in Haproxy => ("somebody paused it; `enable frontend` on the runtime socket opens it");
    HaproxyStopping in Haproxy => ("the process is stopping: every frontend is closed");
    FrontendShutDown in Haproxy => ("somebody shut it down (`shutdown frontend`); only a reload of HAProxy brings it back");
    MaxconnZero in Haproxy => ("somebody used `set maxconn frontend` on its socket; a reload of HAProxy undoes that");
    MaxconnReached { limit: Maxconn } in Haproxy => ("more clients than {limit} allows");
    HttpMode in Haproxy => ("its section of haproxy.cfg, or `defaults`, says `mode http`");
    OtherProtocol { entrance: u16, port: u16, protocol: Shown } in Haproxy
        => ("port {entrance} leads to {port}, where the brokers speak {protocol}");

    // H4 to H6: it serves, but under strain.
    ServerFlapping { server: Shown, downs: u64 } in HaproxyCounters
        => ("{server} is flapping: it went DOWN {downs} times in five minutes");
    ServerFailsChecks { server: Shown, failed: u64 } in HaproxyCounters
        => ("{server} is UP, but failed {failed} health checks in a minute");
    ServerOftenDown { server: Shown, total: u64 } in Haproxy => ("{server} may be flapping: it went DOWN {total} times");
    ServerLatelyDown { server: Shown } in Haproxy => ("{server} was out of rotation in the last five minutes");
    ServerHistory { host: HostName, server: Box<ServerRow>, lasted: Duration, downs: u64 } in Haproxy
        => ("{host}: {} for {}; DOWN {} since HAProxy started", server.state(), age(*lasted), count(*downs, "time"));
    /// `place` is a frontend or a server.
    NearlyFull { host: HostName, place: Shown, used: u64, limit: u64 } in Haproxy
        => ("HAProxy on {host} has {used} of at most {limit} connections at {place}");
    ClientsQueued { host: HostName, backend: Shown, queued: u64 } in Haproxy
        => ("HAProxy on {host} keeps {} waiting for a server of {backend}", count(*queued, "client"));
    ConnectErrors { host: HostName, target: Shown, per_second: f64 } in HaproxyCounters
        => ("HAProxy on {host} fails to connect to {target}: {}", rate(*per_second));
    ConnectRetries { host: HostName, target: Shown, per_second: f64 } in HaproxyCounters
        => ("HAProxy on {host} retries connections to {target}: {}", rate(*per_second));
    ClientsDenied { host: HostName, frontend: Shown, per_second: f64 } in HaproxyCounters
        => ("HAProxy on {host} denies clients at {frontend}: {}", rate(*per_second));
    LogsDropped { host: HostName, per_second: f64 } in HaproxyCounters
        => ("HAProxy on {host} drops log lines: {}", rate(*per_second));

    // H7: the PROXY protocol.
    HeaderStopsAll { mismatch: HeaderMismatch } in Haproxy => ("no client can connect: {mismatch}");
    HeaderStopsSome { mismatch: HeaderMismatch } in Haproxy => ("some clients cannot connect: {mismatch}");
    HeaderStopsFailover { hosts: Vec<HostName>, mismatch: HeaderMismatch } in Haproxy
        => ("clients would be refused after a failover to {}: {mismatch}", and(hosts));
    MismatchedServers { servers: Vec<(Shown, HostName)> } in ConfigFiles
        => ("{}", some(servers.iter().map(|(server, host)| format!("{server} on {host}"))));
    ProxyHeaderMismatch { mismatch: HeaderMismatch } in ConfigFiles => ("{}", match mismatch {
        HeaderMismatch::Missing => "rabbitmq.conf has `proxy_protocol = true`, but the `server` lines lack `send-proxy`",
        HeaderMismatch::Unexpected => "the `server` lines have `send-proxy`, but rabbitmq.conf lacks `proxy_protocol = true`",
    });

    // H8 to H10: the proxies for other protocols.
    SideProxyToStranger { proxies: Vec<Shown>, node: NodeName } in Haproxy
        => ("HAProxy sends clients of {} to {node}, which is not a member", and(proxies));
    SideProxyToAbsent { proxies: Vec<Shown>, node: NodeName, state: NodeState } in Haproxy
        => ("HAProxy sends clients of {} to {node}, which is {}", and(proxies), state.words());
    SideProxiesShut { host: HostName, proxies: Vec<Shown> } in Haproxy => ("HAProxy on {host} lets no client of {} through", and(proxies));
    OutOfSideProxies { node: NodeName, proxies: Vec<Shown> } in Haproxy => ("{node} runs, but gets no clients of {}", and(proxies));
    SideProxyReach { backend: Shown, reach: Reach } in Haproxy => ("{backend}: {reach}");
    SideServerState { host: HostName, backend: Shown, server: Box<ServerRow> } in Haproxy
        => ("{host}: {backend}/{} is {}", server.name, words::kept_out_or_failed(server));

    // H11: a server does not speak AMQP.
    ServerWithoutBroker { host: HostName, server: Shown } in ServerGreetings
        => ("HAProxy on {host} sends clients to {server}, where no broker answers");
    GreetingAnswered { addresses: Vec<Shown> } in ServerGreetings => ("a broker answers at {}", and(addresses));
    GreetingFailed { address: Shown, fault: GreetingFault } in ServerGreetings => ("an AMQP greeting of {address} fails: {}", match fault {
        GreetingFault::Refused(why) | GreetingFault::Silent(why) | GreetingFault::Untried(why) => why,
    });

    // D13 and D14: how clients are spread.
    MembersUnused { nodes: Vec<NodeName> } in Management => ("hardly any client uses {}", and(nodes));
    ConnectionShares { shares: Shares } in Management => ("connections: {}", shares.words());
    MovedClientsStay in Management
        => ("load balancers spread new connections only; those that moved while it was down stay where they are");
    Bypassing { clients: usize } in Connections => ("{} bypassing the load balancers", words::clients_are(*clients));
    BypassingAtVip { clients: usize, ports: Vec<u16>, vip: IpAddr } in Connections
        => ("{} bypassing HAProxy on {} of the VIP {vip}", words::clients_are(*clients), words::port_list(ports));
    BypassingUsers { connections: BTreeMap<Option<Shown>, u64> } in Connections => ("by user: {}", words::by_user(connections));
    BypassingMachines { machines: BTreeSet<ClientOrigin> } in Connections => ("connected from {}", some(machines));
    BrokerAnswersAtVip { ports: Vec<u16> } in Connections
        => ("the broker on the VIP's holder listens on all addresses, so it answers on {} itself", words::port_list(ports));

    // S4: a member has no server.
    BehindNoBalancer { node: NodeName } in Haproxy => ("{node} runs, but is not behind any load balancer");
    ServerMissing { node: NodeName, hosts: Vec<HostName> } in Haproxy
        => ("{node} runs, but HAProxy on {} has no server for it", and(hosts));
    ServerUnmatched { node: NodeName, hosts: Vec<HostName> } in Haproxy
        => ("{node} runs, but no server of HAProxy on {} could be matched to it", and(hosts));
    ServerElsewhere { hosts: Vec<HostName> } in Haproxy => ("{} has one", and(hosts));
    StrangeServers { host: HostName, servers: Vec<(Shown, Option<Shown>)> } in Haproxy => ("on {host}, {}", words::strangers(servers));

    // D1 to D3, S2 and S3: a server and its node.
    ServerDown { server: Subject, on: Balancers } in Haproxy => ("{} is DOWN on {on}", server.name());
    ServerDownNodeRuns { server: Subject, on: Balancers } in Haproxy => ("{} is DOWN on {on}, but the node runs", server.name());
    ServerDownPortsClosed { server: Subject, on: Balancers } in Haproxy
        => ("{} is DOWN on {on}: the node runs, but its ports are closed", server.name());
    ServerRising { server: Subject, on: Balancers } in Haproxy => ("{} is coming back up on {on}: its checks pass again", server.name());
    ServerNodeBack { server: Subject, on: Balancers, back: Duration } in Haproxy
        => ("{} is coming back up on {on}: the node was seen running again {} ago", server.name(), age(*back));
    ServerStillUp { server: Subject, hosts: Vec<HostName>, node: NodeName, state: NodeState } in Haproxy
        => ("{} gets new clients from {} although {node} is {}", server.name(), and(hosts), state.words());
    /// `users` still send it clients; there are `balancers` in all.
    ServerSetAside { server: Subject, out: Vec<SetAside>, users: Vec<HostName>, balancers: usize } in Haproxy
        => ("{}", words::set_aside(server, out, users, *balancers));
    ServerChecked { host: HostName, server: Box<ServerRow> } in Haproxy => ("{host}: {}", words::checked(server));
    ServerWithoutNode in Haproxy => ("no configured node is behind it");

    // Its health checks. `from` is the load balancer, `to` an address, and `said` what the check reports.
    Unchecked { hosts: Vec<HostName> } in Haproxy => ("HAProxy on {} does not check it (no `check`)", and(hosts));
    ChecksFailing { hosts: Vec<HostName> } in Haproxy
        => ("its checks on {} are failing, but have not reached the limit yet (`fall`)", and(hosts));
    CheckOnlyConnects { hosts: Vec<HostName> } in Haproxy
        => ("HAProxy on {} checks only that the port accepts connections, and it still does; or the next check is due", and(hosts));
    AddressesDiffer { one: (Shown, HostName), other: (Shown, HostName) } in Haproxy
        => ("the load balancers do not have the same configuration: {} on {}, {} on {}", one.0, one.1, other.0, other.1);
    AgentSaysDown { from: HostName } in Haproxy => ("its agent reported it as down to HAProxy on {from}");
    TracksDownServer { tracked: Shown } in Haproxy => ("it tracks {tracked}, which is DOWN there");
    CheckLoginRefused { said: Shown } in Haproxy => ("the management API refuses the login of HAProxy's health check{}", quoting(said));
    CheckPathMissing { said: Shown } in Haproxy
        => ("the management API does not have the path that HAProxy's health check asks for{}", quoting(said));
    CheckSaysUnhealthy { said: Shown } in Haproxy
        => ("the management API tells HAProxy's health check that the node is not healthy{}", quoting(said));
    CheckPortRefused { from: HostName, to: Shown } in Haproxy
        => ("HAProxy on {from} checks {to}, not the port of its clients, and is refused there");
    CheckHasNoRoute { from: HostName, to: Shown } in Haproxy => ("{from} has no route to {to}");
    CheckTimesOut { from: HostName, to: Shown } in Haproxy => ("{to} does not answer {from}");
    CheckHandshakeFails { from: HostName, to: Shown, said: Shown } in Haproxy
        => ("the TLS handshake from {from} with {to} fails{}", quoting(said));
    CheckGetsOtherAnswer { from: HostName, to: Shown, said: Shown } in Haproxy
        => ("{from} reaches {to}, but does not get the answer that haproxy.cfg expects{}", quoting(said));
    CheckSocketError { from: HostName, said: Shown } in Haproxy => ("the check from {from} ends in a socket error{}", quoting(said));
    CheckRefused { from: HostName, to: Shown } in Haproxy => ("{to} refuses connections from {from}");
    CheckRefusedHere { from: HostName, to: Shown, others: Vec<HostName> } in Haproxy
        => ("{to} refuses connections from {from}, but not from {}", and(others));
    AllPortsRefuse { from: HostName, to: Shown } in Haproxy => ("{to} refuses connections from {from}, and its management port does too");
    NoAmqpListener { node: NodeName } in Management => ("{node} has no listener for AMQP");
    WrongServerPort { port: u16, node: NodeName, listens: Vec<u16> } in Haproxy
        => ("haproxy.cfg sends clients to port {port}, and {node} accepts AMQP on {}", and(listens));
}
