//! Owns `rmqtop lint`: reports defects in the given files as compiler-style diagnostics.

use crate::args::options::Options;
use crate::output::exit_code::check_code;
use crate::output::{Out, announce, say};
use anyhow::{Context, bail};
use clap::{Args, ValueEnum};
use rmqtop_connections::Cluster;
use rmqtop_diagnosis::lint::{cluster, rules, shown};
use rmqtop_diagnosis::{Defect, DefectPlace, LintRule, Linted, Severity};
use rmqtop_executor::Engine;
use rmqtop_model::input::{self, FILE_MB};
use rmqtop_model::text::escape;
use rmqtop_model::{
    Access, AccessRule, DecodedFile, IntoTree, Model, Resource, Rmqtop, Shown, SourceKind, Subject,
    clock,
};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Options of `lint`.
#[derive(Debug, Args)]
pub struct LintArgs {
    /// rabbitmq.conf, haproxy.cfg, keepalived.conf, the script that checks HAProxy, the options of keepalived,
    /// /etc/hosts; files of several hosts are also compared with each other; `-` for standard input [default: the
    /// files of the cluster's hosts, over SSH, their services and limits, and what the members report]
    #[arg(value_name = "FILE")]
    pub files: Vec<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t = LintFormat::Text)]
    pub format: LintFormat,
}

/// The output formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum LintFormat {
    /// For people, and for editors that jump to `file:line:column`
    #[value(alias = "table")]
    Text,
    /// Machine-readable JSON
    Json,
    /// For code review: SARIF 2.1.0
    Sarif,
}

fn say_unread(linted: &Linted) {
    for why in linted.unread.iter().chain(&linted.hints) {
        say(format_args!("rmqtop: {why}"));
    }
}

/// The defects as JSON.
pub(super) fn entries(linted: &Linted) -> Vec<Value> {
    linted.defects.iter().map(entry).collect()
}

/// One line for each defect.
pub(super) fn headlines(linted: &Linted, out: &Out) -> Vec<String> {
    linted
        .defects
        .iter()
        .map(|defect| headline(defect, out))
        .collect()
}

/// Reads the files and prints what is wrong in them.
pub(crate) async fn run(args: &LintArgs, options: &Options, out: &Out) -> anyhow::Result<u8> {
    let linted = if args.files.is_empty() {
        let cluster = options.cluster_to_ask()?;
        announce(&cluster);
        let linted = of_cluster(&cluster).await;
        let mut hosts = cluster.inventory.hosts.iter();
        let has_ssh = hosts.any(|host| host.access != Access::None);
        if has_ssh && linted.sources.is_empty() && linted.defects.is_empty() {
            bail!(
                "no file of the cluster {} could be read: see {}, or name files",
                cluster.name,
                out.aim().quoted(Rmqtop::Status)
            );
        }
        linted
    } else {
        let sources = args.files.iter().map(|name| read(name));
        let linted = Linted::of_saved(sources.collect::<Result<_, _>>()?);
        say_unread(&linted);
        linted
    };
    match args.format {
        LintFormat::Text => text(&linted, out)?,
        LintFormat::Json => out.line(&serde_json::to_string(
            &json!({ "schema": 1, "lints": entries(&linted), "unread": linted.unread }),
        )?)?,
        LintFormat::Sarif => out.line(&serde_json::to_string(&sarif(
            &linted.defects,
            &linted.unread,
        ))?)?,
    }
    Ok(check_code(linted.worst()))
}

/// Lints a cluster's files, hosts and members.
pub(super) async fn of_cluster(cluster: &Cluster) -> Linted {
    let engine = Engine::open(cluster);
    let mut model = engine.survey(asks).await;
    let flags = Subject::Resources(Resource::Flags);
    for observation in engine.fleet.look_into(&flags).await {
        model.apply(observation);
    }
    // Only the queues tell whether two policies collide (L2), and listing them is costly.
    let has_rivals = has_rival_policies(&model);
    for observation in engine
        .observe(|kind| kind == SourceKind::Queues && has_rivals)
        .await
    {
        model.apply(observation);
    }
    engine.close();
    let now = clock::now();
    let linted = match cluster.access {
        AccessRule::ReadOnly => Linted::of_watched(&model, now),
        AccessRule::ReadWrite | AccessRule::ApiChanges => Linted::of(&model, now),
    };
    say_unread(&linted);
    linted
}

/// Whether two policies of a virtual host have the same priority.
fn has_rival_policies(model: &Model) -> bool {
    let mut seen = BTreeSet::new();
    let mut policies = model.policies.last().into_iter().flatten();
    policies.any(|policy| !seen.insert((&policy.vhost, policy.priority.unwrap_or(0))))
}

/// The sources to poll. Listing queues would be slow and would only show where policies actually
/// conflict.
fn asks(kind: SourceKind) -> bool {
    let others = [
        SourceKind::Management,
        SourceKind::MetadataStore,
        SourceKind::Policies,
        SourceKind::Names,
        SourceKind::User,
        SourceKind::Deprecated,
        SourceKind::Vip,
        SourceKind::Keepalived,
        SourceKind::Firewall,
        SourceKind::ConfigCheck,
        SourceKind::Adverts,
    ];
    cluster::ASKS.contains(&kind) || others.contains(&kind)
}

/// A file with its name; `-` is standard input.
fn read(name: &str) -> anyhow::Result<(String, DecodedFile)> {
    let text = if name == "-" {
        input::read_from(std::io::stdin().lock(), FILE_MB).context("cannot read standard input")?
    } else {
        input::read(input::typed_path(name), FILE_MB)
            .with_context(|| format!("cannot read {name}"))?
    };
    Ok((name.to_owned(), text))
}

