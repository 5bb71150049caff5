//! The few answers that change so rarely that a console at rest may use them again. Plans, runs and a console in use
//! always ask the broker.

use crate::http::Answer;
use crate::management;
use crate::polling::poller::{is_polling, is_resting};
use rmqtop_model::HostName;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

#[derive(Debug, Default)]
pub(super) struct RecentAnswers(Mutex<BTreeMap<HostName, MemberAnswers>>);

#[derive(Debug, Default)]
struct MemberAnswers {
    by_path: BTreeMap<String, (Instant, Answer)>,
    descriptors: Option<u64>,
}

fn lifetime(path: &str) -> Option<Duration> {
    match path {
        management::OVERVIEW => Some(Duration::from_secs(28)),
        management::LISTENERS => Some(Duration::from_secs(600)),
        _ => None,
    }
}

impl RecentAnswers {
    fn members(&self) -> MutexGuard<'_, BTreeMap<HostName, MemberAnswers>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn get(&self, host: &HostName, path: &str) -> Option<Answer> {
        let lifetime = lifetime(path).filter(|_| is_resting())?;
        let members = self.members();
        let (at, answer) = members.get(host)?.by_path.get(path)?;
        (at.elapsed() < lifetime).then(|| answer.clone())
    }

    pub(super) fn keep(&self, host: &HostName, path: &str, answer: &Answer) {
        if is_polling() && lifetime(path).is_some() && answer.status.is_success() {
            self.members()
                .entry(host.clone())
                .or_default()
                .by_path
                .insert(path.to_owned(), (Instant::now(), answer.clone()));
        }
    }

    /// Forgets a member's answers once its file descriptors show that clients have come or gone, or are not known.
    pub(super) fn note_descriptors(&self, host: &HostName, descriptors: Option<u64>) {
        let mut members = self.members();
        let member = members.entry(host.clone()).or_default();
        if member
            .descriptors
            .zip(descriptors)
            .is_none_or(|(before, now)| before.abs_diff(now) > before / 50)
        {
            *member = MemberAnswers {
                descriptors,
                ..MemberAnswers::default()
            };
        }
    }
}
