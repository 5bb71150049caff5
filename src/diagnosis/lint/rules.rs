//! Owns the rules: their ids, their severities, and why each defect is wrong. The `LN…` rules were
//! added to the first list after reading real files.

use crate::findings::Severity;

/// A kind of defect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LintRule {
    /// Its id.
    pub id: &'static str,
    /// `Critical` loses clients now, `Warning` at the next fault or maintenance; `Info` is just
    /// worth knowing.
    pub severity: Severity,
    /// The defect, as a noun phrase.
    pub title: &'static str,
    /// Why, and what to do.
    pub means: &'static str,
    /// Where the rule comes from.
    pub origin: &'static str,
}

/// Defines a constant for each row, and a table of all rules.
macro_rules! rules {
    ($($name:ident $id:literal $severity:ident $title:literal => $means:literal from $origin:literal;)*) => {
        $(#[doc = $title] pub const $name: LintRule = LintRule {
            id: $id,
            severity: Severity::$severity,
            title: $title,
            means: $means,
            origin: $origin,
        };)*

        /// All rules.
        pub const ALL: &[LintRule] = &[$($name),*];
    };
}

/// The rule with this id, in any case. `N20` also finds `LN20`, and `LN10` is a case of `L12`.
pub fn find(id: &str) -> Option<&'static LintRule> {
    let id = id.to_ascii_uppercase();
    let id = match id.as_str() {
        "N10" | "LN10" => NO_SOCKET.id,
        other => other,
    };
    let is_it = |rule: &&LintRule| {
        rule.id == id || id.starts_with('N') && rule.id.strip_prefix('L') == Some(id)
    };
    ALL.iter().find(is_it)
}

