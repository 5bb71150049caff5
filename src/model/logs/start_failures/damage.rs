//! The repair for each of the broker's files that it cannot parse at boot.

use super::errors::Attempt;
use super::{Diagnosis, Repair, Startup};
use crate::cluster::broker::MetadataStore;
use crate::logs::boot_faults::StartFault;
use crate::logs::catalogue::LogText;
use crate::text::Shown;
use crate::text::escape::shell;

pub(super) fn damaged(attempt: Attempt<'_>) -> Diagnosis {
    let is_damage = |error: &&str| LogText::FileDamaged.is_in(error);
    let errors: Vec<&str> = attempt
        .errors
        .iter()
        .map(Shown::as_str)
        .filter(is_damage)
        .collect();
    let file = attempt.data_file(errors.iter().copied());
    let mentions = |word: &str| errors.iter().any(|it| it.contains(word));
    if mentions("coordination") {
        return attempt.until_changed(damaged_coordination(attempt));
    }
    if file.map_or_else(|| mentions("wal"), |it| it.contains("/quorum/")) || mentions("WAL") {
        return Diagnosis {
            repair: Repair::ReplaceReplicas,
            ..Diagnosis::manual(
                StartFault::Other,
                "the files of its quorum queues are damaged",
                "",
            )
        };
    }
    if file.is_none() && mentions("corrupt_") {
        return attempt.until_changed(damaged_membership(attempt));
    }
    let Some(file) = file else {
        return attempt.until_changed(attempt.unknown(StartFault::Other));
    };
    let word = shell(file);
    let aside = format!("run `mv {word} {word}.damaged`");
    let step = if file.ends_with("/recovery.dets") {
        format!("{aside}; RabbitMQ then rebuilds it from the messages")
    } else if file.ends_with("_serial") {
        format!("{aside}; RabbitMQ then writes a new one")
    } else if [".config", "_at_shutdown", "-feature_flags"]
        .iter()
        .any(|it| file.ends_with(it))
    {
        format!("{aside}, and copy the same file from a running member, with its owner")
    } else {
        format!("{aside}, and restore the file from a backup")
    };
    let sentence = format!("{file} is damaged");
    attempt.until_changed(Diagnosis::manual(StartFault::Other, sentence, step))
}

/// On Mnesia that folder holds only the coordinator of streams. On Khepri it holds the metadata, which the
/// member must get from the others.
fn damaged_coordination(attempt: Attempt<'_>) -> Diagnosis {
    let Startup {
        model, host, now, ..
    } = attempt.startup;
    let data = attempt.host.data.as_ref().map_or("DATA", Shown::as_str);
    let folder = shell(&format!("{data}/coordination"));
    let step = if model.capability(now).store == Some(MetadataStore::Mnesia) {
        format!("run `mv {folder} {folder}.damaged`; it holds only the coordinator of streams")
    } else {
        // Seen on 4.3.6: forgetting the member instead would delete its classic queues.
        let (data, stop) = (
            shell(data),
            host.services.ordering(&host.services.broker, "stop"),
        );
        format!(
            "keep clients away, run {stop} and `mv {data} {data}.old`, and start it blank; run \
             `rabbitmqctl stop_app` and `rabbitmqctl join_cluster` with a running member, but not \
             `start_app`; stop it again, and replace its folders msg_stores, quorum and stream with \
             `cp -a` copies from {data}.old"
        )
    };
    let sentence = format!("the files in {data}/coordination are damaged");
    Diagnosis::manual(StartFault::Other, sentence, step)
}

/// RabbitMQ does not say which of its two lists of members it cannot use.
fn damaged_membership(attempt: Attempt<'_>) -> Diagnosis {
    let data = attempt.host.data.as_ref().map_or("DATA", Shown::as_str);
    Diagnosis::manual(
        StartFault::Other,
        format!(
            "cluster_nodes.config or nodes_running_at_shutdown in {data} is empty, damaged or missing"
        ),
        format!(
            "copy cluster_nodes.config and nodes_running_at_shutdown from the data directory of a running member into {data}, with their owner"
        ),
    )
}
