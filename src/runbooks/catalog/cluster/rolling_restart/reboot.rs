//! Owns what `rolling-restart --reboot` does instead of restarting a service: the VIP leaves the host
//! cleanly, the host reboots, and its services start again.

use crate::catalog::haproxy::service::returning;
use crate::catalog::vip::vip_move::{After, afterwards, gives_up, moves, ready};
use crate::conditions::judge::{boot, front};
use crate::conditions::unmanaged::{self, has};
use crate::prelude::*;
use rmqtop_model::VipView;

/// The time limit from the command until the host reports a new boot: a server may test its memory
/// and disks for minutes.
const BOOTED: Duration = Duration::from_mins(15);
/// The time limit from the boot until everything runs: a node waits up to 300 s for its peers.
const BACK: Duration = Duration::from_secs(360);

/// The host of a member, which reboots.
pub(crate) struct Machine<'a> {
    target: Target<'a>,
    /// The host's boot id at planning time.
    boot: Shown,
    /// The programs that run there in front of the brokers.
    fronts: Vec<(&'a HostEntry, Front)>,
    /// The VIPs that it holds.
    held: Vec<VipView>,
    /// The host that takes over the VIPs.
    heir: Option<&'a HostEntry>,
}

/// The hosts of all members that restart, after the checks on them.
///
/// # Errors
///
/// Refuses if one of the hosts is indispensable, or would not come back in its current state.
pub(super) fn machines<'a>(
    checks: &mut Checks<'_>,
    targets: &[Target<'a>],
) -> Result<Vec<Machine<'a>>, Refusal> {
    for target in targets {
        possible(checks, *target)?;
    }
    let heirs = targets.iter().filter_map(|target| heir(*target).1);
    let heirs: Vec<&HostEntry> = heirs.collect();
    let each = |judge: fn(Target<'a>) -> Judgement| {
        let answers = targets.iter().map(|target| judge(*target));
        Judgement::gravest(answers)
    };
    checks.found(&STARTS_AGAIN, each(starts_again));
    checks.found(&FRONT_SPARE, each(spared));
    checks.found(&VIP_READY, each(leaves_the_vip));
    if let Some(target) = targets.first()
        && !heirs.is_empty()
    {
        let awaits = |heir| front::awaits(target.model, heir, target.now);
        checks.found(
            &FRONT_SERVES,
            Judgement::gravest(heirs.into_iter().map(awaits)),
        );
    }
    checks.verdict()?;
    let machines = targets.iter().map(|target| {
        let Target { model, now, .. } = *target;
        let boot = boot::id(model, &target.host.name, now);
        let (held, heir) = heir(*target);
        let runs = |(entry, program): &(&HostEntry, Front)| {
            front::runs(model, &entry.name, *program, now).holds()
        };
        Ok(Machine {
            target: *target,
            boot: boot.map_err(|why| checks.refused(why))?.clone(),
            fronts: declared(*target).filter(runs).collect(),
            held,
            heir,
        })
    });
    machines.collect()
}

/// Whether its host can reboot without harm to another node, or to this process.
fn possible(checks: &mut Checks<'_>, target: Target<'_>) -> Result<(), Refusal> {
    let (node, on) = (target.node, &target.host.name);
    let is_twin = |entry: &HostEntry| entry.machine == target.host.machine;
    let mut nodes = target.model.inventory.nodes();
    if let Some((_, twin)) = nodes.find(|(entry, other)| is_twin(entry) && *other != node) {
        let reason =
            format!("{node} and {twin} run on one host: its reboot would stop both at once");
        return checks.refuse(
            reason,
            advice!(
                "restart their services one by one: {}",
                Runbook::RollingRestart.command()
            ),
        );
    }
    if target.host.access == Access::Local {
        let reason = format!("rmqtop runs on {on}, so the reboot would kill it");
        return checks.refuse(reason, "run it on another machine");
    }
    Ok(())
}

/// HAProxy and keepalived, as declared for the machine of the target.
fn declared(target: Target<'_>) -> impl Iterator<Item = (&HostEntry, Front)> {
    let entries = target.model.inventory.hosts.iter();
    let own = entries.filter(move |entry| entry.machine == target.host.machine);
    let programs = |entry| [Front::Haproxy, Front::Keepalived].map(|program| (entry, program));
    own.flat_map(programs)
        .filter(|(entry, program)| has(entry, *program))
}

