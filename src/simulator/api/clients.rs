//! Owns the rows of connections and channels. Together they carry the cluster's traffic: half of the
//! clients publish, the others consume.

use super::{listed, queues};
use crate::world::{AGE, Client, World};
use rmqtop_model::Ordered;
use serde_json::{Value, json};

/// The applications: user, name, library, and its version.
const APPS: [[&str; 4]; 6] = [
    ["shop", "shop-web", "Java", "5.20.0"],
    ["mail", "mailer", "Python", "1.3.2"],
    ["shop", "checkout", "Java", "5.20.0"],
    ["billing", "invoices", ".NET", "6.8.1"],
    ["search", "product-feed", "Node.JS", "0.10.3"],
    ["search", "indexer", "Java", "5.16.0"],
];
/// Bytes of a message on the wire.
const SIZE: f64 = 820.0;

/// What a simulated client does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Task {
    Publishes,
    Consumes,
}

/// A connected client, with its share of the cluster's traffic.
struct ClientShare<'w> {
    world: &'w World,
    number: usize,
    /// The hosts of its load balancer, if it uses one, and of its broker.
    through: Option<usize>,
    on: usize,
    task: Task,
    /// Its index among the clients with the same task, and the number of such clients.
    place: u64,
    of: u64,
}

/// The connected clients: their numbers, and the hosts of their load balancers and brokers.
fn landed(world: &World) -> impl Iterator<Item = (usize, Option<usize>, usize)> {
    let all = world.clients().iter().enumerate();
    all.filter_map(|(number, client)| match *client {
        Client::Landed { through, on } => Some((number, Some(through), on)),
        Client::Direct { on } => Some((number, None, on)),
        Client::Seeking(_) => None,
    })
}

impl Task {
    fn of(number: usize) -> Self {
        if number.is_multiple_of(2) {
            Self::Publishes
        } else {
            Self::Consumes
        }
    }
}

/// The connected clients of all brokers.
fn rows(world: &World) -> impl Iterator<Item = ClientShare<'_>> {
    let count = |task| {
        let same = landed(world).filter(|(number, ..)| Task::of(*number) == task);
        same.count() as u64
    };
    let (publishers, consumers) = (count(Task::Publishes), count(Task::Consumes));
    let (mut publisher, mut consumer) = (0, 0);
    landed(world).map(move |(number, through, on)| {
        let task = Task::of(number);
        let (next, of) = match task {
            Task::Publishes => (&mut publisher, publishers),
            Task::Consumes => (&mut consumer, consumers),
        };
        *next += 1;
        ClientShare {
            world,
            number,
            through,
            on,
            task,
            place: *next - 1,
            of,
        }
    })
}

/// The number of the client whose connection has this name.
pub(super) fn called(world: &World, name: &str) -> Option<usize> {
    rows(world)
        .find(|row| row.name() == name)
        .map(|row| row.number)
}

/// The numbers of a user's clients.
pub(super) fn of_user(world: &World, user: &str) -> Vec<usize> {
    let theirs = rows(world).filter(|row| row.app()[0] == user);
    theirs.map(|row| row.number).collect()
}

