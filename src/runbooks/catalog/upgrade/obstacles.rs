//! What in this cluster would keep a newer release from booting, lose messages, or lock clients out.

use super::upgrade_advice::series_of;
use crate::conditions::judge::upgrade;
use crate::prelude::*;
use rmqtop_forecast::Queue;
use rmqtop_forecast::migration::readiness;
use rmqtop_forecast::routing::topology;
use rmqtop_model::cluster::upgrade_paths::KHEPRI_FLAG;
use rmqtop_model::definitions::policy::keys::KEYS;
use rmqtop_model::definitions::resource::stable_flags;
use rmqtop_model::{PolicyRule, ReleaseSeries, ResourcePage, Version};
use std::collections::BTreeMap;

/// The default of `max_message_size` before 4.0, and from then on.
const MESSAGE_SIZE: (u64, u64) = (128 << 20, 16 << 20);

pub(super) fn disabled_flags(page: &ResourcePage) -> Vec<&str> {
    stable_flags(page)
        .1
        .into_iter()
        .filter(|it| *it != KHEPRI_FLAG)
        .collect()
}

pub(super) fn flags(target: Target<'_>) -> Judgement {
    if upgrade::one_series(target).verdict == Verdict::Failed {
        return moot("a member has booted with the newer release already");
    }
    upgrade::flags(target.model).map_or_else(unknown, |page| match disabled_flags(page) {
        off if off.is_empty() => yes(format!(
            "{} are enabled",
            count(stable_flags(page).0.len(), "stable feature flag")
        )),
        off => no(format!(
            "some stable feature flags are not enabled: {}",
            some(off)
        ))
        .instead(Advice::from(Runbook::FeatureEnable.command())),
    })
}

fn named(names: impl IntoIterator<Item = String>) -> Option<String> {
    Some(names.into_iter().into_set())
        .filter(|it| !it.is_empty())
        .map(some)
}

/// Names the queues of all virtual hosts for which `holds` is true, and those that could not be read.
fn queues(Target { model, now, .. }: Target<'_>, holds: impl Fn(&Queue) -> bool) -> Option<String> {
    let Some(vhosts) = readiness::vhosts_with_queues(model) else {
        return Some("perhaps queues that could not be listed".to_owned());
    };
    named(vhosts.into_iter().flat_map(|vhost| {
        let topology = topology::of_vhost(model, vhost, [], now);
        let found = topology
            .all_queues()
            .filter(|it| holds(it))
            .map(|it| format!("{} (vhost {vhost})", it.name()));
        found
            .chain(
                (!topology.is_whole())
                    .then(|| format!("perhaps queues of vhost {vhost}, which could not be read")),
            )
            .collect::<Vec<_>>()
    }))
}

/// The obstacles that refuse an upgrade.
pub(super) fn removed(target: Target<'_>, from: &Version, to: ReleaseSeries) -> Judgement {
    let Target { model, now, .. } = target;
    let reaches = |series| series_of(from) < series && series <= to;
    let (nodes, mut lines) = (model.releases_of_nodes(now).unwrap_or_default(), Vec::new());
    if reaches(ReleaseSeries(4, 1)) {
        let users = named(
            nodes
                .iter()
                .flat_map(|it| &it.small_frames)
                .map(ToString::to_string),
        );
        lines
            .extend(users.map(|it| {
                format!("4.1 refuses a frame_max below 8192, which clients of {it} use")
            }));
    }
    if reaches(ReleaseSeries(4, 3)) {
        let channels = model.channels.last().into_iter().flat_map(|it| &it.rows);
        let uses = [
            (
                "transient_nonexcl_queues",
                queues(target, |it| {
                    it.row.durable == Some(false) && it.row.exclusive != Some(true)
                }),
            ),
            (
                "queue_master_locator",
                queues(target, |it| it.argument("x-queue-master-locator").is_some()),
            ),
            (
                "global_qos",
                named(
                    channels
                        .filter(|it| it.shared_prefetch > Some(0))
                        .map(|it| it.name.to_string()),
                ),
            ),
        ];
        let denied = uses.into_iter().filter(|(feature, _)| {
            nodes.is_empty()
                || nodes
                    .iter()
                    .any(|it| !it.permitted.iter().any(|it| it == feature))
        });
        lines.extend(denied.filter_map(|(feature, users)| {
            Some(format!(
                "4.3 needs deprecated_features.permit.{feature} = true for {}",
                users?
            ))
        }));
        lines.extend(stores_before_4_3(target));
    }
    let kept = kept(model, from, to, now).instead(advice!(
        "see {} and {}; then {} without those keys, or {}",
        Runbook::QuorumAdvice.named(),
        Runbook::QuorumMigrate.named(),
        Runbook::PolicySet.named(),
        Runbook::PolicyClear.named()
    ));
    Judgement::gravest(std::iter::once(kept).chain(lines.into_iter().map(no)))
}

