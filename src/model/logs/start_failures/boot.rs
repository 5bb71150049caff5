//! Gives an error of a broker's boot its file or its plugin, and the repair for that.

use super::errors::{Attempt, excerpt};
use super::{Diagnosis, obstacles};
use crate::hosts::start_report::{Failure, Inspection};
use crate::logs::boot_faults::StartFault;
use crate::logs::catalogue::{FoundText, LogText};
use crate::logs::lines::Program;
use crate::text::Shown;
use crate::text::words::and;

/// The cause and its repair.
type Advice = (String, String);

impl Failure {
    /// The broker's own report of a failed boot.
    fn boot_error(&self) -> Option<&str> {
        let mut errors = self.errors.iter().map(Shown::as_str);
        errors.find(|it| it.contains("during startup"))
    }

    /// Whether it had finished its boot. Older releases tell systemd that they run before they start plugins.
    pub(super) fn is_after_boot(&self) -> bool {
        self.has_run && self.boot_error().is_none()
    }
}

pub(super) fn diagnose(found: FoundText<'_>, host: &Inspection) -> Diagnosis {
    let in_general = || {
        (
            found.text.meaning().to_owned(),
            found.text.remedy().to_owned(),
        )
    };
    diagnosis(
        in_detail(found, host).unwrap_or_else(in_general),
        excerpt(found.line.as_str(), found.sign),
    )
}

/// `None` if neither the error nor the host names more than the catalogue does.
#[expect(clippy::wildcard_enum_match_arm, reason = "the others name nothing")]
fn in_detail(found: FoundText<'_>, host: &Inspection) -> Option<Advice> {
    let FoundText {
        text, line, rest, ..
    } = found;
    let plugins = plugins_file(host);
    Some(match text {
        LogText::PluginUnloadable => without_plugin(
            host,
            names(rest).next()?,
            "cannot be loaded: it is damaged, or was built for another Erlang",
            "install a build for this RabbitMQ and Erlang",
        ),
        LogText::PluginIncomplete => without_plugin(
            host,
            names(rest).next()?,
            "is incomplete",
            "download it anew",
        ),
        LogText::PluginLacksDependency => dependent(host, rest)?,
        LogText::PluginListMalformed => (
            format!("{plugins} is not one list of plugins"),
            format!(
                "make {plugins} a single list with a full stop, such as `[rabbitmq_management].`"
            ),
        ),
        LogText::BackendWithoutPlugin => (
            text.meaning().to_owned(),
            format!(
                "add that plugin, such as rabbitmq_auth_backend_ldap, to the list in {plugins}, or correct `auth_backends`"
            ),
        ),
        LogText::RequiredFlag => {
            // The flag follows a term, but stands in backticks before a sentence.
            let named = if found.sign.ends_with(',') {
                rest
            } else {
                line.as_str().split_once('`')?.1
            };
            let flag = names(named).next()?;
            (
                format!(
                    "it was upgraded before the feature flag {flag} was enabled, which it now requires"
                ),
                text.remedy().to_owned(),
            )
        }
        LogText::DefinitionsNotJson => definitions(host, "are not valid JSON"),
        LogText::DefinitionsUnreadable => definitions(host, "cannot be read"),
        LogText::DefinitionsRejected => definitions(host, "are rejected"),
        LogText::DefinitionsNeedQueue => {
            definitions(host, "bind a queue or an exchange that is missing or down")
        }
        LogText::ListenerUnresolved => listener_host(rest)?,
        LogText::UpgradeInterrupted => upgrade_lock(host),
        _ => return None,
    })
}

/// The plugin or the file behind an error that has no words of its own.
pub(super) fn culprit(host: &Inspection, failure: &Failure) -> Option<Diagnosis> {
    let error = failure.boot_error()?;
    let packed = error.replace(' ', "");
    let advice = if packed.contains("rabbit_peer_discovery_") {
        (
            "its peer discovery fails".to_owned(),
            "correct `cluster_formation` in rabbitmq.conf, and make sure that the plugin of its \
             backend is enabled and its service answers"
                .to_owned(),
        )
    } else if let Some(plugin) = failed_plugin(host, &packed) {
        let again = "correct its settings, or install a build for this release";
        without_plugin(host, plugin, "fails to start", again)
    } else if packed.contains("boot_functions_not_exported") || packed.contains("_boot_step,") {
        (
            "a plugin has a boot step that does not fit this release".to_owned(),
            format!(
                "remove the plugins that did not come with RabbitMQ from {}",
                plugins_file(host)
            ),
        )
    } else if host.definitions.is_some() && packed.contains("duringstartup:{error,<<") {
        // Only their import ends a boot with a bare sentence.
        definitions(host, "are rejected")
    } else {
        return None;
    };
    Some(diagnosis(advice, excerpt(error, "")))
}

