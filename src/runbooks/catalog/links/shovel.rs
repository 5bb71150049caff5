//! `shovel-set` and `shovel-delete`.

use super::login::{self, URL, USER};
use super::{ACK_MODE, LinkChange, LinkSite, NAME, NEEDS, ON_CONFIRM, shovel_outlook};
use crate::arguments::consent::Consent;
use crate::arguments::password::{GivenPassword, PASSWORD, PASSWORD_FILE};
use crate::catalog::messages::target_place::{TO_CLUSTER, TO_VHOST};
use crate::catalog::policy::VHOST;
use crate::catalog::routes::{EXCHANGE, KEY, complete_queue};
use crate::prelude::*;
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::{LinkDefinition, LinkName, LinkSide, LinkUri};
use serde::{Deserialize, Serialize};

const QUEUE: Arg = Arg {
    takes: Takes::Text(|text| fault(given_name(text, "a queue"))),
    value: "QUEUE",
    completes: complete_queue,
    ..OPTION
};

pub(crate) static SET: RunbookSpec = RunbookSpec {
    name: "shovel-set",
    known_as: &["set_parameter shovel", "declare_shovel"],
    group: Group::Links,
    words: "create a shovel, or change its ends or password",
    details: "A shovel keeps moving messages from a queue or an exchange to another, which may be on another broker. \
        Settings that you omit stay unchanged. The run succeeds only when the shovel is running.",
    args: &[
        NAME,
        VHOST,
        Arg {
            key: "from",
            label: "from queue",
            help: "the queue that it empties",
            ..QUEUE
        },
        Arg {
            key: "to",
            label: "to queue",
            help: "the queue that it fills; the shovel declares a missing one",
            ..QUEUE
        },
        TO_VHOST,
        TO_CLUSTER,
        Arg {
            key: "to-url",
            label: "on broker",
            help: "if the target is on another broker: amqp://USER@HOST/VHOST",
            ..URL
        },
        Arg {
            key: "from-url",
            label: "from broker",
            help: "if the source is on another broker: amqp://USER@HOST/VHOST",
            ..URL
        },
        USER,
        PASSWORD,
        PASSWORD_FILE,
        Arg {
            key: "from-exchange",
            place: Place::Option,
            label: "from exchange",
            help: "instead of a queue, copy what is published to this exchange",
            ..EXCHANGE
        },
        Arg {
            key: "from-key",
            label: "with key",
            help: "the binding key for that exchange; by default #",
            ..KEY
        },
        Arg {
            key: "to-exchange",
            place: Place::Option,
            label: "to exchange",
            help: "instead of a queue, publish to this exchange",
            ..EXCHANGE
        },
        Arg {
            key: "to-key",
            label: "with key",
            help: "the routing key for that exchange; by default, each message's own",
            ..KEY
        },
        ACK_MODE,
        ACCEPT_SIDE_EFFECTS,
    ],
    make: Some(|given| {
        for (one, other) in [
            ("from", "from-exchange"),
            ("to", "to-exchange"),
            ("to-cluster", "to-url"),
        ] {
            if given.has(one) && given.has(other) {
                return Err(Fault::new(
                    other,
                    &format!("give either --{one} or --{other}"),
                ));
            }
        }
        SET.plain_action(given)
    }),
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        follow_ups: shovel_outlook::facts,
        ..NEEDS
    },
    ..USUAL
};

pub(crate) static DELETE: RunbookSpec = RunbookSpec {
    name: "shovel-delete",
    known_as: &["delete_shovel"],
    group: Group::Links,
    words: "delete a shovel",
    details: "The definitions are saved first.",
    args: &[NAME, VHOST, ACCEPT_SIDE_EFFECTS],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    requires: NEEDS,
    ..USUAL
};

/// The arguments of `shovel-set`. No journal has the password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShovelArgs {
    pub(crate) name: Shown,
    pub(crate) vhost: VhostName,
    from: Option<String>,
    from_exchange: Option<String>,
    from_key: Option<String>,
    from_url: Option<String>,
    to: Option<String>,
    to_exchange: Option<String>,
    to_key: Option<String>,
    to_url: Option<String>,
    to_vhost: Option<VhostName>,
    pub(crate) to_cluster: Option<String>,
    user: Option<String>,
    #[serde(flatten)]
    pub(crate) password: GivenPassword,
    ack_mode: Option<String>,
}

/// The answers with which the form of `shovel-set` shows a shovel as it is.
pub(crate) fn answers(shovel: &LinkDefinition) -> Vec<(&'static str, String)> {
    let mut answers = Vec::new();
    for (key, setting) in [
        ("from", "src-queue"),
        ("from-exchange", "src-exchange"),
        ("from-key", "src-exchange-key"),
        ("to", "dest-queue"),
        ("to-exchange", "dest-exchange"),
        ("to-key", "dest-exchange-key"),
    ] {
        answers.extend(shovel.text(setting).map(|text| (key, text.to_owned())));
    }
    for (key, side) in [
        ("from-url", LinkSide::Source),
        ("to-url", LinkSide::Destination),
    ] {
        match shovel.addresses(side) {
            [only] if only.host().is_none() && only.vhost().as_ref() == Some(&shovel.id.vhost) => {}
            [only] if only.host().is_none() && side == LinkSide::Destination => {
                answers.extend(
                    only.vhost()
                        .map(|vhost| ("to-vhost", vhost.0.raw().to_owned())),
                );
            }
            uris => answers.push((
                key,
                uris.iter()
                    .map(ToString::to_string)
                    .collect::<Vec<_>>()
                    .join(" "),
            )),
        }
    }
    answers
}

