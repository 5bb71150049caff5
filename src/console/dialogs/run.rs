//! Owns the look of a run: a line for each step, what the current one reports, and on request every command with
//! its output. It takes the lower part of the screen, below the live cluster, and stays open after the end.

use super::Scroll;
use super::view::{Lines, scrolled};
use crate::keys::availability::Availability;
use crate::panes::overview::{self, traffic};
use crate::panes::{self, nodes};
use crate::runbooks::run_progress::{Run, StopAsked};
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::words::{self, Mark};
use crate::widgets::{paint, text};
use jiff::Timestamp;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_runbooks::{RunOutcome, RunRecord, Step, StepOutcome, StepRecord, StepState, Writer};

/// The rows of the notes on steps and lines that are not shown.
const NOTES: usize = 2;
/// With fewer rows than this, a run also takes those that the members do not need.
const ROOMY: u16 = 16;
/// The columns before a step's title: its sign and its number.
const INDENT: usize = 5;
/// How many output lines a finished step shows.
const TAIL: usize = 3;
/// How many output lines the current step shows.
const LIVE_TAIL: usize = 8;

/// How many rows of the body the cluster keeps.
pub(super) fn cluster_rows(body: Rect, scene: &Scene<'_>) -> u16 {
    let half = body.height / 2;
    let is_tight = half < ROOMY || scene.app.shows_commands;
    if is_tight && *scene.app.pane() == nodes::PANE.pane {
        // Besides the members: the traffic, the title and the headings.
        let rows = scene.app.list_state().index().len().max(1) + 3;
        u16::try_from(rows).unwrap_or(half).min(half)
    } else {
        half
    }
}

/// Draws what stands above a run: one line of traffic, and the pane.
pub(crate) fn draw_cluster(buf: &mut Buffer, body: Rect, scene: &Scene<'_>) {
    let mut area = Rect {
        height: cluster_rows(body, scene),
        ..body
    };
    if *scene.app.pane() != overview::PANE.pane {
        if scene.app.awaits_result() {
            paint::left(
                buf,
                paint::line(area, 0),
                vec![scene.span(
                    Role::Unknown,
                    " refreshing: these rows are from before the run ended",
                )],
            );
        } else {
            traffic::draw_line(buf, paint::line(area, 0), scene);
        }
        area = paint::below(area, 1);
    }
    panes::draw(buf, area, scene);
}

/// Draws the run in the lower part of `body`.
pub(crate) fn draw(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    run: &Run,
    scroll: Scroll,
) -> Drawn {
    let area = paint::below(body, cluster_rows(body, scene));
    draw_title(buf, paint::line(area, 0), scene, run);
    let mut inside = Rect {
        x: area.x + 1,
        width: area.width.saturating_sub(1),
        ..paint::below(area, 1)
    };
    inside.height = inside
        .height
        .saturating_sub(draw_hints(buf, inside, scene, run));
    let room = usize::from(inside.width);
    let mut lines = head(scene, run, room);
    let steps = run.record.plan.steps.iter().zip(&run.record.steps);
    let mut steps: Vec<Lines> = (1..)
        .zip(steps)
        .map(|(number, (step, record))| step_lines(scene, run, number, step, record, room))
        .collect();
    let total = lines.len() + steps.iter().map(Vec::len).sum::<usize>();
    let current = if run.is_live() {
        run.steps_over()
    } else {
        run.record.first_open()
    };
    let mut over = 0;
    if scroll == Scroll::default() && total > usize::from(inside.height) && current < steps.len() {
        let rows = usize::from(inside.height).saturating_sub(lines.len() + NOTES);
        over = followed(&steps, current, rows);
    }
    if over > 0 {
        steps.drain(..over);
        let words = format!("finished steps not shown: {over}; down shows them");
        lines.push(vec![scene.span(Role::Dim, words)]);
    }
    lines.extend(steps.into_iter().flatten());
    Drawn {
        fit: scrolled(buf, inside, scene, lines, scroll),
        ..Drawn::default()
    }
}

/// The rule between the cluster and the run, in the colour of the run's state.
fn draw_title(buf: &mut Buffer, row: Rect, scene: &Scene<'_>, run: &Run) {
    let role = run
        .ended()
        .map_or(Role::Expected, |outcome| outcome_sign(outcome).1);
    let title = vec![
        scene.span(
            role,
            if run.is_live() {
                "─ Running  "
            } else {
                "─ Run  "
            },
        ),
        Span::styled(run.record.plan.action.brief(), scene.bold(Role::Text)),
        scene.span_raw(Role::Dim, format!("  {} ", run.id())),
    ];
    let used = paint::spans_width(&title).min(row.width);
    paint::fitted(buf, row, scene, title);
    paint::rule(
        buf,
        Rect {
            x: row.x + used,
            width: row.width - used,
            ..row
        },
        scene,
        role,
    );
}

