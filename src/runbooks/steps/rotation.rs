//! Owns how load balancers are kept from sending clients to a node that stops or leaves: its servers, in the proxies of
//! every protocol, are taken out before, on each HAProxy that accepts commands. Those of a node that is not a member
//! stay out until the node has joined again (`membership`); those of a stopped member are left to HAProxy's checks.

pub(crate) mod file;
mod membership;
pub(crate) mod server;

pub(crate) use membership::{Servers, give_up};

use crate::conditions::question::BalancerServer;
use crate::prelude::*;
use rmqtop_commands::{AdminChannel, ServerState, SetServer};
use rmqtop_model::{
    BalancerEntry, ConfigKind, HaproxyName, KnownServer, Placed, ServerRow, ServerStatus,
    SocketPath,
};

/// The time limit from a command on HAProxy's socket until the statistics show its effect.
pub(crate) const SOCKET_DEADLINE: Duration = Duration::from_secs(20);
/// HAProxy's `rise` times its check interval, with a margin.
pub(crate) const BALANCER_DEADLINE: Duration = Duration::from_secs(60);
/// How long short sessions get to finish. AMQP clients stay for days, so a longer wait would end no more.
const GRACE: Duration = Duration::from_secs(5);
/// The socket that `lb-deploy` adds if the configuration names none. Its folder exists after every boot.
pub(crate) const OWN_SOCKET: &str = "/run/haproxy-rmqtop.sock";
const NO_SOCKET: &str = "your configuration has no `socket` for it";

/// One load balancer, and the command for the server of a node there.
pub(crate) type BalancerCommand = (HostName, SetServer);

/// The state of a node on one load balancer.
pub(crate) enum Seen<'a> {
    /// Whether the node has a server there is not known, for this reason.
    Nothing(String),
    /// The node has no server for AMQP there.
    Missing,
    /// One of its servers, and the command that stops new clients, or why HAProxy accepts none.
    Server(KnownServer<'a>, Result<SetServer, String>),
}

/// Every server of the target, or why it is missing, with its load balancer.
pub(crate) fn seen(target: Target<'_>) -> Vec<(&HostName, Seen<'_>)> {
    let balancers = target.model.inventory.balancers();
    let all = balancers.flat_map(|(host, entry)| {
        let seen = seen_on(target, host, entry).into_iter();
        seen.map(move |seen| (&host.name, seen))
    });
    all.collect()
}

fn seen_on<'a>(target: Target<'a>, host: &'a HostEntry, entry: &BalancerEntry) -> Vec<Seen<'a>> {
    let (model, node, on) = (target.model, target.node, &host.name);
    if model.balancer(on, target.now).is_none() {
        return vec![Seen::Nothing(format!("HAProxy on {on} cannot be queried"))];
    }
    let mut seen = match model.placed(node, host, target.now) {
        Placed::Served => Vec::new(),
        Placed::Missing => vec![Seen::Missing],
        Placed::Unknown => {
            vec![Seen::Nothing(format!(
                "it is not known whether HAProxy on {on} has a server for {node}"
            ))]
        }
    };
    let unclear = model.unclear_proxies(node, host);
    if !unclear.is_empty() {
        let proxies = and(unclear.iter().map(|backend| &backend.name));
        seen.push(Seen::Nothing(format!(
            "HAProxy on {on} does not show where it sends the clients of {proxies}"
        )));
    }
    let via = channel(model, host, entry);
    let name = |name: &Shown| HaproxyName::parse(name.raw()).map_err(|fault| fault.to_string());
    let command = |backend: &Shown, server: &Shown| {
        Ok(SetServer {
            via: via.clone()?,
            backend: name(backend)?,
            server: name(server)?,
            state: ServerState::Drain,
            is_down: false,
        })
    };
    let mut servers = model.all_servers_of(node, on);
    // A server that tracks another one shows its own state only once that one is back.
    servers.order_by_key(|known| known.server.tracks.is_some());
    for known in servers {
        seen.push(Seen::Server(
            known,
            command(&known.backend.name, &known.server.name),
        ));
    }
    seen
}

/// Whether the command is for a proxy of AMQP, which a cluster cannot do without.
pub(crate) fn is_for_amqp(model: &Model, (on, set): &BalancerCommand) -> bool {
    let mut amqp = model.known_servers(on).into_iter();
    amqp.any(|known| known.backend.name.raw() == set.backend.as_str())
}

/// The name of a server in a sentence; that of a side server includes its proxy.
pub(crate) fn called(model: &Model, known: KnownServer<'_>) -> String {
    let mut amqp = model.known_servers(known.on).into_iter();
    if amqp.any(|other| other.backend.name == known.backend.name) {
        known.server.name.to_string()
    } else {
        known.full_name()
    }
}

