//! Owns `vip-move`: keepalived gives the VIP up on one host, so that another one takes it. With the
//! higher priority it would take it back at once; then it stays stopped, and the plan says so.

use crate::conditions::judge::{fresh, front};
use crate::prelude::*;
use rmqtop_model::{Preempts, VipView};

pub(crate) static VIP_MOVE: RunbookSpec = RunbookSpec {
    name: "vip-move",
    known_as: &["failover"],
    group: Group::Front,
    words: "let another host take the VIP",
    details: "Stops keepalived on the VIP holder, and starts it again unless it would take the VIP \
        back.",
    args: &[
        Arg {
            key: "to",
            takes: Takes::Text(|text| fault(HostName::parse(text))),
            value: "HOST",
            help: "the host to move it to; by default the one that keepalived prefers",
            ask: Some(standbys),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Disruption,
    forbids: |asked| {
        let none = || "your configuration names no VIP".to_owned();
        asked.model.inventory.vips.is_empty().then(none)
    },
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::ConfigFiles),
            Ask::Of(SourceKind::Canary),
            Ask::Of(SourceKind::Settings),
        ],
        tags: &[],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

/// A holder that stops announces it, and another host takes over within a second; every host is polled
/// once a second.
const DEADLINE: Duration = Duration::from_secs(30);

fn standbys(asking: &Asking<'_>) -> Prompt {
    let vips = asking.model.vips(asking.now);
    let hosts = vips.first().map_or(&[][..], |vip| &vip.standbys);
    let any = Choice::new("", "any standby").noted("whichever keepalived prefers");
    let choices = hosts
        .iter()
        .map(|host| Choice::new(host.as_str(), host.as_str()));
    Prompt::pick(std::iter::once(any).chain(choices).collect())
}

pub(crate) fn plan(asked: Asked<'_>, to: Option<&HostName>) -> Result<Draft, Refusal> {
    let (model, now) = (asked.model, asked.now);
    let mut checks = Checks::new(asked.action);
    let vips = model.vips(now);
    let from = holder(asked, &vips)?;
    if let Some(to) = to
        && from.name == *to
    {
        let step = held_at(from.name.clone(), &vips, to);
        checks.found(&FRESH, fresh::front(model, to, Front::Keepalived, now));
        return checks.plan(asked, Vec::new(), vec![step]);
    }
    asked.reached(from)?;
    let held = vips.iter().filter(|vip| vip.holders.contains(&from.name));
    let held: Vec<VipView> = held.cloned().collect();
    checks.found(
        &FRESH,
        fresh::front(model, &from.name, Front::Keepalived, now),
    );
    checks.found(&VIP_READY, ready(asked.model, &held, to));
    checks.verdict()?;
    let standbys = held.first().map_or(&[][..], |vip| &vip.standbys);
    let to = to.or_else(|| standbys.first());
    let Some(to) = to.and_then(|to| model.inventory.host(to)) else {
        return checks.refuse(
            "no host is known to be ready to take the VIP",
            aiming(model, "bring a standby up first"),
        );
    };
    checks.found(&FRONT_SERVES, front::awaits(model, to, now));
    let after = afterwards(asked, from, &held);
    let steps = steps(from, to, &held, after);
    checks.plan(asked, effects(from, to, &held, after), steps)
}

/// The one host that holds the VIPs.
pub(crate) fn holder<'a>(asked: Asked<'a>, vips: &[VipView]) -> Result<&'a HostEntry, Refusal> {
    let mut holders: Vec<&HostName> = vips.iter().flat_map(|vip| &vip.holders).collect();
    holders.dedup();
    let reason = match holders.as_slice() {
        [one] => match asked.model.inventory.host(one) {
            Some(host) => return Ok(host),
            None => format!("{one} is not in your configuration"),
        },
        [] => "no host is known to hold the VIP".to_owned(),
        several => format!("{} hold the VIP", and(several)),
    };
    Checks::new(asked.action).refuse(
        reason,
        format!(
            "see {} for what is wrong with it",
            asked.model.aim.quoted(Rmqtop::Status)
        ),
    )
}

