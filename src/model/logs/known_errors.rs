//! What well-known entries of a running broker's log mean, and what to do about them. Used by findings and by `history`.

use super::reader::entries::pattern;
use regex::Regex;
use std::sync::LazyLock;

#[derive(Debug, PartialEq, Eq)]
pub struct KnownError {
    /// An entry has all of these, in lower case; `|` separates alternatives.
    signs: &'static [&'static str],
    pub meaning: &'static str,
    /// What would rule the meaning out, if the entry alone does not prove it.
    pub wrong_if: Option<&'static str>,
    pub remedy: &'static str,
    pub runbook: Option<NamedRunbook>,
}

/// The runbook that a remedy names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NamedRunbook {
    QueueDelete,
    ReplicaRepair,
    UserSet,
}

const fn row(
    signs: &'static [&'static str],
    meaning: &'static str,
    remedy: &'static str,
) -> KnownError {
    KnownError {
        signs,
        meaning,
        wrong_if: None,
        remedy,
        runbook: None,
    }
}

impl KnownError {
    const fn unless(self, wrong_if: &'static str) -> Self {
        Self {
            wrong_if: Some(wrong_if),
            ..self
        }
    }

    const fn naming(self, runbook: NamedRunbook) -> Self {
        Self {
            runbook: Some(runbook),
            ..self
        }
    }
}

const REPLACE_REPLICA: &str = "check the disk; if the other members have a majority, the runbook replica-repair replaces the replica";
const ALIGN_COOKIE: &str = "give every member and every tool the same `.erlang.cookie`; if the caller is a stranger, close port 25672 to it";

