//! Owns the commands that `HAProxy` accepts on its runtime socket, or in the form on its statistics
//! page. The script is a constant; what varies is a validated argument, so that no name can end a line
//! of the protocol or begin a second command.

use crate::shell::argv::Argv;
use rmqtop_model::{HaproxyName, SocketPath};
use rmqtop_scripts::change::{SERVER_DOWN, SERVER_SHUTDOWN, SERVER_STATE, SERVER_WEIGHT};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The largest weight (configuration manual, `weight`).
const MOST: u16 = 256;

/// The administrative state of a server (`HAProxy` management guide, "set server").
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum ServerState {
    /// It accepts clients as soon as its health checks succeed.
    Ready,
    /// It accepts no new clients; its sessions and its health checks continue.
    Drain,
    /// It gets neither clients nor health checks.
    Maint,
    /// Its share of the clients, relative to the other weights; with 0 it gets none.
    Weight(u16),
}

/// Formats it as an operator writes it: `drain`, `weight=50`.
impl fmt::Display for ServerState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ready => f.pad("ready"),
            Self::Drain => f.pad("drain"),
            Self::Maint => f.pad("maint"),
            Self::Weight(weight) => write!(f, "weight={weight}"),
        }
    }
}

impl FromStr for ServerState {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let weight = || {
            let weight = text.strip_prefix("weight=")?.parse().ok()?;
            (weight <= MOST).then_some(Self::Weight(weight))
        };
        let state = match text {
            "ready" => Some(Self::Ready),
            "drain" => Some(Self::Drain),
            "maint" => Some(Self::Maint),
            _ => weight(),
        };
        state.ok_or_else(|| {
            let text = text.escape_debug();
            format!("`{text}` is neither drain, maint, ready nor weight=N with N from 0 to {MOST}")
        })
    }
}

impl TryFrom<String> for ServerState {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<ServerState> for String {
    fn from(state: ServerState) -> Self {
        state.to_string()
    }
}

/// Where a load balancer accepts commands.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(untagged)]
pub enum AdminChannel {
    /// Its runtime socket, on its host.
    Socket(SocketPath),
    /// The URL of its statistics page, which has `stats admin`. The page cannot set a weight.
    Page(String),
}

impl fmt::Display for AdminChannel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Socket(path) => path.fmt(f),
            Self::Page(url) => f.write_str(url),
        }
    }
}

/// A command as requests to the statistics page (`stats_process_http_post` in HAProxy's sources).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Form {
    /// The page.
    pub url: String,
    /// The body of each POST, in order.
    pub requests: Vec<String>,
}

impl Form {
    /// `None` for a socket. The names of HAProxy need no escaping in a form.
    fn of(
        via: &AdminChannel,
        backend: &HaproxyName,
        server: &HaproxyName,
        actions: &[&str],
    ) -> Option<Self> {
        let AdminChannel::Page(url) = via else {
            return None;
        };
        let request = |action| format!("b={backend}&s={server}&action={action}");
        let (url, requests) = (url.clone(), actions.iter().map(request).collect());
        Some(Self { url, requests })
    }

    /// The same requests, as a line to paste.
    fn argv(&self) -> Argv {
        let mut argv = Argv::new("curl", []);
        for (place, request) in self.requests.iter().enumerate() {
            let next = (place > 0).then_some("--next");
            let words = next.into_iter().chain(["-sSf", "-d", request, &self.url]);
            argv.args.extend(words.map(str::to_owned));
        }
        argv
    }
}

/// Sets the state of a server on one load balancer. A restart or reload of `HAProxy` undoes it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SetServer {
    /// Where HAProxy accepts the command.
    pub via: AdminChannel,
    /// The proxy the server belongs to.
    pub backend: HaproxyName,
    /// The server.
    pub server: HaproxyName,
    /// Its new state.
    pub state: ServerState,
    /// Whether to first mark it as down until its checks succeed: the member behind it has stopped,
    /// and HAProxy has not noticed yet (management guide, "set server … health").
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_down: bool,
}