fn outcome_sign(outcome: &RunOutcome) -> (Glyph, Role) {
    match outcome {
        RunOutcome::Done => (Glyph::Well, Role::Ok),
        RunOutcome::Failed { .. } | RunOutcome::Refused { .. } => (Glyph::Broken, Role::Crit),
        RunOutcome::Unknown { .. } => (Glyph::Unknown, Role::Unknown),
        RunOutcome::Interrupted { .. } | RunOutcome::Partial(_) => (Glyph::Warning, Role::Warn),
    }
}

/// Names the keys in the last row, or the last two; returns how many it took.
fn draw_hints(buf: &mut Buffer, inside: Rect, scene: &Scene<'_>, run: &Run) -> u16 {
    let verb = if scene.app.shows_commands {
        "hides"
    } else {
        "shows"
    };
    let dim = |words: &str| scene.span(Role::Dim, scene.app.with_keys(words));
    let commands = dim(&format!("<details> {verb} the commands   "));
    let keys = dim(hint(scene, run));
    let row = |from_end: u16| paint::line(inside, inside.height.saturating_sub(from_end));
    if commands.width() + keys.width() <= usize::from(inside.width) {
        paint::left(buf, row(1), vec![commands, keys]);
        return 1;
    }
    paint::left(buf, row(2), vec![commands]);
    paint::fitted(buf, row(1), scene, vec![keys]);
    2
}

/// How many steps are left out above, so that the current one is on screen while it runs.
fn followed(steps: &[Lines], current: usize, rows: usize) -> usize {
    let height = |from: usize| {
        let shown = steps.iter().take(current + 1).skip(from);
        shown.map(Vec::len).sum::<usize>()
    };
    let fits = |from: &usize| height(*from) <= rows;
    (0..current).find(fits).unwrap_or(current.min(steps.len()))
}