/// Where a load balancer accepts commands, or why it does not.
pub(crate) fn channel(
    model: &Model,
    host: &HostEntry,
    entry: &BalancerEntry,
) -> Result<AdminChannel, String> {
    if host.access == Access::None {
        return Err("your configuration has no `ssh` for its host".to_owned());
    } else if !model.takes_commands(host) {
        return Err("the probe of its host only watches".to_owned());
    }
    let own = || {
        let file = model
            .config_files
            .get(&host.name)?
            .last()?
            .get(&ConfigKind::Haproxy)?;
        file.text()?.contains(OWN_SOCKET).then_some(OWN_SOCKET)
    };
    let Some(socket) = entry.socket.as_deref().or_else(own) else {
        let has_form = model.stats_admin.get(&host.name).and_then(|it| it.last());
        return match (entry.stats_url.clone(), has_form) {
            (Some(url), Some(true)) => Ok(AdminChannel::Page(url)),
            (_, Some(false)) => Err(format!("{NO_SOCKET}, and its page has no `stats admin`")),
            (_, _) => Err(NO_SOCKET.to_owned()),
        };
    };
    if let Some(why) = model.socket_faults.get(&host.name) {
        return Err(format!("it accepts no commands on {socket}: {why}"));
    }
    let path = SocketPath::parse(socket).map_err(|fault| fault.to_string())?;
    Ok(AdminChannel::Socket(path))
}

/// The condition that the load balancer shows once the command has worked.
pub(super) fn obeyed(node: &NodeName, (on, set): &BalancerCommand) -> Question {
    let row = BalancerServer::of(on, set);
    match set.state {
        _ if set.is_down => Question::server_down(node, row),
        ServerState::Drain | ServerState::Maint => Question::server_spared(node, row),
        ServerState::Ready => Question::server_used(node, row),
        to @ ServerState::Weight(_) => Question::server_set(row, to),
    }
}

/// What a command tells HAProxy to do about `server`.
pub(crate) fn describe(set: &SetServer, server: &str) -> String {
    match set.state {
        _ if set.is_down => format!("wait for {server} to pass its health checks"),
        ServerState::Drain => format!("send no new clients to {server}"),
        ServerState::Maint => format!("send no clients to {server}"),
        ServerState::Ready => format!("send clients to {server} again"),
        ServerState::Weight(_) => format!("send a different share of the clients to {server}"),
    }
}

/// The step that sends a command for a server of `node` to one load balancer. If `all` have several on
/// that load balancer, id and title name the server.
pub(crate) fn steer(
    id: &str,
    node: &NodeName,
    order: &BalancerCommand,
    all: &[BalancerCommand],
) -> Step {
    let (on, set) = order;
    let deadline = if set.state == ServerState::Ready && !set.is_down {
        BALANCER_DEADLINE
    } else {
        SOCKET_DEADLINE
    };
    let does = describe(set, node.as_str());
    let mut id = format!("{id}{on}");
    let mut title = format!("tell HAProxy on {on} to {does}");
    if all.iter().filter(|(other, _)| other == on).count() > 1 {
        let row = format!("{}/{}", set.backend.as_str(), set.server.as_str());
        id = format!("{id} {row}");
        title = format!("{title}, over {row}");
    }
    let step = Step::new(id, title, on.clone(), deadline).sends(Change::Haproxy(set.clone()));
    let proof = [obeyed(node, order)];
    if set.is_down {
        // A server that is down does not show what an administrator set.
        step.done_when(proof)
    } else {
        step.proved_by(proof)
    }
}

/// The command that sends clients to it again.
pub(crate) fn ready((on, set): &BalancerCommand) -> BalancerCommand {
    let state = ServerState::Ready;
    (
        on.clone(),
        SetServer {
            state,
            ..set.clone()
        },
    )
}

/// The commands that keep new clients from a member, for each of its servers that gets some now.
pub(crate) fn drains(target: Target<'_>) -> Vec<BalancerCommand> {
    drains_of(target, ServerRow::takes_clients)
}

fn drains_of(target: Target<'_>, is_meant: fn(&ServerRow) -> bool) -> Vec<BalancerCommand> {
    let drain = |(on, seen): (&HostName, Seen<'_>)| match seen {
        Seen::Server(known, Ok(set)) if is_meant(known.server) => Some((on.clone(), set)),
        Seen::Server(..) | Seen::Missing | Seen::Nothing(_) => None,
    };
    seen(target).into_iter().filter_map(drain).collect()
}

