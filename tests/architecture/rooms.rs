//! The table of rooms: which modules and external crates each may use.

/// A room, with the modules and external crates it may use. It may always use its own modules.
pub(crate) struct Room {
    pub(crate) name: &'static str,
    pub(crate) rooms: &'static [&'static str],
    pub(crate) outside: &'static [&'static str],
}

/// Crates and functions that do I/O, draw, or read the clock.
pub(crate) const WATCHED: [&str; 16] = [
    "tokio::",
    "tokio_util::",
    "reqwest::",
    "openssh::",
    "lapin::",
    "ratatui::",
    "crossterm::",
    "csv::",
    "secrecy::",
    "anyhow::",
    "clap::",
    "std::fs",
    "std::process",
    "std::env",
    "Instant::now",
    "Timestamp::now",
];

pub(crate) const ANY: &[&str] = &["*"];

/// The table of rooms. `model::name` and `model::text` are plain types without state, so that rooms
/// which may not see the model can still name a node.
pub(crate) const ROOMS: &[Room] = &[
    Room {
        name: "scripts",
        rooms: &[],
        outside: &[],
    },
    Room {
        name: "model",
        rooms: &["scripts::read"],
        outside: &[],
    },
    Room {
        name: "clock",
        rooms: &["model::moment"],
        outside: &["Instant::now", "Timestamp::now"],
    },
    Room {
        name: "system",
        rooms: &[],
        outside: &["std::fs"],
    },
    Room {
        name: "findings",
        rooms: &["model", "action::Runbook"],
        outside: &[],
    },
    Room {
        name: "lint",
        rooms: &["model", "syntax", "findings"],
        outside: &[],
    },
    Room {
        name: "timeline",
        rooms: &["model", "findings"],
        outside: &[],
    },
    Room {
        name: "config",
        rooms: &[
            "model::inventory",
            "model::mode",
            "model::name",
            "model::text",
        ],
        outside: &["std::fs", "std::process", "std::env", "secrecy::"],
    },
    Room {
        name: "invocation",
        rooms: &[
            "model::name",
            "model::text",
            "model::mode",
            "model::policy",
            "model::firewall",
            "model::inventory",
            "model::log::Program",
            "model::broker::NodeType",
            "model::queue::Condition",
            "model::message::Start",
            "model::source",
            "scripts",
        ],
        outside: &["secrecy::"],
    },
    Room {
        name: "action",
        rooms: &["model", "invocation"],
        outside: &[],
    },
    Room {
        name: "blueprint",
        rooms: &["syntax"],
        outside: &[],
    },
    Room {
        name: "runbook",
        rooms: &["model", "invocation", "action", "blueprint"],
        outside: &[],
    },
    Room {
        name: "guard",
        rooms: &["action", "runbook::plan", "model::mode"],
        outside: &[],
    },
    Room {
        name: "remote",
        rooms: &[
            "invocation",
            "guard",
            "clock",
            "config",
            "model::name",
            "model::text",
            "model::inventory",
            "model::message",
            "model::fate",
            "model::format",
            "model::observation::FailureKind",
            "model::observation::{FailureKind",
        ],
        outside: &[
            "tokio::",
            "tokio_util::",
            "openssh::",
            "reqwest::",
            "lapin::",
            "secrecy::",
            "std::fs",
            "std::process",
            "std::env",
            "Instant::now",
        ],
    },
    Room {
        name: "syntax",
        rooms: &[],
        outside: &[],
    },
    Room {
        name: "sources",
        rooms: &["model", "invocation", "remote", "config", "clock", "syntax"],
        outside: &[
            "tokio::",
            "tokio_util::",
            "reqwest::",
            "lapin::",
            "csv::",
            "secrecy::",
            "std::fs",
            "std::process",
            "std::env",
            "Instant::now",
        ],
    },
    // Discovers what to configure. Like the sources, it only reads.
    Room {
        name: "discover",
        rooms: &[
            "model",
            "invocation",
            "remote",
            "config",
            "syntax",
            "sources",
        ],
        outside: &["tokio::", "reqwest::", "secrecy::"],
    },
    Room {
        name: "executor",
        rooms: &[
            "model",
            "invocation",
            "action",
            "runbook",
            "guard",
            "remote",
            "sources",
            "clock",
        ],
        outside: &[
            "tokio::",
            "tokio_util::",
            "std::fs",
            "std::process",
            "std::env",
            "Instant::now",
        ],
    },
    Room {
        name: "engine",
        rooms: &[
            "model",
            "invocation",
            "action",
            "runbook",
            "guard",
            "executor",
            "remote",
            "sources",
            "config",
            "clock",
            "system",
        ],
        outside: &[
            "tokio::",
            "tokio_util::",
            "secrecy::",
            "std::fs",
            "std::process",
            "std::env",
            "Instant::now",
        ],
    },
    Room {
        name: "app",
        rooms: &[
            "model",
            "findings",
            "lint",
            "timeline",
            "action",
            "runbook",
            "guard",
            "executor::event",
            "executor::record",
        ],
        // Key events only; the terminal itself belongs to `tui`.
        outside: &["crossterm::"],
    },
    Room {
        name: "view",
        rooms: &[
            "app",
            "model",
            "findings",
            "lint",
            "timeline",
            "action",
            "runbook",
            "guard",
            "executor::event",
            "executor::record",
        ],
        outside: &["ratatui::"],
    },
    Room {
        name: "sim",
        rooms: &["model", "invocation", "remote", "guard::Permit", "config"],
        outside: &["tokio::", "Instant::now"],
    },
    Room {
        name: "tui",
        rooms: ANY,
        outside: ANY,
    },
    Room {
        name: "cli",
        rooms: ANY,
        outside: ANY,
    },
];
