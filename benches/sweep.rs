//! What listing and sweeping 1,000, 10,000 and 100,000 queues costs rmqtop itself, beside jq reading the
//! same sweep. The answers are made in advance, so no broker is needed; GNU time and jq are.
//!
//! `cargo bench --bench sweep -- target/dist/rmqtop`

use anyhow::{Context, ensure};
use std::fmt;
use std::io::Write;
use std::process::{Command, Stdio};
use wiremock::matchers::{path, query_param};
use wiremock::{Mock, MockServer, ResponseTemplate};

const RUNS: usize = 5;
/// What a sweep of up to 100,000 queues may cost: processor time, and memory over idle.
const MOST_MS: u32 = 150;
const MOST_MB: u32 = 32;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let Some(binary) = std::env::args().skip(1).find(|arg| arg != "--bench") else {
        return Ok(());
    };
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("input").to_string_lossy().into_owned();
    let queues = [
        &binary,
        "--config",
        &file,
        "queues",
        "--filter",
        "ready:>990",
    ];
    // Sorted, all rows are in memory, as in the console.
    let sorted = [&queues[..], &["--sort", "ready"]].concat();
    let rmqtop = async |words: &[&str], count, totals, metrics| {
        let broker = broker(count, totals, metrics).await;
        std::fs::write(&file, config(broker.address().port()))?;
        measure(words)
    };
    let mut out = std::io::stdout();
    let idle = rmqtop(&sorted, 0, totals(0), String::new()).await?;
    writeln!(out, "no queues, the best of {RUNS}: {idle}")?;
    for count in [1000, 10_000, 100_000] {
        writeln!(out, "{count} queues:")?;
        std::fs::write(&file, totals(count))?;
        let jq = measure(&["jq", ".[] | select(.messages > 990)", &file])?;
        writeln!(out, "  {:26} {jq}", "jq, a sweep alone")?;
        let list = rmqtop(&sorted, count, totals(0), String::new()).await?;
        writeln!(out, "  {:26} {list}", "the list alone")?;
        let streamed = rmqtop(&queues, count, totals(0), metrics(count)).await?;
        writeln!(out, "  {:26} {streamed}", "unsorted, to a pipe")?;
        for (words, totals, metrics) in [
            ("and a sweep by Prometheus", totals(0), metrics(count)),
            ("and a sweep by the API", totals(count), String::new()),
        ] {
            let both = rmqtop(&sorted, count, totals, metrics).await?;
            let (ms, mb) = (both.ms - list.ms, both.mb - idle.mb);
            writeln!(out, "  {words:26} {both}")?;
            writeln!(
                out,
                "    the sweep: {ms:.0} ms (limit {MOST_MS}), {:.2} of jq's; {mb:.1} MB over idle (limit {MOST_MB})",
                ms / jq.ms.max(1.0)
            )?;
        }
    }
    Ok(())
}

/// Processor time and peak memory of a program.
#[derive(Debug, Clone, Copy)]
struct Cost {
    ms: f64,
    mb: f64,
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:5.0} ms of CPU {:6.1} MB", self.ms, self.mb)
    }
}

fn config(port: u16) -> String {
    format!(
        "[clusters.c.management]\nusername = 'u'\npassword_env = 'PASSWORD'\nport = {port}\n\
         [[clusters.c.hosts]]\nname = 'h'\naddress = '127.0.0.1'\nnode = 'rabbit@h'\n"
    )
}

/// A fifth of the queues hold messages.
fn depth(queue: u32) -> u32 {
    if queue.is_multiple_of(5) {
        queue % 1000
    } else {
        0
    }
}

fn rows(count: u32, rest: impl Fn(u32) -> String) -> String {
    let row = |at| {
        format!(
            r#"{{"vhost":"/","name":"orders.region.{at:06}",{}}}"#,
            rest(depth(at))
        )
    };
    format!("[{}]", (0..count).map(row).collect::<Vec<_>>().join(","))
}

fn totals(count: u32) -> String {
    rows(count, |all| {
        format!(r#""messages":{all},"messages_ready":{all},"messages_unacknowledged":0"#)
    })
}

/// In another order than the list, as a broker writes them.
fn metrics(count: u32) -> String {
    let names = [
        "messages_ready",
        "messages_unacked",
        "messages",
        "process_reductions_total",
    ];
    let line = |name, at| {
        format!(
            "rabbitmq_detailed_queue_{name}{{vhost=\"/\",queue=\"orders.region.{at:06}\"}} {}\n",
            depth(at)
        )
    };
    let lines = names.map(|name| (0..count).map(move |at| line(name, at * 7919 % count)));
    lines.into_iter().flatten().collect()
}

async fn broker(count: u32, totals: String, metrics: String) -> MockServer {
    let server = MockServer::start().await;
    let context = serde_json::json!({ "description": "RabbitMQ Prometheus", "port": server.address().port() });
    let facts =
        r#""type":"classic","node":"rabbit@h","state":"running","durable":true,"exclusive":false"#;
    for (asked, body) in [
        (
            Mock::given(query_param("enable_queue_totals", "true")),
            totals,
        ),
        (Mock::given(path("/metrics/detailed")), metrics),
        (
            Mock::given(path("/api/queues")),
            rows(count, |_| facts.to_owned()),
        ),
        (
            Mock::given(path("/api/nodes")),
            format!(r#"[{{"name":"rabbit@h","contexts":[{context}]}}]"#),
        ),
        (
            Mock::given(path("/api/overview")),
            format!(r#"{{"node":"rabbit@h","object_totals":{{"queues":{count}}}}}"#),
        ),
    ] {
        asked
            .respond_with(ResponseTemplate::new(200).set_body_string(body))
            .mount(&server)
            .await;
    }
    server
}

fn measure(argv: &[&str]) -> anyhow::Result<Cost> {
    let (mut seconds, mut peak) = (f64::MAX, f64::MAX);
    for _ in 0..RUNS {
        let mut time = Command::new("time");
        let ended = time
            .args(["-f", "%U %S %M"])
            .args(argv)
            .env("PASSWORD", "p")
            .stdout(Stdio::null())
            .output()?;
        let said = String::from_utf8_lossy(&ended.stderr);
        ensure!(ended.status.success(), "{said}");
        let mut figures = said
            .split_whitespace()
            .rev()
            .map_while(|it| it.parse::<f64>().ok());
        peak = peak.min(figures.next().context("time printed nothing")? / 1e3);
        seconds = seconds.min(figures.take(2).sum());
    }
    Ok(Cost {
        ms: seconds * 1e3,
        mb: peak,
    })
}
