//! `rmqtop route`: where a message goes, or why it goes nowhere.

use super::options::Options;
use super::outcome;
use super::output::{Out, announce, say};
use crate::model::message_loss::route_trace::TraceError;
use crate::model::name::VhostName;
use crate::runbook;
use crate::runbook::arg::Answers;
use anyhow::anyhow;
use clap::{Args, ValueEnum};
use serde_json::{Value, json};

/// Options of `route`.
#[derive(Debug, Args)]
#[command(
    after_help = "Exits with 0 if a queue gets the message, 1 if none does, and 3 if that is not known."
)]
pub struct RouteArgs {
    /// The exchange; with amq.default, the routing key is the queue's name
    exchange: String,
    /// The routing key
    key: Option<String>,
    /// A header: 5 is a number and "5" is text; CC adds routing keys
    #[arg(long, value_name = "K=V")]
    header: Vec<String>,
    /// The virtual host [default: /]
    #[arg(long)]
    vhost: Option<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Format {
    #[value(alias = "table")]
    Text,
    Json,
}

pub(super) async fn run(options: &Options, args: &RouteArgs, out: &Out) -> anyhow::Result<u8> {
    let cluster = options.cluster_to_ask()?;
    let engine = out.engine(&cluster);
    let vhost = match (&args.vhost, options.url()?) {
        (Some(vhost), _) => Some(vhost.clone()),
        (None, Some(url)) if url.vhost.is_none() => engine.fleet.api().only_vhost().await,
        (None, url) => url.and_then(|it| it.vhost.clone()),
    };
    let vhost = VhostName::new(vhost.as_deref().unwrap_or("/"));
    let action = described(args, &vhost)?;
    let envelope = match runbook::message_of(&action) {
        Ok(envelope) => envelope,
        Err(why) => {
            say(format_args!("rmqtop: {why}"));
            return Ok(outcome::USAGE);
        }
    };
    announce(&cluster);
    let model = engine.survey_routes(&vhost).await;
    engine.close();
    let trace = match model.trace_route(&vhost, &envelope, crate::clock::now()) {
        Ok(trace) => trace,
        Err(error) => {
            say(format_args!("rmqtop: {error}"));
            return Ok(if matches!(error, TraceError::Unknown(_)) {
                outcome::UNKNOWN
            } else {
                outcome::TROUBLE
            });
        }
    };
    if args.format == Format::Json {
        let about = json!({ "schema": 1, "cluster": cluster.name, "vhost": vhost, "exchange": envelope.exchange, "key": envelope.key, "delivered": trace.is_delivered() });
        let fields = [about, json!(trace)]
            .into_iter()
            .filter_map(|it| it.as_object().cloned())
            .flatten();
        out.line(&fields.collect::<Value>().to_string())?;
    } else {
        out.line(&out.bold(runbook::written::sentence(&trace.headline())))?;
        for (line, notes) in trace.lines() {
            out.line(&format!("  {line}"))?;
            notes
                .iter()
                .try_for_each(|note| out.line(&format!("    {}", out.dim(note))))?;
        }
    }
    Ok(trace
        .is_delivered()
        .map_or(outcome::UNKNOWN, |it| u8::from(!it)))
}

/// The message, as the action that would publish it.
fn described(args: &RouteArgs, vhost: &VhostName) -> anyhow::Result<crate::action::Action> {
    let mut answers = Answers::default();
    let exchange = crate::model::message_loss::route_trace::exchange_label(&args.exchange);
    let given = [
        ("exchange", exchange.raw()),
        ("key", args.key.as_deref().unwrap_or_default()),
        ("vhost", vhost.0.raw()),
    ];
    for (key, answer) in given
        .into_iter()
        .chain(args.header.iter().map(|it| ("header", it.as_str())))
    {
        answers.add(key, answer);
    }
    let action = runbook::route_spec()
        .action(&answers)
        .map_err(|fault| anyhow!(fault.words))?;
    Ok(action)
}
