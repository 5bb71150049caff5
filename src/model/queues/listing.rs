//! The list of all queues as others may use it: only while it is current, and with what it lacks.

use super::row::{QueuePage, QueueRow, QueueType};
use crate::model::Model;
use crate::moment::Moment;
use crate::readings::source::SourceKind;

impl Model {
    /// All queues that are listed, if current, with the reason why some are missing.
    pub fn listed_queues(&self, now: Moment) -> Result<(&QueuePage, Option<String>), String> {
        let limit = self.spec_of(SourceKind::Queues).fresh;
        let Some(page) = self.queues.current(now, limit) else {
            return Err(self.unlisted(now));
        };
        Ok((page, page.gap("queues")))
    }

    /// The queues that could be listed, and why these are not all.
    pub fn queue_rows(&self, now: Moment) -> (&[QueueRow], Option<String>) {
        match self.listed_queues(now) {
            Ok((page, gap)) => (&page.rows, gap),
            Err(gap) => (&[], Some(gap)),
        }
    }

    /// All queues, if the list is complete; otherwise the reason.
    pub fn all_queues(&self, now: Moment) -> Result<&QueuePage, String> {
        match self.listed_queues(now)? {
            (page, None) => Ok(page),
            (_, Some(gap)) => Err(gap),
        }
    }

    /// Like `all_queues`, but a user who sees only its own virtual hosts gets all queues of those.
    pub fn own_queues(&self, now: Moment) -> Result<&QueuePage, String> {
        let (page, _) = self.listed_queues(now)?;
        if !self.sees_members() && page.total == Some(page.rows.len() as u64) {
            return Ok(page);
        }
        self.all_queues(now)
    }

    fn unlisted(&self, now: Moment) -> String {
        match (self.queues.failure(), self.queues.age(now)) {
            (Some(failure), _) => format!("the queues could not be listed: {failure}"),
            (None, Some(age)) => format!("the queues were listed {} s ago", age.as_secs()),
            (None, None) => "the queues are not listed yet".to_owned(),
        }
    }

    /// Whether any queue is replicated by Raft; `None` if the list of queues is incomplete.
    pub fn has_quorum_queues(&self, now: Moment) -> Option<bool> {
        let (page, gap) = self.listed_queues(now).ok()?;
        let is_raft =
            |row: &QueueRow| matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream));
        let found = page.rows.iter().any(is_raft);
        (found || gap.is_none()).then_some(found)
    }
}
