//! What may truly be said of each kind of fault.

use rmqtop_testkit::recording::Access;

#[derive(Debug)]
pub(crate) struct Fault {
    pub(crate) name: &'static str,
    /// The rules that may report its target.
    own: &'static str,
    /// The rules that may report anything else while it lasts.
    others: &'static str,
    /// The rules that may state a cause; with `?`, also a guess.
    causes: &'static str,
    /// With which access it must be noticed.
    pub(crate) noticed_with: &'static [Access],
    /// Whether it cuts off all clients again and again.
    pub(crate) returns: bool,
}

const BOTH: &[Access] = &[Access::Ssh, Access::Url];
const SSH: &[Access] = &[Access::Ssh];
const NEITHER: &[Access] = &[];

/// What clients, queues and rmqtop's own queries suffer without a member.
const WITHOUT_MEMBER: &str = "A2 A3 A7 D1 D2 D3 D16 F2 F3 F8 H4 Q1 Q2 Q4 S1 S2 S12";
const WITHOUT_PATH: &str = "A3 A7 F2 F8 Q4";

const fn fault(
    name: &'static str,
    own: &'static str,
    others: &'static str,
    causes: &'static str,
    noticed_with: &'static [Access],
) -> Fault {
    Fault {
        name,
        own,
        others,
        causes,
        noticed_with,
        returns: false,
    }
}

#[rustfmt::skip]
const FAULTS: &[Fault] = &[
    fault("consumer_stopped", "F1 F2 Q4", "", "Q4", BOTH),
    fault("queue_missing", "A2 F2 Q4", "", "Q4 F2?", BOTH),
    fault("tls_to_plain_port", "F2", "A6", "", BOTH),
    fault("plugin_missing", "A1 F2 Q4", "", "Q4 F2?", BOTH),
    fault("requeue_loop", "Q5 F2", "", "Q5", BOTH),
    fault("vhost_missing", "F2 Q4", "S14", "Q4", BOTH),
    fault("policy_set", "", "", "", NEITHER),
    fault("queue_deleted", "A2 F2", "Q11", "Q11 F2?", BOTH),
    fault("worker_broken", "F2 Q4 Q5 Q7", "", "Q4 Q5 Q7?", BOTH),
    fault("client_argument", "A1 F2 Q4", "", "Q4 F2?", BOTH),
    fault("client_heartbeat", "A3 F2 Q5", "", "Q5 F2?", BOTH),
    fault("client_tag", "A4 F2 Q5", "", "Q5 F2?", BOTH),
    fault("client_tag_once", "A4 F2 Q4", "", "Q4 F2?", BOTH),
    fault("client_exchange", "A2 F2", "", "F2?", BOTH),
    fault("client_password", "S10 F2", "S10", "S10", BOTH),
    fault("client_permission", "S14 F2", "", "", BOTH),
    fault("client_limit", "S11 F2", "", "", BOTH),
    fault("client_vhost", "S14 F2", "", "", NEITHER),
    fault("memory_alarm", "D10", "D11 F2", "D10? F2?", BOTH),
    fault("disk_alarm", "D10", "D11 F2", "D10? F2?", BOTH),
    fault("member_drained", "N2", WITHOUT_MEMBER, "D1 D2 Q1 Q2 F2", BOTH),
    fault("member_stopped", "N1", WITHOUT_MEMBER, "N1 Q1 Q2 S2", BOTH),
    fault("member_frozen", "N1", WITHOUT_MEMBER, "D3 Q1 Q2 S1 F2? F3?", BOTH),
    fault("host_off", "N1", WITHOUT_MEMBER, "N1? Q1 Q2 S1 S2", BOTH),
    fault("haproxy_stopped", "H1", "A7 F2 F8 V2", "H1 V2 F2?", SSH),
    fault("keepalived_stopped", "", "A3 A7 D6 F2 F8 F9 V1", "D6 V1", SSH),
    fault("servers_disabled", "D4", "A7 F2 F8 S3", "D4 F2?", BOTH),
    fault("port_filtered", "", "A3 A7 D19 F2 F8", "D19? F2?", BOTH),
    fault("binding_removed", "F2", "Q11", "Q11", BOTH),
    fault("queue_limited", "F1", "", "", BOTH),
    fault("vrrp_password", "", "A3 A7 D18 F2 F5 F8", "D18? F5?", SSH),
    fault("proxy_header", "", "A6 F2 H7", "H7", SSH),
    fault("vip_removed", "", "F9", "", SSH),
    fault("haproxy_full", "", "F2 H3", "H3", SSH),
    fault("link_reset", "", "A2 A3 A7 D3 D16 F2 F3 F9 N1 Q1 Q2 Q11 S1", "D3 D16? Q1 Q2 Q11", BOTH),
    Fault { returns: true, ..fault("check_flapping", "", "A3 A7 F8 F9 V2", "", BOTH) },
    Fault { returns: true, ..fault("haproxy_reloaded", "F9", WITHOUT_PATH, "", BOTH) },
];

pub(crate) fn named(name: &str) -> &'static Fault {
    let known = FAULTS.iter().find(|fault| fault.name == name);
    known.unwrap_or_else(|| panic!("{name} has no row"))
}

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

impl Fault {
    pub(crate) fn shows_as(&self, rule: &str, is_of_target: bool) -> bool {
        has(self.others, rule) || (is_of_target && has(self.own, rule))
    }

    pub(crate) fn allows_guess(&self, rule: &str) -> bool {
        has(self.causes, &format!("{rule}?"))
    }

    pub(crate) fn allows_cause(&self, rule: &str) -> bool {
        has(self.causes, rule) || self.allows_guess(rule)
    }

    /// Whether it can stall a queue other than its target.
    pub(crate) fn reaches_all_queues(&self) -> bool {
        has(self.others, "F2")
    }
}
