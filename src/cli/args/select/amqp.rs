//! Puts the AMQP address of the command line into a cluster, or marks that address as a guess.

use rmqtop_connections::{Cluster, SecretSource, Typed};
use rmqtop_model::{AddressOrigin, AmqpRoute, AmqpTls};
use rmqtop_sources::BrokerUrl;

/// `AmqpTls` is `Copy`, so it cannot own a name. A process reads only a few.
fn lasting(text: &str) -> &'static str {
    text.to_owned().leak()
}

fn set(cluster: &mut Cluster, origin: AddressOrigin, url: &BrokerUrl) {
    let entry = &mut cluster.inventory.amqp;
    let with_tls = Some(url.is_tls());
    (entry.port, entry.tls) = (
        url.amqp_port(),
        AmqpTls::Unconfigured(AmqpRoute { origin, with_tls }),
    );
}

/// For a cluster that no configuration names.
pub(super) fn guess(cluster: &mut Cluster) {
    let entry = &mut cluster.inventory.amqp;
    let with_tls = match entry.tls {
        AmqpTls::Always | AmqpTls::LikeApi => Some(true),
        AmqpTls::Never | AmqpTls::IfNeeded | AmqpTls::Unconfigured(_) => None,
    };
    entry.tls = AmqpTls::Unconfigured(AmqpRoute {
        origin: AddressOrigin::Guess,
        with_tls,
    });
}

/// For the cluster that was found by `url`.
pub(super) fn follow_url(cluster: &mut Cluster, url: &BrokerUrl) {
    if url.amqp_port().is_none() {
        return guess(cluster);
    }
    let (host, vhost) = (lasting(&url.host), url.vhost.as_deref().map(lasting));
    set(cluster, AddressOrigin::Url { host, vhost }, url);
}

/// For `--amqp-url`.
pub(super) fn follow_option(cluster: &mut Cluster, url: &BrokerUrl) {
    set(cluster, AddressOrigin::Option(lasting(&url.host)), url);
    if let Some(user) = &url.user {
        cluster.inventory.amqp.user = Some(user.clone());
    }
    if let Some(password) = &url.password {
        cluster.amqp.password = Some(SecretSource::Typed(Typed::new(password.clone())));
    }
}
