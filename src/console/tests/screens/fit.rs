//! Rules for every screen at every size: truncated text is marked, and cells are aligned with their
//! column heading.

use crate::screens::{
    SIZES, app_stopped, healthy, held_twice, host_dead, nobody_holds, nothing_known,
};
use crate::{connections, journal, policies, queues};
use rmqtop_console::panes::panes;
use rmqtop_testkit::plans::{answered, asked, plan, refusal, run_events};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::Stage;
use std::collections::BTreeSet;
use std::iter;
use std::time::Duration;

/// Builds a cluster on demand; holding all of them at once would overflow the stack.
type Made = fn() -> Scene;

/// Every pane in every state.
fn panes_in_every_state() -> Vec<(String, Stage)> {
    let clusters: [(&str, Made); 6] = [
        ("healthy", healthy),
        ("app stopped", app_stopped),
        ("host dead", host_dead),
        ("VIP lost", nobody_holds),
        ("VIP held twice", held_twice),
        ("nothing known", nothing_known),
    ];
    let mut views = vec![
        ("queues".to_owned(), queues::pane()),
        ("connections".to_owned(), connections::pane()),
        ("runs".to_owned(), journal::runs()),
        (
            "policies".to_owned(),
            policies::pane(&policies::article("3.10.8")),
        ),
    ];
    for (state, cluster) in clusters {
        for pane in panes().all {
            let mut stage = Stage::on(&cluster());
            stage.types(&format!(":{}", pane.name()));
            stage.press("enter");
            views.push((format!("{state}: {}", pane.name()), stage));
        }
    }
    views
}

/// A console after each of these keys.
fn after_each(stage: &Stage, keys: &[&str]) -> Vec<(String, Stage)> {
    let mut stage = stage.clone();
    let mut after = |keys: &&str| {
        stage.press(keys);
        ((*keys).to_owned(), stage.clone())
    };
    keys.iter().map(&mut after).collect()
}

/// Every modal.
fn modals() -> Vec<(String, Stage)> {
    let stage = Stage::on(&app_stopped());
    let mut views = after_each(
        &stage,
        &[
            "?",
            "esc :",
            "n",
            "esc a",
            "r e n a enter",
            "ctrl-u -",
            "esc esc esc enter",
            "esc j enter",
            "esc j enter",
            "esc j enter",
            "esc tab enter",
            "esc 2 shift-g enter",
            "a",
            "r e j o i n enter right",
            "esc esc esc esc a r o l l i n g enter down space",
        ],
    );
    let policy = policies::pane(&policies::article("3.10.8"));
    views.extend(after_each(&policy, &["shift-g enter", "a", "enter"]));
    views.extend(after_each(&journal::runs(), &["enter"]));

    let mut stage = stage;
    let ticket = asked(&stage.press("2 shift-g a enter")).ticket;
    views.push(("surveying".to_owned(), stage.clone()));
    let mut refused = stage.clone();
    refused.update(answered(ticket, Err(refusal())));
    views.push(("refused".to_owned(), refused));
    stage.update(answered(ticket, Ok(plan())));
    views.push(("not yet armed".to_owned(), stage.clone()));
    stage.passes(Duration::from_secs(1));
    views.push(("confirm".to_owned(), stage.clone()));
    stage.types("rabbit@rabbit-node3");
    stage.press("enter");
    for (number, event) in run_events(12).into_iter().enumerate() {
        stage.ran(event);
        if number % 6 == 5 {
            views.push((format!("event {number}"), stage.clone()));
        }
    }
    views
}

/// The topmost part of the screen: the dialog if one is open, otherwise the whole screen.
fn top(text: &str) -> Vec<String> {
    let rows: Vec<Vec<char>> = text.lines().map(|row| row.chars().collect()).collect();
    let corner = |corner: char| {
        let in_row = |row: &Vec<char>| row.iter().position(|c| *c == corner);
        rows.iter()
            .enumerate()
            .find_map(|(y, row)| Some((in_row(row)?, y)))
    };
    let (Some((left, first)), Some((right, last))) = (corner('╭'), corner('╯')) else {
        return text.lines().map(str::to_owned).collect();
    };
    let inside = rows[first..=last].iter().map(|row| &row[left..=right]);
    inside.map(|row| row.iter().collect()).collect()
}

