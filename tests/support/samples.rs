//! A queue's past as the brokers' samples show it, built from phases. Used by tests of findings and of the console.

use rmqtop_model::Payload;
use serde_json::{Value, json};

/// What happens in each ten seconds.
#[derive(Debug, Clone, Copy)]
pub struct Phase {
    pub published: u64,
    /// As many as there are, up to this.
    pub finished: u64,
    pub redelivered: u64,
    /// Redeliveries to somebody who looks.
    pub looked_at: u64,
    /// The consumers hold up to this many.
    pub prefetch: u64,
    pub consumers: u64,
    /// Delivered, and rejected for good.
    pub rejected: u64,
    /// The queue drops what exceeds this.
    pub limit: u64,
}

pub const ABSENT: Phase = Phase {
    published: 50,
    finished: 0,
    redelivered: 0,
    looked_at: 0,
    prefetch: 0,
    consumers: 0,
    rejected: 0,
    limit: u64::MAX,
};
pub const HUNG: Phase = Phase {
    prefetch: 5,
    consumers: 1,
    ..ABSENT
};
pub const WELL: Phase = Phase {
    finished: 100_000,
    ..HUNG
};

/// Ready and unacknowledged messages; published, delivered, redelivered, fetched and finished ones.
type Sample = [u64; 7];

#[derive(Debug, Clone)]
pub struct Past {
    samples: Vec<Sample>,
    consumers: u64,
}

impl Past {
    /// Each phase with its seconds, after an hour without the queue.
    pub fn of(phases: &[(u64, Phase)]) -> Self {
        let empty = Self {
            samples: vec![[0; 7]; 361],
            consumers: 0,
        };
        empty.then(phases)
    }

    pub fn then(mut self, phases: &[(u64, Phase)]) -> Self {
        for (seconds, phase) in phases {
            for _ in 0..seconds / 10 {
                let [ready, held, published, delivered, again, fetched, finished] =
                    *self.samples.last().unwrap();
                let all = ready + held + phase.published - phase.rejected;
                let done = all.min(phase.finished);
                let all = done + (all - done).min(phase.limit);
                let holds = (all - done).min(phase.prefetch);
                let repeated = phase.redelivered + phase.looked_at;
                self.samples.push([
                    all - done - holds,
                    holds,
                    published + phase.published,
                    delivered + (done + holds).saturating_sub(held) + repeated + phase.rejected,
                    again + repeated,
                    fetched + phase.looked_at,
                    finished + done,
                ]);
            }
            self.consumers = phase.consumers;
        }
        self
    }

    /// The broker forgets all samples but the last, as when the leader's node restarts.
    pub fn restarted(mut self) -> Self {
        let [ready, held, ..] = self.samples.pop().unwrap();
        self.samples.fill([0; 7]);
        self.samples.push([ready, held, 0, 0, 0, 0, 0]);
        self
    }

    fn series(&self, every: usize, count: usize) -> Value {
        let of = |at: usize| {
            let samples = self.samples.iter().rev().step_by(every).take(count + 1);
            let mut samples: Vec<u64> = samples.map(|sample| sample[at]).collect();
            samples.reverse();
            // A length has one more sample, for the step that has just begun.
            if at < 2 {
                samples.push(samples[count]);
                samples.remove(0);
            }
            samples
        };
        json!({
            "ready": of(0), "unacknowledged": of(1), "published": of(2), "delivered": of(3),
            "redelivered": of(4), "fetched": of(5), "finished": of(6),
        })
    }

    /// The queue, on the second member, with messages of a kilobyte.
    pub fn queue(&self, name: &str) -> Value {
        let [ready, held, .., finished] = *self.samples.last().unwrap();
        let client = json!({ "connection": "a->b", "user": "shop", "application": "billing" });
        let clients = Vec::from_iter((self.consumers > 0).then_some(client));
        let mut queue = self.series(6, 10);
        let rest = json!({
            "vhost": "/", "name": name, "queue_type": "classic", "was_consumed": finished > 0,
            "nodes": ["rabbit@rabbit-node2"],
            "figures": {
                "messages": ready + held, "ready": ready, "unacknowledged": held,
                "consumers": self.consumers, "bytes": (ready + held) * 1000,
            },
            "close_look": { "recent": self.series(1, 60), "hour": self.series(6, 60), "clients": clients },
        });
        queue
            .as_object_mut()
            .unwrap()
            .extend(rest.as_object().unwrap().clone());
        queue
    }
}

/// An answer of the flow source with these fields.
pub fn flow(fields: &Value) -> Payload {
    let empty = Payload::Flow(Box::default()).try_as_flow();
    let mut report = serde_json::to_value(empty).unwrap();
    report
        .as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    Payload::Flow(serde_json::from_value(report).unwrap())
}
