//! Checks that follow from the steps of any plan and from the hosts that get them: what `SELinux` would
//! block, and programs that cannot check their own files.

use crate::prelude::*;
use rmqtop_commands::FileVerb;
use rmqtop_model::ConfigKind;

/// Removes the conditions that a program can never answer, and returns the warning for them.
pub(super) fn unchecked_files(model: &Model, steps: &mut [Step], now: Moment) -> Option<Judgement> {
    let mut words = BTreeSet::new();
    for step in steps {
        step.before.retain(|question| {
            let answer = matches!(question, Question::ConfigFits { .. })
                .then(|| question.evaluate(model, now));
            let unchecked = answer.filter(|it| it.verdict == Verdict::Warning);
            unchecked.map(|it| words.insert(it.words())).is_none()
        });
    }
    (!words.is_empty()).then(|| warning(Vec::from_iter(words)))
}

/// The worst answer for the sections that `steps` write; `None` if `SELinux` has no objection.
pub(super) fn selinux(model: &Model, steps: &[Step]) -> Option<Judgement> {
    let answers = steps.iter().filter_map(|step| {
        let Some(Change::File {
            verb:
                FileVerb::Edit {
                    kind,
                    text,
                    at: Some(_),
                    ..
                },
            ..
        }) = &step.change
        else {
            return None;
        };
        let on = &step.host;
        let settings = model.settings.get(on)?.last()?;
        let mode = settings.selinux.as_ref();
        let mode = mode.filter(|it| it.is_enforcing || it.will_enforce == Some(true))?;
        let (what, boolean, is_on) = if *kind == ConfigKind::Haproxy {
            (
                "HAProxy's connections to the brokers",
                "haproxy_connect_any",
                mode.lets_haproxy_connect,
            )
        } else if text.iter().any(|line| line.contains("/dev/tcp/")) {
            (
                "keepalived's check of HAProxy",
                "keepalived_connect_any",
                model
                    .config_checks
                    .get(on)
                    .and_then(|it| it.last()?.lets_keepalived_connect()),
            )
        } else {
            return None;
        };
        // Then a local policy allows it, or the process is not confined.
        let works = *kind == ConfigKind::Haproxy && model.reaches_a_broker(on);
        let remedy = format!("on {on}: setsebool -P {boolean} 1");
        match is_on {
            Some(true) => None,
            Some(false) if !works => Some(
                no(format!(
                    "SELinux on {on} would block {what}: {boolean} is off"
                ))
                .instead(remedy),
            ),
            Some(false) | None => Some(warning(format!(
                "whether SELinux on {on} will allow {what} is not known; {remedy}"
            ))),
        }
    });
    answers.min_by_key(|it| it.verdict != Verdict::Failed)
}
