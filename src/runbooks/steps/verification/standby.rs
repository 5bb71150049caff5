//! Judges the host that a plan moves a VIP to, by greeting at its own address each port that works at the VIP. Its
//! statistics show neither a firewall nor a missing proxy. Used by the engine, for a plan and for a resume.

use crate::arguments::consent::Consent;
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_model::{Bind, ClientPort, Offer, PortOwner, PortReply, PortSurvey, PortTrial, Vantage};
use std::net::IpAddr;

/// What the clients of one port would meet on the standby, unless they would be served.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Prospect {
    /// Why they would be shut out.
    Shut(String),
    /// Only this machine is shut out, and clients may be too.
    ShutFromHere,
    /// Unlike the holder's, its firewall has a rule against packets for the VIP.
    Filtered,
    /// Why its firewall or its keepalived.conf is not known.
    Unread(String),
    Untried,
}

/// A port of a VIP, and the host that takes it.
struct Handover<'a> {
    port: &'a ClientPort,
    vip: IpAddr,
    standby: &'a HostName,
    survey: &'a PortSurvey,
    model: &'a Model,
}

fn is_wildcard(bind: &Bind) -> bool {
    ["", "*", "0.0.0.0", "::"].contains(&bind.address.as_str())
}

impl<'a> Handover<'a> {
    /// The same port at the address of this host: that of its HAProxy, or else of its broker.
    fn trial_on(&self, host: &HostName) -> Option<&'a PortTrial> {
        let inventory = &self.model.inventory;
        self.survey.trials.iter().find(|trial| {
            let port = &trial.test.port;
            let owner = match &port.owner {
                PortOwner::Vip(_) => None,
                PortOwner::Balancer(owner) => Some(owner),
                PortOwner::Member(node) => inventory.host_of(node).map(|owner| &owner.name),
            };
            owner.is_some_and(|owner| inventory.speaker(owner) == host)
                && port.number == self.port.number
                && port.protocol == self.port.protocol
        })
    }

    /// The host's `bind` lines for this port; `None` if none of its lines is known.
    fn binds_on(&self, host: &HostName) -> Option<Vec<&'a Bind>> {
        let all = &self.survey.reports.get(host)?.binds;
        let own = all.iter().filter(|bind| bind.port == self.port.number);
        (!all.is_empty()).then(|| own.collect())
    }

    fn binds_vip(&self, host: &HostName) -> Option<bool> {
        let vip = self.vip.to_string();
        let binds = self.binds_on(host)?;
        Some(
            binds
                .iter()
                .any(|bind| is_wildcard(bind) || bind.address == vip),
        )
    }

    /// No greeting shows this before the standby has the VIP. A keyword that the holder has too does no harm here.
    fn dropping_keyword(&self, holder: Option<&HostName>) -> Option<&'static str> {
        let keyword_of = |host| self.model.would_drop_vip(host, self.vip);
        match holder.and_then(keyword_of) {
            Some(_) => None,
            None => keyword_of(self.standby),
        }
    }

    /// What the standby's own files and firewall say about packets for the VIP, which no greeting shows.
    fn doubt(&self, holder: Option<&HostName>) -> Option<Prospect> {
        if let Some(why) = self.survey.unread_hosts.get(self.standby) {
            return Some(Prospect::Unread(why.to_string()));
        }
        if let Some(failure) = self.model.config_failure(self.standby) {
            return Some(Prospect::Unread(failure.to_string()));
        }
        let filters = |host: &HostName| {
            let report = self.survey.reports.get(host);
            report.is_some_and(|report| report.filtered.contains(&self.vip))
        };
        (filters(self.standby) && !holder.is_some_and(filters)).then_some(Prospect::Filtered)
    }

    /// `at_vip` is the port's reply now. The holder's own address shows what can be expected of the standby's.
    fn prospect(&self, at_vip: &PortReply, holder: Option<&HostName>) -> Option<Prospect> {
        if let Some(keyword) = self.dropping_keyword(holder) {
            let why =
                format!("its keepalived.conf has `{keyword}`, which drops packets for the VIP");
            return Some(Prospect::Shut(why));
        }
        let binds = self.binds_on(self.standby).unwrap_or_default();
        let own = self.trial_on(self.standby).and_then(PortTrial::best);
        let works = own.is_some_and(|(_, reply)| reply.works());
        if holder.and_then(|holder| self.binds_vip(holder)) == Some(true)
            && self.binds_vip(self.standby) == Some(false)
            && !(works && binds.is_empty())
        {
            return Some(Prospect::Shut("its HAProxy has no such proxy".to_owned()));
        }
        let Some((from, reply)) = own.filter(|(_, reply)| works || !reply.is_untried()) else {
            return Some(Prospect::Untried);
        };
        let on_holder = holder.and_then(|holder| self.trial_on(holder)?.best());
        let why = reply.fault.as_ref().map(ToString::to_string);
        if works {
            // Mechanisms depend on the member that HAProxy happens to choose.
            let mut missing = at_vip.offers.difference(&reply.offers);
            let is_needed = |offer: &Offer| match offer {
                Offer::Mechanism(_) => false,
                Offer::Login => reply.fault.is_some(),
                Offer::Greeting
                | Offer::Plain
                | Offer::ProxyHeader
                | Offer::Certificate
                | Offer::ValidCertificate => true,
            };
            if missing.any(is_needed) {
                let differs = || "its TLS or its certificate does not match the holder's".into();
                return Some(Prospect::Shut(why.unwrap_or_else(differs)));
            }
            let (usual, _) = on_holder.filter(|(_, reply)| reply.works())?;
            return self.by_vantage(from, usual, holder);
        }
        let vip = self.vip.to_string();
        let is_only_at_vip = !binds.is_empty() && binds.iter().all(|bind| bind.address == vip);
        let is_worse = on_holder.is_some_and(|(_, usual)| {
            (usual.works() && !is_only_at_vip) || (usual.is_answer() && !reply.is_answer())
        });
        Some(if is_worse {
            Prospect::Shut(why.unwrap_or_default())
        } else {
            Prospect::Untried
        })
    }

    /// Compares the machine that reaches the standby with the one that reaches the holder.
    fn by_vantage(
        &self,
        from: &Vantage,
        usual: &Vantage,
        holder: Option<&HostName>,
    ) -> Option<Prospect> {
        let Vantage::Host(from) = from else {
            return None;
        };
        let is_holder_open = match usual {
            Vantage::Here => true,
            Vantage::Host(host) => Some(host) != holder,
        };
        let tried = &self.trial_on(self.standby)?.replies;
        let (_, preferred) = tried.first()?;
        if preferred.works() || preferred.is_untried() || !is_holder_open {
            None
        } else if from == self.standby {
            Some(Prospect::Shut("it answers only itself".to_owned()))
        } else {
            (*usual == Vantage::Here).then_some(Prospect::ShutFromHere)
        }
    }
}

