//! The queues that the simulated cluster starts with, and their turnover.

use super::look::{self, Mirroring};
use super::{DEAD, Kind, MemberSet, Queue, World};
use rmqtop_model::{Definition, NodeType, Shown};
use std::borrow::Cow;

impl World {
    /// Declares queues until there are this many, with synchronised mirrors.
    pub fn declare(&mut self, count: usize) {
        let known = self.queues.len();
        self.queues.reserve_exact(count.saturating_sub(known));
        for n in known..count {
            let queue = self.first_queue(self.gone + n);
            self.queues.push(queue);
        }
        look::judge(
            self.queues.iter_mut().skip(known),
            &self.policies,
            self.release,
        );
        self.mirror_queues();
        for queue in self.queues.iter_mut().skip(known) {
            queue.synced = queue.replicas;
        }
        self.schedule_placement();
    }

    /// The `n`-th initial queue: mostly quorum queues, some with a single copy.
    fn first_queue(&mut self, n: usize) -> Queue {
        const TOPICS: [&str; 8] = [
            "orders.new",
            "orders.paid",
            "mail",
            "stock",
            "invoices",
            "audit",
            "mail.dead",
            "carts",
        ];
        let members = self.hosts.len();
        let topic = TOPICS.get(n % TOPICS.len()).copied().unwrap_or("q");
        let name = match n / TOPICS.len() {
            0 => Cow::Borrowed(topic),
            more => Cow::Owned(format!("{topic}.{more}")),
        };
        let leader = n % members;
        let kind = if n % 4 == 1 {
            Kind::Classic
        } else {
            Kind::Quorum
        };
        let replicas = match kind {
            Kind::Quorum => MemberSet::first(members),
            Kind::Classic => MemberSet::only(leader),
        };
        let mut queue = Queue::new(&name, kind, leader, replicas);
        // Without clients there are no messages.
        if !self.clients.is_empty() {
            queue.messages = self.chance.below(900);
        }
        queue.unacknowledged = queue.messages.min(self.chance.below(20));
        if name.contains(DEAD) {
            // Dead-letter queues have no consumers.
            (queue.messages, queue.unacknowledged, queue.consumers) = (12, 0, 0);
        }
        queue
    }

    /// Adds what a real site has besides its work queues: a stream, and a family of queues with generated names.
    pub fn furnish(&mut self) {
        let everywhere = MemberSet::first(self.hosts.len());
        let mut stream = Queue::new("clicks", Kind::Quorum, 0, everywhere);
        stream.is_stream = true;
        stream.consumers = 2;
        stream.messages = 1_284_000;
        self.queues.push(stream);
        for (place, id) in ["5c1f9a27", "e07b43d8", "9a6e21cf", "31d8f6b0"]
            .into_iter()
            .enumerate()
        {
            self.queues.push(Queue::new(
                &format!("prices.{id}"),
                Kind::Quorum,
                place % self.hosts.len(),
                everywhere,
            ));
        }
        look::judge(self.queues.iter_mut(), &self.policies, self.release);
        self.schedule_placement();
    }

    /// Leaves only replicated queues, empty and without limits, so that no member has anything to lose.
    pub fn keep_replicated_queues(&mut self) {
        self.policies.clear();
        self.queues.retain(|queue| queue.kind == Kind::Quorum);
        for queue in &mut self.queues {
            (queue.messages, queue.unacknowledged, queue.consumers) = (0, 0, 0);
        }
        look::judge(self.queues.iter_mut(), &self.policies, self.release);
        self.clients.clear();
        self.schedule_placement();
    }

    /// Declares a durable classic queue with these messages on one member, as an application would.
    pub fn declare_on(&mut self, at: usize, name: &str, messages: u64) {
        let mut queue = Queue::new(name, Kind::Classic, at, MemberSet::only(at));
        (queue.messages, queue.consumers) = (messages, 0);
        self.add_queue(queue);
    }

    /// Adds this queue, under the policy that matches it.
    pub fn add_queue(&mut self, mut queue: Queue) {
        look::judge(std::iter::once(&mut queue), &self.policies, self.release);
        self.queues.push(queue);
        self.schedule_placement();
    }

    /// Declares a stream with one replica, on this member.
    pub fn declare_stream_on(&mut self, at: usize, name: &str) {
        let mut stream = Queue::new(name, Kind::Quorum, at, MemberSet::only(at));
        stream.is_stream = true;
        self.queues.push(stream);
        self.schedule_placement();
    }

    /// Mirrors every queue and makes the last member a RAM node, as the article does, where the release allows it.
    pub(crate) fn follow_tutorial(&mut self) {
        if self.release.has_mirrors() {
            self.policies.retain(|rule| Mirroring::of(rule).is_some());
            for rule in &mut self.policies {
                rule.pattern = Shown::new("^");
                rule.priority = 0;
                rule.definition =
                    Definition::parse(r#"{"ha-mode":"all","ha-sync-mode":"automatic"}"#)
                        .expect("a constant valid definition");
            }
            self.set_queue_kinds(Kind::Classic, |_| true);
        }
        if !self.release.is_khepri() {
            self.type_as(self.hosts.len() - 1, NodeType::Ram);
        }
    }

    /// Lets the consumer of the first classic queue fail on its first message.
    pub(crate) fn poison_classic_queue(&mut self) {
        if let Some(queue) = self.queues.iter_mut().find(|it| it.kind == Kind::Classic) {
            (queue.is_poisoned, queue.unacknowledged) = (true, 1);
            queue.messages += 1;
        }
    }

    /// Deletes this many of the oldest queues, and declares as many new ones.
    pub fn turn_over(&mut self, count: usize) {
        let all = self.queues.len();
        let gone = count.min(all);
        self.queues.drain(..gone);
        self.gone += gone;
        self.declare(all);
    }
}
