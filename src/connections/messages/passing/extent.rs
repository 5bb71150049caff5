//! Compares a move with its queue's own count, because the plan had only statistics: it takes more where that loses
//! nothing, and otherwise reports what it leaves.

use super::Transfer;
use crate::messages::Ended;
use crate::messages::coverage::Coverage;
use crate::messages::scanning::Scan;
use rmqtop_commands::Outlet;

impl Transfer<'_> {
    pub(crate) fn covering(mut self, coverage: Coverage) -> Self {
        self.coverage = coverage;
        if self.saves_all() {
            // The queue may have got its first messages since it was counted.
            self.call.count = self.call.count.max(1);
        }
        self
    }

    fn outlet(&self) -> Option<&Outlet> {
        self.scan.as_ref().map(|scan| &scan.call.outlet)
    }

    fn saves_all(&self) -> bool {
        self.coverage.wants_all && matches!(self.outlet(), Some(Outlet::File(_) | Outlet::Copy(_)))
    }

    /// Counts messages that were just taken. The first fetch says how many there are, even where the queue may not be
    /// counted.
    pub(super) fn note_taken(&mut self, taken: u64) {
        if self.ready.is_none() {
            let ready = self
                .source
                .began_with()
                .unwrap_or(taken + self.source.ready());
            self.ready = Some(ready);
            if self.saves_all() {
                self.call.count = self.call.count.max(ready);
            }
            if let Some(scan) = &mut self.scan {
                scan.ready = scan.ready.max(ready);
            }
        }
        if let Some(scan) = &mut self.scan {
            scan.seen += taken;
        }
    }

    /// How many messages the queue would have if those that are held went back now.
    pub(super) fn backlog(&self) -> u64 {
        let seen = self.scan.as_ref().map_or(0, |scan| scan.seen);
        let removed = if self.outlet().is_none_or(Outlet::removes) {
            self.moved
        } else {
            0
        };
        self.source.ready() + seen.saturating_sub(removed)
    }

    /// What was asked for and not reached, after a move that met no fault.
    pub(super) fn gap(&self) -> Option<String> {
        let (ready, from) = (self.ready?, &self.call.from);
        let seen = self.scan.as_ref().map_or(self.moved, |scan| scan.seen);
        if self.left() > 0 {
            return (seen < ready).then(|| {
                format!("only the first {seen} of {ready} messages in {from} were read: the broker cannot hold more")
            });
        }
        (self.coverage.wants_all && self.moved < ready).then(|| {
            format!("{from} had {ready} messages ready, and the plan had counted {}; run it again for the rest", self.call.count)
        })
    }

    /// Half a copy would pass for a whole one, so it is not kept.
    pub(super) fn leave_out(&self, gap: String) -> Result<(), Ended> {
        let is_search = self.scan.as_ref().is_some_and(Scan::is_search);
        if matches!(self.outlet(), Some(Outlet::Copy(_))) && !is_search {
            return Err(Ended::Refused(format!(
                "{gap}; no file was written: add --remove, or --limit"
            )));
        }
        self.coverage.report(gap);
        Ok(())
    }
}
