//! Owns the impact of losing the thing whose details are open; for the clients, how many losses they
//! survive. Computed only once per change, because that reads every queue.

use super::App;
use super::modal::Modal;
use crate::findings::what_if::{Effect, what_if};
use crate::model::moment::Moment;
use crate::model::redundancy::Redundancy;
use crate::model::subject::Subject;

/// The effects, with the subject and the generation they were computed for.
#[derive(Debug, Clone, Default)]
pub(super) struct Loss {
    of: Option<(Subject, u64)>,
    effects: Vec<Effect>,
    redundancy: Vec<Redundancy>,
}

impl App {
    /// Recomputes the impact if other details are open or something has changed.
    pub(super) fn count_loss(&mut self, now: Moment) {
        let details = self.modals.iter().rev().find_map(|modal| {
            if let Modal::Detail(subject, ..) = modal {
                fails(subject)
            } else {
                None
            }
        });
        let of = details.map(|thing| (thing, self.judged));
        if of != self.loss.of {
            let at = self.shown_at(now);
            let mut loss = Loss::default();
            match &of {
                Some((Subject::Clients, _)) => loss.redundancy = self.model.redundancy(at),
                Some((thing, _)) => loss.effects = what_if(&self.model, thing, at),
                None => {}
            }
            self.loss = Loss { of, ..loss };
        }
    }

    /// What would happen if the thing whose details are open failed now, the worst first.
    pub fn loss(&self) -> &[Effect] {
        &self.loss.effects
    }

    /// The redundancy of each layer, while the details of the clients are open.
    pub fn redundancy(&self) -> &[Redundancy] {
        &self.loss.redundancy
    }
}

/// The thing whose failure these details describe. A load balancer shares the details of its host.
fn fails(subject: &Subject) -> Option<Subject> {
    if let Subject::Balancer(host) = subject {
        return Some(Subject::Host(host.clone()));
    }
    let can_fail = matches!(
        subject,
        Subject::Clients
            | Subject::Node(_)
            | Subject::Host(_)
            | Subject::Vip(_)
            | Subject::Server { .. }
    );
    can_fail.then(|| subject.clone())
}
