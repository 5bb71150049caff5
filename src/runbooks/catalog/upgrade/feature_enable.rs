//! `feature-enable`: enables feature flags, each by its name.

use super::obstacles::disabled_flags;
use crate::catalog::policy::{asks, changing};
use crate::conditions::judge::upgrade::{flag_enabled, flags};
use crate::prelude::*;
use rmqtop_commands::ApiCall;
use rmqtop_commands::Request;
use rmqtop_model::Resource;
use rmqtop_model::cluster::upgrade_paths::KHEPRI_FLAG;
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::definitions::resource::stable_flags;

pub(crate) static ENABLE: RunbookSpec = RunbookSpec {
    name: "feature-enable",
    known_as: &["enable_feature_flag"],
    group: Group::Upgrades,
    words: "enable feature flags; none can be disabled again",
    details: "khepri_db is enabled only if it is named.",
    args: &[Arg {
        key: "flags",
        place: Place::Words,
        takes: Takes::Text(|text| fault(given_name(text, "a flag"))),
        value: "FLAG",
        help: "by default, every stable flag but khepri_db",
        ..OPTION
    }],
    harm: |action| {
        if action.enables_khepri() {
            Harm::Loss
        } else {
            Harm::Disruption
        }
    },
    forbids: no_member_runs,
    requires: Requirements {
        asks: &[Ask::Maintenance],
        looks_into: |_| vec![Subject::Resources(Resource::Flags)],
        tags: &[ADMINISTRATOR],
        ..API_ONLY
    },
    ..USUAL
};

const DEADLINE: Duration = Duration::from_mins(15);

pub(crate) fn plan(target: Target<'_>, named: &[Shown]) -> Result<Draft, Refusal> {
    let Target {
        model, now, action, ..
    } = target;
    let mut checks = changing(target, [])?;
    checks.make_all([&WHOLE, &ALARMS, &ONE_RELEASE], target);
    let page = flags(model).map_err(|why| checks.refused(why))?;
    let mut chosen: Vec<Shown> = if named.is_empty() {
        disabled_flags(page).into_iter().map(Shown::new).collect()
    } else {
        named.to_vec()
    };
    chosen.order_by_key(|it| (it.raw() == KHEPRI_FLAG, it.clone()));
    chosen.dedup();
    let mut effects = vec![if chosen.is_empty() {
        Effect::change("nothing: no stable flag is disabled, khepri_db aside").leading()
    } else {
        Effect::change(format!(
            "enabled for good, so that no node without them can join or return: {}",
            and(&chosen)
        ))
        .leading()
    }];
    for flag in &chosen {
        match flag_enabled(model, flag) {
            Err(why) => {
                let list = model.aim.quoted(Rmqtop::List("flags"));
                return checks.refuse(why, format!("name flags that {list} shows, or none"));
            }
            Ok(state) if !state.holds() && !stable_flags(page).1.contains(&flag.raw()) => {
                effects.push(Effect::change(format!(
                    "{flag} is experimental in this release"
                )));
            }
            Ok(_) => {}
        }
    }
    if action.enables_khepri() {
        if model.capability(now).has_mirroring() != Some(false) {
            return checks.refuse(
                "a cluster that enables Khepri on 3.13 can never be upgraded",
                "upgrade to 4.2 first",
            );
        }
        effects.push(Effect::change("the metadata moves to Khepri, with no way back; from then on the cluster works only while a majority of \
             its members runs"));
    }
    let steps = chosen.iter().map(|flag| {
        asks(
            target,
            &format!("enable {flag}"),
            format!("enable {flag}"),
            DEADLINE,
            ApiCall::Request(Request::enable_flag(flag)),
        )
        .proved_by([Question::flag_enabled(flag)])
    });
    let saved = Vec::from_iter(action.enables_khepri().then(|| target.node.clone()));
    let draft = checks.plan(target, effects, steps.collect())?;
    Ok(draft.copying(saved))
}
