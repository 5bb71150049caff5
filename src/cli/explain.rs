//! Owns `rmqtop explain`: what a finding, a lint or a check means, what it needs, and what to do.

use super::output::Out;
use crate::findings::{explanation, explanations};
use crate::lint::rules;
use crate::runbook::checks::{self, Severity};
use anyhow::bail;
use clap::Args;

/// Options of `explain`.
#[derive(Debug, Args)]
pub struct ExplainArgs {
    /// A finding, a lint or a check, like N1, L7 or P5 [default: the list of all]
    pub id: Option<String>,
}

/// Prints the explanation, or the list.
pub fn run(args: &ExplainArgs, out: &Out) -> anyhow::Result<u8> {
    let Some(id) = &args.id else {
        out.line(&out.bold("Findings"))?;
        for finding in explanations() {
            out.line(&format!("{:<4} {}", finding.id, finding.title))?;
        }
        out.line("")?;
        out.line(&out.bold("Configuration lints"))?;
        for rule in rules::ALL {
            out.line(&format!("{:<4} {}", rule.id, rule.title))?;
        }
        out.line("")?;
        out.line(&out.bold("Checks before a plan"))?;
        for check in checks::ALL {
            out.line(&format!("{:<4} {}", check.id, check.title))?;
        }
        return Ok(0);
    };
    // A finding covers this lint: it needs the connections, not a file.
    let id = if id.eq_ignore_ascii_case("L1") {
        "D14"
    } else {
        id
    };
    if let Some(explained) = explanation(id) {
        out.line(&format!("{}  {}", out.bold(explained.id), explained.title))?;
        for (heading, text) in [
            ("What it means", explained.means),
            ("What rmqtop needs to detect it", explained.needs),
            ("What to do", explained.next),
        ] {
            section(heading, text, out)?;
        }
        return Ok(0);
    }
    if let Some(rule) = rules::find(id) {
        out.line(&format!("{}  {}", out.bold(rule.id), rule.title))?;
        section("What it means, and what to do", rule.means, out)?;
        return Ok(0);
    }
    let mut checks = checks::ALL.iter();
    let Some(check) = checks.find(|check| check.id.eq_ignore_ascii_case(id)) else {
        bail!(
            "there is no finding, lint or check `{}`; `rmqtop explain` lists them",
            id.escape_debug()
        );
    };
    out.line(&format!("{}  {}", out.bold(check.id), check.title))?;
    let (means, next) = match check.severity {
        Severity::Forbids => (
            "rmqtop refuses a plan if this check fails or cannot be made.",
            "The refused plan says what was found, and often which runbook fixes it. Fix that \
             first, then ask for the plan again.",
        ),
        Severity::Warns => (
            "The plan shows a warning if this check fails or cannot be made.",
            "Read what the plan says about it, and decide: the warning does not stop the run.",
        ),
    };
    section("What it means", means, out)?;
    section("What to do", next, out)?;
    Ok(0)
}

fn section(heading: &str, text: &str, out: &Out) -> anyhow::Result<()> {
    out.line("")?;
    out.line(&out.bold(heading))?;
    for line in crate::view::text::wrap(text, 90) {
        out.line(&format!("  {line}"))?;
    }
    Ok(())
}
