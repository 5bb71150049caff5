//! Owns the judges: each takes a model and the names in a question, and returns an answer. Pure.
//! One file for each kind of fact, whoever asks: a check before the plan, or a step before and
//! after its change.

pub(crate) mod alarms;
pub(crate) mod balancers;
pub(crate) mod boot;
pub(crate) mod canary;
pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod config;
pub(crate) mod disk;
pub(crate) mod fate;
pub(crate) mod fresh;
pub(crate) mod front;
pub(crate) mod joining;
pub(crate) mod leaving;
pub(crate) mod link;
pub(crate) mod members;
pub(crate) mod network;
pub(crate) mod packages;
pub(crate) mod policy;
pub(crate) mod power;
pub(crate) mod queue;
pub(crate) mod queues;
pub(crate) mod quorum;
pub(crate) mod replicas;
pub(crate) mod rule;
pub(crate) mod streams;
pub(crate) mod survival;
pub(crate) mod tls;
pub(crate) mod upgrade;
pub(crate) mod vhost;
