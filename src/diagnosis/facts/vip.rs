//! The facts about keepalived and the VIP, and about the paths of clients as the canary and the certificates show them.

mod words;

pub(crate) use words::{CertificatePlace, ClientEndpoint};

use super::{Fact, facts};
use jiff::Timestamp;
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::{and, count};
use rmqtop_model::{
    Check, Daemon, HostName, Lapse, RoundTrip, ServiceName, Shown, SourceFailure, UnitState,
};
use std::net::IpAddr;
use std::time::Duration;
use words::{seen_by, tried_by};

facts! { VipFact;
    // D6, D18, V1 and V2: who holds it.
    NoHolder { address: IpAddr } in Vip => ("no host holds the VIP {address}: clients cannot connect");
    StrangeHolder { address: IpAddr } in Vip => ("no configured host holds the VIP {address}, yet something serves clients there");
    SeveralHolders { holders: Vec<HostName>, address: IpAddr } in Vip => ("{} hold the VIP {address} at the same time", and(holders));
    NoStandby { holders: Vec<HostName>, address: IpAddr } in Keepalived => ("{} holds the VIP {address} without a standby", and(holders));
    WrongHolder { holders: Vec<HostName>, address: IpAddr } in Vip => ("{} holds the VIP {address}, but another host should", and(holders));
    /// A line of `VipView::evidence`, which the model words.
    VerdictGround { ground: String } in Vip => ("{ground}");

    // Why it has moved.
    HolderStopped { host: HostName } in Keepalived => ("keepalived stopped on {host}");
    HolderLostHaproxy { host: HostName, unit: Option<UnitState> } in Services => ("HAProxy {} on {host}", match unit {
        Some(UnitState::Failed) => "failed",
        Some(UnitState::Inactive | UnitState::Deactivating) => "stopped",
        Some(_) | None => "is down",
    });
    /// `logged` is from `fault` of keepalived's log, which the model words.
    HolderInFault { host: HostName, logged: String } in Keepalived => ("{host} is in FAULT{logged}");
    HolderFailedCheck { host: HostName, check: Shown } in Keepalived => ("the check {check} failed on {host}");
    HigherPriority { host: HostName, own: i32, other: i32 } in Keepalived => ("{host} has the higher priority: {own} against {other}");

    // V3: that is not known.
    HolderUnknown { address: IpAddr } in Vip => ("which host holds the VIP {address} is not known");
    StandbyUnknown { holders: Vec<HostName>, address: IpAddr } in Vip
        => ("{} holds the VIP {address}; whether another could take it over is not known", and(holders));
    SecondHolderUnknown { holders: Vec<HostName>, address: IpAddr } in Vip
        => ("{} holds the VIP {address}; whether another host holds it too is not known", and(holders));
    UnknownButServing { fact: Box<Fact> } in (fact.origin()) => ("{fact}; it serves clients");
    UnknownButOpen { fact: Box<Fact> } in (fact.origin()) => ("{fact}; it accepts connections");
    UnknownAndSilent { address: IpAddr, fact: Box<Fact> } in Canary => ("nothing answers at the VIP {address}, and {fact}");
    UnknownAndShut { address: IpAddr } in Haproxy => ("the VIP {address} accepts no clients; its holder is not known");
    HeldButShut { holders: Vec<HostName>, address: IpAddr } in Haproxy
        => ("{} holds the VIP {address}, which accepts no clients", and(holders));
    VipHandshake in Canary => ("an AMQP handshake through it succeeds");
    VipHandshakeFails { failure: SourceFailure } in Canary => ("an AMQP handshake through it fails: {failure}");
    Sessions { host: HostName, sessions: u64 } in Haproxy => ("HAProxy on {host} has {}", count(*sessions, "session"));

    // Why it is where it is.
    NoInstance { address: IpAddr } in Keepalived => ("no VRRP instance of any host has {address}");
    NoKeepalivedFile { hosts: Vec<HostName> } in Keepalived => ("there is no keepalived.conf on {}", and(hosts));
    KeepalivedStopped { hosts: Vec<HostName> } in Keepalived => ("keepalived is stopped on {}", and(hosts));
    KeepalivedFollowedHaproxy { host: HostName, after: Duration } in Services
        => ("HAProxy exited on {host}, and keepalived stopped {:.1} s later", after.as_secs_f64());
    KeepalivedFrozen { host: HostName } in Keepalived => ("{}", Daemon::Frozen.on(host));
    KeepalivedMissing { host: HostName } in Keepalived
        => ("keepalived on {host} is not installed, or its service has another name (set services.keepalived)");
    KeepalivedContainerMissing { host: HostName, name: ServiceName } in Keepalived
        => ("the container {name} on {host} has another name (set container.keepalived), or was removed");
    /// `Model::outlook` words the obstacle.
    CannotTakeOver { obstacle: String } in Keepalived => ("{obstacle}");
    MasterWithoutAddress { host: HostName, instance: Shown, interface: Shown } in Keepalived
        => ("{instance} is MASTER on {host} without the address: someone removed it from {interface}");
    AddressWithoutKeepalived { host: HostName, daemon: Daemon } in Keepalived
        => ("{host} has the address although keepalived is {} there: it was added by hand, or left behind", daemon.word());
    AddressWithoutInstance { host: HostName } in Keepalived
        => ("{host} has the address although no VRRP instance there has it: it was added by hand");
    AddressOnStandby { host: HostName, state: Shown } in Keepalived
        => ("{host} has the address although keepalived is {state} there: it was added by hand");
    UndeclaredHolder { host: HostName } in Configuration => ("{host} has the address, although your configuration has no keepalived there");
    NoOtherKeepalived in Configuration => ("your configuration declares keepalived on no other host");
    RouterIdsDiffer { ids: Vec<u8> } in Keepalived => ("virtual_router_id differs: {}", and(ids));
    UnicastAndMulticast in Keepalived => ("one host sends to unicast_peer, the other to multicast");
    PeerNotNamed { host: HostName, peer: HostName } in Keepalived => ("unicast_peer on {host} does not name {peer}");
    AdvertsRejected { host: HostName, line: Shown } in Keepalived => ("keepalived on {host} rejects the other's adverts: {line}");
    AdvertsLost { from: HostName, to: HostName } in Adverts => ("the adverts of {from} do not reach {to}");
    AdvertsUnheard { from: HostName, to: HostName } in Adverts
        => ("the adverts of {from} arrive at the network interface of {to}; its firewall drops them, or its keepalived ignores them");
    NoPreempt { host: HostName } in Keepalived => ("nopreempt keeps {host} from taking it back");
    NoHaproxyCheck { host: HostName, instance: Shown } in Keepalived => ("{instance} on {host} does not track an HAProxy check");
    WeightsTooSmall { host: HostName, lowest: i32, rival: i32, checks: Vec<Check> } in Keepalived
        => ("with every check failed {host} still has priority {lowest}, not below {rival}: the weights ({}) are too small",
            and(checks.iter().map(|check| format!("{} {:+}", check.name, check.weight))));
    HostsUnasked { hosts: Vec<HostName> } in Vip => ("{} cannot be queried over SSH", and(hosts));

    // D17: `Model::odd_priority` words the discrepancy.
    OddPriority { discrepancy: String } in Adverts => ("{discrepancy}");

    // V4: its holder drops its packets.
    PacketsDropped { holder: HostName, address: IpAddr } in Haproxy
        => ("{holder} holds the VIP {address}, but drops its packets: clients cannot connect");
    NoTraffic { host: HostName } in Haproxy => ("no traffic passes HAProxy on {host}");
    DropsVipPackets { keyword: &'static str } in ConfigFiles
        => ("keepalived.conf has `{keyword}`, with which keepalived adds a firewall rule against the VIP");

    // D19, D20 and D25: a path fails.
    PathFails { through: ClientEndpoint } in Canary => ("clients cannot connect through {through}, though a broker answers");
    AllPathsFail in Canary => ("no client can connect: the AMQP handshake fails on every path");
    HandshakeFailure { failure: SourceFailure } in Canary => ("{failure}");
    /// The messages differ only in their place.
    HandshakeFailures { messages: Vec<Shown> } in Canary => ("{}", words::one_reason(messages));
    BrokerAnswers { at: Vec<ClientEndpoint> } in (tried_by(at)) => ("a broker answers at {}", and(at));
    ConnectionRefused in Canary => ("the connection is refused");
    ConnectionUnanswered in Canary => ("the connection gets no answer");
    ConnectionClosed in Canary => ("the connection is closed at once");
    ConnectionWaits in Canary => ("new clients wait");
    NoHandshake in Canary => ("the port accepts, but no handshake follows");
    // Without a canary, the port is tried when the statistics are read.
    VipPortClosed { address: IpAddr, port: u16 } in Haproxy => ("port {port} of the VIP {address} accepts no connection from this machine");
    HolderSessions { holder: HostName, sessions: u64 } in Haproxy
        => ("{holder} holds it, and its HAProxy has {}", count(*sessions, "session"));
    HaproxyUp in Haproxy => ("HAProxy is up");

    // S6: the canary's own login.
    CanaryVhostMissing in Canary => ("the canary's virtual host does not exist");
    CanaryUnauthorized in Canary => ("the brokers refuse the canary's user or password");
    CanaryForbidden in Canary => ("the canary's user has no access to its virtual host");
    CanaryTlsFails in Canary => ("TLS fails for the canary");
    CanarySecretUnread in Canary => ("the canary cannot log in: its password or a file cannot be read");
    CanaryMayNotSend in Canary => ("the canary's user may not send its message");
    CanaryRefusal { said: Shown } in Canary => ("{said}");
    CanaryRefusalLogged { line: Shown } in Log => ("a broker's log: {line}");

    // S9 and S11: its message, and limits.
    AllTripsFail in Canary => ("clients can connect, but no message gets through on any path");
    TripsFail { at: Vec<ClientEndpoint> } in (tried_by(at)) => ("clients can connect, but no message gets through at {}", and(at));
    TripFailure { at: Vec<ClientEndpoint>, trip: RoundTrip } in (tried_by(at)) => ("{}: {}", and(at), trip.failure().unwrap_or_default());
    AllAtConnectionLimit in Canary => ("the brokers refuse new clients: a connection limit is reached");
    SomeAtConnectionLimit in Canary => ("some brokers refuse new clients: a connection limit is reached");

    // S7 and S8: certificates.
    CertificateExpired { at: Vec<CertificatePlace> } in (seen_by(at)) => ("the certificate of {} has expired", and(at));
    CertificateEarly { at: Vec<CertificatePlace> } in (seen_by(at)) => ("the certificate of {} is not valid yet", and(at));
    CertificateExpiring { at: Vec<CertificatePlace>, left: Duration } in (seen_by(at))
        => ("the certificate of {} expires in {}", and(at), age(*left));
    CertificateLapse { at: Vec<CertificatePlace>, lapse: Lapse } in (seen_by(at)) => ("{}: {}", and(at), words::lapsed(*lapse));
    CertificateEnd { at: Vec<CertificatePlace>, end: Timestamp } in (seen_by(at)) => ("{}: valid until {}", and(at), words::date(*end));
}
