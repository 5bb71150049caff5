//! Owns what `rmqtop init` advises after it has written a new entry.

use super::is_enough;
use crate::output::say;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_sources::discover::entry::PASSWORD_ENV;
use rmqtop_sources::{Choices, Discovered};

/// Explains how to create the user and supply its password.
pub(super) fn advise(found: &Discovered, choices: &Choices) {
    let user = quoted(&choices.username);
    let known = found
        .users
        .as_ref()
        .and_then(|users| users.iter().find(|(name, _)| *name == choices.username));
    match known {
        Some((_, tags)) if tags.iter().any(|tag| is_enough(tag)) => {}
        Some((_, tags)) => {
            // The command replaces all tags.
            let mut tags: Vec<String> = tags.iter().map(|tag| quoted(tag)).collect();
            tags.push("monitoring".to_owned());
            let tags = tags.join(" ");
            say(format!(
                "\nthe user {user} lacks the tag monitoring, so nodes and other users' virtual hosts \
                 are hidden; to show them, on a broker's host:"
            ));
            say(format!("  rabbitmqctl set_user_tags {user} {tags}"));
        }
        None if found.users.is_some() => {
            say(format!(
                "\nthere is no user {user} yet; on a broker's host:"
            ));
            say(format!(
                "  rabbitmqctl add_user {user}        # it asks for the password"
            ));
            say(format!("  rabbitmqctl set_user_tags {user} monitoring"));
            for vhost in found.vhosts.iter().flatten() {
                let vhost = quoted(vhost);
                say(format!(
                    "  rabbitmqctl set_permissions -p {vhost} {user} '^$' '^$' '^$'"
                ));
            }
        }
        None => say(format!(
            "\nthe user {user} needs the tag monitoring, and permissions to see the queues of each virtual host"
        )),
    }
    say("\nthe password is not in the file; supply it in one of three ways:");
    let ways = [
        (format!("export {PASSWORD_ENV}=…"), "as in the entry"),
        (
            "password_file = \"FILE\"".to_owned(),
            "instead of password_env; mode 0600",
        ),
        (
            "password_command = \"pass show mq\"".to_owned(),
            "instead of password_env; the first line counts",
        ),
    ];
    for (way, words) in ways {
        say(format!("  {way:36} {words}"));
    }
}