/// Runs `stop` once the load balancers send the member no new clients. Its conditions are also
/// checked before the first load balancer gets a command.
pub(crate) fn drained(target: Target<'_>, orders: &[BalancerCommand], mut stop: Step) -> Vec<Step> {
    let node = target.node;
    // The member computes this one itself, so it is asked only once.
    let is_cheap = |question: &&Question| !matches!(question, Question::NotQuorumCritical { .. });
    let again: Vec<_> = stop.before.iter().filter(is_cheap).cloned().collect();
    let drain = |(place, order)| {
        let before = if place == 0 { &stop.before } else { &again };
        steer("lb-drain ", node, order, orders).only_if(before.clone())
    };
    let mut steps: Vec<Step> = orders.iter().enumerate().map(drain).collect();
    stop.before
        .extend(orders.iter().map(|order| obeyed(node, order)));
    steps.push(stop);
    steps
}

/// The steps that drain the member before `stop`, unless `stop` has nothing to do.
fn drains_before(
    target: Target<'_>,
    stop: &Step,
    is_meant: fn(&ServerRow) -> bool,
) -> Vec<BalancerCommand> {
    let mut goal = stop.already.iter();
    if goal.all(|question| question.evaluate(target.model, target.now).holds()) {
        return Vec::new();
    }
    drains_of(target, is_meant)
}

/// Stops a member with `stop`, and then leaves its servers to HAProxy's checks: starting it again,
/// from any machine, then needs no command to them.
pub(crate) fn stopped(target: Target<'_>, stop: Step) -> Vec<Step> {
    // Without checks nothing would put a server back into use.
    let is_checked = |server: &ServerRow| {
        let has_own = server.status != ServerStatus::NoCheck && server.tracks.is_none();
        server.takes_clients() && has_own
    };
    let orders = drains_before(target, &stop, is_checked);
    let has_stopped = stop.after.clone();
    let mut steps = drained(target, &orders, stop);
    steps.splice(orders.len()..orders.len(), grace(target, &orders));
    steps.extend(left_to_checks(target, &orders, &has_stopped));
    steps
}

/// Waits briefly for the sessions of servers that get no new clients; `None` if they have none.
fn grace(target: Target<'_>, orders: &[BalancerCommand]) -> Option<Step> {
    let rows = orders.iter().map(|(on, set)| BalancerServer::of(on, set));
    let over = Question::sessions_over(rows.collect::<Vec<_>>());
    let has_some = over.evaluate(target.model, target.now).verdict == Verdict::Failed;
    let (node, seconds) = (target.node, GRACE.as_secs());
    let title = format!("wait at most {seconds} s for the sessions of {node} to end");
    let step = target.step("sessions", title, GRACE).proved_by([over]);
    (has_some && target.is_running()).then(|| step.going_on())
}

/// Ends the drain of servers whose member has stopped.
fn left_to_checks(
    target: Target<'_>,
    orders: &[BalancerCommand],
    has_stopped: &[Question],
) -> Vec<Step> {
    let leave = |order| {
        let (on, set) = ready(order);
        let is_down = true;
        let back = (on, SetServer { is_down, ..set });
        steer("lb-checks ", target.node, &back, orders).only_if(has_stopped)
    };
    orders.iter().map(leave).collect()
}

/// Starts a member with `steps`, and waits until clients use it. An earlier run may have ended between
/// stop and start, and left its servers drained.
pub(crate) fn started(target: Target<'_>, steps: Vec<Step>) -> Vec<Step> {
    let left = |(on, seen): (&HostName, Seen<'_>)| match seen {
        Seen::Server(known, Ok(set)) if known.server.status.is_down() => {
            let name = (on.clone(), set.backend.clone(), set.server.clone());
            let is_left = target.model.drained.contains(&name);
            is_left.then(|| (on.clone(), set))
        }
        Seen::Server(..) | Seen::Missing | Seen::Nothing(_) => None,
    };
    let left: Vec<BalancerCommand> = seen(target).into_iter().filter_map(left).collect();
    let left = left_to_checks(target, &left, &[]);
    [left, steps, used_again(target, &[])].concat()
}

/// Stops a member with `stop` and starts it with `start`; clients leave first, and come back last.
pub(crate) fn restarted(target: Target<'_>, stop: Step, start: Vec<Step>) -> Vec<Step> {
    let orders = drains_before(target, &stop, ServerRow::takes_clients);
    if orders.is_empty() {
        return [vec![stop], started(target, start)].concat();
    }
    let steps = [drained(target, &orders, stop), start];
    [steps.concat(), used_again(target, &orders)].concat()
}

/// Lets clients use a running member again: load balancers that got a command before get one again,
/// and the others are waited for.
pub(crate) fn used_again(target: Target<'_>, orders: &[BalancerCommand]) -> Vec<Step> {
    let back: Vec<_> = orders.iter().map(ready).collect();
    let step_for = |order| {
        let step = steer("lb-ready ", target.node, order, &back);
        step.only_if([target.seen(NodeState::Running)])
    };
    let steps = back
        .iter()
        .map(step_for)
        .chain(target.balancers_but(orders));
    steps.collect()
}