/// What an operator has said about one end.
struct GivenEnd<'a> {
    side: LinkSide,
    queue: Option<&'a String>,
    exchange: Option<&'a String>,
    key: Option<&'a String>,
    url: Option<&'a String>,
}

impl GivenEnd<'_> {
    fn apply(&self, shovel: &mut LinkDefinition) -> Result<(), String> {
        let side = self.side;
        let mut replace = |setting: &str, value: &String, gone: &[&str]| {
            for setting in gone {
                shovel.settings.remove(&side.key(setting));
            }
            shovel
                .settings
                .insert(side.key(setting), value.as_str().into());
        };
        if let Some(queue) = self.queue {
            replace("queue", queue, &["exchange", "exchange-key"]);
        }
        if let Some(exchange) = self.exchange {
            replace("exchange", exchange, &["queue"]);
        }
        if let Some(key) = self.key {
            replace("exchange-key", key, &[]);
        }
        if self.key.is_some() && shovel.exchange(side).is_none() {
            return Err("a key needs an exchange at the same end".to_owned());
        }
        let key = shovel.uri_key(side);
        if let Some(url) = self.url {
            shovel.uris.insert(
                key,
                login::addresses(url).map_err(|error| error.to_string())?,
            );
        } else {
            shovel
                .uris
                .entry(key)
                .or_insert_with(|| vec![LinkUri::direct(&shovel.id.vhost)]);
        }
        Ok(())
    }
}

impl ShovelArgs {
    /// The shovel after the run, still without the addresses of `to_cluster` and without a login.
    pub(super) fn definition(
        &self,
        id: &LinkName,
        present: Option<&LinkDefinition>,
    ) -> Result<LinkDefinition, String> {
        let mut shovel = present
            .cloned()
            .unwrap_or_else(|| LinkDefinition::blank(id.clone()));
        let source = GivenEnd {
            side: LinkSide::Source,
            queue: self.from.as_ref(),
            exchange: self.from_exchange.as_ref(),
            key: self.from_key.as_ref(),
            url: self.from_url.as_ref(),
        };
        source.apply(&mut shovel)?;
        let destination = GivenEnd {
            side: LinkSide::Destination,
            queue: self.to.as_ref(),
            exchange: self.to_exchange.as_ref(),
            key: self.to_key.as_ref(),
            url: self.to_url.as_ref(),
        };
        destination.apply(&mut shovel)?;
        if let Some(vhost) = &self.to_vhost {
            for uri in shovel
                .uris
                .entry(LinkSide::Destination.key("uri"))
                .or_default()
            {
                *uri = uri.clone().in_vhost(vhost);
            }
        }
        if self.from_exchange.is_some() {
            shovel
                .settings
                .entry("src-exchange-key")
                .or_insert_with(|| "#".into());
        }
        if present.is_none() {
            if self.from.is_none() && self.from_exchange.is_none()
                || self.to.is_none() && self.to_exchange.is_none()
            {
                return Err(format!(
                    "there is no {id}, and a new one needs both ends: --from QUEUE --to QUEUE"
                ));
            }
            shovel
                .settings
                .insert("ack-mode".to_owned(), ON_CONFIRM.into());
        }
        if let Some(mode) = &self.ack_mode {
            shovel
                .settings
                .insert("ack-mode".to_owned(), mode.as_str().into());
        }
        Ok(shovel)
    }
}

/// The AMQP address of each member of the cluster in `model`.
fn cluster_addresses(model: &Model, vhost: &VhostName) -> Vec<LinkUri> {
    let mut uris = Vec::new();
    for (host, node) in model.inventory.nodes() {
        if let Some((port, with_tls)) = model.message_port(node) {
            let address = model.inventory.amqp.address_of(host);
            let place = if address.contains(':') {
                format!("[{address}]:{port}")
            } else {
                format!("{address}:{port}")
            };
            uris.push(LinkUri::at(
                if with_tls { "amqps" } else { "amqp" },
                &place,
                None,
                vhost,
            ));
        }
    }
    uris.dedup();
    uris
}

pub(crate) fn set(
    target: Target<'_>,
    given: &ShovelArgs,
    consent: Consent,
) -> Result<Draft, Refusal> {
    const CORRECT: &str = "correct that; nothing was changed";
    let mut site = LinkSite::of(target)?;
    site.require_plugin()?;
    let mut shovel = given
        .definition(&site.id, site.present)
        .or_else(|why| site.checks.refuse(why, CORRECT))?;
    let vhost = shovel_outlook::destination_vhost(target.into(), &shovel);
    let place = vhost
        .as_ref()
        .map(|vhost| shovel_outlook::place(target, vhost))
        .transpose()?;
    if let Some(place) = place.as_ref().filter(|place| place.cluster.is_some()) {
        let uris = cluster_addresses(place.member.model, place.vhost);
        if uris.is_empty() {
            return site.checks.refuse(
                "the AMQP address of that cluster is not known",
                "give it with --to-url instead",
            );
        }
        shovel.uris.insert(LinkSide::Destination.key("uri"), uris);
    }
    let login = login::complete(
        target.model,
        &mut shovel,
        site.present,
        (given.user.as_deref(), &given.password),
    );
    let login = login.or_else(|fault| site.checks.refuse(fault.to_string(), fault.instead()))?;
    let mut effects = shovel_outlook::weigh(&mut site, &shovel, place.as_ref(), consent)?;
    effects.extend(login::effect(&login));
    site.set(
        LinkChange {
            definition: shovel,
            login,
            has_links: true,
        },
        effects,
    )
}
