//! The boot errors that RabbitMQ's own source defines, from 3.8 to 4.3 (`rabbit_prelaunch_*`, `rabbit_plugins`,
//! `rabbit_boot_steps`, `rabbit_networking`, `rabbit_definitions`, `rabbit_upgrade`, `rabbit`), and those of the
//! Erlang VM before them. Each gets its file or plugin, and its repair. `errors` asks here first.

use super::errors::{Attempt, excerpt};
use super::{Diagnosis, Startup, obstacles};
use crate::hosts::start_report::{Failure, Inspection};
use crate::logs::boot_faults::StartFault;
use crate::logs::lines::Program;
use crate::text::Shown;
use crate::text::words::and;
use Answer::{Fixed, Read};

/// The cause and its repair.
type Advice = (String, String);

enum Answer {
    Fixed(&'static str, &'static str),
    /// Gets the rest of the error after the sign.
    Read(fn(Attempt<'_>, &str) -> Option<Advice>),
}

/// Any step of a boot can fail on these, and they are then the cause.
const OF_HOST: [&str; 5] = ["enospc", "no space left", "emfile", "erofs", "eacces"];

/// The words are in lower case. The first row that matches wins.
#[rustfmt::skip]
const SIGNS: &[(&[&str], Answer)] = &[
    (&["plugin_built_with_incompatible_erlang,", "plugin_module_unloadable,"], Read(unloadable)),
    (&["app_file_missing,", "failed_to_unzip_plugin,"], Read(incomplete)),
    (&["missing_dependencies,"], Read(dependent)),
    (&["malformed_enabled_plugins_file", "cannot_read_enabled_plugins_file"], Read(malformed_list)),
    (&["backends require plugins to be enabled"], Read(backend)),
    (&["disabled_required_feature_flag,"], Read(required_flag)),
    (&["required feature flag not enabled"], Read(|attempt, _| required_flag(attempt, attempt.error.split_once('`')?.1))),
    (&["not_json", "unable_to_parse_json", "invalid_json"], Read(|attempt, _| Some(definitions(attempt.host, "are not valid JSON")))),
    (&["could_not_read_defs"], Read(|attempt, _| Some(definitions(attempt.host, "cannot be read")))),
    (&["invalid_definitions_file", "failed_to_import_definitions", "prior to importing definitions", "vhost_limit_exceeded"], Read(|attempt, _| Some(definitions(attempt.host, "are rejected")))),
    (&["invalid_host,"], Read(listener_host)),
    (&["previous_upgrade_failed"], Read(upgrade_lock)),
    (&["bad_config_entry_decoder", "config_decryption_error", "error while decrypting key"], Fixed(
        "it cannot decrypt an encrypted value in its configuration",
        "give `config_entry_decoder` in advanced.config the passphrase with which the value was encrypted, or replace the value")),
    (&["invalid_dist_port_range", "invalid erlang distribution tcp port"], Fixed(
        "its port for other members is not a valid port",
        "correct `DIST_PORT` in rabbitmq-env.conf; without it, the port is `NODE_PORT` plus 20000")),
    (&["invalid_port,"], Fixed(
        "one of its listeners has no valid port",
        "correct `listeners` in rabbitmq.conf, or `tcp_listeners` and `ssl_listeners` in advanced.config")),
    (&["no_cert", "{options,"], Fixed(
        "Erlang rejects the options of one of its listeners",
        "correct `ssl_options` or the plugin's `ssl` settings in rabbitmq.conf or advanced.config; a TLS listener needs `certfile` and `keyfile`")),
    (&["invalid_cluster_node_names", "invalid_cluster_node_type", "cannot_create_standalone_ram_node"], Fixed(
        "it cannot form a cluster with the names or the node type that it is given",
        "correct `cluster_formation` in rabbitmq.conf, or `cluster_nodes` in advanced.config; a RAM node needs a running disc node")),
    (&["invalid_credit_flow_default_credit_value", "msg_store_credit_disc_bound", "io_batch_size"], Fixed(
        "it rejects a setting for credit flow or the message store",
        "remove `credit_flow_default_credit`, `msg_store_credit_disc_bound` and `msg_store_io_batch_size` from advanced.config")),
    (&["bad_json_mapping", "bad_journald_mapping"], Fixed(
        "it rejects the field mapping of a log",
        "correct or remove the `field_map` or `fields` setting under `log` in rabbitmq.conf")),
    (&["unexpected_nodename", "running with another node name", "can't set long node name"], Fixed(
        "Erlang cannot give it its node name",
        "correct `NODENAME` and `USE_LONGNAME` in rabbitmq-env.conf, and remove any `-name` or `-sname` there; a long name needs a domain")),
    (&["usage: beam", "usage: erl"], Fixed(
        "the Erlang VM rejects one of its flags",
        "correct `SERVER_ADDITIONAL_ERL_ARGS` or `SERVER_ERL_ARGS` in rabbitmq-env.conf, or in the environment of its service")),
    (&["erlang_version_too_old", "cannot run on erlang", "compiled for a later version", "please re-compile this module"], Read(other_erlang)),
    (&["no_configuration_schema_found", "cannot get bootfile"], Fixed(
        "files of RabbitMQ or Erlang are missing",
        "correct `PLUGINS_DIR` in rabbitmq-env.conf if it is set; otherwise install both packages again")),
    (&["future_upgrades_found", "version_not_available"], Fixed(
        "its data was written by a release from which this one cannot upgrade",
        "install the release that last ran on this data")),
    (&["cluster_already_initialized_but_tables_empty"], Fixed(
        "its database is empty although it has run before, and `prevent_startup_if_node_was_reset` is set",
        "restore its data directory; only if it is meant to start blank, remove node_initialized.marker there")),
    (&["failed to create thread", "failed to create scheduler thread", "failed to create dirty"], Fixed(
        "the Erlang VM may not create its threads",
        "raise `TasksMax` and `LimitNPROC` of its service, or the container's limit on processes")),
];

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

pub(super) fn recognise(
    startup: Startup<'_>,
    host: &Inspection,
    failure: &Failure,
) -> Option<Diagnosis> {
    let errors = failure.errors.as_slice();
    let lowered = errors.iter().map(|it| it.as_str().to_ascii_lowercase());
    let lowered: Vec<String> = lowered.collect();
    let blames_host = |error: &String| OF_HOST.iter().any(|sign| error.contains(sign));
    if startup.program != Program::Broker
        || failure.is_after_boot()
        || lowered.iter().any(blames_host)
    {
        return None;
    }
    SIGNS.iter().find_map(|(signs, answer)| {
        let (error, sign, at) = errors.iter().zip(&lowered).find_map(|(error, lower)| {
            let mut found = signs.iter();
            found.find_map(|sign| Some((error.as_str(), *sign, lower.find(sign)?)))
        })?;
        let attempt = Attempt {
            startup,
            host,
            errors,
            error,
        };
        let advice = match answer {
            Fixed(sentence, step) => ((*sentence).to_owned(), (*step).to_owned()),
            Read(read) => read(attempt, error.get(at + sign.len()..)?)?,
        };
        Some(attempt.until_changed(diagnosis(advice, excerpt(error, sign))))
    })
}

/// The plugin or the file behind an error that has no words of its own.
pub(super) fn culprit(
    startup: Startup<'_>,
    host: &Inspection,
    failure: &Failure,
) -> Option<Diagnosis> {
    let error = failure.boot_error();
    let error = error.filter(|_| startup.program == Program::Broker)?;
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

fn unloadable(attempt: Attempt<'_>, rest: &str) -> Option<Advice> {
    let fault = "cannot be loaded: it is damaged, or was built for another Erlang";
    let again = "install a build for this RabbitMQ and Erlang";
    Some(without_plugin(
        attempt.host,
        names(rest).next()?,
        fault,
        again,
    ))
}

fn incomplete(attempt: Attempt<'_>, rest: &str) -> Option<Advice> {
    let (plugin, again) = (names(rest).next()?, "download it anew");
    Some(without_plugin(attempt.host, plugin, "is incomplete", again))
}

/// From `[MISSING…],[PLUGIN…]`.
fn dependent(attempt: Attempt<'_>, rest: &str) -> Option<Advice> {
    let mut lists = rest.split(']');
    let (missing, plugins) = (and(names(lists.next()?)), and(names(lists.next()?)));
    Some((
        format!("the plugin {plugins} needs {missing}, which is not installed"),
        format!(
            "install {missing}, or remove {plugins} from the list in {} and its files from the \
             folder of plugins",
            plugins_file(attempt.host)
        ),
    ))
}

#[expect(clippy::unnecessary_wraps, reason = "a row of `SIGNS`")]
fn malformed_list(attempt: Attempt<'_>, _: &str) -> Option<Advice> {
    let file = plugins_file(attempt.host);
    Some((
        format!("{file} is not one list of plugins"),
        format!("make {file} a single list with a full stop, such as `[rabbitmq_management].`"),
    ))
}

#[expect(clippy::unnecessary_wraps, reason = "a row of `SIGNS`")]
fn backend(attempt: Attempt<'_>, _: &str) -> Option<Advice> {
    Some((
        "`auth_backends` in rabbitmq.conf names a backend whose plugin is not enabled".to_owned(),
        format!(
            "add that plugin, such as rabbitmq_auth_backend_ldap, to the list in {}, or correct \
             `auth_backends`",
            plugins_file(attempt.host)
        ),
    ))
}

fn required_flag(_: Attempt<'_>, rest: &str) -> Option<Advice> {
    let flag = names(rest).next()?;
    Some((
        format!(
            "it was upgraded before the feature flag {flag} was enabled, which it now requires"
        ),
        "install the former release again; once all members run it, `rabbitmqctl \
         enable_feature_flag all` prepares the upgrade"
            .to_owned(),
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

fn listener_host(_: Attempt<'_>, rest: &str) -> Option<Advice> {
    let name = rest.split('"').nth(1)?;
    Some((
        format!("it is set to listen on {name}, which does not resolve"),
        format!("make {name} resolve, or correct the listener in rabbitmq.conf or advanced.config"),
    ))
}

#[expect(clippy::unnecessary_wraps, reason = "a row of `SIGNS`")]
fn upgrade_lock(attempt: Attempt<'_>, _: &str) -> Option<Advice> {
    let data = attempt.host.data.as_ref().map_or("DATA", Shown::as_str);
    Some((
        format!("an upgrade of its data was interrupted, and left {data}/schema_upgrade_lock"),
        format!(
            "copy {data}, replace it with {data}-upgrade-backup if that exists, and remove \
             {data}/schema_upgrade_lock"
        ),
    ))
}

/// A plugin can fail in the same words, and then `culprit` names it.
fn other_erlang(attempt: Attempt<'_>, _: &str) -> Option<Advice> {
    attempt.host.blamed.is_none().then(|| {
        (
            "the installed Erlang does not fit its release".to_owned(),
            "install the Erlang of the other members, or one that \
             https://www.rabbitmq.com/docs/which-erlang lists for this release"
                .to_owned(),
        )
    })
}
