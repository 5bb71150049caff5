//! Where runbooks connect over AMQP if no configuration says so, and on whose word. Set by the command line; read
//! by plans, and by the proof that an AMQP connection belongs to the cluster.

use super::{AmqpEntry, AmqpTls, HostEntry};

/// Begins the name of the queue by which a connection proves its cluster.
pub const PROOF_QUEUE: &str = "rmqtop.proof.";

/// The AMQP address of a cluster that the command line names. The port is in `AmqpEntry`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AmqpRoute {
    pub origin: AddressOrigin,
    /// `None`: only if a broker accepts nothing else.
    pub with_tls: Option<bool>,
}

/// Who chose an AMQP address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressOrigin {
    /// rmqtop, from the address of the management API and the ports that it lists.
    Guess,
    /// The operator, with `--amqp-url`, which names this host.
    Option(&'static str),
    /// The operator, with an AMQP URL for the whole cluster. The management API is then the guess.
    Url {
        host: &'static str,
        vhost: Option<&'static str>,
    },
}

impl AmqpEntry {
    /// `None` if the configuration has the address.
    pub fn origin(&self) -> Option<AddressOrigin> {
        match self.tls {
            AmqpTls::Unconfigured(route) => Some(route.origin),
            AmqpTls::Never | AmqpTls::IfNeeded | AmqpTls::Always | AmqpTls::LikeApi => None,
        }
    }

    /// The name or address at which the broker of `host` is reached.
    pub fn address_of<'a>(&self, host: &'a HostEntry) -> &'a str {
        match self.origin() {
            Some(AddressOrigin::Option(named) | AddressOrigin::Url { host: named, .. }) => named,
            Some(AddressOrigin::Guess) | None => &host.address,
        }
    }
}
