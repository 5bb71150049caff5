//! Watches the bindings that a tap has copied, and the policies. A copy without its original would keep messages from
//! being returned, or from the alternate exchange.

use crate::http::management::{Session, SessionError};
use rmqtop_commands::messages::live::TAP;
use rmqtop_commands::{Copies, Tap};
use rmqtop_model::{Bound, IntoTree, Shown};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

const PAUSE: Duration = Duration::from_millis(500);
const ANSWER: Duration = Duration::from_secs(5);
const UNSEEN: &str = "the bindings can no longer be checked";

/// A source, a key, the arguments, and the exchange to which it leads, if not to a queue.
type Binding = (String, String, String, Option<String>);

pub(super) struct Guard<'a> {
    api: &'a Session<'a>,
    call: &'a Tap,
    copies: &'a Copies,
    first: (BTreeSet<Binding>, Value),
}

fn binding(row: &Value) -> Option<Binding> {
    let text = |field: &str| row.get(field)?.as_str().map(str::to_owned);
    let (source, destination) = (text("source")?, text("destination")?);
    let next = (text("destination_type")? == "exchange").then_some(destination.clone());
    let arguments = row
        .get("arguments")
        .filter(|it| it.is_object())
        .map_or_else(|| "{}".to_owned(), Value::to_string);
    (!source.is_empty() && !destination.starts_with(TAP)).then_some((
        source,
        text("routing_key")?,
        arguments,
        next,
    ))
}

impl<'a> Guard<'a> {
    pub(super) async fn begin(
        api: &'a Session<'a>,
        call: &'a Tap,
        copies: &'a Copies,
    ) -> Result<Self, String> {
        let mut guard = Self {
            api,
            call,
            copies,
            first: Default::default(),
        };
        guard.first = guard.read().await?;
        let mut originals = copies.bindings.iter().map(|it| {
            (
                it.source.clone(),
                it.key.clone(),
                serde_json::json!(it.arguments).to_string(),
                None,
            )
        });
        if originals.all(|it| guard.first.0.contains(&it)) {
            Ok(guard)
        } else {
            Err("the bindings have changed since the plan was made".to_owned())
        }
    }

    async fn read(&self) -> Result<(BTreeSet<Binding>, Value), String> {
        let (vhost, name) = (self.call.vhost.0.raw(), self.call.source.name());
        let sources = self
            .copies
            .bindings
            .iter()
            .map(|it| it.source.as_str())
            .chain([name.raw()]);
        let paths: BTreeSet<Vec<&str>> = match self.call.source {
            Bound::Queue(_) => [vec!["queues", vhost, name.raw(), "bindings"]].into_set(),
            Bound::Exchange(_) => sources
                .map(|it| vec!["exchanges", vhost, it, "bindings", "source"])
                .into_set(),
        };
        let reading = async {
            let mut all = BTreeSet::new();
            for path in &paths {
                let rows: Option<Vec<Value>> = self.api.get(path).await?;
                all.extend(rows.iter().flatten().filter_map(binding));
            }
            all.extend(self.upstream_bindings().await?);
            Ok::<_, SessionError>((
                all,
                self.api
                    .get(&["policies", vhost])
                    .await?
                    .unwrap_or_default(),
            ))
        };
        let answer = timeout(ANSWER, reading)
            .await
            .map_err(|_elapsed| format!("{UNSEEN}: no answer"))?;
        answer.map_err(|error| format!("{UNSEEN}: {error}"))
    }

    /// The bindings by which the tap tells its own messages from others.
    async fn upstream_bindings(&self) -> Result<Vec<Binding>, SessionError> {
        let mut all = Vec::new();
        if let Some(upstream) = &self.copies.upstream {
            let vhost = self.call.vhost.0.raw();
            for exchange in &upstream.exchanges {
                let path = ["exchanges", vhost, &exchange.name, "bindings", "source"];
                let rows: Option<Vec<Value>> = self.api.get(&path).await?;
                all.extend(rows.iter().flatten().filter_map(binding));
            }
            all.retain(|(source, _, _, next)| upstream.depends_on(source, next.as_deref()));
        }
        Ok(all)
    }

    /// Waits for a change, and says what it was.
    pub(super) async fn broken(&self) -> String {
        let mut took = Duration::ZERO;
        loop {
            sleep(PAUSE.max(took * 3)).await;
            let begun = Instant::now();
            let (bindings, policies) = match self.read().await {
                Ok(read) => read,
                Err(why) => return why,
            };
            let removed = self.first.0.difference(&bindings).map(|it| (it, "removed"));
            if let Some(((source, key, ..), verb)) = removed
                .chain(bindings.difference(&self.first.0).map(|it| (it, "added")))
                .next()
            {
                return format!(
                    "a binding of {} was {verb} (key `{}`)",
                    Shown::new(source),
                    Shown::new(key)
                );
            } else if policies != self.first.1 {
                return "the policies have changed".to_owned();
            }
            took = begun.elapsed();
        }
    }
}
