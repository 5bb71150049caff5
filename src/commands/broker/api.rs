//! Owns the requests to a management API that change something: method, path, body, and a line to
//! paste. They are built from names and policies alone, and never hold a password.

pub mod request;

pub use request::{Disrupts, LinkLogin, Password, Request, Right, path};

use crate::shell::argv::Argv;
use rmqtop_model::{
    ApiEntry, Defined, DeleteCondition, HostEntry, PolicyName, PolicyRule, QueueName, Shown,
    VhostName,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The address of a node's management API, and the user who logs in.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ApiAddress {
    /// Up to and including `/api/`.
    pub url: String,
    /// User; empty with a token, which identifies the user.
    pub user: String,
    /// The certificate of a private CA, for the pasted line.
    pub ca_file: Option<String>,
    /// A client certificate with its key, for the pasted line.
    pub client_cert: Option<String>,
}

impl ApiAddress {
    /// The address and user for the node of `host`.
    pub fn of(api: &ApiEntry, host: &HostEntry) -> Self {
        Self {
            url: api.url(host),
            user: api.user.clone(),
            ca_file: api.ca_file.clone(),
            client_cert: api.client_cert.clone(),
        }
    }
}

/// With one of these tags a user may watch everything.
pub const WATCHERS: &[&str] = &["monitoring", "administrator"];
/// With one of these tags a user may change policies.
pub const POLICYMAKERS: &[&str] = &["policymaker", "administrator"];
/// With this tag a user may do everything.
pub const ADMINISTRATORS: &[&str] = &["administrator"];

/// A request that changes something. It has a variant of its own only if a plan's effects or its comparison with another
/// plan depend on its parts, or if it needs more than a method, a path and a body.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ApiCall {
    /// Creates or replaces a policy.
    SetPolicy {
        /// The complete policy.
        rule: PolicyRule,
    },
    /// Removes a policy.
    ClearPolicy {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        name: PolicyName,
    },
    /// Deletes the messages that are ready in a queue. Needs the permission to read it.
    PurgeQueue {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        queue: QueueName,
    },
    /// Deletes a queue. Needs the permission to configure it.
    DeleteQueue {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        queue: QueueName,
        /// Conditions that must all hold; the broker checks them.
        only: Vec<DeleteCondition>,
    },
    /// Closes a connection.
    CloseConnection {
        /// Its name.
        name: Shown,
        /// The reason sent to the client.
        reason: Shown,
    },
    /// Closes all connections of a user.
    CloseUser {
        /// The user.
        user: Shown,
        /// The reason sent to the clients.
        reason: Shown,
    },
    /// Synchronises the mirrors of a classic queue (until 3.13).
    SyncQueue {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        queue: QueueName,
    },
    /// Imports some objects of an export. They are read when it is sent, so that no secret enters a plan.
    Import {
        file: String,
        digest: String,
        only: Vec<Defined>,
    },

    /// Any other request; `method`, `path` and `body` say which.
    Request(Request),
}

/// An HTTP method.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "UPPERCASE")]
#[strum(serialize_all = "UPPERCASE")]
pub enum Method {
    /// Creates or replaces.
    Put,
    /// Removes.
    Delete,
    /// Triggers an action.
    Post,
}

impl ApiCall {
    /// The user must have one of these tags; empty if a permission is enough.
    pub fn tags(&self) -> &'static [&'static str] {
        self.request().right.tags()
    }

    /// The method.
    pub fn method(&self) -> Method {
        self.request().method
    }

    /// The path after `/api/`.
    pub fn path(&self) -> String {
        self.request().path
    }

    /// The JSON body, if the request has one.
    pub fn body(&self) -> Option<String> {
        if let Self::Import { file, .. } = self {
            return Some(format!("@{file}"));
        }
        self.request().body.as_ref().map(Value::to_string)
    }

    /// The value of the `X-Reason` header, without characters that a header cannot hold.
    pub fn reason(&self) -> Option<String> {
        let (Self::CloseConnection { reason, .. } | Self::CloseUser { reason, .. }) = self else {
            return None;
        };
        let letters = reason.as_str().chars();
        Some(letters.filter(|c| matches!(c, ' '..='~')).collect())
    }

    /// The request as a `curl` command, which prompts for the password or reads the token header
    /// (`Authorization: Bearer …`) from standard input.
    pub(crate) fn argv(&self, at: &ApiAddress) -> Argv {
        if let Some(password) = self.request().password {
            let mut argv = Argv::new("rabbitmqctl", []);
            argv.args = password.by_hand;
            return argv;
        }
        let method = self.method().to_string();
        let [option, login] = if at.user.is_empty() {
            ["--header", "@-"]
        } else {
            ["--user", &at.user]
        };
        let mut argv = Argv::new(
            "curl",
            [
                "--silent",
                "--show-error",
                "--fail-with-body",
                "--globoff",
                option,
                login,
                "--request",
                &method,
            ],
        );
        let mut option = |name: &str, value: &str| {
            argv.args.extend([name.to_owned(), value.to_owned()]);
        };
        if let Some(file) = &at.ca_file {
            option("--cacert", file);
        }
        if let Some(file) = &at.client_cert {
            option("--cert", file);
        }
        if let Some(reason) = self.reason() {
            option("--header", &format!("X-Reason: {reason}"));
        }
        if let Some(body) = self.body() {
            option("--header", "content-type: application/json");
            if !matches!(self, Self::Import { .. }) {
                option("--data", &body);
            }
        }
        argv.args.push(format!("{}{}", at.url, self.path()));
        if let Self::Import { file, only, .. } = self {
            return with_excerpt(argv, file, only);
        }
        argv
    }
}

