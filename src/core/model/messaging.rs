//! What the brokers hold: virtual hosts, queues, messages, policies and connections.

pub(crate) mod activity;
pub(crate) mod api_object;
pub(crate) mod applications;
pub(crate) mod catalog;
pub(crate) mod census;
pub mod connections;
pub(crate) mod declarations;
pub(crate) mod definitions;
pub(crate) mod exposure;
pub(crate) mod family;
pub(crate) mod identity;
pub(crate) mod limits;
pub(crate) mod links;
pub mod message;
pub(crate) mod message_loss;
pub(crate) mod pairs;
pub(crate) mod permissions;
pub mod policy;
pub mod queue;
pub(crate) mod quorum_advice;
mod quorum_clients;
pub(crate) mod replicas;
pub mod resource;
pub(crate) mod stranded;
pub(crate) mod streams;
pub(crate) mod vhost;
