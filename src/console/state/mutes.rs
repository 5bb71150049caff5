//! Findings that the operator has muted for a time. Only the console knows them, and shows them as accepted.

use super::App;
use super::effect::Effect;
use super::notice::Tone;
use jiff::Timestamp;
use rmqtop_diagnosis::{Finding, Severity};
use rmqtop_model::{Moment, Ordered, Subject};
use serde::{Deserialize, Serialize};

/// For how many hours a finding is muted after each press of the key.
const HOURS: [u8; 2] = [1, 8];

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Mute {
    cluster: String,
    id: String,
    subject: Subject,
    /// The worst severity among the finding and its consequences, and their number, when it was muted.
    gravity: (Severity, usize),
    hours: u8,
    until: Timestamp,
}

/// Each finding with its consequences, which follow it.
fn groups(findings: &[Finding]) -> impl Iterator<Item = &[Finding]> {
    findings.chunk_by(|_, next| next.consequence_of.is_some())
}

fn gravity(group: &[Finding]) -> (Severity, usize) {
    let worst = group
        .iter()
        .map(|it| it.severity)
        .max()
        .unwrap_or(Severity::Info);
    (worst, group.len())
}

impl Mute {
    fn is_of(&self, cluster: &str, finding: &Finding) -> bool {
        self.cluster == cluster && self.id == finding.id() && self.subject == finding.subject
    }
}

impl App {
    /// Marks the muted findings and puts them last. A mute ends with its time, or when its finding gets worse.
    pub(super) fn apply_mutes(&mut self, findings: &mut [Finding], now: Moment) {
        self.mutes.retain(|mute| mute.until > now.wall);
        if self.mutes.is_empty() {
            return;
        }
        for group in findings.chunk_by_mut(|_, next| next.consequence_of.is_some()) {
            let is_it = |mute: &Mute| {
                group
                    .first()
                    .is_some_and(|root| mute.is_of(&self.setup.cluster, root))
            };
            self.mutes
                .retain(|mute| !is_it(mute) || gravity(group) <= mute.gravity);
            let Some(mute) = self.mutes.iter().find(|mute| is_it(mute)) else {
                continue;
            };
            let until = mute.until.to_zoned_datetime(self.setup.zone.clone());
            for finding in group {
                finding.accepted = Some(format!("muted until {}", until.strftime("%H:%M")));
                finding.is_muted = true;
            }
        }
        findings.order_by_key(|finding| finding.accepted.is_some());
    }

    /// The selected finding or the first about the selected row, with its cause and its consequences.
    fn selected_findings(&self, now: Moment) -> Option<&[Finding]> {
        let selected = self.opened().or_else(|| self.selected(now))?;
        let is_it = |finding: &Finding| {
            if let Subject::Finding { id, about, .. } = &selected {
                finding.id() == id && finding.subject == **about
            } else {
                finding.things().any(|thing| *thing == selected)
            }
        };
        groups(&self.findings).find(|group| group.iter().any(is_it))
    }

    /// Why nothing can be muted now.
    pub(crate) fn forbids_mute(&self, now: Moment) -> Option<&'static str> {
        let Some(group) = self.selected_findings(now) else {
            return Some("select a finding, or a row that has one");
        };
        if self.frozen.is_some() {
            Some("the console is paused")
        } else if gravity(group).0 == Severity::Critical {
            Some("a critical finding cannot be muted")
        } else {
            let is_accepted = group.iter().any(|it| it.accepted.is_some() && !it.is_muted);
            is_accepted.then_some("your configuration accepts it already")
        }
    }

    /// Mutes the selected finding, mutes it for longer, or ends its mute.
    pub(crate) fn mute(&mut self, now: Moment) -> Vec<Effect> {
        let Some((root, gravity)) = self
            .selected_findings(now)
            .and_then(|it| Some((it.first()?.clone(), gravity(it))))
        else {
            return Vec::new();
        };
        let cluster = self.setup.cluster.clone();
        let before = self
            .mutes
            .extract_if(.., |mute| mute.is_of(&cluster, &root))
            .last();
        let mut longer = HOURS
            .into_iter()
            .filter(|hours| before.as_ref().is_none_or(|it| *hours > it.hours));
        let words = match (longer.next(), longer.next()) {
            (None, _) => format!("no longer muted: {}", root.title),
            (Some(hours), next) => {
                self.mutes.push(Mute {
                    cluster,
                    id: root.id().to_owned(),
                    subject: root.subject.clone(),
                    gravity,
                    hours,
                    until: now
                        .later(std::time::Duration::from_secs(u64::from(hours) * 3600))
                        .wall,
                });
                let next = next.map_or_else(
                    || "unmutes".to_owned(),
                    |hours| format!("mutes for {hours}h"),
                );
                self.with_keys(&format!(
                    "muted here for {hours}h, unless it gets worse; <mute> again {next}"
                ))
            }
        };
        self.select(now, |place, _| place);
        self.evaluate_findings(now);
        self.say(Tone::Plain, words, now);
        vec![Effect::Keep(self.views())]
    }
}
