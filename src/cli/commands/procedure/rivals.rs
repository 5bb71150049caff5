//! Keeps two procedures on this machine from working on a cluster at once: one could start a broker under the other's
//! command. The outline names a rival, and the driver holds the lock.

use rmqtop_executor::engine::prepare;
use rmqtop_executor::journal::procedure;
use rmqtop_executor::{ClusterLock, Holder, LockError, StateDir};
use rmqtop_model::{Shown, clock};
use rmqtop_runbooks::{Outline, ProcedureRecord};

/// The lock of the cluster's procedures. It is not the cluster's own, which their runbooks take.
pub(super) fn lock(state: &StateDir, record: &ProcedureRecord) -> Result<ClusterLock, LockError> {
    let holder = Holder {
        who: prepare::who(),
        what: format!("procedure {}", record.name()),
        run: record.run.clone(),
        since: clock::now().wall,
        pid: std::process::id(),
    };
    let name = format!("the procedures of {}", record.source.cluster);
    ClusterLock::take(state, &name, &holder)
}

/// Refuses `outline` while another procedure runs on its cluster, or if it would start anew what was left half-way.
/// Other unfinished procedures only warn.
pub(super) fn check(state: &StateDir, outline: &mut Outline) {
    for other in procedure::recent(state) {
        let own = &outline.record;
        let is_open = other.next_step().is_some() && other.abandoned_by.is_none();
        if !is_open || other.run == own.run || other.source.cluster != own.source.cluster {
            continue;
        }
        let description = format!(
            "procedure {} by {} (run {}) is {}",
            other.name(),
            other.who,
            other.run,
            other.standing()
        );
        let description = Shown::new(&description).to_string();
        if other.is_live {
            outline.refusal = Some(description);
            outline.is_locked_out = true;
            return;
        }
        if other.has_acted() && other.name() == own.name() && !outline.is_resumed {
            let reason = format!("{description}; resume or abandon that first");
            outline.refusal.get_or_insert(reason);
        } else if other.has_acted() {
            outline.warnings.push(description);
        }
    }
}
