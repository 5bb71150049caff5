//! The runbooks for queues and their messages, replicas, policies and connections.

pub(super) mod amqp_access;
pub(super) mod connection_close;
pub(super) mod export_file;
pub(super) mod message_choice;
pub(super) mod mirror;
pub(super) mod move_steps;
pub(super) mod policy;
pub(super) mod purge_delete;
mod queue_choice;
pub(super) mod queue_export;
pub(super) mod queue_import;
pub(super) mod queue_look;
pub(super) mod queue_move;
pub(super) mod queue_names;
pub(super) mod queue_replay;
pub(super) mod replica_repair;
pub(super) mod replicas;
mod saving_removal;
mod scan_limits;
mod target_queue;
