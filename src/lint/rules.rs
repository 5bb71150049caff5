//! Owns the rules: their ids, their severities, and why each defect is wrong. The `LN…` rules were
//! added to the first list after reading real files.

use crate::findings::Severity;

/// A kind of defect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rule {
    /// Its id.
    pub id: &'static str,
    /// `Critical` loses clients now, `Warning` at the next fault or maintenance; `Info` is just
    /// worth knowing.
    pub severity: Severity,
    /// The defect, as a noun phrase.
    pub title: &'static str,
    /// Why, and what to do.
    pub means: &'static str,
}

/// Defines a constant for each row, and a table of all rules.
macro_rules! rules {
    ($($name:ident $id:literal $severity:ident $title:literal => $means:literal;)*) => {
        $(#[doc = $title] pub const $name: Rule = Rule {
            id: $id,
            severity: Severity::$severity,
            title: $title,
            means: $means,
        };)*

        /// All rules.
        pub const ALL: &[Rule] = &[$($name),*];
    };
}

rules! {
    POLICIES "L2" Warning "policies whose effect is random"
        => "A queue has one policy at a time: the one with the highest priority that matches its \
            name. If several have the same priority, any of them may win, and the winner may \
            change after a restart. Give them different priorities.";
    TLS_PORT "L4" Info "plain AMQP on the TLS port"
        => "Port 5671 is the standard port for AMQP over TLS. A broker with TLS on the same host \
            needs it too. Use another port, or give the listener a certificate.";
    ROUND_ROBIN "L5" Info "round robin for long-lived connections"
        => "AMQP connections last for days. A restarted member gets only its share of new \
            connections, and stays nearly idle. `balance leastconn` sends it new connections until \
            it catches up.";
    PORT_CHECK "L6" Warning "a health check that only opens the port"
        => "A broker that hangs, or whose app is stopping, may still accept connections and stays \
            UP. Make the check expect a reply: `option tcp-check` with `tcp-check send` and \
            `tcp-check expect`, or `option httpchk`.";
    KEEPS_SESSIONS "L7" Warning "clients stay connected to a server that is DOWN"
        => "HAProxy sends it no new clients, but leaves the open connections alone. Their clients \
            wait for their own timeouts. `on-marked-down shutdown-sessions` closes them, so that \
            they reconnect at once.";
    IDLE_LIMIT "L8" Warning "idle connections are closed too soon"
        => "Clients and brokers send heartbeats, usually every 30 seconds, and some clients send \
            none. HAProxy closes a connection that was silent for `timeout tunnel`, or else for \
            the shorter of `timeout client` and `timeout server`. Allow more than two minutes.";
    SHARED_FACILITY "L9" Info "HAProxy and keepalived log to one facility"
        => "A syslog rule that sorts by facility writes both into one file. `logs-setup` sorts by program.";
    OPEN_STATISTICS "L10" Info "statistics without a password"
        => "Whoever reaches the port sees every server and how many clients it has. Add `stats auth`, or bind the page \
            to an address that only operators reach.";
    NO_LEGENDS "L11" Info "statistics without legends"
        => "`stats show-legends` adds the addresses of servers to the page.";
    NO_SOCKET "L12" Warning "no runtime socket with admin level"
        => "Draining a server before its broker stops needs `stats socket … level admin`. \
            Without it, HAProxy sends clients to a member that is shutting down.";
    PEERS_DIFFER "L13" Warning "the hosts that share a VIP have different settings"
        => "They must have the same password, interval and addresses, and each must list the other \
            as a peer. Otherwise one ignores the other, and both take the VIP.";
    PREEMPTS "L14" Warning "the VIP moves back by itself"
        => "When the host returns it takes the VIP from the active host, and every client loses \
            its connection a second time. Start both as BACKUP, with `nopreempt`. Then remove the \
            weight from their checks: with `nopreempt`, a weighted check cannot move the VIP.";
    WEIGHT_TOO_SMALL "L15" Warning "a failed check cannot move the VIP"
        => "The weight of the check must exceed the difference between the priorities. It is \
            simpler to use no weight: a host whose check fails then gives up the VIP.";
    BAD_CHECK "L16" Warning "a check script that does not work"
        => "It must exit with 0 if HAProxy works, with another code if it does not, and do nothing else.";
    TEMPLATE_MAIL "L18" Info "email addresses left from the template"
        => "Nobody reads these emails. Remove them, or name your own addresses and server.";
    EVEN_MEMBERS "L20" Info "an even number of members"
        => "Replicated queues and Khepri need a majority. Four members tolerate one failure, the \
            same as three; two members tolerate none. Use three, five or seven.";
    PARTITIONS "L21" Warning "members that keep running separately after a network partition"
        => "With `ignore`, the default, both sides keep running, and still have different queues, \
            users and messages when they reconnect. With three or more members, set \
            `cluster_partition_handling` to `pause_minority`. Khepri, the metadata store of 4.3 \
            and later, needs no such setting and ignores it.";
    DEPRECATED "L22" Warning "deprecated features in use"
        => "A later release removes them: clients that need them then fail, or the upgrade is \
            refused. The list of deprecated features in the console describes them; replace them \
            before you upgrade.";
    FLAGS "L23" Warning "feature flags that are not enabled"
        => "A later release requires them: its nodes do not start until the whole cluster has them. Enable them before and \
            after each upgrade: `rabbitmqctl enable_feature_flag all`.";
    TOO_MANY_RIGHTS "L24" Info "a user with more rights than it needs"
        => "With `read_only = true` rmqtop changes nothing, and its user needs only the tag `monitoring`. Whoever finds the \
            password of an administrator can delete everything.";
    DISK_LIMIT "L25" Info "publishers are blocked only when the disk is almost full"
        => "The default of 50 MB is for tests. A node whose disk is full fails, and may lose \
            messages. Set `disk_free_limit.absolute` to about the amount of memory that the node \
            may use.";
    REFUSED "LN1" Warning "a line that prevents RabbitMQ from starting"
        => "Each line must be `key = value` or a comment. A running node notices it only at its next start.";
    NO_TIMEOUTS "LN5" Warning "a proxy for AMQP without timeouts"
        => "Connections stay open forever after their client has vanished, until HAProxy accepts no new ones.";
    OVERRIDDEN "LN6" Info "a setting that a later line overrides"
        => "The last line wins. Remove the others, so that nobody changes the wrong one.";
    NO_CHECK "LN7" Warning "a server without a health check"
        => "HAProxy sends clients to it whether it runs or not.";
    KNOWN_PASSWORD "LN9" Warning "a statistics page that lets anybody disable servers"
        => "With `stats admin` anyone who knows the password can disable every server. Choose one that nobody guesses.";
    HTTP_MODE "LN13" Critical "an AMQP proxy in HTTP mode"
        => "HAProxy waits for a request, and no AMQP client gets through. Use `mode tcp`.";
    LONG_PASSWORD "LN20" Info "a VRRP password of more than 8 characters"
        => "keepalived uses the first 8. They are sent unencrypted: this protects against mistakes, not against attackers.";
    PREEMPTS_ANYWAY "LN21" Warning "nopreempt without effect"
        => "keepalived obeys it only if the initial state is BACKUP.";
    NO_SCRIPT "LN22" Warning "a check that keepalived does not know"
        => "A script must be defined above the instance that tracks it. Otherwise keepalived ignores the line.";
    BROKEN_BLOCK "LN23" Warning "a block without a closing brace"
        => "keepalived reads everything up to the next closing brace as part of the block, and ignores what does not \
            belong there. Close the block.";
    UNCHECKED_VIP "LN25" Warning "a VIP without a health check"
        => "If HAProxy fails, its host keeps the VIP, and clients are refused. Define a `vrrp_script` above the instance, \
            and name it in its `track_script`.";
    NOT_EXECUTABLE "LN30" Warning "a check that keepalived cannot run as written"
        => "keepalived runs it without a shell. A check that fails to start counts as successful.";
    SELINUX "LN34" Warning "the next reboot will block HAProxy from the brokers"
        => "`setenforce 0` lasts until then. Allow the connections permanently: `setsebool -P \
            haproxy_connect_any 1`.";
    NOT_AT_BOOT "LN35" Warning "a service that does not start with its host"
        => "After a restart of the host somebody has to start it by hand. `systemctl enable` its service, or give its \
            container the restart policy `always`, unless a cluster manager starts it.";
    MEMORY_LIMIT "LN36" Warning "RabbitMQ may use too much memory"
        => "Publishers are blocked at `vm_memory_high_watermark`. Above 0.7 the system is left \
            with less than 30 % of the memory: it slows down or kills the node. At 0 no client can \
            publish.";
    GUEST "LN37" Info "the user guest may connect from anywhere"
        => "Everybody knows its default password. Delete the user, or let it connect only from its \
            own host, which is the default.";
    SHORT_HEARTBEAT "LN38" Warning "a heartbeat so short that live connections are closed"
        => "Two missed heartbeats close a connection, and below 6 seconds a busy network is enough. 10 to 30 seconds are usual \
            behind a load balancer.";
    ONLY_LOCAL "LN39" Warning "a broker that listens only on loopback"
        => "Every `listeners.tcp` is a loopback address, so no load balancer or client on another \
            host can connect. Give only the port, or a network address.";
    PROXY_PROTOCOL "LN40" Critical "HAProxy and RabbitMQ disagree on the PROXY protocol"
        => "With `proxy_protocol = true` a broker accepts only connections that begin with its \
            header, and without it only those that do not. So the servers in haproxy.cfg need \
            `send-proxy-v2` if and only if the brokers have that setting.";
    NAMES_DIFFER "LN41" Warning "hosts disagree on the address of a member"
        => "Members find each other by host name. A host with a wrong or missing entry may work \
            until a connection breaks or a node restarts. Use the same lines in /etc/hosts \
            everywhere, or DNS.";
    MEMBERS_DIFFER "LN42" Warning "members with different settings"
        => "Clients are treated differently from one member to the next, and nobody expects that after a failover. Use one file \
            for all members.";
    COOKIE "LN43" Warning "an Erlang cookie that prevents the next start"
        => "The file must belong to the user of the broker, and nobody else may use it: `chown rabbitmq:rabbitmq` and \
            `chmod 400` for /var/lib/rabbitmq/.erlang.cookie. A running node notices it only at its next start.";
    FEW_FILES "LN44" Info "a low open file limit"
        => "A node that runs out of file descriptors accepts no more clients. RabbitMQ recommends \
            50 000 or more: set `LimitNOFILE` with `systemctl edit rabbitmq-server`, or recreate \
            its container with `--ulimit nofile`.";
    NOT_OWN_ADDRESS "LN45" Warning "HAProxy cannot start on a host without the VIP"
        => "It binds to the VIP, and the kernel refuses an address that the host does not have. \
            Set `net.ipv4.ip_nonlocal_bind` (for IPv6 `net.ipv6.ip_nonlocal_bind`) to 1 in \
            /etc/sysctl.d, or let it listen on all addresses.";
}
