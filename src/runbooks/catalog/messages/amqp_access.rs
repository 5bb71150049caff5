//! Owns what message runbooks share: where they connect, and how many messages they can take.

use crate::arguments::consent;
use crate::conditions::judge::fate::known;
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_commands::{AmqpAddress, MessageCall, Taking};
use rmqtop_forecast::loss::transfer::CONVERSION;
use rmqtop_forecast::{Outcome, Queue, Topology};
use rmqtop_model::{AddressOrigin, AmqpTls, Feature, QueueFacts, QueueKind};

/// An operator policy may set the limits of a queue.
pub(crate) const ASKS: &[Ask] = &[
    Ask::Of(SourceKind::OperatorPolicies),
    Ask::Of(SourceKind::Settings),
];

/// How long a plan waits for the broker to count new messages. A quorum queue reports every five seconds, and
/// the management plugin takes as long again to show that.
pub(crate) const COUNTED_WITHIN: Duration = Duration::from_secs(12);

/// A queue from which messages are to be fetched.
///
/// # Errors
///
/// If its settings are not known, or its single active consumer gets all messages.
pub(crate) fn source<'t>(
    topology: &'t Topology,
    target: Target<'_>,
    (vhost, name): (&VhostName, &QueueName),
    checks: &mut Checks<'_>,
) -> Result<&'t Queue, Refusal> {
    let found = known(topology, target.model, vhost, name, target.now);
    let queue = found.map_err(|gap| checks.refused(gap.words()))?;
    if queue.settings.kind == QueueKind::Quorum && queue.settings.has_single_active_consumer {
        let answer = if queue.has_consumers() {
            no(format!("{name} is a quorum queue with a single active consumer, which gets all its messages"))
                .instead("stop its consumers first")
        } else {
            yes(format!("{name} has no active consumer"))
        };
        checks.found(&QUEUE_FETCHABLE, answer);
        checks.verdict()?;
    }
    Ok(queue)
}

/// How `queue` treats the messages that are fetched from it.
pub(crate) fn taking(queue: &Queue) -> Taking {
    Taking {
        delivery_limit: queue.settings.requeue_limit(),
        failure_limit: queue.failure_limit(),
        is_quorum: queue.settings.kind == QueueKind::Quorum,
    }
}

/// What messages of other protocols lose. The broker does not say over which protocol a message came,
/// and its publisher may have gone, so only the release rules that out.
pub(crate) fn conversion(Target { model, now, .. }: Target<'_>) -> Option<Effect> {
    let applies = model
        .series(now)
        .is_none_or(|series| Feature::MessageContainers.is_in(series));
    applies.then(|| Effect::possible_loss(CONVERSION).of_kind(Kind::Fields))
}

/// Whether all messages of `queue` survive being put back, by the `outcome` of that.
pub(crate) fn takes_copies(queue: &QueueName, outcome: &Outcome) -> Judgement {
    let instead = "raise that limit, or move the messages to a classic queue and look there";
    let answer = consent::answer(
        outcome.losses(),
        format!("{queue} has room for copies"),
        instead,
    );
    Judgement {
        may_pass: false,
        ..answer
    }
}

/// The step that handles messages through the target, and is done when `proof` holds.
///
/// # Errors
///
/// If the target accepts AMQP connections only with TLS, and the configuration says nothing about that.
pub(crate) fn step(
    target: Target<'_>,
    checks: &mut Checks<'_>,
    id: &str,
    title: String,
    deadline: Duration,
    call: MessageCall,
    proof: Question,
) -> Result<Step, Refusal> {
    let at = address(target, checks)?;
    let step = target.step(id, title, deadline);
    Ok(step
        .sends(Change::Messages { call, at })
        .only_if(target.takes_requests())
        .done_when([proof]))
}

/// The address where the target accepts AMQP connections.
pub(crate) fn address(target: Target<'_>, checks: &mut Checks<'_>) -> Result<AmqpAddress, Refusal> {
    let Some((port, with_tls)) = target.model.message_port(target.node) else {
        if target.model.inventory.amqp.tls == AmqpTls::LikeApi {
            return checks.refuse(
                format!("the management API has TLS, but {} takes AMQP connections only without it", target.node),
                "give a TLS address with --amqp-url amqps://HOST:PORT; or set `tls = false` in the `amqp` table of \
                 your configuration, which sends the password unencrypted",
            );
        }
        return checks.refuse(
            format!("{} takes AMQP connections only with TLS", target.node),
            "give its address with --amqp-url amqps://HOST:PORT, or add an `amqp` table to your configuration",
        );
    };
    let inventory = &target.model.inventory;
    let host = inventory.amqp.address_of(target.host);
    let is_direct =
        host == target.host.address && target.model.listens_on(target.node, port) != Some(false);
    if is_direct && target.model.expects_proxy_header(&target.host.name) == Some(true) {
        return checks.refuse(
            format!(
                "{} has `proxy_protocol = true`, so it refuses rmqtop's direct connection",
                target.node
            ),
            "if its host runs HAProxy, set that port in the `amqp` table of your configuration",
        );
    }
    let user = inventory.amqp.user.as_ref();
    Ok(AmqpAddress {
        host: host.to_owned(),
        port,
        user: user.unwrap_or(&inventory.api.user).clone(),
        with_tls,
        other_cluster: None,
    })
}

/// Whether that address is known to lead to the target itself, and to no other member.
pub(crate) fn reaches_target(Target { model, node, .. }: Target<'_>) -> bool {
    let inventory = &model.inventory;
    let port = model.message_port(node);
    model.sees_members()
        && !inventory.api.is_shared
        && matches!(inventory.amqp.origin(), None | Some(AddressOrigin::Guess))
        && port.is_some_and(|(port, _)| model.listens_on(node, port) != Some(false))
}

/// Where a queue lives, if it was looked up. The list of a virtual host does not say.
pub(crate) fn placement<'m>(
    model: &'m Model,
    vhost: &VhostName,
    queue: &QueueName,
) -> Option<&'m QueueFacts> {
    let report = model.queue.of(&Subject::queue(vhost, queue))?.last()?;
    Some(&report.facts)
}

/// How many messages of a queue are taken: those that are ready, at most `limit`; 0 for all.
///
/// # Errors
///
/// If no message is ready, or the broker has not counted them yet.
pub(crate) fn taken(
    model: &Model,
    row: &QueueRow,
    limit: u64,
    checks: &mut Checks<'_>,
) -> Result<u64, Refusal> {
    let queue = &row.name;
    match row.figures().ready {
        None => checks.refuse(
            format!("how many messages are ready in {queue} is not known"),
            waiting(model, "try again when the broker has counted them"),
        ),
        Some(0) => {
            // The broker counts newly published messages within seconds.
            let refusal = checks.refused(format!("no message is ready in {queue}"));
            let may_pass = true;
            Err(Refusal {
                may_pass,
                instead: Some(advice!(
                    "{} shows where messages wait, and which are unacknowledged",
                    model.aim.quoted(Rmqtop::Queues)
                )),
                ..refusal
            })
        }
        Some(ready) if limit == 0 => Ok(ready),
        Some(ready) => Ok(ready.min(limit)),
    }
}
