//! Owns the lints for weights: checks that change a priority, and still cannot move the VIP.

use super::{at, indented};
use crate::lint::Defect;
use crate::lint::instance::{Instance, Tracked, Tracks, last};
use crate::lint::rules::WEIGHT_TOO_SMALL;
use rmqtop_model::Statement;

/// The checks of `first` that hand the VIP to none of the hosts `below` it.
pub(super) fn too_light(first: &Instance<'_>, below: &[&Instance<'_>]) -> Vec<Defect> {
    let defect = |check: &Tracked<'_>| {
        let (place, weight) = check.weight().filter(|_| check.definition.is_some())?;
        let reasons = below.iter().map(|it| stays(first, it, weight));
        let reasons: Vec<String> = reasons.collect::<Option<_>>()?;
        // The weight is multiplied by the number in the file.
        let how = match check.tracks {
            Tracks::File => " while the file holds 0 or 1",
            Tracks::Script | Tracks::Process | Tracks::Interface => "",
        };
        let why = reasons.first()?;
        let words = format!("weight {weight} cannot move the VIP{how}: {why}");
        Some(without_weight(first, check, place, words))
    };
    let checks = first.tracked();
    let judged = checks.iter().filter(|_| first.group().is_none());
    judged.filter_map(defect).collect()
}

/// Why `second` does not take over when a check of `first` with this weight fails. By the rules of VRRP it needs a
/// higher priority, not an equal one. With `nopreempt` it also waits until `first` gives up the VIP,
/// which happens only if the check has no weight.
fn stays(first: &Instance<'_>, second: &Instance<'_>, weight: i64) -> Option<String> {
    let gain = |it: &Tracked<'_>| it.weight().map_or(0, |(_, weight)| weight.max(0));
    let best = |it: &Instance<'_>| it.priority() + it.tracked().iter().map(gain).sum::<i64>();
    let left = (best(first) - weight.abs()).clamp(1, 254);
    let other = best(second).clamp(1, 254);
    if other <= left && first.priority() < 255 {
        return Some(format!(
            "the host whose check fails keeps priority {left}, and the other has {other}"
        ));
    }
    let waits = second.says("nopreempt").is_some() && !second.is_master();
    waits.then(|| "with nopreempt the other host waits until this one gives it up".to_owned())
}

/// In a sync group keepalived drops the weighted checks of an instance (seen on 2.3.3).
pub(super) fn ignored(instance: &Instance<'_>) -> Vec<Defect> {
    let allows = |group: &&Statement| {
        let mut words = ["sync_group_tracking_weight", "global_tracking"].into_iter();
        words.any(|word| last(group.inner(), word).is_some())
    };
    let Some(group) = instance.group().filter(|group| !allows(group)) else {
        return Vec::new();
    };
    let name = group.value().unwrap_or_default();
    let checks = instance.tracked();
    let dropped = checks
        .iter()
        .filter(|it| it.definition.is_some() && it.has_weight());
    let defects = dropped.map(|check| {
        let words = format!(
            "keepalived ignores this check: it has a weight, and its instance is in the sync group \
             {name}"
        );
        without_weight(instance, check, check.at, words)
    });
    defects.collect()
}

fn without_weight(
    instance: &Instance<'_>,
    check: &Tracked<'_>,
    place: &Statement,
    words: String,
) -> Defect {
    let better = if std::ptr::eq(place, check.at) {
        format!("{} weight 0", check.name)
    } else {
        "weight 0".to_owned()
    };
    let better = indented(instance.setup, place, &better);
    at(instance.setup, &WEIGHT_TOO_SMALL, place, words).better(better)
}
