//! Reads the file of a procedure, strictly: a mistake gets its line, and what was probably meant.

use super::words::explain;
use super::{ConfigError, RawConfig, line_of};
use rmqtop_model::moment::duration;
use rmqtop_model::procedure::{placeholder, suggestion, variable, variables_in};
use rmqtop_model::text::words::nearest;
use rmqtop_model::{DecodedFile, Ordered, Parameter, Procedure, ProcedureStep, Task, input};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use toml::Spanned;

const MOST_STEPS: usize = 200;
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawProcedure {
    title: String,
    #[serde(default)]
    parameters: BTreeMap<Spanned<String>, String>,
    #[serde(default)]
    step: Vec<Spanned<RawStep>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawStep {
    title: Option<String>,
    ask: Option<Spanned<String>>,
    command: Option<Spanned<toml::Value>>,
    rmqtop: Option<Spanned<toml::Value>>,
    timeout: Option<Spanned<toml::Value>>,
}

/// An offset in the text, and what is wrong there.
struct Mistake(usize, String);

/// The text of a procedure, however it was saved.
///
/// # Errors
///
/// If it cannot be read, is too large, or is not text.
pub fn read(path: &Path) -> std::io::Result<String> {
    input::read(path, input::TOML_MB).and_then(DecodedFile::toml)
}

/// # Errors
///
/// With the first mistake.
pub fn parse(path: &Path, text: &str) -> Result<Procedure, ConfigError> {
    procedure(text).map_err(|Mistake(at, message)| ConfigError::Invalid {
        path: path.to_owned(),
        line: line_of(text, at),
        message,
    })
}

fn procedure(text: &str) -> Result<Procedure, Mistake> {
    let raw: RawProcedure = toml::from_str(text).map_err(|error| {
        Mistake(
            error.span().map_or(0, |span| span.start),
            explain(error.message()),
        )
    })?;
    if let Some(extra) = raw.step.get(MOST_STEPS) {
        let message = format!("a procedure has at most {MOST_STEPS} steps; split it");
        return Err(Mistake(extra.span().start, message));
    }
    if raw.step.is_empty() {
        return Err(Mistake(0, "it has no steps; add a [[step]]".to_owned()));
    }
    let mut declared = Vec::from_iter(raw.parameters);
    declared.order_by_key(|(name, _)| name.span().start);
    let mut parameters = Vec::new();
    for (name, help) in declared {
        let is_plain = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_');
        if name.get_ref().is_empty() || !name.get_ref().bytes().all(is_plain) {
            let message = "name a parameter with lower-case letters, digits and _";
            return Err(Mistake(name.span().start, message.to_owned()));
        }
        let name = name.into_inner();
        parameters.push(Parameter { name, help });
    }
    let steps = raw.step.into_iter().map(|raw| step(text, raw, &parameters));
    Ok(Procedure {
        title: raw.title,
        steps: steps.collect::<Result<_, _>>()?,
        parameters,
    })
}

fn step(
    text: &str,
    raw: Spanned<RawStep>,
    parameters: &[Parameter],
) -> Result<ProcedureStep, Mistake> {
    let start = raw.span().start;
    let raw = raw.into_inner();
    let (at, task) = match (raw.ask, raw.command, raw.rmqtop) {
        (Some(ask), None, None) => (ask.span().start, Task::Ask(ask.into_inner())),
        (None, Some(script), None) => {
            let at = script.span().start;
            let toml::Value::String(script) = script.into_inner() else {
                let message = "write a command as one string: command = 'systemctl stop worker'";
                return Err(Mistake(at, message.to_owned()));
            };
            (at, Task::Command(script))
        }
        (None, None, Some(words)) => {
            let at = words.span().start;
            let message = r#"write a list of strings: rmqtop = ["run", "queue-look", "orders"]"#;
            let words = words.into_inner().try_into();
            let words = words.map_err(|_other_type| Mistake(at, message.to_owned()))?;
            (at, Task::Rmqtop(words))
        }
        _ => {
            let message =
                "a step has exactly one of ask, command and rmqtop; begin each with [[step]]";
            return Err(Mistake(start, message.to_owned()));
        }
    };
    if let Some(message) = fault_of(&task, parameters) {
        return Err(Mistake(at, message));
    }
    Ok(ProcedureStep {
        line: line_of(text, at),
        title: raw.title,
        timeout: raw
            .timeout
            .map_or(Ok(DEFAULT_TIMEOUT), |given| timeout(&task, &given))?,
        task,
    })
}

fn timeout(task: &Task, given: &Spanned<toml::Value>) -> Result<Duration, Mistake> {
    let mistake = |message: &str| Mistake(given.span().start, message.to_owned());
    let is_runbook =
        matches!(task, Task::Rmqtop(words) if words.first().is_some_and(|word| word == "run"));
    if is_runbook || matches!(task, Task::Ask(_)) {
        return Err(mistake("a question or a runbook has no timeout; remove it"));
    }
    let limit = given
        .get_ref()
        .as_str()
        .and_then(|text| duration(text).ok());
    limit
        .filter(|limit| !limit.is_zero())
        .ok_or_else(|| mistake(r#"write a timeout with its unit, such as "30s" or "10m""#))
}

/// What is wrong with the way in which a step names parameters.
fn fault_of(task: &Task, parameters: &[Parameter]) -> Option<String> {
    let names = || parameters.iter().map(|known| known.name.as_str());
    let embedded = |text: &str| names().find(|name| text.contains(&format!("{{{name}}}")));
    let undeclared = |name: &str| {
        names().all(|known| known != name).then(|| {
            let hint = suggestion(nearest(name, names()));
            format!("`{name}` is not among the parameters{hint}")
        })
    };
    match task {
        _ if task.text().is_empty() => Some(format!("{} is empty", task.kind())),
        Task::Ask(_) => None,
        Task::Command(script) => {
            if let Some(name) = embedded(script) {
                let variable = variable(name);
                return Some(format!(
                    r#"in a command, write "${variable}" for {{{name}}}"#
                ));
            }
            variables_in(script).find_map(|used| {
                let name = used.trim_start_matches("ARG_").to_ascii_lowercase();
                let exact = variable(&name);
                undeclared(&name).or_else(|| (exact != used).then(|| format!("write ${exact}")))
            })
        }
        Task::Rmqtop(words) => words.iter().find_map(|word| match placeholder(word) {
            Some(name) => undeclared(name),
            None if variables_in(word).next().is_some() => {
                Some(r#"for rmqtop, write a parameter as "{name}""#.to_owned())
            }
            None => embedded(word).map(|name| {
                format!(r#"a value replaces a whole element; write "{{{name}}}" alone"#)
            }),
        }),
    }
}

/// The folder of a cluster's procedures, if the configuration at `path` names one.
pub fn folder(path: &Path, cluster: &str) -> Option<PathBuf> {
    let raw: RawConfig = toml::from_str(&read(path).ok()?).ok()?;
    let folder = raw.clusters.get(cluster)?.procedures.as_ref()?;
    Some(input::path(path.parent()?, folder))
}
