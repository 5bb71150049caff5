//! Owns D17: keepalived advertises a priority that its file does not give it.

use crate::facts::VipFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::remedies::next::service_runbook;
use crate::rules::{Rule, define_check};
use rmqtop_model::{Front, Model, Moment, SourceKind, Subject};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Adverts, SourceKind::Keepalived],
    D17 [General] {
        title: "the priority that keepalived advertises differs from the configured one",
        impact: "Clients notice nothing now",
        more: "But the VIP may not move as the files say, and the next reload may move it.",
        needs: "tcpdump and root on the holder. Adverts are captured while the VIP pane is shown, and by \
            `lint`; never in read-only mode.",
        next: "Check that the file says what you want, then reload keepalived.",
        check: "Whether the file was changed after keepalived last read it, and whether keepalived reads another file.",
        origin: "RFC 5798, 5.2.4: priority; keepalived.conf(5): weight.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let found = model.adverts.keys().filter_map(|host| {
        let mut vips = model.inventory.vips.iter();
        let discrepancy = vips.find_map(|vip| model.odd_priority(host, *vip, now))?;
        let finding = Finding::new(
            Rule::D17,
            Severity::Warning,
            Subject::Host(host.clone()),
            VipFact::OddPriority { discrepancy },
        );
        let reload = service_runbook(model.inventory.host(host)?, Front::Keepalived, "reload");
        Some(finding.answered_by(reload))
    });
    found.collect()
}
