//! Compares the replies of the clients' ports with what a plan expects of them. The executor stops a run at a port that
//! has got worse, and a resume lets the operator accept that.

use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_model::{
    ClientPort, Offer, PortOwner, PortReply, PortTest, PortTrial, Requirement, Vantage,
};

/// A port that no longer offers all that it has to.
struct Regression<'a> {
    test: &'a PortTest,
    reply: &'a PortReply,
    missing: BTreeSet<&'a Offer>,
    /// If not, the fault may lie between this machine and the cluster.
    is_certain: bool,
}

impl Regression<'_> {
    /// What is wrong, without the port.
    fn describe(&self) -> String {
        let why = self.reply.fault.as_ref().map(ToString::to_string);
        let why = why.unwrap_or_else(|| "your configuration has no login for it".to_owned());
        let mut mechanisms = Vec::new();
        for offer in &self.missing {
            match offer {
                Offer::Greeting => return why,
                Offer::Certificate if !self.reply.works() => return why,
                Offer::Plain => return "it now demands TLS".to_owned(),
                Offer::ProxyHeader => return "it no longer takes the PROXY protocol".to_owned(),
                Offer::Certificate => return "it no longer speaks TLS".to_owned(),
                Offer::ValidCertificate => return "its certificate is not valid now".to_owned(),
                Offer::Mechanism(name) => mechanisms.push(name),
                Offer::Login => {}
            }
        }
        if mechanisms.is_empty() {
            format!("the canary's login fails: {why}")
        } else {
            format!("clients cannot log in with {}", and(mechanisms))
        }
    }

    /// A member's offers are settled once it greets. HAProxy may send the next connection to another member.
    fn may_pass(&self) -> bool {
        !matches!(self.test.port.owner, PortOwner::Member(_))
            || !self.reply.works()
            || self.missing.iter().all(|offer| **offer == Offer::Login)
    }

    /// Whether `port` will get worse in the same way once the other members have restarted.
    fn spreads_to(&self, port: &ClientPort) -> bool {
        let own = &self.test.port;
        self.is_certain
            && matches!(own.owner, PortOwner::Member(_))
            && port.protocol == own.protocol
            && port.leads_to.is_none_or(|number| number == own.number)
    }
}

fn regressions(trials: &[PortTrial]) -> Vec<Regression<'_>> {
    let mut replies = trials.iter().flat_map(|trial| &trial.replies);
    let is_connected = replies.any(|(from, reply)| *from == Vantage::Here && reply.is_answer());
    let mut found = Vec::new();
    for trial in trials {
        let test = &trial.test;
        let Some((from, reply)) = trial.best() else {
            continue;
        };
        let missing = test.offers.difference(&reply.offers).into_set();
        let may_stay_closed =
            test.requirement == Requirement::LikeOthers && !reply.offers.contains(&Offer::Greeting);
        if !missing.is_empty() && !may_stay_closed {
            found.push(Regression {
                test,
                reply,
                missing,
                is_certain: !reply.is_untried() && (is_connected || *from != Vantage::Here),
            });
        }
    }
    found
}

/// One line for each fault, with the ports that have it.
fn describe<'a>(regressions: impl IntoIterator<Item = &'a Regression<'a>>) -> Vec<String> {
    let mut faults: Vec<(String, Vec<&ClientPort>)> = Vec::new();
    for regression in regressions {
        let fault = regression.describe();
        let port = &regression.test.port;
        match faults.iter_mut().find(|(known, _)| *known == fault) {
            Some((_, ports)) => ports.push(port),
            None => faults.push((fault, vec![port])),
        }
    }
    let lines = faults.into_iter();
    lines
        .map(|(fault, ports)| format!("{}: {fault}", some(ports)))
        .collect()
}

/// The question of a step, as a statement.
pub(crate) fn statement(tests: &[PortTest]) -> String {
    if tests.is_empty() {
        return "no port is left to greet".to_owned();
    }
    let protocols = tests.iter().map(|test| test.port.protocol).into_set();
    let owners = tests.iter().map(|test| &test.port.owner).into_set();
    format!(
        "clients of {} are greeted at {}",
        and(protocols),
        and(owners)
    )
}

/// Whether every port offers what it has to.
pub fn judge(trials: &[PortTrial]) -> Judgement {
    let (certain, doubtful): (Vec<_>, Vec<_>) = regressions(trials)
        .into_iter()
        .partition(|regression| regression.is_certain);
    if !certain.is_empty() {
        return Judgement {
            may_pass: certain.iter().all(Regression::may_pass),
            ..no(describe(&certain))
        };
    }
    let was_seen =
        |regression: &Regression<'_>| regression.test.requirement == Requirement::AsBefore;
    if doubtful.iter().any(was_seen) {
        return unknown(describe(&doubtful));
    }
    let working = trials.iter().filter(|trial| trial.working().is_some());
    let greeted: Vec<PortTest> = working.map(|trial| trial.test.clone()).collect();
    let mut lines = Vec::new();
    if !greeted.is_empty() || doubtful.is_empty() {
        lines.push(statement(&greeted));
    }
    if greeted
        .iter()
        .any(|test| test.offers.contains(&Offer::Login))
    {
        lines.push("the canary logs in".to_owned());
    }
    let unseen = describe(&doubtful).into_iter();
    lines.extend(unseen.map(|line| format!("not verified: {line}")));
    yes(lines)
}

/// Makes the steps from `first` on expect no more than `trials` show. Returns the outages, which `plan` then names.
pub fn accept(plan: &mut Plan, first: usize, trials: &[PortTrial]) -> Vec<Effect> {
    let found = regressions(trials);
    let later = plan.steps.iter_mut().skip(first);
    for tests in later.filter_map(Step::port_tests_mut) {
        for test in &mut *tests {
            for regression in &found {
                if test.port != regression.test.port && !regression.spreads_to(&test.port) {
                    continue;
                }
                let is_closed = regression.missing.contains(&Offer::Greeting);
                test.offers
                    .retain(|offer| !is_closed && !regression.missing.contains(offer));
            }
        }
        tests.retain(|test| !test.offers.is_empty());
    }
    let (certain, doubtful): (Vec<_>, Vec<_>) = found
        .into_iter()
        .partition(|regression| regression.is_certain);
    let mut ahead = plan.steps.iter().skip(first + 1);
    let spreads = ahead.any(|step| step.port_tests().is_some())
        && certain
            .iter()
            .any(|regression| matches!(regression.test.port.owner, PortOwner::Member(_)));
    let mut lines = describe(&certain);
    if spreads {
        lines.push(
            "each member that restarts may shut those clients out, until none is left".into(),
        );
    }
    let unseen = describe(&doubtful).into_iter();
    lines.extend(unseen.map(|line| format!("no longer verified: {line}")));
    let mut outages = Vec::new();
    for line in lines {
        outages.push(Effect::interruption(line).of_kind(Kind::Outage));
    }
    plan.effects.extend(outages.iter().cloned());
    outages
}