impl ClientShare<'_> {
    /// The address of its broker.
    fn broker_address(&self) -> String {
        let host = self.world.host(self.on);
        host.map_or_else(String::new, |host| host.address.to_string())
    }

    /// The client address as its broker sees it.
    fn client_address(&self) -> String {
        let front = self.through.and_then(|at| self.world.host(at));
        let own = || format!("192.168.0.{}", 50 + self.number % 4);
        front.map_or_else(own, |host| host.address.to_string())
    }

    /// The address of its own machine.
    fn own_address(&self) -> String {
        format!(
            "10.20.{}.{}",
            1 + self.number % APPS.len(),
            11 + self.number / APPS.len() % 3
        )
    }

    /// The Java clients run in pods, whose names they give.
    fn given_name(&self) -> String {
        const PODS: [&str; 3] = ["x2kqp", "m8rtw", "b5znd"];
        let [_, name, platform, _] = self.app();
        let pod = PODS
            .get(self.number / APPS.len() % PODS.len())
            .filter(|_| platform == "Java");
        pod.map_or_else(|| name.to_owned(), |pod| format!("{name}-7d9f8b6c5d-{pod}"))
    }

    fn port(&self) -> usize {
        32_768 + (self.number + self.world.hung_up(self.number) * 9_973) % 28_000
    }

    fn name(&self) -> String {
        format!(
            "{}:{} -> {}:5672",
            self.client_address(),
            self.port(),
            self.broker_address()
        )
    }

    fn node(&self) -> Option<&str> {
        Some(self.world.host(self.on)?.node.as_str())
    }

    fn app(&self) -> [&'static str; 4] {
        let app = APPS.get(self.number % APPS.len());
        app.copied().unwrap_or_default()
    }

    /// Its share of a rate. Some clients carry three times the load of others.
    fn share(&self, task: Task, whole: f64) -> f64 {
        if self.task != task {
            return 0.0;
        }
        let weight = |place: u64| (1 + place % 3) as f64;
        let all = (self.of / 3 * 6) as f64 + (0..self.of % 3).map(weight).sum::<f64>();
        whole * weight(self.place) / all
    }

    /// How often a second it polls an empty queue.
    fn empty_polls(&self) -> f64 {
        if self.world.has_poller && self.app()[1] == "mailer" {
            1400.0
        } else {
            0.0
        }
    }

    /// Its reductions a second.
    fn work(&self) -> f64 {
        let traffic = self.world.traffic();
        (self.share(Task::Publishes, traffic.published)
            + self.share(Task::Consumes, traffic.delivered))
            * 600.0
            + self.empty_polls() * 900.0
    }

    /// Its share of a count.
    fn part(&self, whole: u64) -> u64 {
        match self.task {
            Task::Publishes => 0,
            Task::Consumes => whole / self.of + u64::from(self.place < whole % self.of),
        }
    }

    fn state(&self) -> &'static str {
        match (self.world.is_blocked(), self.task) {
            (false, _) => "running",
            // It would be blocked if it published.
            (true, Task::Consumes) => "blocking",
            (true, Task::Publishes) => "blocked",
        }
    }
}

/// The users of the applications.
pub(super) fn users() -> impl Iterator<Item = &'static str> {
    APPS.iter().map(|[user, ..]| *user)
}

/// The connection rows that the broker returns with statistics disabled.
pub(super) fn tracked(world: &World) -> Vec<Value> {
    let row = |row: ClientShare<'_>| json!({ "name": row.name(), "vhost": "/", "user": row.app()[0], "node": row.node() });
    rows(world).map(row).collect()
}

/// All connections.
pub(super) fn connections(world: &World) -> Vec<Value> {
    let traffic = world.traffic();
    let row = |row: ClientShare<'_>| {
        let [user, _, platform, version] = row.app();
        let product = if platform == "Python" {
            "Pika"
        } else {
            "RabbitMQ"
        };
        let received = row.share(Task::Publishes, traffic.published) * SIZE;
        let sent = row.share(Task::Consumes, traffic.delivered) * SIZE;
        json!({
            "name": row.name(), "node": row.node(), "user": user, "vhost": "/",
            "host": row.broker_address(), "port": 5672,
            "peer_host": row.client_address(), "peer_port": row.port(),
            "protocol": "AMQP 0-9-1", "state": row.state(), "ssl": false, "channels": 1,
            "recv_oct_details": { "rate": received }, "send_oct_details": { "rate": sent },
            "client_properties": {
                "connection_name": row.given_name(), "product": product, "platform": platform,
                "version": version
            },
        })
    };
    rows(world).map(row).collect()
}

/// The connection with this name.
pub(super) fn connection(world: &World, name: &str) -> Option<Value> {
    let is_it = |row: &Value| row.get("name").is_some_and(|known| known == name);
    connections(world).into_iter().find(is_it)
}

/// All channels: one for each connection.
pub(super) fn channels(world: &World) -> Vec<Value> {
    let traffic = world.traffic();
    let queues = world.queues().iter();
    let (consumers, unacknowledged) = queues.fold((0, 0), |(consumers, waiting), queue| {
        let consumers = consumers + u64::from(queue.consumers);
        (consumers, waiting + queue.unacknowledged)
    });
    let row = |row: ClientShare<'_>| {
        let (consumers, held) = (row.part(consumers), row.part(unacknowledged));
        let prefetch = match row.task {
            Task::Publishes => 0,
            Task::Consumes => held.next_multiple_of(50).max(50),
        };
        json!({
            "name": format!("{} (1)", row.name()), "number": 1, "node": row.node(),
            "user": row.app()[0], "vhost": "/", "state": "running",
            "consumer_count": consumers, "prefetch_count": prefetch, "global_prefetch_count": 0,
            "messages_unacknowledged": held, "messages_unconfirmed": 0,
            "connection_details": { "name": row.name() }, "reductions_details": { "rate": row.work() },
            "message_stats": {
                "publish_details": { "rate": row.share(Task::Publishes, traffic.published) },
                "deliver_get_details": { "rate": row.share(Task::Consumes, traffic.delivered) },
                "deliver_details": { "rate": row.share(Task::Consumes, traffic.delivered) },
                "get_empty_details": { "rate": row.empty_polls() },
                "ack_details": { "rate": row.share(Task::Consumes, traffic.acknowledged) },
            },
        })
    };
    rows(world).map(row).collect()
}

