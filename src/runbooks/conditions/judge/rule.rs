//! Checks whether a policy may be set and will work as intended: the user's rights, the release, the
//! pattern, and other policies of the same priority.

use crate::prelude::*;
use rmqtop_commands::shell::argv;
use rmqtop_forecast::{Conflict, Policies, Ready};
use rmqtop_model::definitions::policy::pattern::lone_dots;
use rmqtop_model::{Feature, Policy, PolicyPattern, PolicyRule, Support};
use serde_json::Value;

/// Runs all checks for a policy that is to be set.
pub(crate) fn check(checks: &mut Checks<'_>, target: Target<'_>, ready: &Ready) {
    let rule = &ready.rule;
    checks.found(&POLICY_RELEASE, release(target, rule));
    checks.found(&POLICY_PATTERN, pattern(ready));
    checks.found(&POLICY_CONFLICTS, conflicts(target, rule));
    checks.found(&POLICY_MIRRORS, mirrors(target, rule));
}

/// Whether the configured user has one of these tags, as the broker reports them.
pub(crate) fn rights(Target { model, now, .. }: Target<'_>, tags: &[&str]) -> Judgement {
    has_tag(model, tags, now)
}

pub(crate) fn has_tag(model: &Model, tags: &[&str], now: Moment) -> Judgement {
    let Some(user) = model.user.current(now, freshness_limit(SourceKind::User)) else {
        let why = model.user.failure();
        let why = why.map_or_else(String::new, |failure| format!(": {failure}"));
        return unknown(format!("the broker does not report the user's rights{why}"));
    };
    let (name, has) = (
        &user.name,
        user.tags
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>(),
    );
    let has = if has.is_empty() {
        "no tag".to_owned()
    } else {
        format!("the tags {}", has.join(", "))
    };
    if user.has_any(tags) {
        return yes(format!("{name} has {has}"));
    }
    let (wanted, quoted) = (tags.join(" or "), argv::quoted(name.as_str()));
    // The command replaces all tags.
    let kept = user.tags.iter().map(|it| argv::quoted(it.as_str()));
    let all: Vec<String> = kept.chain(tags.first().map(ToString::to_string)).collect();
    let tag = all.join(" ");
    no(format!(
        "the user {name} lacks the tag {wanted}: it has {has}"
    ))
    .instead(format!(
        "configure a user with that tag, or add it: rabbitmqctl set_user_tags {quoted} {tag}"
    ))
}

fn release(target: Target<'_>, rule: &PolicyRule) -> Judgement {
    let capability = target.model.capability(target.now);
    let Some(version) = &capability.version else {
        return unknown("the RabbitMQ version is not known");
    };
    let words = capability.words();
    let mirroring = rule.definition.mirroring();
    if !mirroring.is_empty() && !version.has(Feature::Mirroring) {
        return no(format!(
            "{} are not recognised policy settings: mirrored classic queues were removed in RabbitMQ 4.0, and this is {words}",
            mirroring.join(", ")
        ))
        .instead("declare quorum queues, which replicate automatically (x-queue-type quorum)");
    }
    if !rule.apply_to.exists_in(version) {
        let apply_to = &rule.apply_to;
        return no(format!(
            "--apply-to {apply_to} came with RabbitMQ 3.12, and this is {words}"
        ))
        .instead("use --apply-to queues, and a pattern that picks the queues");
    }
    if !mirroring.is_empty() && version.has(Feature::MirroringDeprecated) {
        return warning(format!(
            "mirrored classic queues are deprecated in {words}, and gone in 4.0: quorum queues take their place"
        ));
    }
    yes(format!(
        "as far as rmqtop knows, {words} accepts it; the broker decides"
    ))
}

