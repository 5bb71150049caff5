//! Checks the management API that rmqtop has found for an AMQP URL. The URL may be a tunnel to one broker while the
//! usual port of the API is another's, and a run that sends only requests would never notice. Used before each run.

use super::connection::{AmqpLogin, ConnectError};
use crate::config::Cluster;
use crate::http::management::ApiWriter;
use crate::messages::Courier;
use crate::way::Way;
use rmqtop_commands::{AmqpAddress, ApiAddress, Permit};
use rmqtop_model::{AddressOrigin, AmqpRoute, AmqpTls, HostEntry, VhostName};

/// The management API is not that of the broker which the operator has named.
#[derive(Debug, thiserror::Error)]
#[error(
    "{api} is the management API of another broker than {amqp}; give the right one with --url, and the AMQP address \
     with --amqp-url"
)]
pub struct OtherBroker {
    api: String,
    amqp: String,
}

/// Fails if an AMQP URL names the cluster, and the API of `host` is shown to be another's. The login is to `vhost`
/// unless the URL has one.
pub async fn confirm_api(
    cluster: &Cluster,
    host: &HostEntry,
    vhost: Option<&VhostName>,
    permit: &Permit,
) -> Result<(), OtherBroker> {
    let entry = &cluster.inventory.amqp;
    let (
        AmqpTls::Unconfigured(AmqpRoute {
            origin:
                AddressOrigin::Url {
                    host: named,
                    vhost: own,
                },
            with_tls,
        }),
        Some(port),
    ) = (entry.tls, entry.port)
    else {
        return Ok(());
    };
    let at = AmqpAddress {
        host: named.to_owned(),
        port,
        user: cluster.management.username.clone(),
        with_tls: with_tls == Some(true),
        other_cluster: None,
    };
    let api = ApiAddress::of(&cluster.inventory.api, host);
    let courier = Courier {
        login: AmqpLogin::of(cluster, host),
        api: ApiWriter::new(api.clone(), cluster.management.clone(), Way::default()),
    };
    let vhost = own.or(vhost.map(|vhost| vhost.0.raw())).unwrap_or("/");
    match courier.identify(permit, &VhostName::new(vhost), &at).await {
        Err(ConnectError::OtherName(_) | ConnectError::OtherBroker) => Err(OtherBroker {
            api: api.url,
            amqp: at.to_string(),
        }),
        Ok(())
        | Err(
            ConnectError::Unreachable(_)
            | ConnectError::Login(_)
            | ConnectError::Unproved
            | ConnectError::NoTarget(_)
            | ConnectError::NoHost(_),
        ) => Ok(()),
    }
}
