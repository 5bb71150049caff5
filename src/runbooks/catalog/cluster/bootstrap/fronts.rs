//! Owns what clients reach first: HAProxy and keepalived, with the files that `lb-deploy` and `vip-deploy` write.

use super::boot::enable_front;
use crate::catalog::cluster::bootstrap;
use crate::catalog::haproxy::lb_deploy;
use crate::catalog::vip::vip_deploy;
use crate::prelude::*;
use crate::steps::deploy::{Files, Theirs, outdated};

/// Adds the steps, checks and effects; `all` are the nodes of the future cluster, and `evidence` is the
/// changes to other files.
pub(super) fn add(
    asked: Asked<'_>,
    all: &[&NodeName],
    mut evidence: Vec<String>,
    checks: &mut Checks<'_>,
    steps: &mut Vec<Step>,
    effects: &mut Vec<Effect>,
) -> Result<(), Refusal> {
    let inventory = &asked.model.inventory;
    let balancers: Vec<&HostEntry> = inventory.balancers().map(|(host, _)| host).collect();
    let proxies = lb_deploy::files(asked, &balancers, None, Theirs::Stays, all)?;
    checks.found(&FILE_PLACE, yes("no file prevents it"));
    let (written, before) = (!evidence.is_empty(), steps.len());
    evidence.extend(proxies.evidence.clone());
    steps.extend(forth(asked, &proxies, Front::Haproxy, steps.len()));
    let candidates: Vec<&HostEntry> = inventory.vrrp_hosts().collect();
    if !inventory.vips.is_empty() && !candidates.is_empty() {
        let vips = asked.model.vips(asked.now);
        let held = vips.iter().find_map(|vip| vip.holders.first());
        let draft = vip_deploy::files(asked, &candidates, None, Theirs::Stays, held)?;
        checks.found(&VRRP_AGREED, draft.agreed);
        evidence.extend(draft.files.evidence.clone());
        steps.extend(forth(asked, &draft.files, Front::Keepalived, steps.len()));
        effects.extend(match held {
            None => Some(Effect::change(format!(
                "{} takes the VIP",
                draft.takes.name
            ))),
            Some(holder) => (!draft.is_steady).then(|| vip_deploy::interruption(holder)),
        });
    }
    let changes = steps.len() > before;
    let is_so = if changes || written {
        outdated(evidence)
    } else {
        yes(evidence)
    };
    checks.found(&FILE_SO, is_so);
    Ok(())
}

/// The last proof, if a canary is configured: it connects through each VIP, or else each load balancer.
pub(super) fn canary(asked: Asked<'_>) -> Option<Step> {
    let inventory = &asked.model.inventory;
    let mut sources = asked.model.sources.values();
    let direct = sources.find(|it| it.source.kind == SourceKind::DirectCanary)?;
    let mut paths: Vec<HostName> = inventory
        .vips
        .iter()
        .filter_map(|it| inventory.canary_of(*it))
        .collect();
    if paths.is_empty() {
        paths.extend(inventory.balancers().map(|(host, _)| host.name.clone()));
    }
    let proofs: Vec<Question> = paths.iter().map(Question::canary_served).collect();
    let title = "connect as a client, and open a channel";
    let step = Step::new(
        "canary",
        title,
        direct.source.host.clone(),
        bootstrap::SHORT,
    );
    inventory.amqp_port.map(|_| step.done_when(proofs))
}

/// The steps for the files of a program, after `before` others. The program is enabled at boot first: a
/// repeated run would not notice that this is missing.
fn forth(asked: Asked<'_>, files: &Files<'_>, program: Front, before: usize) -> Vec<Step> {
    let enabled = files.wanted.iter().map(|it| enable_front(it.host, program));
    let mut steps: Vec<Step> = enabled.collect();
    let before = before + steps.len();
    let written = files.steps(asked).into_iter().filter_map(|step| {
        let takes_back = step.takes_back.map(|sent| sent + before);
        match program {
            // Nobody loses anything if the new file stays; the run can simply be started again.
            Front::Haproxy if takes_back.is_some() => None,
            // Hosts that miss each other's adverts would all take the VIP.
            Front::Haproxy | Front::Keepalived => Some(Step { takes_back, ..step }),
        }
    });
    steps.extend(written);
    steps
}