/// The ports that share a prospect on one standby.
struct StandbyOutlook<'a> {
    standby: &'a HostName,
    prospect: Prospect,
    ports: Vec<&'a ClientPort>,
}

impl StandbyOutlook<'_> {
    fn is_shut(&self) -> bool {
        matches!(self.prospect, Prospect::Shut(_))
    }

    fn describe(&self) -> String {
        let standby = self.standby;
        let ports = some(&self.ports);
        match &self.prospect {
            Prospect::Shut(why) => {
                format!("with the VIP on {standby}, no client could connect to {ports}: {why}")
            }
            Prospect::ShutFromHere => format!(
                "with the VIP on {standby}, clients may be shut out of {ports}: this machine reaches the \
                 holder, but only the cluster's own hosts reach {standby}"
            ),
            Prospect::Filtered => format!(
                "with the VIP on {standby}, clients may be shut out of {ports}: unlike the holder's, its firewall \
                 has a rule against packets for the VIP"
            ),
            Prospect::Unread(why) => format!(
                "with the VIP on {standby}, clients may be shut out of {ports}: whether it drops packets for the VIP \
                 is not known: {why}"
            ),
            Prospect::Untried => {
                format!("{standby} cannot be tried before it has the VIP: {ports}")
            }
        }
    }

    fn effect(&self) -> Effect {
        match self.prospect {
            Prospect::Shut(_)
            | Prospect::ShutFromHere
            | Prospect::Filtered
            | Prospect::Unread(_) => Effect::interruption(self.describe()).of_kind(Kind::Outage),
            Prospect::Untried => Effect::background(self.describe()),
        }
    }
}

