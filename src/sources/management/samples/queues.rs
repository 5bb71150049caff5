//! Reads the last hour of the queues that may have had trouble. One list screens all of them, by their depths and their
//! totals.

use super::{SampleReader, dated, resolutions};
use crate::management::flow::{queues, series};
use crate::management::wire::{count_at, text_at};
use futures_util::future::join_all;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::Window;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::{Ordered, QueuePast, SourceFailure, clock};
use serde_json::Value;
use std::time::Duration;

const TOTALS: &str = "queues?columns=vhost,name,type,messages,message_stats.publish,message_stats.ack,\
    message_stats.deliver_no_ack,message_stats.get_no_ack,message_stats.redeliver";
const DEPTHS: &str = ",messages_details.samples&lengths_age=3600&lengths_incr=60";
/// How many queues are read in full, and how many of them at once.
const MOST: usize = 40;
const AT_ONCE: usize = 4;
/// A smaller sign of trouble, in messages, is none.
const NOTABLE: u64 = 10;

/// The size of the queue's largest sign of trouble, how many messages it has finished, and its path.
fn screen(row: &Value) -> Option<(u64, u64, String)> {
    let counted = |name: &str| count_at(row, &format!("/message_stats/{name}")).unwrap_or(0);
    let finished = counted("ack") + counted("deliver_no_ack") + counted("get_no_ack");
    let messages = count_at(row, "/messages").unwrap_or(0);
    let rises = series(row, "/messages").rises();
    let grown = if rises.is_empty() {
        messages
    } else {
        rises.iter().filter(|rise| **rise > 3).sum()
    };
    let sign = if finished > 0 {
        grown
            .max(counted("publish").saturating_sub(finished + messages))
            .max(counted("redeliver") / 10)
    } else if grown >= 100 && rises.iter().filter(|rise| **rise > 0).count() >= 3 {
        grown
    } else {
        0
    };
    let path = format!(
        "queues/{}/{}",
        encoded(text_at(row, "/vhost")?.raw()),
        encoded(text_at(row, "/name")?.raw())
    );
    let is_stream = row.get("type").is_some_and(|kind| kind == "stream");
    (!is_stream && (sign >= NOTABLE || finished >= 100)).then_some((
        if sign < NOTABLE { 0 } else { sign },
        finished,
        path,
    ))
}

impl SampleReader {
    async fn past(&self, path: &str) -> Option<QueuePast> {
        let mut rows = Vec::new();
        for (range, step) in resolutions(3600) {
            let row = self.get(&format!("{path}?{range}")).await.ok()?;
            rows.push((queues::queue(&row)?, dated(&row, step)));
        }
        let [(_, recent), (queue, hour)] = rows.try_into().ok()?;
        Some(QueuePast {
            queue,
            recent,
            hour,
        })
    }

    pub(super) async fn add_queues(
        &mut self,
        window: Window,
        most_queues: u64,
    ) -> Result<(), SourceFailure> {
        let reach =
            Some(clock::now().earlier(Duration::from_secs(3600)).wall).max(self.first_start());
        if Some(window.until) < reach {
            return Ok(());
        }
        if self.queues > Some(most_queues) {
            self.traffic.missing.push(format!(
                "the queues' samples, since there are more than {most_queues} queues"
            ));
            return Ok(());
        }
        let has_many = self.queues > Some(FEW);
        let path = format!("{TOTALS}{}", if has_many { "" } else { DEPTHS });
        let mut suspects = self
            .api
            .optional_rows(&self.host, &path, screen)
            .await?
            .unwrap_or_default()
            .rows;
        suspects.order_by(|one, other| other.cmp(one));
        let mut unread = suspects
            .iter()
            .skip(MOST)
            .filter(|(sign, ..)| *sign > 0 || has_many)
            .count();
        suspects.truncate(MOST);
        for some in suspects.chunks(AT_ONCE) {
            let asked: Vec<_> = some.iter().map(|(.., path)| self.past(path)).collect();
            let read = join_all(asked).await;
            unread += read.iter().filter(|past| past.is_none()).count();
            self.traffic.queues.extend(read.into_iter().flatten());
        }
        self.traffic.missing.extend(
            (unread > 0)
                .then(|| format!("the samples of {unread} more queues that may have had trouble")),
        );
        self.traffic.delay = self.api.long_interval(&self.host).await.unwrap_or(0);
        self.traffic.queues_since = reach;
        Ok(())
    }
}
