//! What the brokers hold: virtual hosts, queues, messages, policies and connections.

pub mod activity;
pub mod api_object;
pub mod applications;
pub mod catalog;
pub mod census;
pub mod connections;
pub mod declarations;
pub mod definitions;
pub mod exposure;
pub mod family;
pub mod identity;
pub mod limits;
pub mod links;
pub mod message;
pub mod message_loss;
pub mod pairs;
pub mod permissions;
pub mod policy;
pub mod queue;
pub mod quorum_advice;
mod quorum_clients;
pub mod replicas;
pub mod resource;
pub mod stranded;
pub mod streams;
pub mod vhost;
