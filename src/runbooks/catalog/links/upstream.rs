//! `upstream-set` and `upstream-delete`. An upstream only says where messages come from; a policy that names it starts
//! its links.

use super::login::{self, URL, USER};
use super::{ACK_MODE, LinkChange, LinkSite, NAME, NEEDS, ON_CONFIRM};
use crate::arguments::password::{GivenPassword, PASSWORD, PASSWORD_FILE};
use crate::catalog::policy::VHOST;
use crate::catalog::routes::EXCHANGE;
use crate::prelude::*;
use rmqtop_forecast::routing::topology;
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::{LinkDefinition, LinkSide, PolicyRule};
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub(crate) static SET: RunbookSpec = RunbookSpec {
    name: "upstream-set",
    known_as: &["set_parameter federation-upstream"],
    group: Group::Links,
    words: "create a federation upstream, or change it",
    details: "Its links start when a policy has the key federation-upstream. Settings that you omit stay unchanged. \
        The run succeeds only when all its links are running.",
    args: &[
        NAME,
        VHOST,
        Arg {
            key: "from-url",
            label: "from broker",
            help: "where the messages come from: amqp://USER@HOST/VHOST, or amqp:///VHOST for a vhost of this cluster",
            ..URL
        },
        USER,
        PASSWORD,
        PASSWORD_FILE,
        Arg {
            key: "from-exchange",
            place: Place::Option,
            label: "its exchange",
            help: "the exchange there, if it has another name than the federated one",
            ..EXCHANGE
        },
        Arg {
            key: "from",
            takes: Takes::Text(|text| fault(given_name(text, "a queue"))),
            value: "QUEUE",
            label: "its queue",
            help: "the queue there, if it has another name than the federated one",
            ..OPTION
        },
        Arg {
            key: "expires",
            label: "expires",
            help: "after how many ms without a link the upstream deletes the queue that it keeps for an exchange",
            ..MILLISECONDS
        },
        Arg {
            key: "message-ttl",
            label: "message TTL",
            help: "how many ms a message may wait in that queue",
            ..MILLISECONDS
        },
        Arg {
            key: "max-hops",
            takes: Takes::Number(1, i64::MAX),
            value: "N",
            label: "max hops",
            help: "how many links a message may cross; by default 1",
            ..OPTION
        },
        ACK_MODE,
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        follow_ups: whole_vhosts,
        ..NEEDS
    },
    ..USUAL
};

pub(crate) static DELETE: RunbookSpec = RunbookSpec {
    name: "upstream-delete",
    known_as: &["clear_parameter federation-upstream"],
    group: Group::Links,
    words: "delete a federation upstream, and stop its links",
    details: "The definitions are saved first.",
    args: &[NAME, VHOST, ACCEPT_SIDE_EFFECTS],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    requires: NEEDS,
    ..USUAL
};

const MILLISECONDS: Arg = Arg {
    takes: Takes::Number(1, i64::MAX),
    value: "MS",
    ..OPTION
};

/// The arguments of `upstream-set`. No journal has the password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpstreamArgs {
    pub(crate) name: Shown,
    pub(crate) vhost: VhostName,
    from_url: Option<String>,
    from_exchange: Option<String>,
    from: Option<String>,
    user: Option<String>,
    #[serde(flatten)]
    pub(crate) password: GivenPassword,
    expires: Option<u64>,
    message_ttl: Option<u64>,
    max_hops: Option<u64>,
    ack_mode: Option<String>,
}

/// The answers with which the form of `upstream-set` shows an upstream as it is.
pub(crate) fn answers(upstream: &LinkDefinition) -> Vec<(&'static str, String)> {
    let uris: Vec<String> = upstream
        .addresses(LinkSide::Source)
        .iter()
        .map(ToString::to_string)
        .collect();
    let mut answers = vec![("from-url", uris.join(" "))];
    for (key, setting) in [("from-exchange", "exchange"), ("from", "queue")] {
        answers.extend(upstream.text(setting).map(|text| (key, text.to_owned())));
    }
    for key in ["expires", "message-ttl", "max-hops"] {
        answers.extend(
            upstream
                .settings
                .get(key)
                .map(|number| (key, number.to_string())),
        );
    }
    answers
}

impl UpstreamArgs {
    fn definition(&self, site: &LinkSite<'_>) -> Result<LinkDefinition, String> {
        let mut upstream = site
            .present
            .cloned()
            .unwrap_or_else(|| LinkDefinition::blank(site.id.clone()));
        if let Some(url) = &self.from_url {
            let uris = login::addresses(url).map_err(|error| error.to_string())?;
            upstream
                .uris
                .insert(upstream.uri_key(LinkSide::Source), uris);
        } else if site.present.is_none() {
            return Err(format!(
                "there is no {}, and a new one needs --from-url",
                site.id
            ));
        }
        let usual_mode = site.present.is_none().then_some(ON_CONFIRM);
        for (key, value) in [
            ("exchange", self.from_exchange.as_deref().map(Value::from)),
            ("queue", self.from.as_deref().map(Value::from)),
            ("expires", self.expires.map(Value::from)),
            ("message-ttl", self.message_ttl.map(Value::from)),
            ("max-hops", self.max_hops.map(Value::from)),
            (
                "ack-mode",
                self.ack_mode.as_deref().or(usual_mode).map(Value::from),
            ),
        ] {
            upstream
                .settings
                .extend(value.map(|value| (key.to_owned(), value)));
        }
        Ok(upstream)
    }
}

