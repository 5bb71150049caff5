//! Owns the command that creates the users of a new cluster and enables the management API.
//! Passwords are passed on standard input, in definitions that the node imports: every user on
//! the host could read an argument, and `rabbitmqctl add_user` no longer reads standard input
//! (4.3.6 with Erlang 29).

use crate::shell::argv::{Argv, script};
use rmqtop_model::NodeName;
use rmqtop_model::inventory::CANARY_PERMISSIONS;
use rmqtop_scripts::change::{CREATE_USERS, ENABLE_API};
use serde_json::json;
use std::time::Duration;

/// The user that can watch everything and change nothing.
pub const MONITOR: &str = "rmqtop-monitor";
/// Where its password is generated. It never leaves that host through rmqtop.
pub const MONITOR_PASSWORD: &str = "/var/lib/rmqtop/monitor.password";
/// Stands for that password in the definitions.
const GENERATED: &str = "@generated@";

pub(crate) fn make(node: &NodeName, name: &str, limit: Duration) -> Argv {
    let seconds = limit.as_secs().max(1).to_string();
    script(
        CREATE_USERS,
        [node.as_str(), &seconds, name, MONITOR_PASSWORD, GENERATED],
    )
}

/// Enables the management API of a node that has its users.
pub(crate) fn enable_api(node: &NodeName, limit: Duration) -> Argv {
    script(
        ENABLE_API,
        [node.as_str(), &limit.as_secs().max(1).to_string()],
    )
}

/// A user to create.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "it holds a password")]
pub struct Account<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its password.
    pub password: &'a str,
    /// The virtual host that it may open.
    pub vhost: &'a str,
}

/// The standard input of the command. The administrator may do everything in its virtual host; the
/// monitoring user may only open it, and the canary may only use its own queues.
pub fn definitions(admin: Account<'_>, canary: Option<Account<'_>>) -> String {
    let monitor = Account {
        name: MONITOR,
        password: GENERATED,
        ..admin
    };
    // The script fills in the first mark, so the monitoring user comes first.
    let others = [
        Some((monitor, "monitoring", ["^$"; 3])),
        canary.map(|it| (it, "", CANARY_PERMISSIONS)),
    ];
    let others = others
        .into_iter()
        .flatten()
        .filter(|(it, ..)| it.name != admin.name);
    let all = others.chain([(admin, "administrator", [".*"; 3])]);
    let (mut users, mut permissions) = (Vec::new(), Vec::new());
    for (
        Account {
            name,
            password,
            vhost,
        },
        tags,
        [configure, write, read],
    ) in all
    {
        users.push(json!({"name": name, "password": password, "tags": tags}));
        permissions.push(
            json!({"user": name, "vhost": vhost, "configure": configure, "write": write, "read": read}),
        );
    }
    let own = canary
        .map(|it| it.vhost)
        .filter(|vhost| *vhost != admin.vhost);
    let vhosts = Vec::from_iter(own.map(|name| json!({"name": name})));
    json!({"users": users, "vhosts": vhosts, "permissions": permissions}).to_string()
}