/// `file:line:column: ID what is wrong`, the format that editors parse.
fn headline(defect: &Defect, out: &Out) -> String {
    let column = defect.columns.start + 1;
    let place = match defect.line {
        0 => format!("{}:", defect.file),
        line => format!("{}:{line}:{column}:", defect.file),
    };
    let (severity, id) = (defect.rule.severity, defect.rule.id);
    if let Some(accepted) = &defect.accepted {
        let words = &defect.words;
        let reason = Shown::new(&accepted.reason);
        return out.dim(format!("{place} {id} {words} (accepted: {reason})"));
    }
    let place = out.bold(place);
    format!(
        "{place} {} {} ({severity})",
        out.severity(severity, id),
        Shown::new(&defect.words)
    )
}

fn text(linted: &Linted, out: &Out) -> anyhow::Result<()> {
    let files: BTreeMap<&String, Vec<&str>> = linted
        .sources
        .iter()
        .map(|it| (&it.name, it.text.lines().collect()))
        .into_map();
    for (defect, others) in linted.grouped() {
        out.line(&headline(defect, out))?;
        if !others.is_empty() {
            out.line(&out.dim(format!("        the same at {}", others.join(", "))))?;
        }
        if defect.accepted.is_some() || defect.line == 0 {
            continue;
        }
        let (line, columns) = (defect.line, &defect.columns);
        let content = shown(
            files
                .get(&defect.file)
                .and_then(|lines| lines.get(line - 1))
                .unwrap_or(&""),
        );
        let content = content.replace('\t', " ");
        let end = columns.end.min(content.chars().count());
        let mark = "^".repeat(end.saturating_sub(columns.start).max(1));
        let mark = out.severity(defect.rule.severity, mark);
        out.line(&format!("{line:>5} | {}", Shown::new(&content)))?;
        out.line(&format!(
            "      | {}{mark}",
            " ".repeat(columns.start.min(end.saturating_sub(1)))
        ))?;
        for better in defect.better.iter().flat_map(|better| better.lines()) {
            let better = shown(better).replace('\t', " ");
            out.line(&format!("    + | {}", Shown::new(&better)))?;
        }
    }
    let Some(first) = linted.first() else {
        let words = if linted.unread.is_empty() {
            "nothing is wrong, as far as lint checks"
        } else if linted.sources.is_empty() {
            "no problems in what could be checked"
        } else {
            "no problems in the files that could be read"
        };
        return Ok(out.line(words)?);
    };
    let count = |severity| {
        linted
            .counting()
            .filter(|defect| defect.rule.severity == severity)
            .count()
    };
    let counts = [Severity::Critical, Severity::Warning, Severity::Info];
    let counts = counts.map(|severity| format!("{severity}: {}", count(severity)));
    let id = first.rule.id;
    out.line(&format!(
        "{}; `rmqtop explain {id}` says more",
        counts.join(", ")
    ))?;
    Ok(())
}

fn entry(defect: &Defect) -> Value {
    let is_in_file = defect.line > 0;
    json!({
        "id": defect.rule.id,
        "severity": defect.rule.severity,
        "file": defect.file,
        "line": is_in_file.then_some(defect.line),
        "column": is_in_file.then_some(defect.columns.start + 1),
        "title": defect.words,
        "better": defect.better.as_deref().map(shown),
        "accepted": defect.accepted.as_ref().map(|accepted| &accepted.reason),
    })
}

/// <https://docs.oasis-open.org/sarif/sarif/v2.1.0/sarif-v2.1.0.html>
fn sarif(defects: &[Defect], unread: &[String]) -> Value {
    let rule = |rule: &LintRule| {
        json!({
            "id": rule.id,
            "shortDescription": { "text": rule.title },
            "fullDescription": { "text": rule.means },
        })
    };
    let result = |defect: &Defect| {
        let level = match defect.rule.severity {
            Severity::Critical => "error",
            Severity::Warning => "warning",
            Severity::Info | Severity::Unknown => "note",
        };
        let region = json!({
            "startLine": defect.line,
            "startColumn": defect.columns.start + 1,
            "endColumn": defect.columns.end + 1,
        });
        let place = if defect.line == 0 {
            json!({ "logicalLocations": [{ "name": defect.file }] })
        } else {
            let file = json!({ "uri": escape::uri(&defect.file) });
            json!({ "physicalLocation": { "artifactLocation": file, "region": region } })
        };
        let accepted = defect.accepted.iter().map(|accepted| {
            let kind = match accepted.place {
                DefectPlace::File => "inSource",
                DefectPlace::Configuration => "external",
            };
            json!({ "kind": kind, "justification": accepted.reason })
        });
        json!({
            "suppressions": accepted.collect::<Vec<_>>(),
            "ruleId": defect.rule.id,
            "level": level,
            "message": { "text": escape::sarif(&defect.words) },
            "locations": [place],
        })
    };
    let driver = json!({
        "name": "rmqtop",
        "version": env!("CARGO_PKG_VERSION"),
        "rules": rules::ALL.iter().map(rule).collect::<Vec<_>>(),
    });
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": driver },
            "invocations": [invocation(unread)],
            "results": defects.iter().map(result).collect::<Vec<_>>(),
        }],
    })
}

/// Tells a SARIF viewer what was not checked.
fn invocation(unread: &[String]) -> Value {
    let notes: Value = unread
        .iter()
        .map(|it| json!({ "message": { "text": escape::sarif(it) } }))
        .collect();
    json!({ "executionSuccessful": unread.is_empty(), "toolExecutionNotifications": notes })
}
