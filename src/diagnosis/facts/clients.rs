//! The facts about applications and their logins, mostly from the brokers' logs.

use super::{Fact, Origin, facts};
use rmqtop_model::metrics::flow::CHURN_MINUTES;
use rmqtop_model::text::format::{age, rate};
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{ClientError, ClientOrigin, HostName, LogText, Route, Shown, SourceKind};
use rmqtop_runbooks::Advice;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

// A client in a `String` is its label.
facts! { ClientFact;
    // D23 and D24
    ChannelLeak { client: String, channels: u64, limit: u64 } in Flow => ("the client {client} holds {channels} of its {limit} channels");
    Churn { opened: f64 } in Flow => ("clients keep reconnecting: {} new connections for {CHURN_MINUTES} minutes", rate(*opened));
    OpenConnections { open: u64 } in Flow => ("open connections: {open}");
    NewestClients { clients: Vec<String> } in Flow => ("the newest: {}", some(clients));
    ConnectedFrom { origins: BTreeSet<ClientOrigin> } in Flow => ("connected from {}", some(origins));

    // A1 to A9
    ErrorSeries { error: Box<ClientError> } in (log_of(error)) => ("{}", error.account());
    IdleTimeout { error: Box<ClientError>, limit: Duration } in (log_of(error))
        => ("{} was cut off by HAProxy's idle timeout of {}; {}", error.who(), age(*limit), count(error.count, "time"));
    ErrorFamily { fact: Box<Fact>, others: usize, pattern: Shown } in (fact.origin()) => ("{fact}; likewise {others} more named {pattern}");
    OtherObjects { names: Vec<Shown> } in Log => ("the others: {}", some(names));
    /// `first` and `last` are ages.
    ErrorTimes { times: u64, first: Duration, last: Duration, hosts: Vec<HostName> } in Log
        => ("{} in {}, last {} ago, in {}", count(*times, "time"), age(*first), age(*last),
            if hosts.is_empty() { "the given log".to_owned() } else { format!("the log of {}", and(hosts)) });
    LatestError { operation: Option<Shown>, words: Shown } in Log
        => ("{}{words}", operation.as_ref().map_or_default(|name| format!("{name}: ")));
    ConnectionNames { names: BTreeSet<Shown> } in Log => ("their connections are named {}", some(names));
    LastAddress { address: IpAddr } in Log => ("the last came from {address}");
    /// `peer` is an address, as the log has it.
    UnnamedClient { peer: String, route: Option<Route> } in Log => ("it gives no connection name; the last came {}", match route {
        Some(Route::Direct) => format!("from {peer}"),
        Some(Route::Through(host)) => format!("through the load balancer on {host}"),
        None => format!("from {peer}, which may be a proxy"),
    });
    SameLifetime { lifetime: Duration } in Log => ("each of the last connections lasted {}, as if by a timeout", age(*lifetime));
    WaitingMessages { ready: u64 } in Queues => ("the queue has {} and no consumer", count(*ready, "message"));
    LoggedWith { words: Shown } in Log => ("logged with it: {words}");
    FurtherVictim { error: Box<ClientError> } in Log => ("it also cuts off {}", error.who());
    FurtherError { error: Box<ClientError>, remedy: Option<Advice> } in Log
        => ("also, {} times: {}{}", error.count, error.describe(), remedy.as_ref().map_or_default(|step| format!("; {}", step.words())));

    // Causes in the logs
    /// `account` is what `ClientError::describe` says.
    ClientErrors { account: String } in Log => ("{account}");
    KnownEntry { text: LogText } in Log => ("{}", text.meaning());
    FailedBoot { reason: String } in Log => ("{reason}");
    InvalidCredentials in Log => ("its password is old or wrong, or the user does not exist");
    LoopbackUser in Log => ("this user may only connect from the broker's own host");
}

/// The source that reads the brokers' logs, unless the operator gave the log.
const fn log_of(error: &ClientError) -> Origin {
    if error.hosts.is_empty() {
        Origin::Log
    } else {
        Origin::Reading(SourceKind::Admission)
    }
}
