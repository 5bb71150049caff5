//! Owns `alarm-relief`: gives a node another limit, which ends its alarm and unblocks publishers.
//! This only buys time: whatever fills the memory or the disk keeps filling it.

use crate::conditions::judge::alarms::is_raised;
use crate::prelude::*;
use rmqtop_model::text::format;
use rmqtop_model::{Alarm, AlarmLimit, AlarmResource};

pub(crate) static ALARM_RELIEF: RunbookSpec = RunbookSpec {
    name: "alarm-relief",
    known_as: &["set_vm_memory_high_watermark", "set_disk_free_limit"],
    group: Group::Alarms,
    words: "clear a memory or disk alarm by changing the limit",
    details: "Publishers resume at once. This buys time to find what filled the memory or the \
        disk; a restart of the node restores the configured limit.",
    args: &[
        NODE,
        Arg {
            key: "limit",
            place: Place::Word,
            takes: Takes::Text(|text| fault(text.parse::<AlarmLimit>())),
            value: "memory=PERCENT|disk=SIZE",
            help: "memory=60: the node may use 60 % of the memory; disk=200MB: 200 MB must be free",
            ask: Some(|asking| {
                let alarms = asking.model.alarms(asking.now);
                let own = alarms.iter().find(|alarm| {
                    alarm.resource.has_limit() && asking.node.is_none_or(|node| *node == alarm.node)
                });
                let limit = own.and_then(|alarm| asking.model.relief(alarm, asking.now));
                let resource = own.map_or(&AlarmResource::Memory, |alarm| &alarm.resource);
                let start = if *resource == AlarmResource::Disk {
                    "disk="
                } else {
                    "memory="
                };
                Prompt::Text(limit.map_or_else(|| start.to_owned(), |it| it.to_string()))
            }),
            ..OPTION
        },
    ],
    harm: |_| Harm::None,
    begins: &[NodeState::Running],
    forbids: |asked| {
        let node = asked.action.node()?;
        let alarms = asked.model.alarms(asked.now);
        let is_its = |alarm: &Alarm| alarm.node == *node && alarm.resource.has_limit();
        let none = || "it has no memory or disk alarm".to_owned();
        (!alarms.iter().any(is_its)).then(none)
    },
    requires: on_hosts(&[Tool::Ctl]),
    ..USUAL
};

/// The broker re-evaluates alarms every few seconds; its statistics lag by up to five seconds.
const DEADLINE: Duration = Duration::from_secs(60);

/// Beyond this share of the memory the system itself may run short.
const LAST_SAFE: u8 = 80;

pub(crate) fn plan(target: Target<'_>, limit: AlarmLimit) -> Result<Draft, Refusal> {
    let (model, node, now) = (target.model, target.node, target.now);
    let mut checks = Checks::of_change(target);
    let resource = limit.resource();
    checks.found(&ALARM_THERE, is_raised(model, node, &resource, now));
    checks.found(&LIMIT_SAFE, is_safe(target, limit));
    let verb = match limit {
        AlarmLimit::Memory(percent) => CtlVerb::SetMemoryWatermark { percent },
        AlarmLimit::Disk(bytes) => CtlVerb::SetDiskFreeLimit { bytes },
    };
    let what = match limit {
        AlarmLimit::Memory(percent) => {
            format!("set the memory high watermark of {node} to {percent} %")
        }
        AlarmLimit::Disk(bytes) => format!(
            "set the free disk space limit of {node} to {}",
            format::bytes(bytes)
        ),
    };
    let over = Question::alarm_over(node, resource);
    let step = target
        .step("limit", what, DEADLINE)
        .ctl(node, verb)
        .only_if([target.seen(NodeState::Running)])
        .done_when([over]);
    checks.plan(target, effects(target, limit), vec![step])
}

fn is_safe(target: Target<'_>, limit: AlarmLimit) -> Judgement {
    let node = target.node;
    let stats = target.model.node(node, target.now).stats;
    match limit {
        AlarmLimit::Memory(percent) if percent > LAST_SAFE => warning(format!(
            "a watermark of {percent} % leaves little for the system: if the memory runs out, the kernel kills \
             {node}"
        )),
        AlarmLimit::Memory(percent) => yes(format!("{} % is left for the system", 100 - percent)),
        AlarmLimit::Disk(bytes) => match stats.and_then(|stats| stats.disk_free) {
            Some(free) if free <= bytes => no(format!(
                "the disk of {node} has {} free: the alarm would stay",
                format::bytes(free)
            ))
            .instead("give a smaller size, or free space"),
            Some(free) => warning(format!(
                "the alarm returns after another {} of disk space is used; a node whose disk is full crashes",
                format::bytes(free - bytes)
            )),
            None => unknown(format!("the free disk space of {node} is not known")),
        },
    }
}

/// The effect on clients, and how to undo the change.
fn effects(target: Target<'_>, limit: AlarmLimit) -> Vec<Effect> {
    let node = target.node;
    let stats = target.model.node(node, target.now).stats;
    let before = stats.and_then(|stats| match limit {
        AlarmLimit::Memory(_) => {
            let bytes = stats.memory_limit?;
            Some(format!("set_vm_memory_high_watermark absolute {bytes}"))
        }
        AlarmLimit::Disk(_) => Some(format!("set_disk_free_limit {}", stats.disk_free_limit?)),
    });
    let back = before
        .map(|command| format!("; `rabbitmqctl -n {node} {command}` restores the present one"));
    vec![
        Effect::change("publishers resume on every node, unless another alarm is active").leading(),
        Effect::change(format!(
            "a restart of {node} restores the configured limit{}",
            back.unwrap_or_default()
        )),
    ]
}