/// The exchanges and the queues whose policy names the upstream, or all upstreams.
fn federated(site: &mut LinkSite<'_>) -> Result<[Vec<Shown>; 2], Refusal> {
    let Target { model, now, .. } = site.target;
    let vhost = &site.id.vhost;
    let report = model
        .vhost_report(vhost)
        .ok_or_else(|| site.checks.refused(model.vhost_gap(vhost)))?;
    let policies = model
        .policies
        .known(SourceKind::Policies, now)
        .map_err(|why| site.checks.refused(why))?;
    let mut naming = BTreeSet::new();
    for rule in policies
        .iter()
        .filter(|policy| policy.vhost == *vhost)
        .filter_map(PolicyRule::of)
    {
        let keys = rule.definition.keys();
        let has = |key: &str, value: &str| keys.get(key).is_some_and(|own| own == value);
        if has("federation-upstream", site.id.name.raw()) || has("federation-upstream-set", "all") {
            naming.insert(rule.name.0);
        }
    }
    let mut exchanges = Vec::new();
    for exchange in report
        .exchanges
        .iter()
        .filter(|exchange| !exchange.name.is_empty() && !exchange.is_internal)
    {
        if topology::policy_for_exchange(model, vhost, &exchange.name, now)
            .is_some_and(|policy| naming.contains(&policy))
        {
            exchanges.push(Shown::new(&exchange.name));
        }
    }
    let mut queues = Vec::new();
    for (name, queue) in &report.queues {
        if queue
            .facts
            .policy
            .as_ref()
            .is_some_and(|policy| naming.contains(policy))
        {
            queues.push(name.0.clone());
        }
    }
    Ok([exchanges, queues])
}

/// What the links of `upstream` take, and what its broker drops.
fn flows(upstream: &LinkDefinition, exchanges: Vec<Shown>, queues: Vec<Shown>) -> Vec<Effect> {
    let mut effects = Vec::new();
    if !exchanges.is_empty() {
        effects.push(
            Effect::change(
                "these exchanges get copies of the messages there that their bindings match",
            )
            .naming(exchanges),
        );
    }
    if !queues.is_empty() {
        effects.push(
            Effect::change(
                "these queues take messages away from there whenever they have idle consumers",
            )
            .naming(queues),
        );
    }
    for (key, words) in [
        ("expires", "with its messages once a link has been down for"),
        ("message-ttl", "each message that has waited for"),
    ] {
        if let Some(ms) = upstream.settings.get(key) {
            let what = if key == "expires" {
                "its queue for an exchange "
            } else {
                ""
            };
            effects.push(Effect::possible_loss(format!(
                "the upstream broker deletes {what}{words} {ms} ms"
            )));
        }
    }
    effects
}

pub(crate) fn set(target: Target<'_>, given: &UpstreamArgs) -> Result<Draft, Refusal> {
    let mut site = LinkSite::of(target)?;
    site.require_plugin()?;
    let mut upstream = given
        .definition(&site)
        .or_else(|why| site.checks.refuse(why, "correct that; nothing was changed"))?;
    let login = login::complete(
        target.model,
        &mut upstream,
        site.present,
        (given.user.as_deref(), &given.password),
    );
    let login = login.or_else(|fault| site.checks.refuse(fault.to_string(), fault.instead()))?;
    let [exchanges, queues] = federated(&mut site)?;
    let origin = upstream.end(LinkSide::Source);
    let mut effects =
        vec![Effect::change(format!("the {} gets messages from {origin}", site.id)).leading()];
    let is_listed = target
        .model
        .links
        .last()
        .is_some_and(|report| !report.states_of(&site.id).is_empty());
    let has_links = is_listed || !exchanges.is_empty() || !queues.is_empty();
    effects.extend(flows(&upstream, exchanges, queues));
    effects.extend(login::effect(&login));
    let mut closing = Vec::new();
    if !has_links {
        let definition = format!("federation-upstream={}", given.name);
        let policy = Runbook::PolicySet
            .command()
            .word("NAME")
            .option("vhost", &given.vhost.0)
            .option("pattern", "RE")
            .option("definition", definition);
        effects.push(Effect::change(
            "no policy uses it, so no link starts, and its address and login are not tried",
        ));
        closing.push(format!(
            "no link runs until a policy uses it: {}",
            policy.bare(&target.model.aim).words()
        ));
    }
    Ok(site
        .set(
            LinkChange {
                definition: upstream,
                login,
                has_links,
            },
            effects,
        )?
        .closing(closing))
}
