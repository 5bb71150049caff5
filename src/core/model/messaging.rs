//! What the brokers hold: virtual hosts, queues, messages, policies and connections.

#[doc(hidden)]
pub mod activity;
#[doc(hidden)]
pub mod api_object;
#[doc(hidden)]
pub mod applications;
#[doc(hidden)]
pub mod catalog;
#[doc(hidden)]
pub mod census;
pub mod connections;
#[doc(hidden)]
pub mod declarations;
#[doc(hidden)]
pub mod definitions;
#[doc(hidden)]
pub mod exposure;
#[doc(hidden)]
pub mod family;
#[doc(hidden)]
pub mod identity;
#[doc(hidden)]
pub mod limits;
#[doc(hidden)]
pub mod links;
pub mod message;
#[doc(hidden)]
pub mod message_loss;
#[doc(hidden)]
pub mod pairs;
#[doc(hidden)]
pub mod permissions;
pub mod policy;
pub mod queue;
#[doc(hidden)]
pub mod quorum_advice;
mod quorum_clients;
#[doc(hidden)]
pub mod replicas;
pub mod resource;
#[doc(hidden)]
pub mod stranded;
#[doc(hidden)]
pub mod streams;
#[doc(hidden)]
pub mod vhost;
