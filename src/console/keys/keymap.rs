//! Owns the mapping from keys to commands, built from the command table and the operator's own keys.
//! Knows nothing about what a command does.

use super::command::{Command, CommandSpec, Context};
use crate::state::list::List;
use crokey::KeyCombination;
use std::collections::BTreeMap;

/// Key bindings from the configuration, by command name, in crokey's notation. They replace the default
/// keys.
pub type KeyRules = BTreeMap<String, Vec<String>>;

/// Why the configured keys are invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KeyFault {
    /// There is no such command.
    #[error("[keys] names the command `{name}`, which does not exist{}", near.map_or_else(String::new, |near| format!("; did you mean `{near}`?")))]
    NoCommand {
        /// The name.
        name: String,
        /// The most similar command name.
        near: Option<&'static str>,
    },
    /// There is no such key.
    #[error(
        "[keys] gives `{command}` the key `{chord}`, which does not exist; write it like `ctrl-p`, `alt-p` or `f5`"
    )]
    NoKey {
        /// The command.
        command: String,
        /// The key.
        chord: String,
    },
    /// Two commands have the same key.
    #[error("`{one}` and `{other}` have the same key, `{chord}`; change one of them in [keys]")]
    Conflict {
        /// The first command.
        one: &'static str,
        /// The second command.
        other: &'static str,
        /// The key.
        chord: &'static str,
    },
    /// A command has a key that sorts a list.
    #[error(
        "[keys] gives `{command}` the key `{chord}`, which sorts {list} by {column}; choose another"
    )]
    Sorts {
        /// The command.
        command: &'static str,
        /// The key.
        chord: &'static str,
        /// The first list that it sorts.
        list: &'static str,
        /// The heading of the column.
        column: &'static str,
    },
}

/// Returns `commands` with the keys from `rules`. The command table lives as long as the program, and so
/// do these few strings.
///
/// # Errors
///
/// If a rule names an unknown command or key, or a key belongs to two commands or sorts one of `lists`.
pub fn rebound(
    commands: impl Iterator<Item = &'static CommandSpec>,
    lists: &[&dyn List],
    rules: &KeyRules,
) -> Result<Vec<&'static CommandSpec>, KeyFault> {
    let mut commands: Vec<&'static CommandSpec> = commands.collect();
    for (name, chords) in rules {
        let names = commands.iter().map(|spec| spec.name);
        let distance = |known: &&str| strsim::damerau_levenshtein(name, known);
        let near = names.min_by_key(distance).filter(|near| distance(near) < 4);
        let Some(spec) = commands.iter_mut().find(|spec| spec.name == name) else {
            let name = name.clone();
            return Err(KeyFault::NoCommand { name, near });
        };
        if let Some(chord) = chords.iter().find(|it| crokey::parse(it).is_err()) {
            return Err(KeyFault::NoKey {
                command: name.clone(),
                chord: chord.clone(),
            });
        }
        let chords = chords.iter().map(|chord| &*spelled(chord).leak());
        *spec = Box::leak(Box::new(CommandSpec {
            chords: chords.collect::<Vec<&'static str>>().leak(),
            ..**spec
        }));
    }
    yield_later_keys(&mut commands, rules);
    let mut taken: Vec<(KeyCombination, &CommandSpec)> = Vec::new();
    for spec in &commands {
        for chord in spec.chords {
            let Ok(key) = crokey::parse(chord) else {
                continue;
            };
            let rival = taken
                .iter()
                .find(|(used, by)| *used == key.normalized() && !by.command.excludes(spec.command));
            if let Some((_, rival)) = rival {
                return Err(KeyFault::Conflict {
                    one: rival.name,
                    other: spec.name,
                    chord,
                });
            }
            taken.push((key.normalized(), spec));
            if let Some((list, column)) = sorted_by(key.normalized(), lists) {
                let command = spec.name;
                return Err(KeyFault::Sorts {
                    command,
                    chord,
                    list,
                    column,
                });
            }
        }
    }
    Ok(commands)
}

