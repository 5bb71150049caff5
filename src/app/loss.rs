//! Owns the impact of losing the thing whose details are open. Computed only once per change, because
//! that reads every queue.

use super::App;
use super::modal::Modal;
use crate::findings::what_if::{Effect, what_if};
use crate::model::moment::Moment;
use crate::model::subject::Subject;

/// The effects, with the subject and the generation they were computed for.
#[derive(Debug, Clone, Default)]
pub(super) struct Loss {
    of: Option<(Subject, u64)>,
    effects: Vec<Effect>,
}

impl App {
    /// Recomputes the impact if other details are open or something has changed.
    pub(super) fn count_loss(&mut self, now: Moment) {
        let details = self.modals.iter().rev().find_map(|modal| {
            if let Modal::Detail(subject, _) = modal {
                fails(subject)
            } else {
                None
            }
        });
        let of = details.map(|thing| (thing, self.judged));
        if of != self.loss.of {
            let at = self.shown_at(now);
            let thing = of.as_ref().map(|(thing, _)| thing);
            let effects = thing.map(|thing| what_if(&self.model, thing, at));
            self.loss.effects = effects.unwrap_or_default();
            self.loss.of = of;
        }
    }

    /// What would happen if the thing whose details are open failed now, the worst first.
    pub fn loss(&self) -> &[Effect] {
        &self.loss.effects
    }
}

/// The thing whose failure these details describe. A load balancer shares the details of its host.
fn fails(subject: &Subject) -> Option<Subject> {
    if let Subject::Balancer(host) = subject {
        return Some(Subject::Host(host.clone()));
    }
    let can_fail = matches!(
        subject,
        Subject::Node(_) | Subject::Host(_) | Subject::Vip(_) | Subject::Server { .. }
    );
    can_fail.then(|| subject.clone())
}