/// The VIPs on the host of the target, and the host that takes them.
fn heir(target: Target<'_>) -> (Vec<VipView>, Option<&HostEntry>) {
    let Target { model, now, .. } = target;
    let mut held = model.vips(now);
    held.retain(|vip| vip.is_held_on(&target.host.name, &model.inventory));
    let heir = held.first().and_then(|vip| vip.standbys.first());
    let heir = heir.and_then(|name| model.inventory.host(name));
    (held, heir)
}

/// Whether everything that runs on its host starts when that boots.
fn starts_again(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let (on, unit) = (&target.host.name, target.service());
    let broker = boot::starts(model, on, &unit, unit.as_str(), now);
    let broker = unless_so(
        model,
        broker,
        format!(
            "enable it at boot on {on}: {}",
            target.host.services.enabling(&unit)
        ),
    );
    let fronts = declared(target).map(|(entry, program)| {
        let on = &entry.name;
        let runs = front::runs(model, on, program, now);
        match runs.decided() {
            Some(true) => {}
            Some(false) => return moot(format!("{program} is not running on {on} now either")),
            None => return runs,
        }
        let word: &str = program.into();
        let answer = boot::starts_front(model, on, program, now);
        let by_hand = unmanaged::of(model, entry, program, now);
        if let Some(by_hand) = by_hand.filter(|_| !answer.holds()) {
            return by_hand;
        }
        unless_so(
            model,
            answer,
            advice!(
                "enable it at boot on {on}: {}",
                Runbook::Service
                    .command()
                    .word(on)
                    .word(word)
                    .word("enable")
            ),
        )
    });
    Judgement::gravest(std::iter::once(broker).chain(fronts))
}

fn unless_so(model: &Model, answer: Judgement, instead: impl Into<Advice>) -> Judgement {
    if answer.verdict == Verdict::Failed {
        answer.instead(instead)
    } else {
        answer.instead(waiting(
            model,
            format!(
                "check the sources ({}) and try again when they answer",
                model.aim.quoted(Rmqtop::Status)
            ),
        ))
    }
}

/// Whether clients have another load balancer meanwhile. For a VIP holder, checks its successor.
fn spared(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let mut balancers = declared(target).filter(|(_, program)| *program == Front::Haproxy);
    match balancers.next() {
        Some((entry, _)) if !model.holds_a_vip(&entry.name, now) => {
            front::can_stop(model, entry, Front::Haproxy, now)
        }
        Some((entry, _)) => moot(format!("the VIP leaves {} first", entry.name)),
        None => moot(format!("{} has no HAProxy", target.host.name)),
    }
}

/// Whether another host has every VIP, or can take it.
fn leaves_the_vip(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let (vips, on) = (model.vips(now), &target.host.name);
    if vips.is_empty() {
        return moot("no VIP is declared");
    }
    Judgement::gravest(vips.iter().map(|vip| {
        if vip.is_held_on(on, &model.inventory) {
            ready(model, std::slice::from_ref(vip), None)
        } else {
            front::taken(model, on, vip.address, now)
        }
    }))
}