/// The output of `scripts/read/sessions.sh` on the host `at`.
pub(crate) fn sessions(world: &World, at: usize) -> String {
    let own = rows(world).filter(|row| row.through == Some(at));
    let lines = own.map(|row| {
        format!(
            "{}:{} {}\n",
            row.own_address(),
            61_000 - row.port() / 3,
            row.name().replace(" -> ", " ")
        )
    });
    lines.chain(["end 0\n".to_owned()]).collect()
}

/// The output of `scripts/read/publishers.erl` on the host `at`. The publishers fill the queues one after the other, so
/// that the rates of both add up.
pub(crate) fn activity(world: &World, at: usize) -> Value {
    let whole = world.traffic().published;
    let mut queues = queues::shares(world)
        .filter(|(_, share)| *share > 0.0)
        .peekable();
    let mut publishers: Vec<ClientShare<'_>> = rows(world)
        .filter(|row| row.task == Task::Publishes)
        .collect();
    publishers.order_by_key(|row| row.number % APPS.len());
    let mut publications = Vec::new();
    for row in publishers {
        let mut left = row.share(Task::Publishes, 1.0);
        let mut targets = vec![(json!("exchange"), left)];
        while left > 0.0
            && let Some((queue, room)) = queues.peek_mut()
        {
            let share = left.min(*room);
            targets.push((json!({ "queue": queue.name }), share));
            left -= share;
            *room -= share;
            queues.next_if(|(_, room)| *room <= 0.0);
        }
        publications.extend(targets.into_iter().filter(|_| row.on == at).map(|(target, share)| {
            let messages = (AGE + world.now()).mul_f64(share * whole).as_secs();
            json!({ "connection": row.name(), "user": row.app()[0], "vhost": "/", "exchange": "events", "target": target, "messages": messages, "rate": share * whole })
        }));
    }
    json!({ "publications": publications, "readers": [], "counts_channels": true, "is_cut": false })
}

/// The readers of the stream. The second one is behind.
pub(super) fn readers(world: &World) -> Vec<Value> {
    let Some(stream) = world.queues().iter().find(|queue| queue.is_stream) else {
        return Vec::new();
    };
    let consumers: Vec<Value> = listed::consumers(world, |queue| queue.is_stream);
    consumers.iter().zip([3, 2500 + world.now().as_secs()]).map(|(consumer, lag)| json!({
        "queue": consumer.get("queue"), "offset": stream.messages.saturating_sub(lag + 1), "offset_lag": lag,
        "connection_details": { "name": consumer.pointer("/channel_details/connection_name"), "user": consumer.pointer("/channel_details/user") },
    })).collect()
}

/// The output of `scripts/read/processes.erl` on the host `at`.
pub(crate) fn processes(world: &World, at: usize) -> Value {
    let clients = rows(world).filter(|row| row.on == at).map(|row| {
        let login = json!({ "user": row.app()[0], "name": row.given_name() });
        (
            json!({ "client": { "connection": row.name(), "login": login } }),
            row.work(),
            160_000,
        )
    });
    let queues = queues::shares(world).take(2000).map(|(queue, share)| {
        (
            json!({ "queue": { "vhost": "/", "name": queue.name } }),
            share * world.traffic().published * 150.0,
            90_000 + queue.messages * 270,
        )
    });
    let own = [
        ("statistics", 40_000.0, 6_000_000),
        ("api", 9000.0, 900_000),
    ]
    .map(|(part, work, memory)| (json!({ "part": part }), work, memory));
    let all: Vec<(Value, f64, u64)> = clients.chain(queues).chain(own).collect();
    let work = all.iter().map(|(_, work, _)| work).sum::<f64>() * 1.05;
    let owners: Vec<Value> = all.iter().map(|(owner, work, memory)| json!({ "owner": owner, "work": work, "memory": memory, "mailbox": 0 })).collect();
    let broker = (work / 30_000.0).min(380.0);
    let cpu = json!({ "broker": broker, "host": broker + 6.0, "cores": 4 });
    json!({ "cpu": cpu, "work": work, "owners": owners, "new_connections": [], "new_channels": [] })
}