/// The words of each row, without frames, rules, and counts of what is not shown.
fn words(text: &str) -> Vec<Vec<String>> {
    fn in_row(row: &str) -> Vec<String> {
        let words = row.split(|c: char| c.is_whitespace() || "│▌─━╌╭╮╰╯".contains(c));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        let is_count = |at: usize| {
            let figure = words[at].trim_matches(|c: char| c.is_ascii_digit() || c == '-');
            let next = words.get(at + 1).copied();
            figure.is_empty() && matches!(next, Some("more" | "of"))
        };
        let kept = (0..words.len()).filter(|at| !is_count(*at));
        kept.map(|at| words[at].to_owned()).collect()
    }
    top(text).iter().map(|row| in_row(row)).collect()
}

/// The words in `rows` that appear at no other screen size (`others`), and so were truncated. A
/// word that is too long for a whole line wraps onto the next.
fn cut_words(rows: &[Vec<String>], others: &BTreeSet<&String>) -> Vec<String> {
    // These words appear only when some rows do not fit.
    let counts = [
        "of", "more", "lines", "above", "below", "below,", "PgDn", "steps", "fullest", "MB,", "1%",
        "limit",
    ];
    let mut cut = Vec::new();
    for (number, row) in rows.iter().enumerate() {
        let next = rows.get(number + 1).and_then(|row| row.first());
        let before = number.checked_sub(1).and_then(|above| rows[above].last());
        for (at, word) in row.iter().enumerate() {
            let is_marked = word.contains('…') || row.get(at + 1).is_some_and(|it| it == "…");
            let goes_on = next.is_some_and(|next| others.contains(&format!("{word}{next}")));
            let went_on = before.is_some_and(|before| others.contains(&format!("{before}{word}")));
            let is_whole = others.contains(word) || counts.contains(&word.as_str());
            if !(is_whole || is_marked || goes_on || went_on) {
                cut.push(word.clone());
            }
        }
    }
    cut
}

#[test]
fn truncated_text_is_always_marked() {
    let mut faults = Vec::new();
    for (name, mut stage) in panes_in_every_state().into_iter().chain(modals()) {
        let shifted = SIZES.map(|(width, height)| (width + 5, height + 9));
        let sizes = SIZES.into_iter().chain(shifted);
        let drawn = sizes.map(|(width, height)| words(&stage.text(width, height)));
        let drawn: Vec<Vec<Vec<String>>> = drawn.collect();
        for (own, size) in SIZES.iter().enumerate() {
            let others = drawn.iter().enumerate().filter(|(other, _)| *other != own);
            let others = others.flat_map(|(_, rows)| rows).flatten().collect();
            let cut = cut_words(&drawn[own], &others);
            if !cut.is_empty() {
                faults.push(format!("{name} at {size:?}: {cut:?}"));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// The columns in a heading row, as half-open character ranges.
fn columns(headings: &[char]) -> Vec<(usize, usize)> {
    let mut columns: Vec<(usize, usize)> = Vec::new();
    for (at, c) in headings.iter().enumerate() {
        match columns.last_mut() {
            _ if *c == ' ' => {}
            Some((_, end)) if at <= *end + 1 => *end = at + 1,
            _ => columns.push((at, at + 1)),
        }
    }
    columns
}

#[test]
fn cells_are_aligned_with_their_headings() {
    let mut nodes = Stage::on(&host_dead());
    nodes.press("2");
    let policies = policies::pane(&policies::article("3.10.8"));
    let others = [queues::pane, connections::pane, journal::runs];
    let others = others.into_iter().map(|pane| pane());
    let pair = iter::once(nodes).chain(iter::once(policies));
    for mut stage in pair.chain(others) {
        for (width, height) in SIZES {
            let count = stage.listed().len();
            let text = stage.body(width, height);
            let rows: Vec<Vec<char>> = text.lines().map(|row| row.chars().collect()).collect();
            let cells = &rows[2..2 + count];
            for (start, end) in columns(&rows[1]) {
                let is_blank = |row: &Vec<char>, at: usize| row.get(at).is_none_or(|c| *c == ' ');
                let left = |row: &Vec<char>| is_blank(row, start - 1);
                let right = |row: &Vec<char>| !is_blank(row, end - 1) && is_blank(row, end);
                let heading: String = rows[1][start..end].iter().collect();
                assert!(
                    cells.iter().all(left) || cells.iter().all(right),
                    "{heading} at {width}x{height}:\n{text}"
                );
            }
        }
    }
}
