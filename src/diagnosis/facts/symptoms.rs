//! The facts about traffic that stops, messages that vanish, and client ports that fail, and what the passes say about
//! other findings.

pub(crate) mod words;

use super::{Fact, facts};
use crate::causes::cause::NextStep;
use jiff::civil::Date;
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::text::format::{age, rate};
use rmqtop_model::text::words::{count, some};
use rmqtop_model::{
    ClientError, HostName, MessageExit, NodeName, PortProbe, QueueGroup, QueueName, Shown, Stop,
    VhostName,
};
use std::net::IpAddr;
use std::time::Duration;
use words::{Fate, LaggingConsumer, Recurrence, SharedWay, Tally, port, queue_label, seconds};

/// How many characters of an entry a title quotes.
pub(crate) const QUOTED_IN_TITLE: usize = 160;

facts! { SymptomFact;
    // F1
    Vanishing { vhost: VhostName, queue: QueueName, fate: Fate, per_second: f64, exit: MessageExit } in Flow
        => ("{} {} messages at {}: {}", queue_label(vhost, queue), fate.verb(), rate(*per_second), words::exit(*exit));
    Destination { fate: Fate, exchange: Shown } in Flow => ("{}", fate.destination(exchange));
    /// `span` and `since` are seconds.
    Balance { span: u64, missing: u64, finished: u64, redelivered: u64, since: u64 } in Flow
        => ("in the last {}: {missing} left unconsumed, {finished} consumed, {redelivered} redelivered; some have left \
             unconsumed for about {} or more", seconds(*span), seconds(*since));

    // F2
    TrafficStopped { stop: Stop, seconds_ago: u64 } in Flow => ("{}", words::stop(stop, *seconds_ago));
    QueuesDeserted { fact: Box<Fact>, queues: usize } in (fact.origin()) => ("{fact}, and {queues} queues have lost their consumers");
    NoConsumerLeft { fact: Box<Fact> } in (fact.origin()) => ("{fact}, and no consumer is left");
    MessagesHeld { messages: u64 } in Flow => ("it holds {}", count(*messages, "message"));
    Consumers { clients: String } in Flow => ("its consumers: {clients}");
    /// One label stands for a whole family.
    StoppedTogether { queues: Vec<String> } in Flow => ("queues that stopped with it: {}", some(queues));
    VhostsHit { vhosts: Vec<VhostName> } in Flow => ("it hits the vhosts {}", some(vhosts));
    Reconnecting { more_per_second: f64 } in Flow
        => ("since then clients keep reconnecting: {} more than before", rate(*more_per_second));
    IdlePublisher { client: String } in Flow => ("{client} is still connected, and no longer publishes");
    LoggedAtOnset { error: Box<ClientError> } in Log => ("{}", words::at_onset(error));

    // F3
    RepeatedEntry { times: u64, entry: Shown } in Log
        => ("the brokers logged {}: {}", count(*times, "time"), cut(entry.as_str(), QUOTED_IN_TITLE));
    WholeEntry { entry: Shown } in Log => ("{entry}");
    /// `began` and `ended` are seconds ago. A given log has no hosts.
    EntrySeries { times: u64, began: u64, ended: u64, hosts: Vec<HostName> } in Log
        => ("{} in {}, last {} ago, {}", count(*times, "time"), seconds(*began), seconds(*ended), words::logged_on(hosts));
    EntryClient { error: Box<ClientError> } in Log => ("it concerns {}", error.who());

    // F4, and the certificates of ports
    PortClosed { probe: PortProbe, error: Shown } in Listeners => ("{} accepts no connection from this machine: {error}", port(probe));
    PortLeadsNowhere { probe: PortProbe } in Listeners
        => ("HAProxy forwards {} to port {}, where no member listens", port(probe), probe.leads_to.unwrap_or(probe.port));
    HandshakeFails { probe: PortProbe, error: Shown } in Listeners => ("{} fails its TLS handshake: {error}", port(probe));
    IssuerMissing { probe: PortProbe, issuer: Shown } in Listeners
        => ("the certificate chain on {} lacks its issuer, {issuer}", port(probe));
    ChainLapsed { probe: PortProbe, name: Shown } in Listeners
        => ("the certificate chain on {} has a certificate that is not valid now: {name}", port(probe));
    FailedHandshakes { times: u64, entry: Shown } in Log => ("the brokers logged {}: {entry}", count(*times, "failed handshake"));
    PortUnused in Connections => ("no client is connected there");
    PortUse { alive: usize, connections: usize } in Connections => ("{alive} of its {} carry data", count(*connections, "connection"));
    CertificateNotLoaded in Certificates => ("the file has been renewed, but is not loaded yet");
    CertificateInvalid in Listeners => ("its certificate is not valid now");
    ChainEndsEarly { issuer: Shown } in Listeners => ("it does not send the certificate of {issuer}, and this machine does not trust that");
    NoListener { protocol: Shown } in Listeners => ("no member lists a listener for {protocol}");

    // F5; each `lasted` is seconds
    FallingBehind { vhost: VhostName, queue: QueueName, grown: u64, lasted: u64 } in Flow
        => ("the consumers of {} fall behind: {}", queue_label(vhost, queue), words::piled_up(*grown, *lasted));
    UnreadBacklog { vhost: VhostName, queue: QueueName, grown: u64, lasted: u64 } in Flow
        => ("nobody consumes {}: {}", queue_label(vhost, queue), words::piled_up(*grown, *lasted));
    UncountedWork { held: u64 } in Flow => ("they hold {held}; the broker has no count of what they finish");
    ConsumerIdle { consumer: LaggingConsumer } in Flow => ("{consumer} holds no message, and asks for none");
    ConsumerSlow { consumer: LaggingConsumer } in Flow => ("{consumer} takes less than arrives");
    ReaderStalled { client: String, vhost: VhostName, stream: QueueName, lasted: u64, lag: u64 } in Flow
        => ("the reader {client} has read nothing from {} for {}, and is {} behind",
            queue_label(vhost, stream), seconds(*lasted), count(*lag, "message"));
    ReaderConnected in Flow => ("it is still connected");

    // F6, A10 and A11
    PastEntry { ago: Duration, times: u64, entry: Shown } in Log => ("{}: {entry}", words::until_end(*ago, *times));
    PastErrors { ago: Duration, error: Box<ClientError> } in Log => ("{}: {}", words::until_end(*ago, error.count), error.describe());
    GivenLogEmpty in Log => ("the given log is empty, so the brokers' errors are not known");
    GivenLogFiltered { partial: usize, understood: usize } in Log
        => ("{partial} of the {understood} entries in the given log lack lines, as after `grep`");
    GivenLogRead { ago: Duration, understood: usize, entries: usize } in Log
        => ("the given log ends {} ago; {understood} of its {entries} entries were understood", age(*ago));
    EmptyFiles { files: usize } in Log => ("empty files: {files}");
    /// With the title that the model gives to a `FailedBoot`.
    GivenLogFailedBoot { boot_title: String } in Log => ("at the end of the given log, {boot_title}");

    // F7
    AdvertisedName { node: NodeName, name: Shown } in Listeners => ("{node} sends stream clients to {name}, which does not resolve");
    NameUnknown { host: HostName } in Listeners => ("neither {host} nor this machine knows that name");

    // F8
    ReconnectedAtOnce { way: Option<SharedWay> } in Flow => ("most clients reconnected at once{}", words::shared(way.as_ref()));
    DisconnectedOften { often: Recurrence, way: Option<SharedWay> } in Flow
        => ("most clients were disconnected {often}{}", words::shared(way.as_ref()));
    LastBurst { opened: u64 } in Flow => ("about {} were opened anew in the last burst", count(*opened, "connection"));
    UsersDropped { users: usize } in Log => ("the clients of {} lost their connections again and again", count(*users, "user"));
    AffectedUsers { users: Vec<Shown> } in Log => ("the users: {}", some(users));

    // F9
    VipMoves { address: IpAddr, often: Recurrence } in Vip => ("the VIP {address} moved {often}");
    VipDrops { address: IpAddr, host: HostName, often: Recurrence } in Vip => ("{host} lost the VIP {address} and took it back {often}");
    ContactLosses { node: NodeName, often: Recurrence } in Management => ("{node} lost contact with its peers {often}");
    HaproxyReloads { host: HostName, often: Recurrence } in Haproxy => ("HAProxy on {host} was reloaded or restarted {often}");
    Departures { node: NodeName, often: Recurrence } in Management => ("{node} went away {often}");
    /// No reading shows it now. It comes from rmqtop's own record, which keeps a title only in words.
    CameAndWent { saved_title: String, often: Recurrence } in Journal => ("this came and went {often}: {saved_title}");

    // The passes
    MoreLikeIt { fact: Box<Fact>, others: usize } in (fact.origin()) => ("{fact}; {others} more like it");
    FamilyConcerned { family: QueueGroup } in Queues => ("it concerns the {family}");
    Likewise { fact: Box<Fact>, others: usize } in (fact.origin()) => ("{fact}; likewise {others} more");
    OtherCase { fact: Box<Fact> } in (fact.origin()) => ("also: {fact}");
    OtherCaseWithStep { fact: Box<Fact>, step: Box<NextStep> } in (fact.origin()) => ("also: {fact}; for that: {}", step.words());
    UnlistedCases { cases: Tally } in (cases.origin) => ("and {} more", cases.number);
    Intermittent { times: Tally } in (times.origin) => ("it comes and goes: {} times within a day", times.number);
    /// `reason` is the operator's own, here and below.
    AcceptedButCritical { reason: String } in Configuration
        => ("your configuration accepts it ({reason}), but critical findings cannot be accepted");
    AcceptanceExpired { until: Date, reason: String } in Configuration => ("it was accepted until {until}: {reason}");
}