fn hint(scene: &Scene<'_>, run: &Run) -> &'static str {
    let moves = run.record.plan.steps.iter().any(|it| it.moves().is_some());
    match (run.writer, run.stop) {
        (Writer::Here, StopAsked::No) if moves => {
            "ctrl-c stops the move   esc leaves it running, <run> comes back"
        }
        (Writer::Here, StopAsked::No) => {
            "ctrl-c stops it safely   esc leaves it running, <run> comes back"
        }
        (Writer::Here, StopAsked::AfterStep) => {
            "stopping   ctrl-c again quits; the run can be resumed"
        }
        (Writer::Elsewhere, _) if run.is_live() => {
            "another process runs it and can stop it   esc leaves it running"
        }
        (Writer::Elsewhere | Writer::Gone, _) => match scene.app.can_be_resumed(run.id()) {
            Availability::Enabled => "<actions> resumes or abandons it   esc closes",
            Availability::Disabled(_) => "esc closes   <run> shows it again",
        },
    }
}

/// The summary: operator, duration, and outcome.
fn head(scene: &Scene<'_>, run: &Run, room: usize) -> Lines {
    let elapsed = format::stopwatch(run.elapsed(scene.now));
    let (done, all) = (run.steps_over(), run.record.plan.steps.len());
    let mut lines = Vec::new();
    match run.ended() {
        None => {
            let mut spans = vec![
                scene.span(Role::Text, format!("step {} of {all}", (done + 1).min(all))),
                scene.span(Role::Dim, format!("   {elapsed}")),
            ];
            if run.stop == StopAsked::AfterStep {
                let words = if run.has_sent() {
                    "   stopping"
                } else {
                    "   stops before it sends anything"
                };
                spans.push(scene.span(Role::Warn, words));
            }
            lines.push(spans);
        }
        Some(outcome) => {
            let (glyph, role) = outcome_sign(outcome);
            let standing = run.record.standing().filter(|_| run.record.is_finished());
            let words = match outcome.parts() {
                _ if standing.is_some() => format!(
                    "stopped: {}",
                    standing.as_ref().map_or("", |[done, _]| done)
                ),
                (end, Some(reason)) => format!("{end} after {elapsed}: {reason}"),
                (end, None) => match run.record.result() {
                    Some(result) => format!("{end} after {elapsed}: {result}"),
                    None => format!("{end} after {elapsed}"),
                },
            };
            for (number, line) in text::wrap(&words, room.saturating_sub(2))
                .into_iter()
                .enumerate()
            {
                let sign = if number == 0 {
                    scene.sign(role, glyph)
                } else {
                    Span::raw(" ")
                };
                lines.push(vec![
                    sign,
                    Span::raw(" "),
                    Span::styled(line, scene.bold(role)),
                ]);
            }
        }
    }
    lines.extend(way_on(scene, run, room));
    lines.extend(facts(scene, &run.record, room));
    lines
}

/// What an ended run has left out of service, and the keys that lead on.
fn way_on(scene: &Scene<'_>, run: &Run, room: usize) -> Lines {
    let app = scene.app;
    let left = run
        .record
        .standing()
        .filter(|_| !run.is_live())
        .map(|[_, left]| left);
    let rows = left
        .iter()
        .flat_map(|left| text::wrap(left, room.saturating_sub(2)));
    let mut lines: Lines = rows
        .map(|row| vec![scene.span_raw(Role::Text, format!("  {row}"))])
        .collect();
    let (_, availability) = app.run_choices(run.id());
    let keys = [
        run.record
            .restorable()
            .map(|what| ("<undo>", format!("brings {what} back first"))),
        run.record
            .has_way_back()
            .then(|| ("<undo>", format!("to {}", run.record.purpose_of_undo()))),
        run.is_left()
            .then(|| ("<fix>", "resumes the run".to_owned())),
    ];
    let keys: Vec<Span<'static>> = keys
        .into_iter()
        .flatten()
        .flat_map(|(key, words)| {
            [
                scene.span(Role::Accent, format!("  {}", app.with_keys(key))),
                scene.span_raw(Role::Text, format!(" {words} ")),
            ]
        })
        .collect();
    lines.extend((availability == Availability::Enabled && !keys.is_empty()).then_some(keys));
    lines
}

/// Who started the run, and what a drill measured.
fn facts(scene: &Scene<'_>, record: &RunRecord, room: usize) -> Lines {
    let mut lines = Lines::new();
    let at = |at: Timestamp| {
        let at = at.to_zoned_datetime(scene.app.setup.zone.clone());
        at.strftime("%Y-%m-%d %H:%M:%S").to_string()
    };
    let words = format!("started by {} at {}", record.who, at(record.started));
    lines.push(vec![scene.span(Role::Dim, words)]);
    for signature in &record.resumed {
        let words = format!("resumed by {} {}", signature.who, at(signature.at));
        lines.push(vec![scene.span(Role::Dim, words)]);
    }
    let aim = &scene.app.model.aim;
    let next = Vec::from_iter(record.next_step(aim));
    for words in [record.measured(), record.closing_notes(aim), next].concat() {
        let wrapped = text::wrap(&words, room);
        lines.extend(
            wrapped
                .into_iter()
                .map(|line| vec![scene.span_raw(Role::Text, line)]),
        );
    }
    lines
}

fn step_mark(state: &StepState) -> Mark {
    let mark = |glyph, role, words: &str| Mark {
        glyph,
        role,
        words: words.to_owned(),
    };
    match state {
        StepState::Pending => mark(Glyph::Resting, Role::Dim, "pending"),
        StepState::Checking => mark(Glyph::Expected, Role::Expected, "checking first"),
        StepState::Sent => mark(Glyph::Expected, Role::Expected, "sent"),
        StepState::Waiting => mark(Glyph::Expected, Role::Expected, "waiting for the cluster"),
        StepState::Over { result } => words::outcome(result),
    }
}

pub(crate) fn step_lines(
    scene: &Scene<'_>,
    run: &Run,
    number: usize,
    step: &Step,
    record: &StepRecord,
    room: usize,
) -> Lines {
    let mark = step_mark(&record.state);
    let title_role = if record.state == StepState::Pending {
        Role::Dim
    } else {
        Role::Text
    };
    let mut state = vec![scene.span(mark.role, format!("  {}", mark.words))];
    if let Some(elapsed) = run.step_elapsed(record, scene.now) {
        let is_running = record.outcome().is_none();
        let limit = is_running.then(|| format!(" of {}", format::age(step.deadline)));
        let words = format!(
            "  {}{}",
            format::stopwatch(elapsed),
            limit.unwrap_or_default()
        );
        let role = if is_running && elapsed > step.deadline {
            Role::Warn
        } else {
            Role::Dim
        };
        state.push(scene.span(role, words));
    }
    let indent = || Span::raw(" ".repeat(INDENT));
    let mut lead = vec![
        scene.sign(mark.sign_role(), mark.glyph),
        scene.span(Role::Dim, format!(" {number:>2} ")),
    ];
    let mut lines = Lines::new();
    // A title ends with what the step acts on, so it is never cut.
    for part in text::wrap(&step.title, room.saturating_sub(INDENT)) {
        lead.push(scene.span_raw(title_role, part));
        lines.push(std::mem::replace(&mut lead, vec![indent()]));
    }
    let sign_says_it = record.state == StepState::Pending
        || matches!(record.outcome(), Some(StepOutcome::Done { .. }));
    match lines.last_mut() {
        Some(last)
            if usize::from(paint::spans_width(last) + paint::spans_width(&state)) <= room =>
        {
            last.extend(state);
        }
        _ if sign_says_it => {}
        _ => lines.push([vec![Span::raw("   ")], state].concat()),
    }
    let details = if scene.app.shows_commands {
        description(step, record)
    } else {
        essentials(step, record)
    };
    for (role, words) in details {
        for line in text::wrap(&words, room.saturating_sub(INDENT)) {
            lines.push(vec![indent(), scene.span_raw(role, line)]);
        }
    }
    lines
}

/// What is shown without the commands: how far the current step is, why one went wrong, and how many messages one
/// has handled.
fn essentials(step: &Step, record: &StepRecord) -> Vec<(Role, String)> {
    let mut details = description(step, record);
    details.retain(|(role, _)| *role != Role::Info);
    let wanted = match record.outcome() {
        None => 1,
        Some(StepOutcome::Done { .. }) => usize::from(step.message_call().is_some()),
        Some(StepOutcome::AlreadySo { .. } | StepOutcome::NotRun { .. }) => 0,
        Some(_) if step.takes_back.is_some() => details.len(),
        // The reason stands at the top.
        Some(
            StepOutcome::Failed { .. } | StepOutcome::Stopped { .. } | StepOutcome::Unknown { .. },
        ) => {
            return record
                .last_words(TAIL)
                .map(|line| (Role::Dim, line.to_string()))
                .collect();
        }
    };
    details.split_off(details.len().saturating_sub(wanted))
}

/// What a step has reported so far.
fn description(step: &Step, record: &StepRecord) -> Vec<(Role, String)> {
    let mut details = Vec::new();
    if let Some(command) = record.brief_command() {
        details.push((Role::Info, format!("{}: {command}", step.host)));
    }
    let tail = if record.outcome().is_none() {
        LIVE_TAIL
    } else {
        TAIL
    };
    let skipped = record.output.len().saturating_sub(tail);
    for line in record.output.iter().skip(skipped) {
        details.push((Role::Dim, line.to_string()));
    }
    if let Some(words) = &record.command_end {
        details.push((Role::Dim, words.clone()));
    }
    match (record.outcome(), &record.waiting) {
        (None, Some(waiting)) => details.push((Role::Expected, format!("waiting: {waiting}"))),
        (None, None) => {}
        (Some(StepOutcome::Done { proof } | StepOutcome::AlreadySo { proof }), _) => {
            details.extend(proof.iter().map(|line| (Role::Dim, line.clone())));
        }
        (Some(StepOutcome::Failed { reason }), _) => details.push((Role::Crit, reason.clone())),
        (Some(StepOutcome::Stopped { reason }), _) => details.push((Role::Warn, reason.clone())),
        (Some(StepOutcome::Unknown { reason }), _) => details.push((Role::Unknown, reason.clone())),
        (Some(StepOutcome::NotRun { reason }), _) => details.push((Role::Dim, reason.clone())),
    }
    details
}

#[cfg(test)]
mod tests {
    use super::followed;

    #[test]
    fn the_current_step_is_on_screen() {
        let steps = vec![vec![Vec::new(); 3]; 10];
        assert_eq!(followed(&steps, 0, 9), 0);
        assert_eq!(followed(&steps, 2, 9), 0);
        assert_eq!(followed(&steps, 5, 9), 3);
        assert_eq!(followed(&steps, 5, 1), 5);
        assert_eq!(followed(&steps, 10, 9), 7, "the last one has ended");
    }
}