/// What still depends on Mnesia, or on the first version of classic queues.
fn stores_before_4_3(target: Target<'_>) -> impl Iterator<Item = String> {
    let step = "4.3 has no Mnesia: feature-enable khepri_db on 4.2";
    let metadata = match target.model.capability(target.now).store {
        Some(MetadataStore::Khepri) => None,
        Some(MetadataStore::Mnesia) => Some(step.to_owned()),
        None => Some(format!("{step}, unless it is enabled, which is not known")),
    };
    let old = queues(target, |it| {
        it.argument("x-queue-version").is_some_and(|it| *it == 1)
    });
    metadata.into_iter().chain(old.map(|it| {
        format!("4.3 refuses to declare a queue with x-queue-version 1: remove it from {it} with queue-redeclare")
    }))
}

/// The connections that a change concerns.
#[derive(Debug, Clone, Copy)]
enum Concerns {
    /// A connection does not show whether it is concerned.
    Any,
    Protocol(&'static str),
    OldAmqplib,
}

const AMQP_1: Concerns = Concerns::Protocol("AMQP 1");

/// What each series changes for clients, from its release notes.
#[rustfmt::skip]
static CLIENT_CHANGES: &[(ReleaseSeries, Concerns, &str)] = &[
    (ReleaseSeries(3, 11), Concerns::Any, "3.11 takes at most 65536 connections and files on a node, unless ERL_MAX_PORTS is set"),
    (ReleaseSeries(4, 0), Concerns::Any, "from 4.0 on, the count in an x-death header that a client publishes again does not go up: \
        such a client has to count its retries in a header of its own"),
    (ReleaseSeries(4, 0), AMQP_1, "4.0 refuses AMQP 1.0 messages without a body, or with an annotation that does not begin with x-"),
    (ReleaseSeries(4, 1), Concerns::OldAmqplib, "4.1 refuses amqplib before 0.10.7"),
    (ReleaseSeries(4, 1), Concerns::Protocol("MQTT"), "4.1 refuses MQTT packets above 16 MiB instead of 256, unless \
        mqtt.max_packet_size_authenticated is set"),
    (ReleaseSeries(4, 2), AMQP_1, "from 4.2 on, an AMQP 1.0 message without a header section is not durable, so a classic queue loses \
        it in a restart"),
    (ReleaseSeries(4, 2), Concerns::Any, "4.2 does not return a mandatory reply to amq.rabbitmq.reply-to whose requester has gone"),
    (ReleaseSeries(4, 3), AMQP_1, "4.3 denies amqp_address_v1 and amqp_filter_set_bug to AMQP 1.0 clients"),
    (ReleaseSeries(4, 3), Concerns::Any, "4.3 denies global_qos, queue_master_locator and transient_nonexcl_queues, also to clients that \
        rmqtop cannot see now"),
    (ReleaseSeries(4, 3), Concerns::Any, "4.3 applies consumer_timeout to neither classic queues nor streams, so a stuck consumer keeps \
        its messages"),
    (ReleaseSeries(4, 4), Concerns::Any, "4.4 disconnects a user whose permissions change, and refuses a passive declaration to a user \
        without any permission for that name"),
    (ReleaseSeries(4, 4), Concerns::Any, "in 4.4, a shovel drops a message that is too large for its destination"),
    (ReleaseSeries(4, 4), Concerns::Any, "4.4 refuses requests to the management API without content-type: application/json, and topic \
        bindings with more than two #"),
    (ReleaseSeries(4, 4), Concerns::Any, "with OAuth 2, 4.4 needs an identity provider on HTTPS whose issuer matches its address, unless \
        auth_oauth2.discovery says otherwise"),
    (ReleaseSeries(4, 4), AMQP_1, "4.4 does not restore the AMQP 1.0 sections of messages that 3.13 or earlier has stored"),
    (ReleaseSeries(4, 4), Concerns::Protocol("STOMP"), "4.4 keeps no message rates for STOMP clients, and limits their prefetch-count to 4000"),
];

/// Which of those clients are connected; `None` if connections do not show that.
fn connected(model: &Model, concerns: Concerns) -> Option<String> {
    let rows = model.connections.last().into_iter().flat_map(|it| &it.rows);
    let is_old = |it: &&Shown| {
        it.raw()
            .strip_prefix("amqplib ")
            .is_some_and(|it| Version::parse(it).numbers < (0, 10, 7))
    };
    let names = match concerns {
        Concerns::Any => return None,
        Concerns::Protocol(name) => named(
            rows.filter(|it| {
                it.protocol
                    .as_ref()
                    .is_some_and(|it| it.raw().contains(name))
            })
            .map(|it| it.name.to_string()),
        ),
        Concerns::OldAmqplib => named(rows.filter_map(|it| {
            let library = it.library.as_ref().filter(is_old)?;
            Some(format!("{library} at {}", it.name))
        })),
    };
    Some(match (names, model.connections.last()) {
        (Some(names), _) => format!("connected now: {names}"),
        (None, Some(_)) => "none is seen now".to_owned(),
        (None, None) => "the connections are not known".to_owned(),
    })
}

/// The changes of which rmqtop cannot tell whether they will do harm.
pub(super) fn new_defaults(target: Target<'_>, from: &Version, to: ReleaseSeries) -> Judgement {
    let reaches = |series| series_of(from) < series && series <= to;
    let mut lines = Vec::new();
    if reaches(ReleaseSeries(4, 0)) {
        lines = defaults_of_4_0(target);
    }
    let changes = CLIENT_CHANGES.iter().filter(|it| reaches(it.0));
    lines.extend(changes.map(|(_, concerns, change)| {
        connected(target.model, *concerns)
            .map_or_else(|| (*change).to_owned(), |it| format!("{change}; {it}"))
    }));
    if lines.is_empty() {
        yes("none is known between these releases")
    } else {
        no(lines)
    }
}

/// The features that the cluster uses but the target release no longer has.
fn kept(model: &Model, version: &Version, to: ReleaseSeries, now: Moment) -> Judgement {
    let later = Version::parse(&to.to_string());
    let mut vhosts: BTreeMap<_, BTreeSet<&VhostName>> = BTreeMap::new();
    let operators = model.operator_policies.last().into_iter().flatten();
    for policy in model.policies.last().into_iter().flatten().chain(operators) {
        let keys = PolicyRule::of(policy).map(|rule| rule.definition.keys());
        let is_lost = |name: &String| {
            let mut known = KEYS.iter().filter(|key| key.name == name);
            known.any(|key| key.exists_in(Some(version)) && !key.exists_in(Some(&later)))
        };
        let keys = keys.into_iter().flatten().map(|(name, _)| name);
        let lost: Vec<String> = keys.filter(is_lost).collect();
        if !lost.is_empty() {
            let same = vhosts.entry((&policy.name, and(lost))).or_default();
            same.insert(&policy.vhost);
        }
    }
    let gone = vhosts.into_iter().map(|((name, lost), vhosts)| {
        let noun = if vhosts.len() == 1 { "vhost" } else { "vhosts" };
        format!(
            "{to} has no {lost}, which the policy {name} sets in {noun} {}",
            some(vhosts)
        )
    });
    let mut gone: Vec<String> = gone.collect();
    let ram = model.nodes(now).into_iter();
    let ram = ram.filter(|view| view.node_type == Some(NodeType::Ram));
    let ram: Vec<_> = ram.map(|view| view.name).collect();
    if !ram.is_empty() && to >= ReleaseSeries(4, 3) {
        gone.push(format!("{to} has no RAM members: {}", and(ram)));
    }
    if !gone.is_empty() {
        return no(gone);
    }
    match model.policies.last() {
        None => unknown("the policies are not known"),
        Some(_) => yes("no policy visible to this user uses a removed key"),
    }
}

fn defaults_of_4_0(target @ Target { model, now, .. }: Target<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    let exposed = queues(target, |it| {
        it.row.queue_type == Some(QueueType::Quorum)
            && it.settings.delivery_limit.is_none()
            && it.settings.dead_letter.is_none()
    });
    lines.push(format!("from 4.0 on, a quorum queue drops a message after 20 redeliveries, unless it has a dead-letter exchange or \
             its own delivery-limit; without either: {}", exposed.as_deref().unwrap_or("none yet")));
    if model.releases_of_nodes(now).is_none_or(|all| {
        all.iter()
            .any(|it| it.max_message_size.is_none_or(|it| it == MESSAGE_SIZE.0))
    }) {
        let large = queues(target, |it| {
            it.contents().all().part(1).bytes > Some(MESSAGE_SIZE.1)
        });
        lines.push(format!(
            "4.0 refuses messages above 16 MiB instead of 128, unless max_message_size is set; {}",
            large.map_or_else(
                || "the sizes of individual messages are not visible".to_owned(),
                |it| format!("larger ones wait in {it}")
            )
        ));
    }
    lines
}