/// Whether another host, or the wanted one, could take every VIP.
pub(crate) fn ready(model: &Model, held: &[VipView], to: Option<&HostName>) -> Judgement {
    let answers = held.iter().map(|vip| {
        let address = vip.address;
        let can = |host: &HostName| vip.standbys.contains(host);
        match (to, vip.standbys.as_slice()) {
            (Some(to), _) if can(to) => yes(format!("{to} can take {address}")),
            (Some(to), _) => no(format!("{to} is not known to be ready to take {address}"))
                .instead(format!(
                    "see what keepalived says there: {}",
                    model.aim.bare(Rmqtop::Status)
                )),
            (None, []) => no(format!(
                "no other host is known to be ready to take {address}"
            ))
            .instead(aiming(model, "bring a standby up first")),
            (None, standbys) => yes(format!("{} can take {address}", and(standbys))),
        }
    });
    Judgement::gravest(answers)
}

/// What keepalived does afterwards on the previous holder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum After {
    /// It runs again, as the standby.
    Standby,
    /// It stays stopped, because it would take the VIP back.
    Stopped,
}

/// Anything unknown counts as a reason to stay stopped.
pub(crate) fn afterwards(asked: Asked<'_>, from: &HostEntry, held: &[VipView]) -> After {
    let returns = |vip: &VipView| {
        let instance = asked.model.instance(&from.name, vip.address, asked.now);
        let is_patient = instance.is_some_and(|it| it.preempts() == Preempts::Never);
        let is_preferred = vip.expected.as_ref().is_none_or(|it| *it == from.name);
        is_preferred && !is_patient
    };
    if held.iter().any(returns) {
        After::Stopped
    } else {
        After::Standby
    }
}

fn questions(held: &[VipView], to: &HostName) -> Vec<Question> {
    let question = |vip: &VipView| Question::vip_held_by(vip.address, to);
    held.iter().map(question).collect()
}

fn held_at(on: HostName, held: &[VipView], to: &HostName) -> Step {
    let title = format!("the VIP is on {to}");
    Step::new("vip", title, on, DEADLINE).proved_by(questions(held, to))
}

/// Stops keepalived, which makes another host take the VIP. The caller supplies the proof.
pub(crate) fn gives_up(id: &str, from: &HostEntry, to: &HostName) -> Step {
    let (name, verb) = (from.services.keepalived.clone(), ServiceVerb::Stop);
    let from = &from.name;
    let title = format!("stop keepalived on {from}, so that {to} takes the VIP");
    Step::new(id, title, from.clone(), DEADLINE).sends(Change::Service { name, verb })
}

fn steps(from: &HostEntry, to: &HostEntry, held: &[VipView], after: After) -> Vec<Step> {
    let (name, verb) = (from.services.keepalived.clone(), ServiceVerb::Start);
    let stop = gives_up("stop", from, &to.name);
    let (from, to) = (&from.name, &to.name);
    let runs = |host: &HostName| Question::front_runs(host, Front::Keepalived);
    let stop = stop.only_if([runs(to)]).proved_by(questions(held, to));
    let title = format!("start keepalived on {from} again, as the standby");
    let start = Step::new("start", title, from.clone(), DEADLINE)
        .sends(Change::Service { name, verb })
        .only_if(questions(held, to))
        .proved_by([runs(from)])
        .and_until(questions(held, to));
    std::iter::once(stop)
        .chain((after == After::Standby).then_some(start))
        .collect()
}

/// What clients notice when the VIPs move, in a sentence.
pub(crate) fn moves(held: &[VipView], to: &HostName) -> Effect {
    let addresses = and(held.iter().map(|vip| vip.address));
    Effect::interruption(format!(
        "{addresses} moves to {to}: every connection through it breaks, and clients reconnect"
    ))
}

/// What clients notice, in sentences.
fn effects(from: &HostEntry, to: &HostEntry, held: &[VipView], after: After) -> Vec<Effect> {
    let (from, to) = (&from.name, &to.name);
    let left = (after == After::Stopped).then(|| {
        Effect::change(format!(
            "keepalived stays stopped on {from}, or it would take the VIP back: there is no standby \
             until `service {from} keepalived start`, which moves the VIP back"
        ))
    });
    std::iter::once(moves(held, to).leading())
        .chain(left)
        .collect()
}
