//! Owns the command that creates the configured user on a new node and enables the management API.
//! The password is passed on standard input, in definitions that the node imports: every user on
//! the host could read an argument, and `rabbitmqctl add_user` no longer reads standard input
//! (4.3.6 with Erlang 29).

use super::{Argv, script};
use crate::model::name::NodeName;
use serde_json::json;
use std::time::Duration;

/// Also removes `guest`, whose password everybody knows, unless that is the configured user; exit
/// code 67 means that it is already gone. The API is enabled last, so that it is never reachable
/// with another password.
const MAKE: &str = concat!(
    r#"set -eu; f=$(mktemp /run/rmqtop-user.XXXXXX); trap 'rm -f -- "$f"' EXIT; trap 'exit 1' HUP INT TERM; "#,
    r#"cat > "$f"; chown rabbitmq "$f"; "#,
    r#"rabbitmqctl -n "$1" -t "$2" --silent import_definitions "$f" < /dev/null; "#,
    r#"if [ "$3" != guest ]; then rabbitmqctl -n "$1" -t "$2" --silent delete_user guest < /dev/null || [ $? = 67 ]; fi; "#,
    r#"rabbitmq-plugins -n "$1" -t "$2" --silent enable rabbitmq_management < /dev/null"#,
);

pub(super) fn make(node: &NodeName, name: &str, limit: Duration) -> Argv {
    let seconds = limit.as_secs().max(1).to_string();
    script(MAKE, [node.as_str(), &seconds, name])
}

/// The command's input: an administrator with all permissions on the virtual host `/`.
pub fn definitions(name: &str, password: &str) -> String {
    let user = json!({"name": name, "password": password, "tags": "administrator"});
    let all = json!({"user": name, "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"});
    json!({"users": [user], "permissions": [all]}).to_string()
}