rules! {
    POLICIES "L2" Warning "overlapping policies with the same priority"
        => "A queue has one policy at a time: the one with the highest priority that matches its \
            name. If several have the same priority, any of them may win, and the winner may \
            change after a restart. Give them different priorities."
        from "RabbitMQ documentation, Policies: priorities.";
    TLS_PORT "L4" Info "plain AMQP on the TLS port"
        => "Port 5671 is the standard port for AMQP over TLS. A broker with TLS on the same host \
            needs it too. Use another port, or give the listener a certificate."
        from "RabbitMQ documentation, Networking: port access; IANA assigns 5671 to amqps.";
    ROUND_ROBIN "L5" Info "round robin for long-lived connections"
        => "AMQP connections last for days. A restarted member gets only its share of new \
            connections, and stays nearly idle. `balance leastconn` sends it new connections until \
            it catches up."
        from "HAProxy configuration manual: balance.";
    PORT_CHECK "L6" Warning "a health check that only opens the port"
        => "A broker that hangs, or whose app is stopping, may still accept connections and stays \
            UP. Make the check expect a reply: `option tcp-check` with `tcp-check send` and \
            `tcp-check expect`, or `option httpchk`."
        from "HAProxy configuration manual: option tcp-check, option httpchk.";
    KEEPS_SESSIONS "L7" Warning "clients stay connected to a server that is DOWN"
        => "HAProxy sends it no new clients, but leaves the open connections alone. Their clients \
            wait for their own timeouts. `on-marked-down shutdown-sessions` closes them, so that \
            they reconnect at once."
        from "HAProxy configuration manual: on-marked-down.";
    IDLE_LIMIT "L8" Warning "idle connections are closed too soon"
        => "Clients and brokers send heartbeats, usually every 30 seconds, and some clients send \
            none. HAProxy closes a connection that was idle for `timeout tunnel`, or else for \
            the shorter of `timeout client` and `timeout server`. Allow more than two minutes."
        from "HAProxy configuration manual: timeout tunnel; RabbitMQ documentation, Heartbeats.";
    SHARED_FACILITY "L9" Info "HAProxy and keepalived log to one facility"
        => "A syslog rule that sorts by facility writes both into one file. `logs-setup` sorts by program."
        from "HAProxy configuration manual: log; keepalived(8): --log-facility.";
    OPEN_STATISTICS "L10" Info "a statistics page without a password"
        => "Whoever reaches the port sees every server and how many clients it has. Add `stats auth`, or bind the page \
            to an address that only operators reach."
        from "HAProxy configuration manual: stats auth.";
    NO_LEGENDS "L11" Info "a statistics page without show-legends"
        => "`stats show-legends` adds the addresses of servers to the page."
        from "HAProxy configuration manual: stats show-legends.";
    NO_SOCKET "L12" Warning "no runtime socket with admin level"
        => "Draining a server before its broker stops needs `stats socket … level admin`. \
            Without it, HAProxy sends clients to a member that is shutting down."
        from "HAProxy configuration manual: stats socket, level.";
    PEERS_DIFFER "L13" Warning "the hosts that share a VIP have different settings"
        => "They must have the same router id, password, interval and addresses, and each must \
            list the other as a peer, which `vrrp_strict` forbids. \
            Otherwise one ignores the other, and both take the VIP."
        from "VRRP, RFC 3768, 7.1: which adverts are discarded; keepalived.conf(5): unicast_peer.";
    PREEMPTS "L14" Warning "the VIP moves back by itself"
        => "When the host returns it takes the VIP from the active host, and every client loses \
            its connection a second time. Start both as BACKUP, with `nopreempt`. Then remove the \
            weight from their checks: with `nopreempt`, a weighted check cannot move the VIP."
        from "keepalived.conf(5): nopreempt.";
    WEIGHT_TOO_SMALL "L15" Warning "a failed check cannot move the VIP"
        => "The weight of the check must exceed the difference between the priorities. It is \
            simpler to use no weight: a host whose check fails then gives up the VIP."
        from "keepalived.conf(5): weight; VRRP, RFC 5798, 6.4.2: a tie does not preempt.";
    BAD_CHECK "L16" Warning "a check script that does not work"
        => "It must exit with 0 if HAProxy works, with another code if it does not, and do nothing else."
        from "keepalived.conf(5): vrrp_script; mistakes seen in published scripts.";
    ODD_PRIORITY "L17" Warning "the priority that keepalived uses differs from the configured one"
        => "Its adverts show what it really uses. Usually the file was changed without a reload, \
            and the next restart may move the VIP."
        from "VRRP, RFC 5798, 5.2.4: the priority in an advert.";
    TEMPLATE_MAIL "L18" Info "email addresses left from the template"
        => "Nobody reads these emails. Remove them, or name your own addresses and server."
        from "The sample keepalived.conf that comes with keepalived.";
    NO_VRRP "L19" Warning "a firewall without a rule for VRRP"
        => "A host that hears no adverts takes the VIP although another holds it. Let IP protocol \
            112 in: `firewall-cmd --permanent --add-protocol=vrrp`, or `ufw allow from PEER`."
        from "VRRP, RFC 5798, 5.1.1.4: IP protocol 112.";
    EVEN_MEMBERS "L20" Info "an even number of members"
        => "Replicated queues and Khepri need a majority. Four members tolerate one failure, the \
            same as three; two members tolerate none. Use three, five or seven."
        from "RabbitMQ documentation, Clustering: node counts and quorum.";
    PARTITIONS "L21" Warning "members that keep running separately after a network partition"
        => "With `ignore`, the default, both sides keep running, and still have different queues, \
            users and messages when they reconnect. With three or more members, set \
            `cluster_partition_handling` to `pause_minority`. Khepri, the metadata store of 4.3 \
            and later, needs no such setting and ignores it."
        from "RabbitMQ 4.2 documentation, Clustering and Network Partitions.";
    DEPRECATED "L22" Warning "deprecated features in use"
        => "A later release removes them: clients that need them then fail, or the upgrade is \
            refused. RabbitMQ's guide to deprecated features names the alternatives; switch to \
            them before you upgrade."
        from "RabbitMQ documentation, Deprecated Features.";
    FLAGS "L23" Warning "feature flags that are not enabled"
        => "A later release requires them: its nodes do not start until the whole cluster has them. Enable them before and \
            after each upgrade, by name: `rmqtop run feature-enable`. khepri_db migrates the metadata \
            to Khepri, with no way back; only 4.3 requires it."
        from "RabbitMQ documentation, Feature Flags.";
    TOO_MANY_RIGHTS "L24" Info "a user with more rights than it needs"
        => "With `read_only = true` rmqtop changes nothing, and its user needs only the tag `monitoring`. Whoever finds the \
            password of an administrator can delete everything."
        from "RabbitMQ documentation, Management Plugin: access and permissions.";
    DISK_LIMIT "L25" Info "publishers are blocked only when the disk is almost full"
        => "The default of 50 MB is for tests. A node whose disk is full fails, and may lose \
            messages. Set `disk_free_limit.absolute` to about the amount of memory that the node \
            may use."
        from "RabbitMQ documentation, Production Deployment Guidelines: disk space.";
    REFUSED "LN1" Warning "a line that prevents RabbitMQ or HAProxy from starting"
        => "Each line of rabbitmq.conf must be `key = value` or a comment; `haproxy -c -f FILE` tests \
            haproxy.cfg. A running program notices it only at its next start or reload."
        from "Files that `haproxy -c` refuses; RabbitMQ documentation, Configuration.";
    IGNORED "LN2" Info "a line that HAProxy ignores"
        => "The rules of a check need the option that turns them on, and HTTP features need \
            `mode http`. Add what is missing, or remove the line."
        from "HAProxy configuration manual: http-check, tcp-check, mode.";
    NEVER_PASSES "LN3" Critical "a health check that cannot pass"
        => "HAProxy marks every server DOWN and refuses all clients. Send HTTP checks to the \
            management port, and ask for /api/health/checks/ready-to-serve-clients (RabbitMQ \
            4.1.1 and later), which needs no login. On the AMQP port, send the protocol header \
            first."
        from "HAProxy configuration manual: option httpchk; RabbitMQ documentation, HTTP API: health checks.";
    NOISY_CHECK "LN4" Info "a health check that sends but expects nothing"
        => "It proves no more than an open port, and may fill the broker's log with failed \
            connections. Add `tcp-check expect`."
        from "HAProxy configuration manual: tcp-check send, tcp-check expect.";
    NO_TIMEOUTS "LN5" Warning "a proxy for AMQP without timeouts"
        => "Connections stay open forever after their client has vanished, until HAProxy accepts no new ones."
        from "HAProxy configuration manual: timeout client, timeout server.";
    OVERRIDDEN "LN6" Info "a setting that a later line overrides"
        => "The last line wins. Remove the others, so that nobody changes the wrong one."
        from "Seen in published files.";
    NO_CHECK "LN7" Warning "a server without a health check"
        => "HAProxy sends clients to it whether it runs or not."
        from "HAProxy configuration manual: check.";
    PER_NODE "LN8" Warning "a node-specific port that is load-balanced"
        => "A connection to port 4369, 25672 or 15692 is meant for one particular node, but \
            HAProxy may send it to any. Connect to each node directly."
        from "RabbitMQ documentation, Networking: port access.";
    KNOWN_PASSWORD "LN9" Warning "a statistics page that lets anybody disable servers"
        => "With `stats admin` anyone who knows the password can disable every server. Choose one that nobody guesses."
        from "HAProxy configuration manual: stats admin.";
    CLEAR_SECRET "LN11" Info "a password in clear text"
        => "The file ends up in backups and repositories. Use `password` with a hash in a \
            `userlist`, a check that needs no login, or an environment variable."
        from "HAProxy configuration manual: userlist, password.";
    NO_LOG "LN12" Info "HAProxy logs nothing"
        => "`log global` uses the targets of the `global` section. Without one, nobody can tell \
            afterwards when a server went DOWN. Add `log /dev/log local0` there."
        from "HAProxy configuration manual: log.";
    HTTP_MODE "LN13" Critical "an AMQP proxy in HTTP mode"
        => "HAProxy waits for a request, and no AMQP client gets through. Use `mode tcp`."
        from "HAProxy configuration manual: mode.";
    PLACEHOLDER "LN14" Warning "a placeholder left from an example"
        => "HAProxy does not start with an address that it cannot resolve. Put in the real one."
        from "HAProxy configuration manual: init-addr; seen in published files.";
    WRONG_QUOTES "LN15" Warning "typographic quotes or spaces"
        => "They come with text copied from a web page, and the programs read them as part of a \
            word. Type them again."
        from "Seen in published files.";
    UNEVEN_LIMITS "LN16" Info "frontends with different idle timeouts for one backend"
        => "A client that works through one frontend is cut off through another. Give them the \
            same `timeout client`, or set `timeout tunnel` in the backend."
        from "HAProxy configuration manual: timeout client, timeout tunnel.";
    STANDBY "LN17" Info "backup servers for long-lived connections"
        => "One broker takes all clients, and after a failover they stay on the backup. Let all \
            members serve, or add `on-marked-up shutdown-backup-sessions` to the primary server."
        from "HAProxy configuration manual: backup, on-marked-up.";
    FEW_CONNECTIONS "LN18" Info "a low connection limit"
        => "AMQP connections last for days, so a client beyond the limit waits until it gives \
            up. Set `maxconn` well above the number of clients."
        from "HAProxy configuration manual: maxconn.";
    LONG_PASSWORD "LN20" Info "a VRRP password of more than 8 characters"
        => "keepalived uses the first 8. They are sent unencrypted: this protects against mistakes, not against attackers."
        from "keepalived.conf(5): auth_pass.";
    PREEMPTS_ANYWAY "LN21" Warning "nopreempt that has no effect"
        => "keepalived obeys it only if the initial state is BACKUP."
        from "keepalived.conf(5): nopreempt.";
    NO_SCRIPT "LN22" Warning "a tracked script that keepalived does not know"
        => "A script must be defined above the instance that tracks it. Otherwise keepalived ignores the line."
        from "The source of keepalived, vrrp_track.c; tried with 2.2.7.";
    BROKEN_BLOCK "LN23" Warning "a missing or extra brace"
        => "keepalived reads everything up to the next closing brace as part of the block, and ignores what does not \
            belong there. Close the block."
        from "The source of keepalived, lib/parser.c.";
    ADDRESS_OWNER "LN24" Warning "priority 255"
        => "It is meant for a host that has the address without keepalived. Such a host always \
            takes the VIP back, and no weight lowers its priority. Use 254 or less."
        from "VRRP, RFC 5798, 5.2.4; the source of keepalived, vrrp.c.";
    UNCHECKED_VIP "LN25" Warning "a VIP without a health check"
        => "If HAProxy fails, its host keeps the VIP, and clients are refused. Define a `vrrp_script` above the instance, \
            and name it in its `track_script`."
        from "keepalived.conf(5): track_script.";
    NOTIFY_CONTROLS "LN26" Info "keepalived starts or stops HAProxy"
        => "A standby whose HAProxy is stopped cannot be checked, and a restart delays the \
            failover. Let systemd run HAProxy on every host, all the time."
        from "keepalived.conf(5): notify_master, notify_backup; seen in published files.";
    SCRIPT_USER "LN27" Info "a check without a user to run it"
        => "With `enable_script_security` keepalived runs checks as keepalived_script, and drops \
            them if there is no such user. Name one with `script_user`, or with `user` in the \
            check."
        from "keepalived.conf(5): script_user, enable_script_security.";
    UNKNOWN_STATE "LN28" Info "an initial state that keepalived does not know"
        => "It logs the mistake and starts as BACKUP. Write MASTER or BACKUP."
        from "keepalived.conf(5): state.";
    WRONG_TARGET "LN29" Warning "a check that looks at the wrong thing"
        => "Its result says nothing about this host's HAProxy, so the VIP stays when it should \
            move, or leaves every host. Check the local HAProxy."
        from "keepalived.conf(5): vrrp_script; seen in published scripts.";
    NOT_EXECUTABLE "LN30" Warning "a check that keepalived cannot run as written"
        => "keepalived runs it without a shell. A check that fails to start counts as successful."
        from "The source of keepalived, lib/notify.c; tried with 2.2.7.";
    SCRIPTS_DIFFER "LN31" Info "hosts define the same check differently"
        => "A failover then works differently in each direction. Use the same definition \
            everywhere."
        from "Seen in published pairs of files.";
    PASTED "LN32" Warning "an instance that is defined twice"
        => "keepalived uses only the first. Guides often print the files of both hosts one after \
            the other: keep only this host's part."
        from "Seen in published files.";
    SYNC_GROUP "LN33" Info "a sync group that has no effect"
        => "It needs a `group` block with two or more instances. keepalived ignores the checks \
            of its members that have a weight."
        from "keepalived.conf(5): vrrp_sync_group.";
    SELINUX "LN34" Warning "HAProxy is blocked from the brokers, now or after a reboot"
        => "`setenforce 0` lasts until a reboot. Allow the connections permanently: `setsebool -P \
            haproxy_connect_any 1`."
        from "setenforce(8); haproxy_selinux(8).";
    NOT_AT_BOOT "LN35" Warning "a service that does not start with its host"
        => "After a restart of the host somebody has to start it by hand. `systemctl enable` its service, or give its \
            container the restart policy `always`, unless a cluster manager starts it."
        from "systemctl(1): enable; the restart policies of Docker and Podman.";
    MEMORY_LIMIT "LN36" Warning "RabbitMQ may use too much memory"
        => "Publishers are blocked at `vm_memory_high_watermark`. Above 0.7 the system is left \
            with less than 30 % of the memory: it slows down or kills the node. At 0 no client can \
            publish."
        from "RabbitMQ documentation, Production Deployment Guidelines: memory.";
    GUEST "LN37" Info "the user guest may connect from anywhere"
        => "Everybody knows its default password. Delete the user, or let it connect only from its \
            own host, which is the default."
        from "RabbitMQ documentation, Access Control: the user guest.";
    SHORT_HEARTBEAT "LN38" Warning "a heartbeat so short that live connections are closed"
        => "Two missed heartbeats close a connection, and below 6 seconds a busy network is enough. 10 to 30 seconds are usual \
            behind a load balancer."
        from "RabbitMQ documentation, Heartbeats: low timeout values and false positives.";
    ONLY_LOCAL "LN39" Warning "a broker that listens only on loopback"
        => "Every `listeners.tcp` is a loopback address, so no load balancer or client on another \
            host can connect. Give only the port, or a network address."
        from "RabbitMQ documentation, Networking: interfaces for client connections.";
    PROXY_PROTOCOL "LN40" Critical "HAProxy and RabbitMQ disagree on the PROXY protocol"
        => "With `proxy_protocol = true` a broker accepts only connections that begin with its \
            header, and without it only those that do not. So the servers in haproxy.cfg need \
            `send-proxy-v2` if and only if the brokers have that setting."
        from "RabbitMQ documentation, Networking: proxy protocol; HAProxy configuration manual: send-proxy-v2.";
    NAMES_DIFFER "LN41" Warning "hosts disagree on the address of a member"
        => "Members find each other by host name. A host with a wrong or missing entry may work \
            until a connection breaks or a node restarts. Use the same lines in /etc/hosts \
            everywhere, or DNS."
        from "RabbitMQ documentation, Clustering: hostname resolution.";
    MEMBERS_DIFFER "LN42" Warning "members with different settings"
        => "Clients are treated differently from one member to the next, and nobody expects that after a failover. Use one file \
            for all members."
        from "A rule of rmqtop: any member may get any client.";
    COOKIE "LN43" Warning "an Erlang cookie that prevents the next start"
        => "The file must belong to the user of the broker, and nobody else may use it: `chown rabbitmq:rabbitmq` and \
            `chmod 400` for /var/lib/rabbitmq/.erlang.cookie. A running node notices it only at its next start."
        from "RabbitMQ documentation, Clustering: the Erlang cookie.";
    FEW_FILES "LN44" Info "a low open file limit"
        => "A node that runs out of file descriptors accepts no more clients. RabbitMQ recommends \
            50 000 or more: set `LimitNOFILE` with `systemctl edit rabbitmq-server`, or recreate \
            its container with `--ulimit nofile`."
        from "RabbitMQ documentation, Production Deployment Guidelines: open file handles limit.";
    NOT_OWN_ADDRESS "LN45" Warning "HAProxy cannot start on a host without the VIP"
        => "It binds to the VIP, and the kernel refuses an address that the host does not have. \
            Set `net.ipv4.ip_nonlocal_bind` (for IPv6 `net.ipv6.ip_nonlocal_bind`) to 1 in \
            /etc/sysctl.d, or let it listen on all addresses."
        from "ip(7): ip_nonlocal_bind.";
    BLANK "LN46" Warning "a setting of a VRRP instance that was left blank"
        => "keepalived 2.3 does not start with a keyword that lacks its value, and an instance \
            without an address gives clients nothing to connect to. Fill it in."
        from "keepalived.conf(5): vrrp_instance; the source of keepalived 2.3, lib/parser.c.";
    OWN_CHECK "LN47" Warning "a file that fails its program's own check"
        => "HAProxy would not start or reload with it; keepalived may start, and ignore the line. Run \
            `haproxy -c -f FILE` or `keepalived -t` on the host for the whole message."
        from "haproxy(1): -c; keepalived(8): --config-test.";
    INVALID "LN48" Warning "a line that keepalived cannot use"
        => "keepalived logs it and skips it, so an address, a check or a whole instance may be \
            missing. `keepalived -t -f FILE` tests the file."
        from "Files that `keepalived -t` objects to; tried with 2.2 and 2.3.";
    UNKNOWN_KEY "LN49" Warning "a key of rabbitmq.conf that RabbitMQ does not know"
        => "The node does not start with it, unless a newer release or another vendor's plugin defines it. A name \
            from advanced.config is often spelt differently here."
        from "The schemas of RabbitMQ 3.8 to 4.4, and of their plugins.";
    CUT_VALUE "LN50" Warning "a value that a `#` cuts short"
        => "The rest of the line is a comment, so a password is shorter than it looks. Choose one without `#`. \
            Recent releases also take a value in single quotes."
        from "The grammar of rabbitmq.conf, in the source of cuttlefish.";
    LARGE_SEGMENT "LN51" Warning "more entries than a segment of a quorum queue can hold"
        => "A segment counts its entries in 16 bits. RabbitMQ 4.3 does not start with more than 65535, and older \
            releases accept the value without a check."
        from "The schema of RabbitMQ 4.3: raft.segment_max_entries.";
    DROPPED_VIP "LN52" Warning "a VIP that accepts no connection"
        => "With `vrrp_strict` or `no_accept`, keepalived has the firewall drop all packets for the VIP. In strict \
            mode `accept` helps only with VRRP 3. Remove the keyword, and restart keepalived."
        from "keepalived.conf(5): accept, vrrp_strict; the source of keepalived, vrrp.c.";
    NESTED_APPLICATION "LN53" Warning "an application's settings inside those of another"
        => "RabbitMQ starts, and ignores them. In advanced.config each application and plugin has its own entry in \
            the outermost list."
        from "RabbitMQ documentation, Configuration: the advanced.config file.";
}
