//! Owns the checks of a host's boots: whether it has rebooted, and which services start at boot.

use crate::prelude::*;
use rmqtop_model::ServiceName;

/// The host's current boot id.
///
/// # Errors
///
/// Why it is not known, as a sentence.
pub(crate) fn id<'m>(model: &'m Model, host: &HostName, now: Moment) -> Result<&'m Shown, String> {
    let silent = || "the host does not report it".to_owned();
    let machine = Model::report(&model.machines, host, SourceKind::Machine, now);
    let known = machine.and_then(|it| it.boot.as_ref().ok_or_else(silent));
    known.map_err(|why| format!("the boot id of {host} is not known: {why}"))
}

/// Whether the host has rebooted since its boot id was `before`.
pub(crate) fn again(model: &Model, host: &HostName, before: &Shown, now: Moment) -> Judgement {
    match id(model, host, now) {
        Ok(id) if id == before => no(format!("{host} has not rebooted")),
        Ok(_) => yes(format!("{host} has rebooted")),
        Err(why) => unknown(why),
    }
}

/// Whether a service, called `words`, starts with the host.
pub(crate) fn starts(
    model: &Model,
    host: &HostName,
    unit: &ServiceName,
    words: &str,
    now: Moment,
) -> Judgement {
    let machine = Model::report(&model.machines, host, SourceKind::Machine, now);
    let word = machine.map(|report| {
        let mut starts = report.starts.iter();
        let found = starts.find(|(name, _)| name.raw() == unit.as_str());
        found.map_or("", |(_, word)| word.as_str())
    });
    match word {
        // `enabled-runtime` does not survive a reboot.
        Ok("enabled") => yes(format!("{words} starts when {host} boots")),
        Ok(word) if !word.is_empty() => no(format!("{words} is {word} on {host}")),
        Ok(_) => unknown(format!(
            "whether {words} starts when {host} boots is not known"
        )),
        Err(why) => unknown(format!(
            "whether {words} starts when {host} boots is not known: {why}"
        )),
    }
}

/// Whether HAProxy or keepalived starts with the host.
pub(crate) fn starts_front(
    model: &Model,
    host: &HostName,
    program: Front,
    now: Moment,
) -> Judgement {
    let Some(entry) = model.inventory.host(host) else {
        return unknown(format!("{host} is not in your configuration"));
    };
    let unit = entry.services.of(program);
    starts(model, host, unit, &program.to_string(), now)
}

/// Whether the broker starts with the host.
pub(crate) fn starts_broker(model: &Model, host: &HostName, now: Moment) -> Judgement {
    match model.inventory.host(host) {
        Some(entry) => starts(model, host, &entry.services.broker, "RabbitMQ", now),
        None => unknown(format!("{host} is not in your configuration")),
    }
}
