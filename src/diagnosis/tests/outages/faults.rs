//! What is true of each kind of fault: whom it hits, and which facts are its causes. No rule is named here.

use rmqtop_testkit::recording::Access;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reach {
    /// Its queue or virtual host, and the clients there.
    Target,
    /// The way of all clients, but no member.
    Path,
    /// A member, and with it anything else.
    Member,
}

#[derive(Debug)]
pub(crate) struct Fault {
    pub(crate) name: &'static str,
    pub(crate) reach: Reach,
    /// The facts that are true of it. One of those with `!` must be given as a cause, with SSH.
    causes: &'static str,
    /// With which access it must be noticed.
    pub(crate) noticed_with: &'static [Access],
    /// The change of its target that the log must have with SSH, by its event in JSON; any one of several is enough.
    pub(crate) change: Option<&'static str>,
    /// Whether it cuts off all clients again and again.
    pub(crate) returns: bool,
}

const BOTH: &[Access] = &[Access::Ssh, Access::Url];
const SSH: &[Access] = &[Access::Ssh];
const NEITHER: &[Access] = &[];

/// True of whatever cuts consumers off.
const WITHOUT_PATH: &str = "NoConsumer ClientErrors";
/// True of whatever takes a member away.
const WITHOUT_MEMBER: &str = "MemberAway SourceFails KnownEntry AwaitsConfirms CheckOnlyConnects \
                              ChecksFailing NoConsumer ClientErrors";

const fn fault(
    name: &'static str,
    reach: Reach,
    causes: &'static str,
    noticed_with: &'static [Access],
) -> Fault {
    Fault {
        name,
        reach,
        causes,
        noticed_with,
        change: None,
        returns: false,
    }
}

impl Fault {
    const fn logged_as(self, event: &'static str) -> Self {
        Self {
            change: Some(event),
            ..self
        }
    }

    const fn returning(self) -> Self {
        Self {
            returns: true,
            ..self
        }
    }

    pub(crate) fn has_cause(&self, fact: &str) -> bool {
        let general = match self.reach {
            Reach::Target => "",
            Reach::Path => WITHOUT_PATH,
            Reach::Member => WITHOUT_MEMBER,
        };
        let mut causes = self.causes.split(' ').chain(general.split(' '));
        causes.any(|cause| cause.trim_end_matches('!') == fact)
    }

    pub(crate) fn required_causes(&self) -> Vec<&'static str> {
        self.causes
            .split(' ')
            .filter_map(|cause| cause.strip_suffix('!'))
            .collect()
    }
}

#[rustfmt::skip]
const FAULTS: &[Fault] = {
    use Reach::{Member, Path, Target};
    &[
        fault("consumer_stopped", Target, "NoConsumer", BOTH).logged_as("consumers application"),
        fault("queue_missing", Target, "NoConsumer ClientErrors", BOTH),
        fault("tls_to_plain_port", Target, "", BOTH),
        fault("plugin_missing", Target, "NoConsumer ClientErrors", BOTH),
        fault("requeue_loop", Target, "Redelivers!", BOTH),
        fault("vhost_missing", Target, "NoConsumer", BOTH),
        fault("policy_set", Target, "", NEITHER).logged_as("queue_policy"),
        fault("queue_deleted", Target, "NoKeyMatches! BindingRemoved NoConsumer ClientErrors", BOTH),
        fault("worker_broken", Target, "NoConsumer NeverConsumed Redelivers ConsumerHolds ConsumerHoards", BOTH),
        fault("client_argument", Target, "NoConsumer ClientErrors", BOTH),
        fault("client_heartbeat", Target, "ClientErrors Redelivers", BOTH),
        fault("client_tag", Target, "ClientErrors Redelivers", BOTH),
        fault("client_tag_once", Target, "NoConsumer ClientErrors", BOTH),
        fault("client_exchange", Target, "ClientErrors", BOTH),
        fault("client_password", Target, "InvalidCredentials!", BOTH),
        fault("client_permission", Target, "ClientErrors", BOTH),
        fault("client_limit", Target, "", BOTH),
        fault("client_vhost", Target, "", NEITHER),
        fault("stray_consumer", Target, "", NEITHER).logged_as("consumers"),
        fault("policy_displaced", Target, "DeadLetteringLost!", BOTH).logged_as("queue_policy"),
        fault("dead_letters_collect", Target, "HoldsDeadLetters!", NEITHER),
        fault("retry_loop", Target, "", BOTH),
        fault("connection_forgotten", Target, "SilentConnection! ConsumerHolds NoConsumer", BOTH),
        fault("binding_removed", Target, "NoKeyMatches! BindingRemoved", BOTH).logged_as("object"),
        fault("queue_limited", Target, "", BOTH).logged_as("queue_policy"),
        fault("worker_hoards", Member, "HoldsMemory! HoldsMemoryWithQueues! OddLimit MemoryPart MessagesFillMemory ConsumerHoards ConsumerHolds", BOTH),
        fault("memory_alarm", Member, "OddLimit!", BOTH).logged_as("limit"),
        fault("disk_alarm", Member, "OddLimit!", BOTH).logged_as("limit"),
        fault("member_drained", Member, "MemberDrained AllPortsRefuse CheckRefused", BOTH),
        fault("member_stopped", Member, "Stopped Stopping StartFailure ServiceFailed Exited CheckRefused AllPortsRefuse", BOTH).logged_as("node"),
        fault("member_frozen", Member, "", BOTH).logged_as("node"),
        fault("host_off", Member, "CheckTimesOut CheckHasNoRoute", BOTH).logged_as("node"),
        fault("link_reset", Member, "NoKeyMatches PeersUnreachable", BOTH),
        fault("packet_loss", Member, "CheckTimesOut", NEITHER),
        fault("haproxy_stopped", Path, "Stopped! CannotTakeOver WeightsTooSmall", SSH).logged_as("program"),
        fault("keepalived_stopped", Path, "CannotTakeOver KeepalivedStopped", SSH).logged_as("program"),
        fault("servers_disabled", Path, "AllServersDisabled!", BOTH),
        fault("port_filtered", Path, "", BOTH),
        fault("wrong_server_port", Path, "GreetingFailed!", SSH).logged_as("file"),
        fault("vrrp_password", Path, "AdvertsRejected", SSH),
        fault("proxy_header", Path, "ProxyHeaderMismatch!", SSH),
        fault("vip_removed", Path, "MasterWithoutAddress", SSH),
        fault("haproxy_full", Path, "MaxconnReached!", SSH),
        fault("check_flapping", Path, "", BOTH).returning(),
        fault("haproxy_reloaded", Path, "", BOTH).returning().logged_as("reloaded"),
    ]
};

pub(crate) fn named(name: &str) -> &'static Fault {
    let known = FAULTS.iter().find(|fault| fault.name == name);
    known.unwrap_or_else(|| panic!("{name} has no row"))
}