/// A released configuration may already use the key of a command that came later, which then has none.
fn yield_later_keys(commands: &mut [&'static CommandSpec], rules: &KeyRules) {
    let key = |chord: &str| {
        crokey::parse(&spelled(chord))
            .ok()
            .map(KeyCombination::normalized)
    };
    let configured: Vec<&CommandSpec> = commands
        .iter()
        .copied()
        .filter(|spec| rules.contains_key(spec.name))
        .collect();
    for spec in commands {
        let is_used = |chord: &&str| {
            let rivals = configured
                .iter()
                .filter(|own| !own.command.excludes(spec.command));
            rivals
                .flat_map(|own| own.chords)
                .any(|used| key(used) == key(chord))
        };
        let is_later = (matches!(
            spec.name,
            "usage"
                | "channels"
                | "exchanges"
                | "links"
                | "users"
                | "scope"
                | "next-pane"
                | "previous-pane"
        ) || matches!(
            spec.command,
            Command::Look | Command::ChartSpan | Command::Act(_) | Command::Fix | Command::Undo
        )) && !rules.contains_key(spec.name);
        if is_later && spec.chords.iter().any(is_used) {
            *spec = Box::leak(Box::new(CommandSpec {
                chords: &[],
                ..**spec
            }));
        }
    }
}

/// A key as crokey needs it. The console shows `shift-r` as `R`, which crokey would take for `r`.
fn spelled(chord: &str) -> String {
    match chord.as_bytes() {
        // Terminals send the same byte for both.
        b"ctrl-i" => "tab".to_owned(),
        b"ctrl-m" => "enter".to_owned(),
        b"ctrl-[" => "esc".to_owned(),
        [letter] if letter.is_ascii_uppercase() => format!("shift-{}", chord.to_lowercase()),
        _ => chord.to_owned(),
    }
}

/// The first list that `key` sorts, with the heading of the column.
fn sorted_by(key: KeyCombination, lists: &[&dyn List]) -> Option<(&'static str, &'static str)> {
    let sorts = |letter: char| {
        crokey::parse(&format!("shift-{}", letter.to_ascii_lowercase()))
            .is_ok_and(|chord| chord.normalized() == key)
    };
    lists.iter().find_map(|list| {
        let heading = list.headings().into_iter().find(|it| sorts(it.letter))?;
        Some((list.id(), heading.title))
    })
}

/// Chords and their commands.
#[derive(Debug, Clone)]
pub struct Keymap {
    commands: Vec<(KeyCombination, Command, Context)>,
}

impl FromIterator<&'static CommandSpec> for Keymap {
    fn from_iter<I: IntoIterator<Item = &'static CommandSpec>>(commands: I) -> Self {
        let commands = commands
            .into_iter()
            .flat_map(|spec| spec.chords.iter().map(move |chord| (spec, chord)))
            .filter_map(|(spec, chord)| {
                let chord = crokey::parse(chord).ok()?.normalized();
                Some((chord, spec.command, spec.context))
            })
            .collect();
        Self { commands }
    }
}

impl Keymap {
    /// The command for `chord` in a pane.
    pub fn in_pane(&self, chord: KeyCombination) -> Option<Command> {
        self.bound_to(chord).last()
    }

    /// Every command with this key: several for an action key.
    pub(super) fn bound_to(&self, chord: KeyCombination) -> impl Iterator<Item = Command> {
        let bound = self.commands.iter().filter(move |(key, ..)| *key == chord);
        bound.map(|(_, command, _)| *command)
    }

    /// The command for `chord` in a modal.
    pub fn in_modal(&self, chord: KeyCombination) -> Option<Command> {
        let (_, command, context) = self.commands.iter().rfind(|(key, ..)| *key == chord)?;
        (*context == Context::Everywhere).then_some(*command)
    }
}

/// A key of the table as shown on screen.
pub fn chord_words(chord: &str) -> String {
    match chord {
        "enter" => "↵".to_owned(),
        "up" => "↑".to_owned(),
        "down" => "↓".to_owned(),
        "pageup" => "PgUp".to_owned(),
        "pagedown" => "PgDn".to_owned(),
        other => match other.strip_prefix("shift-") {
            Some(letter) => letter.to_uppercase(),
            None => other.to_owned(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::{KeyRules, Keymap, rebound};
    use crate::keys::command::{COMMANDS, Command};
    use crokey::key;

    #[test]
    fn every_chord_maps_to_its_command() {
        let map = COMMANDS.iter().collect::<Keymap>();
        for spec in COMMANDS {
            for chord in spec.chords {
                let chord = crokey::parse(chord).unwrap();
                assert!(
                    map.bound_to(chord).any(|command| command == spec.command),
                    "{chord}"
                );
            }
        }
    }

    #[test]
    fn configured_keys_replace_defaults_and_conflicts_name_both_commands() {
        let rule = |command: &str, chord: &str| {
            KeyRules::from([(command.to_owned(), vec![chord.to_owned()])])
        };
        let own = rebound(COMMANDS.iter(), &[], &rule("pause", "f5")).unwrap();
        let map: Keymap = own.into_iter().collect();
        assert_eq!(map.in_pane(key!(f5)), Some(Command::Pause));
        assert_eq!(map.in_pane(key!(p)), None);
        let fault = |rule| {
            rebound(COMMANDS.iter(), &[], &rule)
                .unwrap_err()
                .to_string()
        };
        assert_eq!(
            fault(rule("pause", "r")),
            "`poll` and `pause` have the same key, `r`; change one of them in [keys]"
        );
        assert!(fault(rule("pause", "R")).starts_with("`run` and `pause` have the same key"));
        assert!(fault(rule("puase", "f5")).ends_with("did you mean `pause`?"));
        assert!(fault(rule("pause", "hyper-9")).contains("`hyper-9`, which does not exist"));
    }

    #[test]
    fn only_global_keys_work_in_a_modal() {
        let map = COMMANDS.iter().collect::<Keymap>();
        assert_eq!(map.in_modal(key!(esc)), Some(Command::Back));
        assert_eq!(map.in_modal(key!(a)), None);
    }
}