fn outlooks<'a>(
    heirs: &'a BTreeSet<(IpAddr, HostName)>,
    survey: &'a PortSurvey,
    model: &'a Model,
    now: Moment,
) -> Vec<StandbyOutlook<'a>> {
    let mut outlooks: Vec<StandbyOutlook<'a>> = Vec::new();
    for (vip, standby) in heirs {
        let holders = model.vip(*vip, now).holders;
        for trial in &survey.trials {
            let port = &trial.test.port;
            if port.owner != PortOwner::Vip(*vip) {
                continue;
            }
            let Some((_, at_vip)) = trial.working() else {
                continue;
            };
            let handover = Handover {
                port,
                vip: *vip,
                standby,
                survey,
                model,
            };
            let mut prospect = handover.prospect(at_vip, holders.first());
            if !matches!(prospect, Some(Prospect::Shut(_))) {
                prospect = handover.doubt(holders.first()).or(prospect);
            }
            let Some(prospect) = prospect else {
                continue;
            };
            let mut known = outlooks.iter_mut();
            match known.find(|known| known.standby == standby && known.prospect == prospect) {
                Some(known) => known.ports.push(port),
                None => outlooks.push(StandbyOutlook {
                    standby,
                    prospect,
                    ports: vec![port],
                }),
            }
        }
    }
    outlooks
}

/// Whether a standby is worse than the holder.
pub(super) fn objects(draft: &Draft, survey: &PortSurvey, model: &Model, now: Moment) -> bool {
    let outlooks = outlooks(&draft.forecast.heirs, survey, model, now);
    outlooks
        .iter()
        .any(|outlook| outlook.prospect != Prospect::Untried)
}

/// Names what the clients of the VIP would lose on the standby.
///
/// # Errors
///
/// Refuses if some could not connect, unless the operator accepts that, or the runbook exists to find that out.
pub fn weigh(
    draft: &mut Draft,
    survey: &PortSurvey,
    consent: Consent,
    model: &Model,
    now: Moment,
) -> Result<(), Refusal> {
    let heirs = draft.forecast.heirs.clone();
    let outlooks = outlooks(&heirs, survey, model, now);
    let shut: Vec<&StandbyOutlook<'_>> = outlooks
        .iter()
        .filter(|outlook| outlook.is_shut())
        .collect();
    let action = &draft.plan.action;
    let is_purpose = matches!(
        Runbook::from(action),
        Runbook::VipDrill | Runbook::Bootstrap
    );
    if let Some(first) = shut.first()
        && consent == Consent::Withheld
        && !is_purpose
    {
        let lines: Vec<String> = shut.iter().map(|outlook| outlook.describe()).collect();
        let answer = no(lines).instead(format!(
            "make {} serve those ports like the holder: compare their firewalls, haproxy.cfg and keepalived.conf; \
             or accept the outage with --accept-loss",
            first.standby
        ));
        let mut refusal = Checks::refusal(action, &STANDBY_SERVES, answer);
        refusal.preflight.splice(..0, draft.plan.preflight.clone());
        return Err(refusal);
    }
    let ports = shut.iter().flat_map(|outlook| &outlook.ports);
    draft.forecast.shut_ports = ports.map(|port| (*port).clone()).collect();
    draft
        .plan
        .effects
        .extend(outlooks.iter().map(StandbyOutlook::effect));
    Ok(())
}

/// The outages that the remaining steps of `plan` would cause on a standby, and that it does not name yet. It then
/// names them, and no longer expects those ports to answer.
pub fn accept(
    plan: &mut Plan,
    today: &Draft,
    survey: &PortSurvey,
    model: &Model,
    now: Moment,
) -> Vec<Effect> {
    let mut outages = Vec::new();
    for outlook in outlooks(&today.forecast.heirs, survey, model, now) {
        let mut is_expected = false;
        if outlook.is_shut() {
            for tests in plan.steps.iter_mut().filter_map(Step::port_tests_mut) {
                let all = tests.len();
                tests.retain(|test| !outlook.ports.iter().any(|port| port.is_same(&test.port)));
                is_expected |= tests.len() < all;
            }
        }
        if is_expected {
            plan.effects.push(outlook.effect());
            outages.push(outlook.effect());
        }
    }
    outages
}