/// The hosts that stay as they are, because no member runs there.
pub(super) fn others(targets: &[Target<'_>]) -> Option<String> {
    let inventory = &targets.first()?.model.inventory;
    let has_node = |entry: &&HostEntry| {
        let mut nodes = inventory.nodes();
        nodes.any(|(host, _)| host.machine == entry.machine)
    };
    let others = inventory.hosts.iter().filter(|entry| !has_node(entry));
    let others: Vec<&HostName> = others.map(|entry| &entry.name).collect();
    (!others.is_empty()).then(|| {
        format!(
            "only the members' hosts reboot: {} stays as it is",
            and(others)
        )
    })
}

impl Machine<'_> {
    /// The host, as the plan names it.
    pub(super) fn name(&self) -> &str {
        self.target.host.name.as_str()
    }

    /// The conditions that the host holds no VIP.
    fn without_vip(&self) -> Vec<Question> {
        let from = &self.target.host.name;
        let vips = self.target.model.inventory.vips.iter();
        let taken = |address: &_| Question::vip_taken(*address, from);
        vips.map(taken).collect()
    }

    /// What must hold before clients are taken from its member. A VIP that came here since the plan was
    /// made ends the run before any harm is done.
    pub(super) fn may_begin(&self) -> Vec<Question> {
        match self.heir {
            Some(_) => Vec::new(),
            None => self.without_vip(),
        }
    }

    /// Reboots the host. `drained` are the steps that take the clients away. The last of them closes the
    /// remaining connections, so the VIP moves first: clients that reconnect go straight to another member.
    pub(super) fn rebooted(&self, mut drained: Vec<Step>, is_drained: Vec<Question>) -> Vec<Step> {
        let last = drained.pop();
        drained.extend(self.hands_over().into_iter().chain(last));
        let (target, mut before) = (self.target, is_drained);
        let cleanup = target.await_cleanup();
        // The cleanup begins when the app stops. A stopped container might not start with its host.
        if cleanup.is_some() && !target.lacks_safe_drain() {
            let stop = target.stop_app().only_if(before);
            before = [stop.after.clone(), vec![target.others_unchanged()]].concat();
            drained.push(stop);
        }
        drained.extend(cleanup);
        drained.extend([self.reboot(before), self.back()]);
        drained
    }

    fn hands_over(&self) -> Option<Step> {
        let heir = self.heir?;
        let is_speaker = |(_, program): &&(&HostEntry, Front)| *program == Front::Keepalived;
        let (from, _) = self.fronts.iter().find(is_speaker)?;
        // This run may have rebooted the successor.
        let programs = [Front::Haproxy, Front::Keepalived].into_iter();
        let runs = programs.filter(|program| has(heir, *program));
        let runs = runs.map(|program| Question::front_runs(&heir.name, program));
        let before: Vec<Question> = runs.chain([self.target.others_unchanged()]).collect();
        let step = gives_up("vip", from, &heir.name).only_if(before);
        // Naming the member links this step to it.
        let runs = self.target.serves();
        Some(step.proved_by(self.without_vip()).and_until(runs))
    }

    fn reboot(&self, mut before: Vec<Question>) -> Step {
        before.extend(self.without_vip());
        let host = &self.target.host.name;
        let title = format!("reboot {host}, and wait until it is back");
        let again = Question::rebooted(self.target.node, host, &self.boot);
        let step = self.target.step("reboot", title, BOOTED);
        step.sends(Change::Reboot)
            .only_if(before)
            .proved_by([again])
    }

    fn back(&self) -> Step {
        let runs =
            |(entry, program): &(&HostEntry, Front)| Question::front_runs(&entry.name, *program);
        // keepalived may take the VIP back now.
        let vips = self.target.model.inventory.vips.iter();
        let vips = vips.map(|address| Question::vip_with(*address, None::<HostName>));
        let programs = self.fronts.iter().map(|(_, program)| program.to_string());
        let all = std::iter::once(self.target.node.to_string()).chain(programs);
        let verb = if self.fronts.is_empty() {
            "runs"
        } else {
            "run"
        };
        let title = format!("wait until {} {verb} again on {}", and(all), self.name());
        let mut runs: Vec<Question> = self.fronts.iter().map(runs).collect();
        runs.extend(vips);
        let step = self.target.step("back", title, BACK);
        step.done_when(self.target.serves()).and_until(runs)
    }

    /// What clients notice, besides the restart of the member, in sentences.
    pub(super) fn effects(&self) -> Vec<Effect> {
        let Target { model, now, .. } = self.target;
        let mut sentences = Vec::new();
        if let Some(heir) = self.heir {
            sentences.push(moves(&self.held, &heir.name));
            if afterwards(self.target.into(), self.target.host, &self.held) == After::Stopped {
                let name = self.name();
                sentences.push(Effect::interruption(format!(
                    "once {name} is back it takes the VIP again, which breaks the connections again"
                )));
            }
        }
        for (entry, program) in &self.fronts {
            if *program == Front::Haproxy {
                let report = model.balancer(&entry.name, now);
                let sessions = report.map_or(0, |report| model.sessions_on(entry, report));
                if sessions > 0 && self.heir.is_none() {
                    let sessions = count(sessions, "session");
                    sentences.push(Effect::interruption(format!(
                        "{sessions} through {} close",
                        entry.name
                    )));
                }
                sentences.extend(returning(self.target.into(), &entry.name));
            }
        }
        sentences
    }
}