/// A command line, and its copy in the journal, has room for the names of this many definitions.
pub(crate) const MOST_SELECTED: usize = 200;

/// Gives `curl` only these objects of an export.
fn with_excerpt(mut curl: Argv, file: &str, only: &[Defined]) -> Argv {
    if only.len() > MOST_SELECTED {
        curl.args.extend(["--data", "@EXCERPT"].map(str::to_owned));
        return curl;
    }
    let selectors: Value = only.iter().map(Defined::selector).collect();
    let program: Vec<&str> = include_str!("excerpt.jq").lines().map(str::trim).collect();
    let script = r#""${@:4}" --data @<(jq --argjson only "$2" "$3" "$1")"#;
    let mut argv = Argv::new(
        "bash",
        [
            "-c",
            script,
            "import",
            file,
            &selectors.to_string(),
            &program.join(" "),
            "curl",
        ],
    );
    argv.args.append(&mut curl.args);
    argv
}

/// One path segment: percent-encodes every byte except letters, digits, `-`, `_`, `.` and `~` (RFC
/// 3986, 2.3).
pub fn encoded(raw: &str) -> String {
    raw.bytes()
        .map(|byte| match byte {
            b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_' | b'.' | b'~' => {
                char::from(byte).to_string()
            }
            _ => format!("%{byte:02X}"),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::{ApiAddress, ApiCall, Method};
    use rmqtop_model::{
        ApplyTo, Definition, DeleteCondition, PolicyName, PolicyRule, QueueName, Shown, VhostName,
    };

    fn at() -> ApiAddress {
        ApiAddress {
            url: "http://192.168.0.12:15672/api/".to_owned(),
            user: "admin".to_owned(),
            ca_file: None,
            client_cert: None,
        }
    }

    fn set(name: &str, pattern: &str) -> ApiCall {
        ApiCall::SetPolicy {
            rule: PolicyRule {
                vhost: VhostName::new("/"),
                name: PolicyName(Shown::new(name)),
                pattern: Shown::new(pattern),
                apply_to: ApplyTo::Queues,
                priority: 3,
                definition: Definition::parse(r#"{"ha-mode":"all"}"#).unwrap(),
            },
        }
    }

    #[test]
    fn policy_request_includes_all_four_keys() {
        let call = set("ha-all", "^");
        assert_eq!(
            (call.method(), call.path()),
            (Method::Put, "policies/%2F/ha-all".to_owned())
        );
        assert_eq!(
            call.body().unwrap(),
            r#"{"apply-to":"queues","definition":{"ha-mode":"all"},"pattern":"^","priority":3}"#
        );
    }

    #[test]
    fn curl_command_is_shell_quoted_and_has_no_password() {
        assert_eq!(
            set("it's; $(id)", "^a'b").argv(&at()).to_string(),
            "curl --silent --show-error --fail-with-body --globoff --user admin --request PUT \
             --header 'content-type: application/json' --data \
             '{\"apply-to\":\"queues\",\"definition\":{\"ha-mode\":\"all\"},\"pattern\":\"^a'\\''b\",\"priority\":3}' \
             http://192.168.0.12:15672/api/policies/%2F/it%27s%3B%20%24%28id%29"
        );
    }

    #[test]
    fn names_are_encoded_as_single_path_segments() {
        let clear = ApiCall::ClearPolicy {
            vhost: VhostName::new("a/b"),
            name: PolicyName(Shown::new("../ä?x=1#y")),
        };
        assert_eq!(clear.path(), "policies/a%2Fb/..%2F%C3%A4%3Fx%3D1%23y");
        assert_eq!((clear.method(), clear.body()), (Method::Delete, None));
        let sync = ApiCall::SyncQueue {
            vhost: VhostName::new("/"),
            queue: QueueName::new("orders.new"),
        };
        assert_eq!(sync.path(), "queues/%2F/orders.new/actions");
        assert_eq!(sync.body().unwrap(), r#"{"action":"sync"}"#);
        let delete = ApiCall::DeleteQueue {
            vhost: VhostName::new("/"),
            queue: QueueName::new("a/b"),
            only: vec![DeleteCondition::IfEmpty, DeleteCondition::IfUnused],
        };
        let path = "queues/%2F/a%2Fb?if-empty=true&if-unused=true";
        assert_eq!((delete.path().as_str(), delete.body()), (path, None));
        let close = ApiCall::CloseConnection {
            name: Shown::new("10.0.0.1:5 -> 10.0.0.2:5672"),
            reason: Shown::new("moved\r\nX-Evil: é"),
        };
        assert_eq!(
            close.path(),
            "connections/10.0.0.1%3A5%20-%3E%2010.0.0.2%3A5672"
        );
        assert_eq!(close.reason().unwrap(), r"moved\x0d\x0aX-Evil: ");
    }
}
