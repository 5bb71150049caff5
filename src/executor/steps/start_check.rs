//! Repeats the check that a program can start again, just before a step stops it: its files may have changed
//! since the plan was made. Every step passes through here, also in a resumed run.

use super::words::LEFT_BEFORE;
use crate::run::Run;
use rmqtop_model::{IntoTree, SourceKind, Subject};
use rmqtop_runbooks::conditions::startability;
use rmqtop_runbooks::{Needs, Objection, RunEventKind, StepOutcome, Stopped};

/// How often a host is asked whose check gives no result. A busy one may need a second try.
const TRIES: usize = 3;
/// The sources that say whether a program runs.
const STATES: [SourceKind; 3] = [
    SourceKind::Management,
    SourceKind::Services,
    SourceKind::Keepalived,
];

impl Run<'_> {
    /// The end of a step that would stop something that cannot start again; `None` means go ahead.
    pub(super) async fn check_start(&mut self, index: usize) -> Option<StepOutcome> {
        let inventory = &self.setting.model.inventory;
        for stopped in startability::restarted_by(self.plan, index, inventory) {
            if let Err(reason) = self.can_start(index, &stopped).await {
                return Some(StepOutcome::NotRun { reason });
            }
        }
        None
    }

    async fn can_start(&mut self, index: usize, stopped: &Stopped) -> Result<(), String> {
        let (mut files, mut states) = (Needs::default(), Needs::default());
        for kind in stopped.sources() {
            files.kinds.insert(*kind);
            let host = Subject::Host(stopped.host.clone());
            files.only.insert(*kind, [host].into_set());
        }
        states.kinds.extend(STATES);
        let mut tries = 0;
        loop {
            tries += 1;
            let seen = self.look_at(&files).await.ok_or(LEFT_BEFORE)?;
            let now = (self.setting.clock)();
            let Some(objection) = stopped.objection(self.plan, &seen.model, now) else {
                return Ok(());
            };
            let seen = self.look_at(&states).await.ok_or(LEFT_BEFORE)?;
            if stopped.is_down(&seen.model, (self.setting.clock)()) {
                return Ok(());
            }
            match objection {
                Objection::Unchecked(words) if tries < TRIES => {
                    self.emit(RunEventKind::Waiting { step: index, words });
                }
                Objection::Unchecked(words) | Objection::Obstacle(words) => return Err(words),
            }
        }
    }
}
