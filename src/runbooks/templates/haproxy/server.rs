//! Owns the settings of a single `server` line that outlive a reload: `disabled` and `weight`. The
//! rest of the line stays as it is, byte for byte.

use rmqtop_model::Line;
use rmqtop_model::syntax::haproxy::{lex, sections};

/// What rmqtop appends to the line of a node that left. The comment tells a later `join`, from any
/// machine, that it may enable the server again.
pub(super) const LEFT: &str = " disabled # rmqtop: not a member";

/// The same for a server that somebody else had taken out. A `join` removes it, but does not enable the server.
const LEFT_WHILE_OUT: &str = " disabled # rmqtop: already out, and not a member";

/// The keyword, the name and the address come before the parameters.
const PARAMETERS: usize = 3;

/// A change to a `server` line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Setting {
    /// Its node is no longer a member.
    Left,
    /// Its node is a member again. A `disabled` that somebody else wrote stays.
    Joined,
    /// It starts in maintenance.
    Disabled,
    /// It starts in service, whoever disabled it.
    Enabled,
    /// Its share of the clients.
    Weight(u16),
}

/// The number of the line that defines this server, from 1.
pub(crate) fn find(lines: &[String], proxy: &str, server: &str) -> Option<usize> {
    let all = sections(&lines.join("\n"));
    let proxies = all.iter().filter(|it| it.name() == Some(proxy));
    let mut servers = proxies.flat_map(|it| it.all("server"));
    let line = servers.find(|line| line.word(1) == Some(server))?;
    Some(line.number)
}

/// Whether rmqtop disabled this server because its node left.
pub(crate) fn has_left(line: &str) -> bool {
    line.contains(LEFT)
}

/// Like `Setting::Left`, for a server that somebody else has taken out at runtime. A reload would put it back.
pub(crate) fn left_while_out(line: &str) -> String {
    if has_left(line) {
        return line.to_owned();
    }
    with(line, Setting::Left).replacen(LEFT, LEFT_WHILE_OUT, 1)
}

/// The line with this setting.
pub(crate) fn with(line: &str, setting: Setting) -> String {
    let mut text = match setting {
        Setting::Left | Setting::Weight(_) => line.to_owned(),
        Setting::Joined | Setting::Disabled | Setting::Enabled => {
            line.replacen(LEFT, "", 1).replacen(LEFT_WHILE_OUT, "", 1)
        }
    };
    let Some(Line { words, .. }) = lex(&text).pop() else {
        return text;
    };
    let end_of = |index: usize| words.get(index).map_or(0, |word| word.at.end);
    let place = |name: &str| {
        (PARAMETERS..words.len()).find(|at| words.get(*at).is_some_and(|word| word.text == name))
    };
    let end = end_of(words.len().saturating_sub(1));
    match (setting, place("disabled")) {
        (Setting::Left, None) => text.insert_str(end, LEFT),
        (Setting::Disabled, None) => text.insert_str(end, " disabled"),
        (Setting::Enabled, Some(at)) => text.replace_range(end_of(at - 1)..end_of(at), ""),
        (Setting::Weight(weight), _) => match place("weight").and_then(|at| words.get(at + 1)) {
            Some(old) => text.replace_range(old.at.clone(), &weight.to_string()),
            None => text.insert_str(end_of(PARAMETERS - 1), &format!(" weight {weight}")),
        },
        (Setting::Left | Setting::Disabled, Some(_))
        | (Setting::Enabled, None)
        | (Setting::Joined, _) => {}
    }
    text
}

#[cfg(test)]
mod tests {
    use super::{Setting, find, has_left, with};
    use rstest::rstest;

    #[rstest]
    #[case("    server a 10.0.0.1:5672 check")]
    #[case("\tserver a mq:5672 check weight 3   # the old one")]
    #[case("server disabled \"$MQ\":5672")]
    fn joining_restores_the_line_byte_for_byte(#[case] line: &str) {
        let left = with(line, Setting::Left);
        assert!(has_left(&left) && !has_left(line), "{left}");
        assert_eq!(with(&left, Setting::Left), left);
        assert_eq!(with(&left, Setting::Joined), line);
        assert_eq!(with(&with(line, Setting::Disabled), Setting::Enabled), line);
    }

    #[test]
    fn membership_leaves_a_server_that_somebody_else_disabled() {
        let line = "server a mq:5672 disabled check";
        assert_eq!(with(line, Setting::Left), line);
        assert_eq!(with(line, Setting::Joined), line);
        assert_eq!(with(line, Setting::Enabled), "server a mq:5672 check");
    }

    #[rstest]
    #[case("server a mq:5672 weight 1 check", "server a mq:5672 weight 20 check")]
    #[case("server a mq:5672 # weight 1", "server a mq:5672 weight 20 # weight 1")]
    #[case(
        "server a mq:5672 disabled # rmqtop: not a member",
        "server a mq:5672 weight 20 disabled # rmqtop: not a member"
    )]
    fn a_weight_is_replaced_or_added(#[case] line: &str, #[case] expected: &str) {
        assert_eq!(with(line, Setting::Weight(20)), expected);
    }

    #[test]
    fn a_server_is_found_in_its_own_proxy() {
        let text = "frontend mq\nbackend web\n  server a x:80\nbackend mq\n\n  server a x:5672";
        let lines: Vec<String> = text.lines().map(str::to_owned).collect();
        assert_eq!(find(&lines, "mq", "a"), Some(6));
        assert_eq!(find(&lines, "mq", "b"), None);
    }
}