fn pattern(ready: &Ready) -> Judgement {
    let text = ready.rule.pattern.raw();
    match &ready.pattern {
        PolicyPattern::Invalid(fault) => {
            return no(fault.to_string()).instead("correct the pattern; brokers read it as PCRE");
        }
        PolicyPattern::Beyond(why) => {
            return warning(format!(
                "only the broker can evaluate the pattern, so the list of queues below may be incomplete: \
                 {why}"
            ));
        }
        PolicyPattern::Known(_) | PolicyPattern::Pcre(_) => {}
    }
    let mut lines = Vec::new();
    if ready.pattern.matches_everything() == Some(true) {
        lines.push("the pattern matches every name".to_owned());
    } else if !text.starts_with('^') && !text.starts_with("\\A") {
        lines
            .push("the pattern does not start with ^, so it matches anywhere in a name".to_owned());
    }
    let dots = lone_dots(text);
    if !dots.is_empty() {
        let at = and(dots);
        lines.push(format!(
            "a dot matches any character (see character {at}); \\. matches only a dot"
        ));
    }
    if lines.is_empty() {
        yes("it is a regular expression")
    } else {
        warning(lines)
    }
}

fn conflicts(target: Target<'_>, rule: &PolicyRule) -> Judgement {
    let (model, now, vhost) = (target.model, target.now, &rule.vhost);
    if model
        .policies
        .current(now, freshness_limit(SourceKind::Policies))
        .is_none()
    {
        return unknown("the policies could not be listed");
    }
    let policies = Policies::of(known(target), vhost, Support::of(target.model, target.now));
    let (rows, _) = model.queue_rows(now);
    let found = policies.conflicts(rule, rows);
    if found.is_empty() {
        let is_seen = known(target).iter().any(|policy| policy.vhost == *vhost)
            || rows.iter().any(|row| row.vhost == *vhost);
        return match model.all_queues(now) {
            // Whoever sees the queues of a virtual host also sees its policies.
            Err(gap) if !is_seen => unknown(format!(
                "{gap}, and nothing of vhost {vhost}: its policies are not known"
            )),
            Ok(_) | Err(_) => yes("none"),
        };
    }
    let lines = found.iter().map(|it| conflict(it, rule));
    warning(lines.collect::<Vec<_>>())
}

/// The plan's effects say this too, with the number of messages.
pub(crate) const BLOCKS: &str =
    "ha-sync-mode automatic: a queue is blocked while a mirror synchronises";

fn mirrors(target: Target<'_>, rule: &PolicyRule) -> Judgement {
    let keys = rule.definition.keys();
    if rule.definition.mirroring().is_empty() {
        return moot("it has no mirror settings");
    }
    let capability = target.model.capability(target.now);
    if capability.has_mirroring() == Some(false) {
        return moot(format!("there are none in {}", capability.words()));
    }
    let members = target.model.members().len();
    let text = |key: &str| keys.get(key).and_then(Value::as_str);
    let mut lines = Vec::new();
    if text("ha-mode") == Some("exactly") {
        match keys.get("ha-params").and_then(Value::as_u64) {
            Some(copies) if copies > members as u64 => lines.push(format!(
                "ha-params asks for {copies} copies, and there are {members} members"
            )),
            Some(1) => lines.push("ha-params 1 means one copy and no mirror".to_owned()),
            Some(_) => {}
            None => lines.push("ha-mode exactly needs a number in ha-params".to_owned()),
        }
    }
    if text("ha-mode") == Some("all") && members > 3 {
        let majority = members / 2 + 1;
        lines.push(format!(
            "ha-mode all copies everything to {members} members; a majority of {majority} is enough"
        ));
    }
    if text("ha-sync-mode") == Some("automatic") {
        lines.push(BLOCKS.to_owned());
    }
    if lines.is_empty() {
        yes("no problem was found")
    } else {
        no(lines)
    }
}

/// The policies, if they are currently known; otherwise the checks forbid the plan.
pub(crate) fn known(target: Target<'_>) -> &[Policy] {
    let limit = freshness_limit(SourceKind::Policies);
    let policies = target.model.policies.current(target.now, limit);
    policies.map_or(&[], Vec::as_slice)
}

/// Another policy of the same priority.
pub(crate) fn conflict(conflict: &Conflict, rule: &PolicyRule) -> String {
    let of = if conflict.queues.is_empty() {
        "on queues declared later".to_owned()
    } else {
        let queues = &conflict.queues;
        format!("on {}: {}", count(queues.len(), "queue"), some(queues))
    };
    format!(
        "{} has priority {} as well, and only one of them applies {of}",
        conflict.other, rule.priority
    )
}
