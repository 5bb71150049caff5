//! What some repeating log entries mean. F3 reports an entry whether or not it is here.

use crate::action::Runbook;
use crate::advice;
use crate::findings::draft::Cause;
use crate::runbook::advice::Advice;

struct Hint {
    /// In lower case.
    signs: &'static [&'static str],
    cause: &'static str,
    wrong_if: &'static str,
    step: fn() -> Advice,
}

/// The first row that matches wins.
const HINTS: &[Hint] = &[
    Hint {
        signs: &["net tick", "metadata store operation timed out"],
        cause: "members lost contact with each other",
        wrong_if: "a member was only too busy to answer",
        step: || {
            advice!("check the network between the members, on port 25672 and in both directions")
        },
    },
    Hint {
        signs: &["duplicate id", "duplicate client id"],
        cause: "two MQTT clients use this client id, and keep disconnecting each other",
        wrong_if: "one device keeps reconnecting over a bad link",
        step: || advice!("give each client its own client id, or stop one of the two"),
    },
    Hint {
        signs: &["http access denied"],
        cause: "a tool uses the management API with a wrong password, or without the tag that it needs",
        wrong_if: "no tool of yours has this user: then somebody is guessing passwords",
        step: || {
            advice!(
                "correct that tool's login, or its user with {}",
                Runbook::UserSet.named()
            )
        },
    },
    Hint {
        signs: &["tls client"],
        cause: "the broker's own TLS connection to another server fails, such as that of a shovel, a federation link or LDAP",
        wrong_if: "the broker has no such connection",
        step: || {
            advice!(
                "check that server's certificate, and the CA that the link trusts; a CLIENT \
                 ALERT is this broker's objection"
            )
        },
    },
    Hint {
        signs: &["auth_backend_", "ldap "],
        cause: "the external service for logins fails",
        wrong_if: "only one user's logins fail",
        step: || {
            advice!(
                "make sure that the service under `auth_http`, `auth_ldap` or `auth_oauth2` in \
                 rabbitmq.conf answers from every member"
            )
        },
    },
    Hint {
        signs: &["cycle detected"],
        cause: "dead letters return to a queue in which they have expired, so the broker drops them",
        wrong_if: "they are meant to end there",
        step: || {
            advice!(
                "change the dead-letter exchange or routing key of one of these queues, or \
                 exempt the dead-letter queue from the policy"
            )
        },
    },
    Hint {
        signs: &["enospc", "erofs", "eacces"],
        cause: "the broker cannot use a file: its disk is full or read-only, or another account owns the file",
        wrong_if: "the broker's account can write there",
        step: || {
            advice!(
                "check `df`, `df -i` and the file's owner on that host; never delete files in \
                 RabbitMQ's data directory"
            )
        },
    },
    Hint {
        signs: &["too_large", "too large", "too_big", "too big"],
        cause: "a client sends more at once than the broker allows",
        wrong_if: "it speaks another protocol than that port",
        step: || advice!("make it send smaller messages, or raise the limit that the entry names"),
    },
    Hint {
        signs: &["queue limit", "queue_limit"],
        cause: "the virtual host may have no more queues",
        wrong_if: "`rabbitmqctl list_vhost_limits` shows no `max-queues`",
        step: || {
            advice!(
                "delete the queues that nobody uses ({}), or raise `max-queues`",
                Runbook::QueueDelete.named()
            )
        },
    },
];

pub(in crate::findings) fn for_entry(words: &str) -> Option<Cause> {
    let words = words.to_lowercase();
    let hint = HINTS
        .iter()
        .find(|hint| hint.signs.iter().any(|sign| words.contains(sign)))?;
    Some(Cause::suspected(hint.cause, hint.wrong_if).then((hint.step)()))
}
