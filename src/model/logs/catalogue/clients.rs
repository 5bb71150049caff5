//! The texts in which a broker complains of a client. The wording is that of `rabbit_channel`, `rabbit_reader` and the
//! queue types, from 3.8 to 4.3. `client_errors` reads the entries.

use crate::logs::client_errors::fault::ErrorReason;

/// The first row whose words are in an error, outside its names, gives the reason.
#[rustfmt::skip]
pub(in crate::logs) const REASONS: &[(ErrorReason, &[&str])] = &[
    (ErrorReason::InequivalentArgument, &["inequivalent arg"]),
    (ErrorReason::Deprecated, &["is deprecated"]),
    (ErrorReason::ConsumerTimeout, &["delivery acknowledgement on channel"]),
    (ErrorReason::MissedHeartbeats, &["missed heartbeats", "keepalive timeout"]),
    (ErrorReason::SendTimeout, &["send_failed,{error,timeout", "send_failed,timeout", "heartbeat_send_error,timeout"]),
    (ErrorReason::UnknownDeliveryTag, &["unknown delivery tag"]),
    (ErrorReason::MessageTooLarge, &["is larger than configured max size", "is larger than max size"]),
    (ErrorReason::UnknownExchangeType, &["unknown exchange type", "invalid exchange type", ": exchange type"]),
    (ErrorReason::QueueDown, &["is down or inaccessible", "has crashed", "stopped by supervisor", "may be stopping"]),
    (ErrorReason::QueueHung, &["operation on  due to timeout", "timeout occurred during consume", "coordinator unavailable"]),
    (ErrorReason::ExclusiveConsumer, &["in exclusive use"]),
    (ErrorReason::Unsupported, &["not_implemented: ", "not supported by", "prefetch count is not set"]),
    (ErrorReason::ResourceLocked, &["cannot obtain exclusive access"]),
    (ErrorReason::Probe, &["precondition_failed:  in use", "precondition_failed:  not empty"]),
    (ErrorReason::NotFound, &["not_found: no "]),
    (ErrorReason::AccessRefused, &["access to  refused for user", "access to topic "]),
    (ErrorReason::LimitReached, &["queue limit", "exchange limit", "consumers per channel", "the negotiated channel_max"]),
    (ErrorReason::Negotiation, &["failed to negotiate", "allowed value", "authentication mechanism", "requires SASL", "{bad_version"]),
    (ErrorReason::InvalidMessage, &["user_id property", "invalid expiration", "invalid message", "cannot publish to internal", "fast reply consumer"]),
    (ErrorReason::InvalidDeclaration, &[
        "invalid arg", "invalid property", "invalid type", "reserved prefix", "server-named", "x-stream-", "on the default exchange",
    ]),
    (ErrorReason::ProtocolViolation, &[
        "channel_error: ", "unexpected_frame: ", "frame_error: ", "command_invalid: ", "syntax_error: ", "reuse consumer tag",
        "cannot switch from", "not transactional", "reply consumer", "frame_too_large",
    ]),
    (ErrorReason::CredentialExpired, &["credential has expired", "credential expired", "token has expired"]),
    (ErrorReason::TlsOnPlainPort, &["TLS client detected", "{bad_header,<<22,3,"]),
    (ErrorReason::NotAmqp, &["{bad_header", "detected on AMQP port", "AMQP protocol header", "{handshake_timeout"]),
    (ErrorReason::Dropped, &["unexpectedly closed TCP", "{inet_error", "send_failed", "connection_closed"]),
    (ErrorReason::Closed, &["connection_forced: "]),
];

/// The entries about clients begin with one of these.
pub(in crate::logs) const OPENINGS: [&str; 9] = [
    "Channel error on connection",
    "Error on AMQP connection",
    "closing AMQP",
    "Closing AMQP connection",
    "Closing session for connection",
    "closing MQTT connection",
    "closing STOMP connection",
    "STOMP error frame sent",
    "MQTT ",
];
/// Connections that end with these are no client's fault, and other findings or runs report the cause.
pub(in crate::logs) const EXCUSES: [&str; 4] = ["shutdown", "maintenance", "is down", "rmqtop"];
/// What a healthy broker logs for each new virtual host, when it stops, and when a health check connects and leaves.
pub(in crate::logs) const ROUTINE: [&str; 13] = [
    "Deprecated features: ",
    "exited with shutdown",
    "closed error during handshake",
    "rebuilding indices from scratch",
    "is updated to a safe effective value",
    "HTTP listener registry",
    "_reader:init/1",
    "never completed connection handshake",
    // This report follows another one, which has the reason.
    "_sup} errorContext: shutdown reason: reached_max_restart_intensity",
    "ocket #Port<",
    "enotconn",
    "receiving proxy header: 'closed",
    "receiving proxy header: closed",
];
/// What a broker logs when a run greets its ports (`connections::knock`). Nothing there tells rmqtop from a client.
pub(in crate::logs) const GREETINGS: [&str; 4] = [
    "client uses an invalid ID",
    "client ID must be provided for non-clean session",
    "with Connect Reason Code 133",
    "Message: \"Version mismatch\"",
];
/// What follows these is the state of a process, or a message.
pub(in crate::logs) const STATE_DUMPS: [&str; 5] = [
    " ** Last ",
    " ** When ",
    " offender:",
    " Payload",
    " payload",
];
