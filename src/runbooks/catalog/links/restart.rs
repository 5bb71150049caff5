//! `link-restart`: restarts a shovel, or every link of a federation upstream.

use crate::catalog::policy::{VHOST, asks, changing};
use crate::prelude::*;
use rmqtop_commands::ApiCall;
use rmqtop_commands::Request;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::{BrokerLink, LinkKind};

pub(crate) static RESTART: RunbookSpec = RunbookSpec {
    name: "link-restart",
    known_as: &["restart_shovel", "restart_federation_link"],
    group: Group::Links,
    words: "restart a shovel or a federation upstream's links",
    args: &[
        Arg {
            key: "name",
            place: Place::Word,
            takes: Takes::Text(|text| fault(given_name(text, "a link"))),
            value: "NAME",
            help: "the shovel or upstream",
            ask: Some(|asking| {
                Prompt::Text(broken(asking).map_or("", |it| it.name.raw()).to_owned())
            }),
            ..OPTION
        },
        Arg {
            ask: Some(|asking| {
                let vhost = broken(asking).and_then(|it| it.vhost.as_ref());
                Prompt::Text(vhost.map_or("/", |it| it.0.raw()).to_owned())
            }),
            ..VHOST
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        asks: &[Ask::Of(SourceKind::Links)],
        tags: &[ADMINISTRATOR],
        ..API_ONLY
    },
    ..USUAL
};

const DEADLINE: Duration = Duration::from_secs(20);
/// A link that fails on its first message runs for a moment.
const STEADY: Duration = Duration::from_secs(2);

/// Tells the plugin that a shovel's definition was set, which restarts it. The arguments are its vhost and name.
const START_AGAIN: &str = r#"rabbit_shovel_parameters:notify(_1, <<"shovel">>, _2, rabbit_runtime_parameters:value(_1, <<"shovel">>, _2), none)."#;

fn broken<'a>(asking: &Asking<'a>) -> Option<&'a BrokerLink> {
    asking
        .model
        .links
        .last()?
        .links
        .iter()
        .find(|it| !it.runs())
}

fn start_by_hand(host: &HostEntry, vhost: &VhostName, name: &Shown) -> String {
    let words = [START_AGAIN, vhost.0.as_str(), name.as_str()].map(quoted);
    let command = format!("rabbitmqctl eval -- {}", words.join(" "));
    format!(
        "it tries again after its reconnect-delay; to start it now, run {} on {}",
        host.services.tool(&command),
        host.name
    )
}

pub(crate) fn plan(target: Target<'_>, vhost: &VhostName, name: &Shown) -> Result<Draft, Refusal> {
    let mut checks = changing(target, [vhost.0.raw(), name.raw()])?;
    let links = target
        .model
        .links_named(vhost, name, target.now)
        .map_err(|why| checks.refused(why))?;
    // The restart finds a shovel by its status, which 4.0 deletes when the shovel cannot connect.
    let is_unlisted = |link: &&BrokerLink| link.kind == LinkKind::Shovel && link.node.is_none();
    if links.iter().any(is_unlisted) {
        return checks.refuse(
            format!("no member lists the shovel {name}, so the API cannot restart it"),
            start_by_hand(target.host, vhost, name),
        );
    }
    let mut effects = Vec::new();
    if links.iter().any(|link| link.kind == LinkKind::Shovel) {
        effects.push(Effect::change(
            "a quorum queue drops a message at its delivery limit if the shovel keeps failing on it, with or without a restart",
        ));
    }
    let steps = (1..)
        .zip(links)
        .filter_map(|(number, link): (u32, &BrokerLink)| {
            let request = match link.kind {
                LinkKind::Shovel => Request::restart_shovel(vhost, name),
                LinkKind::Federation => {
                    Request::restart_link(vhost, link.id.as_ref()?, link.node.as_ref()?)
                }
            };
            let step = asks(
                target,
                &format!("restart-{number}"),
                format!("restart the {}", link.title()),
                DEADLINE,
                ApiCall::Request(request),
            );
            let since = link.since.clone().filter(|_| link.runs());
            let runs = Question::link_runs(vhost, name, &link.serves, since);
            Some(step.done_when([runs]).steady_for(STEADY))
        });
    let steps: Vec<Step> = steps.collect();
    if steps.is_empty() {
        return checks.refuse(
            format!("the broker lists no shovel or federation link {name} in vhost {vhost}"),
            format!(
                "see {} and {}",
                target.model.aim.quoted(Rmqtop::List("shovels")),
                target.model.aim.quoted(Rmqtop::List("federation"))
            ),
        );
    }
    checks.plan(target, effects, steps)
}
