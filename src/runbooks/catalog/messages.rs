//! The runbooks that show, move, save or delete the messages of queues.

pub(crate) mod amqp_access;
pub(crate) mod export_file;
pub(crate) mod message_choice;
mod move_steps;
pub(crate) mod purge_delete;
mod queue_choice;
pub(crate) mod queue_export;
pub(crate) mod queue_import;
pub(crate) mod queue_look;
pub(crate) mod queue_move;
pub(crate) mod queue_names;
pub(crate) mod queue_replay;
mod saving_removal;
mod scan_limits;
pub(crate) mod target_place;
mod target_queue;