/// The file that the broker's user may not open, outside the folders that its host has searched.
pub(super) fn denied_path(attempt: Attempt<'_>) -> Option<Diagnosis> {
    let mut words = attempt.error.split(['"', '\'', '\\', ' ']);
    let path = words.find(|it| it.starts_with('/'));
    let path = path.filter(|_| attempt.startup.program == Program::Broker)?;
    let account = obstacles::account(attempt.host);
    let (verb, setting) = if attempt.error.contains("log file") {
        ("write its log", "`log.file` and `log.dir` in rabbitmq.conf")
    } else {
        ("use", "the setting that names it")
    };
    Some(Diagnosis::manual(
        StartFault::Other,
        format!("the user {account} cannot {verb} {path}"),
        format!("give {account} access to {path} and its folder, or correct {setting}"),
    ))
}

fn diagnosis((sentence, step): Advice, evidence: Shown) -> Diagnosis {
    Diagnosis {
        evidence: Some(evidence),
        ..Diagnosis::manual(StartFault::Other, sentence, step)
    }
}

/// The atoms and plain strings in Erlang terms.
fn names(terms: &str) -> impl Iterator<Item = &str> {
    let words = terms.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
    words.filter(|it| !it.is_empty())
}

/// The application that did not start, or else the plugin whose code is in the stack trace.
fn failed_plugin<'a>(host: &'a Inspection, packed: &'a str) -> Option<&'a str> {
    let after = |sign: &str| packed.split_once(sign).map(|(_, rest)| rest);
    let crashed = after("duringstartup:{error,{").filter(|rest| {
        let reason = rest.split_once(',').map_or("", |(_, reason)| reason);
        let begins = ["{bad_return,", "{{shutdown,", "{{could_not_start"];
        begins.iter().any(|it| reason.starts_with(it))
    });
    let named = crashed.or_else(|| after("{could_not_start,"));
    let named = named.and_then(|rest| names(rest).next());
    let is_core = |name: &&str| ["rabbit", "rabbitmq_prelaunch", "ra", "mnesia"].contains(name);
    let blamed = host.blamed.as_ref().map(Shown::as_str);
    blamed.or(named.filter(|it| !is_core(it)))
}

fn plugins_file(host: &Inspection) -> &str {
    host.plugins
        .as_ref()
        .map_or("enabled_plugins", Shown::as_str)
}

/// `rabbitmq-plugins disable --offline` is no way out: it can fail on the same fault, or leave the file as it is.
fn without_plugin(host: &Inspection, plugin: &str, fault: &str, again: &str) -> Advice {
    (
        format!("the plugin {plugin} {fault}"),
        format!(
            "remove {plugin} from the list in {}, with any plugin that needs it (before you enable \
             it again, {again})",
            plugins_file(host)
        ),
    )
}

/// From `[MISSING…],[PLUGIN…]`.
fn dependent(host: &Inspection, rest: &str) -> Option<Advice> {
    let mut lists = rest.split(']');
    let (missing, plugins) = (and(names(lists.next()?)), and(names(lists.next()?)));
    Some((
        format!("the plugin {plugins} needs {missing}, which is not installed"),
        format!(
            "install {missing}, or remove {plugins} from the list in {} and its files from the \
             folder of plugins",
            plugins_file(host)
        ),
    ))
}

fn definitions(host: &Inspection, fault: &str) -> Advice {
    let file = host.definitions.as_ref();
    let file = file.map_or("the file that `load_definitions` names", Shown::as_str);
    (
        format!("the definitions that it imports at boot from {file} {fault}"),
        format!(
            "correct {file}, or remove `load_definitions` or `definitions.*` from rabbitmq.conf"
        ),
    )
}

fn listener_host(rest: &str) -> Option<Advice> {
    let name = rest.split('"').nth(1)?;
    Some((
        format!("it is set to listen on {name}, which does not resolve"),
        format!("make {name} resolve, or correct the listener in rabbitmq.conf or advanced.config"),
    ))
}

fn upgrade_lock(host: &Inspection) -> Advice {
    let data = host.data.as_ref().map_or("DATA", Shown::as_str);
    (
        format!("an upgrade of its data was interrupted, and left {data}/schema_upgrade_lock"),
        format!(
            "copy {data}, replace it with {data}-upgrade-backup if that exists, and remove {data}/schema_upgrade_lock"
        ),
    )
}
