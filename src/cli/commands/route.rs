//! `rmqtop route`: where a message goes, or why it goes nowhere.

use crate::args::options::Options;
use crate::output::{Out, announce, exit_code, say};
use anyhow::anyhow;
use clap::{Args, ValueEnum};
use rmqtop_forecast::TraceError;
use rmqtop_forecast::routing::route_trace;
use rmqtop_model::text::words::capitalised;
use rmqtop_model::{VhostName, clock};
use rmqtop_runbooks::{Action, Answers, planner};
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
    #[arg(long, value_enum, default_value_t = RouteFormat::Text)]
    format: RouteFormat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum RouteFormat {
    #[value(alias = "table")]
    Text,
    Json,
}

pub(crate) async fn run(options: &Options, args: &RouteArgs, out: &Out) -> anyhow::Result<u8> {
    let cluster = options.cluster_to_ask()?;
    let engine = out.engine(&cluster);
    let vhost = match (&args.vhost, options.url()?) {
        (Some(vhost), _) => Some(vhost.clone()),
        (None, Some(url)) if url.vhost.is_none() => engine.fleet.api().only_vhost().await,
        (None, url) => url.and_then(|it| it.vhost.clone()),
    };
    let vhost = VhostName::new(vhost.as_deref().unwrap_or("/"));
    let action = described(args, &vhost)?;
    let envelope = match planner::message_of(&action) {
        Ok(envelope) => envelope,
        Err(why) => {
            say(format_args!("rmqtop: {why}"));
            return Ok(exit_code::USAGE);
        }
    };
    announce(&cluster);
    let model = engine.survey_routes(&vhost).await;
    engine.close();
    let trace = match route_trace::trace(&model, &vhost, &envelope, clock::now()) {
        Ok(trace) => trace,
        Err(error) => {
            say(format_args!("rmqtop: {error}"));
            return Ok(if matches!(error, TraceError::Unknown(_)) {
                exit_code::UNKNOWN
            } else {
                exit_code::TROUBLE
            });
        }
    };
    if args.format == RouteFormat::Json {
        let about = json!({ "schema": 1, "cluster": cluster.name, "vhost": vhost, "exchange": envelope.exchange, "key": envelope.key, "delivered": trace.is_delivered() });
        let fields = [about, json!(trace)]
            .into_iter()
            .filter_map(|it| it.as_object().cloned())
            .flatten();
        out.line(&fields.collect::<Value>().to_string())?;
    } else {
        out.line(&out.bold(capitalised(&trace.headline())))?;
        for (line, notes) in trace.lines() {
            out.line(&format!("  {line}"))?;
            notes
                .iter()
                .try_for_each(|note| out.line(&format!("    {}", out.dim(note))))?;
        }
    }
    Ok(trace
        .is_delivered()
        .map_or(exit_code::UNKNOWN, |it| u8::from(!it)))
}

/// The message, as the action that would publish it.
fn described(args: &RouteArgs, vhost: &VhostName) -> anyhow::Result<Action> {
    let mut answers = Answers::default();
    let exchange = route_trace::exchange_label(&args.exchange);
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
    let action = planner::route_spec()
        .action(&answers)
        .map_err(|fault| anyhow!(fault.words))?;
    Ok(action)
}
