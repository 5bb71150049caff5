//! What well-known errors of a running broker mean, and what to do about them. Used for bursts of errors, and for virtual
//! hosts that do not recover.

use crate::model::source::logs::entries::pattern;
use regex::Regex;
use std::sync::LazyLock;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct KnownError {
    /// An entry has all of these.
    signs: &'static [&'static str],
    pub(super) meaning: &'static str,
    pub(super) remedy: &'static str,
}

const fn row(
    signs: &'static [&'static str],
    meaning: &'static str,
    remedy: &'static str,
) -> KnownError {
    KnownError {
        signs,
        meaning,
        remedy,
    }
}

const REPLACE_REPLICA: &str = "check the disk; if the other members have a majority, the runbook replica-repair replaces the replica";
const ALIGN_COOKIE: &str = "give every member and every tool the same `.erlang.cookie`; if the caller is a stranger, close port 25672 to it";

/// The first row that matches wins.
#[rustfmt::skip]
const KNOWN: &[KnownError] = &[
    row(&["ra_log_segment_crc_check_failure"], "a file of a quorum queue is damaged", REPLACE_REPLICA),
    row(&["wal_checksum_validation_failure"], "the write-ahead log of the quorum queues is damaged", REPLACE_REPLICA),
    row(&["Kubernetes API: 403"], "Kubernetes does not let peer discovery list the pods",
        "give the pods' service account a role that may `get` endpoints"),
    row(&["Kubernetes API"], "peer discovery gets no list of pods from Kubernetes",
        "correct `cluster_formation.k8s.*` in rabbitmq.conf, and let the pod resolve and reach the Kubernetes API"),
    row(&["Could not auto-cluster with"], "it could not join a peer that it had discovered",
        "nothing, if that peer was still starting; otherwise see that its name resolves, that ports 4369 and 25672 are open, and that the cookies agree"),
    row(&["Connection attempt from", "Invalid challenge reply"], "a node or a tool has another Erlang cookie", ALIGN_COOKIE),
    row(&["Connection attempt from disallowed node"], "a node or a tool has another Erlang cookie", ALIGN_COOKIE),
    row(&["TLS client", "CLIENT ALERT"], "the broker called a server, and rejected its side of the TLS handshake",
        "correct the `ssl_options` of whatever calls out (a shovel, federation, LDAP, an HTTP backend or a peer): they need that server's CA and name"),
    row(&["TLS server", "no_suitable_"], "client and broker have no cipher or signature algorithm in common",
        "compare the client's TLS versions and ciphers with `ssl_options.versions` and `ssl_options.ciphers`, and with the type of the broker's key"),
    row(&["TLS server", "Protocol Version"], "client and broker have no version of TLS in common",
        "let the client use one of `ssl_options.versions`"),
    row(&["TLS server", "SERVER ALERT", "Certificate Expired"], "a certificate of the client's chain has expired", "renew it"),
    row(&["TLS server", "CLIENT ALERT", "Certificate Expired"], "a certificate of the broker's chain has expired",
        "renew it, and run `rabbitmqctl eval 'ssl:clear_pem_cache().'` on each member"),
    row(&["can only connect via localhost"], "the user is in `loopback_users`",
        "create another user for remote clients, with the runbook user-set"),
    row(&["login refused", "invalid credentials"], "the password is wrong, or the user does not exist",
        "correct the client's login, or set the password with the runbook user-set"),
    row(&["connection limit (", "is reached"], "a limit on connections is used up",
        "find the application that leaks them, in Applications; if all are needed, raise the limit"),
    row(&["Mnesia is overloaded"], "queues or bindings change faster than the database writes them",
        "nothing, if it is rare; otherwise find the application that keeps declaring and deleting, in Usage"),
    row(&["Too many processes"], "Erlang has reached its limit of processes",
        "find the application that leaks connections, channels or queues, in Usage"),
    row(&["Unable to recover vhost", "rabbit_binding,recover"], "a binding refers to a queue or an exchange that is missing",
        "run `rabbitmqctl restart_vhost -p VHOST` on this member; if it fails again, upgrade RabbitMQ"),
    row(&["not_a_dets_file", "recovery.dets"], "its file recovery.dets is damaged",
        "stop the broker, move that file aside, and start it; the broker rebuilds it"),
];

pub(super) fn recognise(text: &str) -> Option<&'static KnownError> {
    KNOWN
        .iter()
        .find(|known| known.signs.iter().all(|sign| text.contains(sign)))
}

/// The first atoms of a crash report's reason. Its strings may be messages or logins, so reading stops at the first one.
pub(super) fn crash_reason(lines: &[String]) -> Option<String> {
    static ATOM: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?-u:\b)[a-z][a-z0-9_]{3,}"));
    let text = lines.join(" ");
    let (_, reason) = text.split_once("Reason for termination")?;
    let reason = reason
        .split(['"', '<', '['])
        .next()?
        .split("** Callback")
        .next()?;
    let atoms = ATOM.find_iter(reason).map(|atom| atom.as_str());
    let atoms: Vec<&str> = atoms
        .filter(|atom| !["error", "exit"].contains(atom))
        .take(3)
        .collect();
    (!atoms.is_empty()).then(|| atoms.join(", "))
}
