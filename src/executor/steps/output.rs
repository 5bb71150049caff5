//! Reports what a step's command prints, each line once and up to a limit.

use crate::run::Run;
use rmqtop_connections::CommandOutcome;
use rmqtop_model::Shown;
use rmqtop_model::text::secrets::mask;
use rmqtop_model::text::shown_lines;
use rmqtop_runbooks::RunEventKind;

/// How many lines of a command's output are kept.
const OUTPUT_LINES: usize = 200;

impl Run<'_> {
    /// The output of a migration or an import is its record of what is done.
    fn most_lines(&self, step: usize) -> usize {
        if self.is_migration(step) || self.is_move(step) {
            usize::MAX
        } else {
            OUTPUT_LINES
        }
    }

    /// Masks what a program printed. The record of a migration or a move is our own, and is read again.
    fn printed_lines(&self, step: usize, text: &str) -> Vec<Shown> {
        if self.is_migration(step) || self.is_move(step) {
            shown_lines(text)
        } else {
            shown_lines(&mask(text))
        }
    }

    /// Reports the output that was not reported while the command ran.
    pub(super) fn report_output(&mut self, step: usize, outcome: &CommandOutcome) {
        let CommandOutcome::Ended(output) = outcome else {
            return;
        };
        let mut lines = self.printed_lines(step, &output.stdout);
        lines.extend(self.printed_lines(step, &output.stderr));
        let more = lines.len().saturating_sub(self.most_lines(step));
        self.report_lines(step, lines);
        if more > 0 {
            let line = Shown::new(&format!("({more} more lines)"));
            self.emit(RunEventKind::Output { step, line });
        }
    }

    /// Reports the complete lines that a command has printed so far.
    pub(super) fn report_printed(&mut self, step: usize, text: &str) {
        let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
        let lines = self.printed_lines(step, whole);
        self.report_lines(step, lines);
    }

    /// Reports those lines of a command that were not reported yet.
    fn report_lines(&mut self, step: usize, lines: Vec<Shown>) {
        for line in lines
            .into_iter()
            .take(self.most_lines(step))
            .skip(self.printed)
        {
            self.printed += 1;
            if self.is_migration(step) {
                self.migrated.insert(line.clone());
            }
            self.emit(RunEventKind::Output { step, line });
        }
    }
}