impl SetServer {
    /// The requests, if it goes to the statistics page.
    pub fn form(&self) -> Option<Form> {
        let state = self.state.to_string();
        let down = self.is_down.then_some("hdown");
        let actions: Vec<&str> = down.into_iter().chain([state.as_str()]).collect();
        Form::of(&self.via, &self.backend, &self.server, &actions)
    }

    /// The shortest command that makes the server ready again, for an operator to paste.
    pub fn undo_by_hand(&self) -> String {
        let Self {
            via,
            backend,
            server,
            ..
        } = self;
        match Form::of(via, backend, server, &["ready"]) {
            Some(form) => form.argv().to_string(),
            None => format!(
                "echo 'set server {backend}/{server} state ready' | socat - UNIX-CONNECT:{via}"
            ),
        }
    }

    /// The command.
    pub fn argv(&self) -> Argv {
        if let Some(form) = self.form() {
            return form.argv();
        }
        let state = if self.is_down {
            SERVER_DOWN
        } else {
            SERVER_STATE
        };
        let (script, value) = match self.state {
            ServerState::Weight(weight) => (SERVER_WEIGHT, weight.to_string()),
            word @ (ServerState::Ready | ServerState::Drain | ServerState::Maint) => {
                (state, word.to_string())
            }
        };
        Argv::new(
            "sh",
            [
                "-c",
                script,
                "rmqtop",
                &self.via.to_string(),
                self.backend.as_str(),
                self.server.as_str(),
                &value,
            ],
        )
    }
}

/// Closes a server's sessions on one load balancer. The clients can reconnect.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ShutSessions {
    /// Where HAProxy accepts the command.
    pub via: AdminChannel,
    /// The proxy the server belongs to.
    pub backend: HaproxyName,
    /// The server.
    pub server: HaproxyName,
}

impl ShutSessions {
    /// The request, if it goes to the statistics page.
    pub fn form(&self) -> Option<Form> {
        Form::of(&self.via, &self.backend, &self.server, &["shutdown"])
    }

    /// The command (management guide, "shutdown sessions server").
    pub fn argv(&self) -> Argv {
        if let Some(form) = self.form() {
            return form.argv();
        }
        Argv::new(
            "sh",
            [
                "-c",
                SERVER_SHUTDOWN,
                "rmqtop",
                &self.via.to_string(),
                self.backend.as_str(),
                self.server.as_str(),
            ],
        )
    }
}

#[cfg(test)]
mod tests {
    use super::{AdminChannel, ServerState, SetServer};
    use rmqtop_model::{HaproxyName, SocketPath};

    #[test]
    fn names_are_passed_as_arguments() {
        let set = SetServer {
            via: AdminChannel::Socket(SocketPath::parse("/run/haproxy/admin.sock").unwrap()),
            backend: HaproxyName::parse("rabbitmq_cluster").unwrap(),
            server: HaproxyName::parse("mq-node3").unwrap(),
            state: ServerState::Drain,
            is_down: false,
        };
        let args = set.argv().args;
        assert_eq!(
            args[3..],
            [
                "/run/haproxy/admin.sock",
                "rabbitmq_cluster",
                "mq-node3",
                "drain"
            ]
        );
        let weighed = SetServer {
            state: "weight=0".parse().unwrap(),
            ..set.clone()
        };
        assert_eq!(weighed.argv().args[6], "0");
        assert!(weighed.argv().args[1].contains("$3 weight $4"));
        // systemd expands `${NAME}` in the commands of a unit, and turns `$$` into one dollar.
        assert!(!args[1].contains("${") && !args[1].contains("$$"));
    }

    /// Journals of earlier releases use the same format.
    #[test]
    fn server_state_round_trips_as_text() {
        for text in ["ready", "drain", "maint", "weight=0", "weight=256"] {
            let state: ServerState = text.parse().unwrap();
            assert_eq!(serde_json::to_value(state).unwrap(), text);
            assert_eq!(
                serde_json::from_value::<ServerState>(text.into()).unwrap(),
                state
            );
        }
        for text in ["", "up", "weight", "weight=257", "weight=-1", "weight=1;x"] {
            assert!(text.parse::<ServerState>().is_err(), "{text}");
        }
    }
}