/// The first row that matches wins.
#[rustfmt::skip]
const KNOWN: &[KnownError] = &[
    row(&["ra_log_segment_crc_check_failure|ra_log_segment_unexpected_eof"], "a file of a quorum queue is damaged", REPLACE_REPLICA).naming(NamedRunbook::ReplicaRepair),
    row(&["wal_checksum_validation_failure"], "the write-ahead log of the quorum queues is damaged", REPLACE_REPLICA).naming(NamedRunbook::ReplicaRepair),
    row(&["kubernetes api: 403"], "Kubernetes does not let peer discovery list the pods",
        "give the pods' service account a role that may `get` endpoints"),
    row(&["kubernetes api"], "peer discovery gets no list of pods from Kubernetes",
        "correct `cluster_formation.k8s.*` in rabbitmq.conf, and let the pod resolve and reach the Kubernetes API"),
    row(&["could not auto-cluster with"], "it could not join a peer that it had discovered",
        "nothing, if that peer was still starting; otherwise see that its name resolves, that ports 4369 and 25672 are open, and that the cookies agree"),
    row(&["connection attempt from", "invalid challenge reply"], "a node or a tool has another Erlang cookie", ALIGN_COOKIE),
    row(&["connection attempt from disallowed node"], "a node or a tool has another Erlang cookie", ALIGN_COOKIE),
    row(&["tls client", "client alert"], "the broker called a server, and rejected its side of the TLS handshake",
        "correct the `ssl_options` of whatever calls out (a shovel, federation, LDAP, an HTTP backend or a peer): they need that server's CA and name"),
    row(&["tls server", "no_suitable_"], "client and broker have no cipher or signature algorithm in common",
        "compare the client's TLS versions and ciphers with `ssl_options.versions` and `ssl_options.ciphers`, and with the type of the broker's key"),
    row(&["tls server", "protocol version"], "client and broker have no version of TLS in common",
        "let the client use one of `ssl_options.versions`"),
    row(&["tls server", "server alert", "certificate expired"], "a certificate of the client's chain has expired", "renew it"),
    row(&["tls server", "client alert", "certificate expired"], "a certificate of the broker's chain has expired",
        "renew it, and run `rabbitmqctl eval 'ssl:clear_pem_cache().'` on each member"),
    row(&["can only connect via localhost"], "the user is in `loopback_users`",
        "create another user for remote clients, with the runbook user-set").naming(NamedRunbook::UserSet),
    row(&["login refused", "invalid credentials"], "the password is wrong, or the user does not exist",
        "correct the client's login, or set the password with the runbook user-set").naming(NamedRunbook::UserSet),
    row(&["connection limit (", "is reached"], "a limit on connections is used up",
        "find the application that leaks them, in Applications; if all are needed, raise the limit"),
    row(&["reducing accept rate", "out of file descriptors"], "the broker had no file descriptor left for a new client",
        "wait half a minute if connections have just been closed; otherwise find the application that leaks them, in Applications, or raise the service's `LimitNOFILE`"),
    row(&["mnesia is overloaded"], "queues or bindings change faster than the database writes them",
        "nothing, if it is rare; otherwise find the application that keeps declaring and deleting, in Usage"),
    row(&["too many processes"], "Erlang has reached its limit of processes",
        "find the application that leaks connections, channels or queues, in Usage"),
    row(&["unable to recover vhost", "rabbit_binding,recover"], "a binding refers to a queue or an exchange that is missing",
        "run `rabbitmqctl restart_vhost -p VHOST` on this member; if it fails again, upgrade RabbitMQ"),
    row(&["not_a_dets_file", "recovery.dets"], "its file recovery.dets is damaged",
        "stop the broker, move that file aside, and start it; the broker rebuilds it"),
    row(&["net tick|metadata store operation timed out"], "members lost contact with each other",
        "check the network between the members, on port 25672 and in both directions").unless("a member was only too busy to answer"),
    row(&["duplicate id|duplicate client id"], "two MQTT clients use this client id, and keep disconnecting each other",
        "give each client its own client id, or stop one of the two").unless("devices reconnect after a failover, or over a bad link"),
    row(&["http access denied"], "a tool uses the management API with a wrong password, or without the tag that it needs",
        "correct that tool's login, or its user with user-set")
        .unless("no tool of yours has this user: then somebody is guessing passwords").naming(NamedRunbook::UserSet),
    row(&["tls client"], "the broker's own TLS connection to another server fails, such as that of a shovel, a federation link or LDAP",
        "check that server's certificate, and the CA that the link trusts; a CLIENT ALERT is this broker's objection")
        .unless("the broker has no such connection"),
    row(&["auth_backend_|ldap "], "the external service for logins fails",
        "make sure that the service under `auth_http`, `auth_ldap` or `auth_oauth2` in rabbitmq.conf answers from every member")
        .unless("only one user's logins fail"),
    row(&["cycle detected"], "dead letters return to a queue in which they have expired, so the broker drops them",
        "change the dead-letter exchange or routing key of one of these queues, or exempt the dead-letter queue from the policy")
        .unless("they are meant to end there"),
    row(&["enospc|erofs|eacces"], "the broker cannot use a file: its disk is full or read-only, or another account owns the file",
        "check `df`, `df -i` and the file's owner on that host; never delete files in RabbitMQ's data directory")
        .unless("the broker's account can write there"),
    row(&["too_large|too large|too_big|too big"], "a client sends more at once than the broker allows",
        "make it send smaller messages, or raise the limit that the entry names").unless("it speaks another protocol than that port"),
    row(&["queue limit|queue_limit"], "the virtual host may have no more queues",
        "delete the queues that nobody uses (queue-delete), or raise `max-queues`")
        .unless("`rabbitmqctl list_vhost_limits` shows no `max-queues`").naming(NamedRunbook::QueueDelete),
];

fn rows_for(text: &str) -> impl Iterator<Item = &'static KnownError> {
    let text = text.to_lowercase();
    let has = move |signs: &&str| signs.split('|').any(|sign| text.contains(sign));
    KNOWN
        .iter()
        .filter(move |known| known.signs.iter().all(&has))
}

/// What the entry itself proves. From a log alone, anything else is only quoted.
pub fn recognise(text: &str) -> Option<&'static KnownError> {
    rows_for(text).find(|known| known.wrong_if.is_none())
}

/// What the entry suggests, if it is a sign of an outage.
pub fn suspect(text: &str) -> Option<&'static KnownError> {
    rows_for(text).find(|known| known.wrong_if.is_some())
}

/// The first atoms of a crash report's reason. Its strings may be messages or logins, so reading stops at the first one.
pub fn crash_reason(lines: &[String]) -> Option<String> {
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
