//! Owns the judges: each takes a model and the names in a question, and returns an answer. Pure.
//! One file for each kind of fact, whoever asks: a check before the plan, or a step before and
//! after its change.

pub(super) mod alarms;
pub(super) mod balancers;
pub(super) mod boot;
pub(super) mod canary;
pub(super) mod clients;
pub(super) mod cluster;
pub(super) mod config;
pub(super) mod disk;
pub(super) mod fate;
pub(super) mod fresh;
pub(super) mod front;
pub(super) mod joining;
pub(super) mod leaving;
pub(super) mod members;
pub(super) mod network;
pub(super) mod packages;
pub(super) mod policy;
pub(super) mod power;
pub(super) mod queue;
pub(super) mod queues;
pub(super) mod quorum;
pub(super) mod replicas;
pub(super) mod rule;
pub(super) mod streams;
pub(super) mod survival;
pub(super) mod tls;
pub(super) mod upgrade;
pub(super) mod vhost;
