//! The error texts of RabbitMQ 3.8 to 4.4, Erlang, HAProxy and keepalived. The first row that matches wins.

use super::{LogScope, NamedRunbook, Row};
use crate::logs::boot_faults::StartFault;

macro_rules! optional {
    () => {
        None
    };
    ($value:expr) => {
        Some($value)
    };
}

/// Each row is `Name in LogScope & LogScope as StartFault by NamedRunbook: [signs] => meaning, remedy;`.
macro_rules! catalogue {
    ($($name:ident in $($scope:ident)&+ $(as $fault:ident)? $(by $runbook:ident)?: $signs:tt => $meaning:expr, $remedy:expr;)+) => {
        /// A well-known error text.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum LogText { $($name,)+ }

        pub(super) const ROWS: &[Row] = &[$(Row {
            text: LogText::$name,
            scopes: &[$(LogScope::$scope),+],
            fault: optional!($(StartFault::$fault)?),
            runbook: optional!($(NamedRunbook::$runbook)?),
            signs: &$signs,
            meaning: $meaning,
            remedy: $remedy,
        },)+];
    };
}

const REPLACE_REPLICA: &str = "check the disk; if the other members have a majority, the runbook replica-repair replaces the replica";
const ALIGN_COOKIE: &str = "give every member and every tool the same `.erlang.cookie`; if the caller is a stranger, close port 25672 to it";
const REMOVE_PLUGIN: &str = "remove the plugin that its log names from enabled_plugins";
const CORRECT_DEFINITIONS: &str =
    "correct that file, or remove `load_definitions` or `definitions.*` from rabbitmq.conf";

catalogue! {
    // A node that is turned away also waits for its peers, and the broker reports the first of these as the second too.
    MnesiaProtocol in Joining as Protocol: ["mnesia protocol negotiation failed"]
        => "its Erlang speaks another version of Mnesia's protocol than that of the others",
           "install the Erlang release of the other members, and keep its data";
    Forgotten in Joining as Forgotten: ["inconsistent_cluster|thinks it's clustered with"]
        => "the other members no longer count it as a member",
           "if the running members have the cluster's data, rejoin makes it a member again; its queue replicas are lost";
    OtherCookie in Joining as Cookie: ["invalid challenge|challenge reply|authentication failed"]
        => "its Erlang cookie differs from that of the others",
           "stop it, then give it the cookie of the others";

    // Any step of a start can fail on these.
    DiskFull in Start & Series as DiskFull: ["enospc|no space left"]
        => "its disk is full",
           "free space on the disk of its data, but delete nothing in that folder";
    NoDescriptors in Start: ["emfile|too many open files|cannot raise fd limit|out of file descriptors"]
        => "it cannot get enough file descriptors",
           "raise `LimitNOFILE` of its service";

    // The boot errors that RabbitMQ's source defines, and those of the Erlang VM before them.
    PluginUnloadable in Boot: ["plugin_built_with_incompatible_erlang,|plugin_module_unloadable,"]
        => "a plugin cannot be loaded",
           REMOVE_PLUGIN;
    PluginIncomplete in Boot: ["app_file_missing,|failed_to_unzip_plugin,"]
        => "a plugin is incomplete",
           REMOVE_PLUGIN;
    PluginLacksDependency in Boot: ["missing_dependencies,"]
        => "a plugin needs another, which is not installed",
           REMOVE_PLUGIN;
    PluginListMalformed in Boot: ["malformed_enabled_plugins_file|cannot_read_enabled_plugins_file"]
        => "enabled_plugins is not one list of plugins",
           "make it a single list with a full stop";
    BackendWithoutPlugin in Boot: ["backends require plugins to be enabled"]
        => "`auth_backends` in rabbitmq.conf names a backend whose plugin is not enabled",
           "enable that plugin, or correct `auth_backends`";
    RequiredFlag in Boot: ["disabled_required_feature_flag,|required feature flag not enabled"]
        => "it was upgraded before a feature flag was enabled, which it now requires",
           "install the former release again; once all members run it, `rabbitmqctl enable_feature_flag all` prepares the upgrade";
    DefinitionsNotJson in Boot: ["not_json|unable_to_parse_json|invalid_json"]
        => "the definitions that it imports at boot are not valid JSON",
           CORRECT_DEFINITIONS;
    DefinitionsUnreadable in Boot: ["could_not_read_defs"]
        => "the definitions that it imports at boot cannot be read",
           CORRECT_DEFINITIONS;
    DefinitionsRejected in Boot: ["invalid_definitions_file|failed_to_import_definitions|prior to importing definitions|vhost_limit_exceeded"]
        => "the definitions that it imports at boot are rejected",
           CORRECT_DEFINITIONS;
    DefinitionsNeedQueue in Boot: ["resources_missing|{absent,", "during startup"]
        => "the definitions that it imports at boot bind a queue or an exchange that is missing or down",
           CORRECT_DEFINITIONS;
    ListenerUnresolved in Boot: ["invalid_host,"]
        => "it is set to listen on a name that does not resolve",
           "correct the listener in rabbitmq.conf or advanced.config";
    UpgradeInterrupted in Boot: ["previous_upgrade_failed"]
        => "an upgrade of its data was interrupted",
           "restore its data from the copy that the upgrade has made";
    OtherErlang in Boot: ["erlang_version_too_old|cannot run on erlang|compiled for a later version|please re-compile this module"]
        => "the installed Erlang does not fit its release",
           "install the Erlang of the other members, or one that https://www.rabbitmq.com/docs/which-erlang lists for this release";
    Undecryptable in Boot: ["bad_config_entry_decoder|config_decryption_error|error while decrypting key"]
        => "it cannot decrypt an encrypted value in its configuration",
           "give `config_entry_decoder` in advanced.config the passphrase with which the value was encrypted, or replace the value";
    InvalidDistributionPort in Boot: ["invalid_dist_port_range|invalid erlang distribution tcp port"]
        => "its port for other members is not a valid port",
           "correct `DIST_PORT` in rabbitmq-env.conf; without it, the port is `NODE_PORT` plus 20000";
    InvalidListenerPort in Boot: ["invalid_port,"]
        => "one of its listeners has no valid port",
           "correct `listeners` in rabbitmq.conf, or `tcp_listeners` and `ssl_listeners` in advanced.config";
    InvalidListenerOptions in Boot: ["no_cert|{options,"]
        => "Erlang rejects the options of one of its listeners",
           "correct `ssl_options` or the plugin's `ssl` settings in rabbitmq.conf or advanced.config; a TLS listener needs `certfile` and `keyfile`";
    InvalidClusterNodes in Boot: ["invalid_cluster_node_names|invalid_cluster_node_type|cannot_create_standalone_ram_node"]
        => "it cannot form a cluster with the names or the node type that it is given",
           "correct `cluster_formation` in rabbitmq.conf, or `cluster_nodes` in advanced.config; a RAM node needs a running disc node";
    InvalidCreditFlow in Boot: ["invalid_credit_flow_default_credit_value|msg_store_credit_disc_bound|io_batch_size"]
        => "it rejects a setting for credit flow or the message store",
           "remove `credit_flow_default_credit`, `msg_store_credit_disc_bound` and `msg_store_io_batch_size` from advanced.config";
    InvalidLogMapping in Boot: ["bad_json_mapping|bad_journald_mapping"]
        => "it rejects the field mapping of a log",
           "correct or remove the `field_map` or `fields` setting under `log` in rabbitmq.conf";
    InvalidNodeName in Boot: ["unexpected_nodename|running with another node name|can't set long node name"]
        => "Erlang cannot give it its node name",
           "correct `NODENAME` and `USE_LONGNAME` in rabbitmq-env.conf, and remove any `-name` or `-sname` there; a long name needs a domain";
    InvalidVmFlag in Boot: ["usage: beam|usage: erl"]
        => "the Erlang VM rejects one of its flags",
           "correct `SERVER_ADDITIONAL_ERL_ARGS` or `SERVER_ERL_ARGS` in rabbitmq-env.conf, or in the environment of its service";
    InstallationIncomplete in Boot: ["no_configuration_schema_found|cannot get bootfile"]
        => "files of RabbitMQ or Erlang are missing",
           "correct `PLUGINS_DIR` in rabbitmq-env.conf if it is set; otherwise install both packages again";
    DataOfOtherRelease in Boot: ["future_upgrades_found|version_not_available"]
        => "its data was written by a release from which this one cannot upgrade",
           "install the release that last ran on this data";
    DatabaseEmpty in Boot: ["cluster_already_initialized_but_tables_empty"]
        => "its database is empty although it has run before, and `prevent_startup_if_node_was_reset` is set",
           "restore its data directory; only if it is meant to start blank, remove node_initialized.marker there";
    NoThreads in Boot: ["failed to create thread|failed to create scheduler thread|failed to create dirty"]
        => "the Erlang VM may not create its threads",
           "raise `TasksMax` and `LimitNPROC` of its service, or the container's limit on processes";

    // The host can tell whether these still hold.
    NameTaken in Start as NameTaken: ["duplicate_node_name|already running on|seems to be in use by another"]
        => "an Erlang VM with the same name is already running",
           "stop the other Erlang VM with that name: `rabbitmqctl shutdown`";
    PortTaken in Start as PortTaken: ["eaddrinuse|dist_port_already_used|address already in use|could not bind to distribution port"]
        => "another program uses one of its ports",
           "stop the program that uses the port; `ss -ltnp` shows it";
    ForeignAddress in Start: ["eaddrnotavail|cannot assign requested address"]
        => "it is set to listen on an address that its host does not have",
           "correct the address under `listeners` in rabbitmq.conf; `ip -br address` lists the host's";
    OwnEpmdFails in Start: ["epmd error for host|epmd_error"]
        => "it cannot reach epmd under its own host name",
           "make that name resolve to its host, and let it reach port 4369 there";
    BrokerFiles in Start as Config: ["error preparing configuration|failed_to_prepare_configuration|failed to prepare configuration|error generating configuration|_configuration_file|failed to load advanced"]
        => "its configuration is invalid",
           "correct the setting that its log names, in rabbitmq.conf or advanced.config";
    FrontFiles in Start: ["parsing [|config : |doesn't exist"]
        => "its configuration is invalid",
           "correct the line that its log names";
    CookieFile in Start: ["must be accessible by owner only|too short cookie"]
        => "Erlang rejects its cookie file",
           "give .erlang.cookie the cluster's cookie, the broker's user as its owner, and mode 400";
    FileDenied in Start & Series: ["eacces|erofs"]
        => "it cannot use a file: its disk is read-only, or another account owns the file",
           "check the mount and the file's owner on that host; never delete files in RabbitMQ's data directory";
    AccessDenied in Start: ["permission denied|read-only file system"]
        => "it may not use a file or a port",
           "give its user access to what its log names";
    FileDamaged in Start: ["failed crc check|wal_checksum_validation_failure|unknown_wal_file_format|invalid_segment_format|format_8_no_longer_supported|not_a_dets_file|not_a_log_file|bad_object_header|premature_eof|cannot_read_file|corrupt_or_missing_cluster_files|corrupt_cluster_status_files|cannot_read_serial_file"]
        => "one of its files is damaged",
           "restore the file that its log names from a backup";
    KubernetesForbids in Boot & Entry: ["kubernetes api: 403"]
        => "Kubernetes does not let peer discovery list the pods",
           "give the pods' service account a role that may `get` endpoints";
    KubernetesFails in Boot & Entry: ["kubernetes api"]
        => "peer discovery gets no list of pods from Kubernetes",
           "correct `cluster_formation.k8s.*` in rabbitmq.conf, and let the pod resolve and reach the Kubernetes API";

    // The most serious come first.
    MirroringDenied in Joining as Deprecated: ["deprecated_features", "mirroring"]
        => "the cluster uses mirrored queues, which its release or a setting denies",
           "clear the policies with `ha-mode`";
    FeatureDenied in Joining as Deprecated: ["failed_to_deny_deprecated_features"]
        => "the cluster uses a deprecated feature that its release or a setting denies",
           "stop using the feature that its log names, or set `deprecated_features.permit.NAME = true` in rabbitmq.conf";
    OtherSchema in Joining as Release: ["schema_integrity_check_failed"]
        => "its database does not fit this release or this node name",
           "start it with the release and the host name that it last ran with";
    OtherFeatureFlags in Joining as Release: ["incompatible_feature_flags|feature flags"]
        => "its release or feature flags do not match those of the cluster",
           "install the release of the other members";
    AwaitsTables in Joining as Tables: ["error while waiting for mnesia|waiting for mnesia tables|timeout_waiting_for_tables"]
        => "it waits for members that stopped after it",
           "start the other members; it continues once they are running";
    AwaitsLeader in Joining as Leader: ["leader|khepri"]
        => "it waits for a majority of the members to elect a leader",
           "start the other members; it continues once they are running";

    CannotRegister in LastResort: ["register/listen error"]
        => "it cannot register with epmd on its own host",
           "let `epmd -daemon` run and answer on port 4369 of localhost; in a container, also lower a very high `nofile` limit";
    UnknownToEpmd in LastResort: ["no_epmd_port"]
        => "epmd does not know its node",
           "make its host name resolve to this host, and let it reach port 4369 there";
    PeerEpmdFails in LastResort: ["unable to connect to epmd"]
        => "it cannot reach epmd on the host that its log names",
           "make that name resolve, start the broker there, and open its ports 4369 and 25672";
    FlagsDoNotFit in LastResort: ["failed_to_initialize_feature_flags_registry"]
        => "its feature flags do not fit this release",
           "install the former release again, run `rabbitmqctl enable_feature_flag all`, and upgrade one series at a time";
    NotSupported in LastResort: ["notsup"]
        => "Erlang needs something that its host does not support",
           "check that Erlang's crypto library was built for this system's OpenSSL; a FIPS host needs one that supports FIPS";
    ImageVariable in LastResort: ["is set but deprecated"]
        => "the container's image no longer accepts one of its variables",
           "remove that variable, and put its setting into rabbitmq.conf";
    OutOfMemory in LastResort: ["_alloc: cannot"]
        => "it could not get more memory",
           "give it more memory, or lower `vm_memory_high_watermark`; a very high `nofile` limit also makes Erlang allocate gigabytes";

    // A running broker.
    SegmentDamaged in Entry by ReplicaRepair: ["ra_log_segment_crc_check_failure|ra_log_segment_unexpected_eof"]
        => "a file of a quorum queue is damaged",
           REPLACE_REPLICA;
    WalDamaged in Entry by ReplicaRepair: ["wal_checksum_validation_failure"]
        => "the write-ahead log of the quorum queues is damaged",
           REPLACE_REPLICA;
    PeerNotJoined in Entry: ["could not auto-cluster with"]
        => "it could not join a peer that it had discovered",
           "nothing, if that peer was still starting; otherwise see that its name resolves, that ports 4369 and 25672 are open, and that the cookies agree";
    WrongChallenge in Entry: ["connection attempt from", "invalid challenge reply"]
        => "a node or a tool has another Erlang cookie",
           ALIGN_COOKIE;
    DisallowedNode in Entry: ["connection attempt from disallowed node"]
        => "a node or a tool has another Erlang cookie",
           ALIGN_COOKIE;
    ServerRejected in Entry: ["tls client", "client alert"]
        => "the broker called a server, and rejected its side of the TLS handshake",
           "correct the `ssl_options` of whatever calls out (a shovel, federation, LDAP, an HTTP backend or a peer): they need that server's CA and name";
    NoCommonCipher in Entry: ["tls server", "no_suitable_"]
        => "client and broker have no cipher or signature algorithm in common",
           "compare the client's TLS versions and ciphers with `ssl_options.versions` and `ssl_options.ciphers`, and with the type of the broker's key";
    NoCommonTlsVersion in Entry: ["tls server", "protocol version"]
        => "client and broker have no version of TLS in common",
           "let the client use one of `ssl_options.versions`";
    ClientCertificateExpired in Entry: ["tls server", "server alert", "certificate expired"]
        => "a certificate of the client's chain has expired",
           "renew it";
    BrokerCertificateExpired in Entry: ["tls server", "client alert", "certificate expired"]
        => "a certificate of the broker's chain has expired",
           "renew it, and run `rabbitmqctl eval 'ssl:clear_pem_cache().'` on each member";
    LoopbackUser in Entry by UserSet: ["can only connect via localhost"]
        => "the user is in `loopback_users`",
           "create another user for remote clients, with the runbook user-set";
    InvalidCredentials in Entry by UserSet: ["login refused", "invalid credentials"]
        => "the password is wrong, or the user does not exist",
           "correct the client's login, or set the password with the runbook user-set";
    ConnectionLimit in Entry: ["connection limit (", "is reached"]
        => "a limit on connections is used up",
           "find the application that leaks them, in Applications; if all are needed, raise the limit";
    AcceptsSlowly in Entry: ["reducing accept rate", "out of file descriptors"]
        => "the broker had no file descriptor left for a new client",
           "wait half a minute if connections have just been closed; otherwise find the application that leaks them, in Applications, or raise the service's `LimitNOFILE`";
    MnesiaOverloaded in Entry: ["mnesia is overloaded"]
        => "queues or bindings change faster than the database writes them",
           "nothing, if it is rare; otherwise find the application that keeps declaring and deleting, in Usage";
    TooManyProcesses in Entry: ["too many processes"]
        => "Erlang has reached its limit of processes",
           "find the application that leaks connections, channels or queues, in Usage";
    BindingDangles in Entry: ["unable to recover vhost", "rabbit_binding,recover"]
        => "a binding refers to a queue or an exchange that is missing",
           "run `rabbitmqctl restart_vhost -p VHOST` on this member; if it fails again, upgrade RabbitMQ";
    RecoveryFileDamaged in Entry: ["not_a_dets_file", "recovery.dets"]
        => "its file recovery.dets is damaged",
           "stop the broker, move that file aside, and start it; the broker rebuilds it";
    PeersSilent in Series: ["net tick|metadata store operation timed out"]
        => "members lost contact with each other",
           "check the network between the members, on port 25672 and in both directions";
    DuplicateClientId in Series: ["duplicate id|duplicate client id"]
        => "an MQTT client connected with an id that was in use, which disconnected the other",
           "give each client its own client id, or stop one of the two";
    ApiLoginRefused in Series by UserSet: ["http access denied"]
        => "the management API refused a login: its password is wrong, or its user lacks a tag",
           "correct that tool's login, or its user with user-set";
    OutgoingTlsFails in Series: ["tls client"]
        => "the broker's own TLS connection to another server fails, such as that of a shovel, a federation link or LDAP",
           "check that server's certificate, and the CA that the link trusts; a CLIENT ALERT is this broker's objection";
    LoginServiceFails in Series: ["auth_backend_|ldap "]
        => "the external service for logins fails",
           "make sure that the service under `auth_http`, `auth_ldap` or `auth_oauth2` in rabbitmq.conf answers from every member";
    DeadLetterCycle in Series: ["cycle detected"]
        => "dead letters return to a queue in which they have expired, so the broker drops them",
           "change the dead-letter exchange or routing key of one of these queues, or exempt the dead-letter queue from the policy";
    TooLarge in Series: ["too_large|too large|too_big|too big"]
        => "a client sends more at once than the broker allows",
           "make it send smaller messages, or raise the limit that the entry names";
    QueueLimit in Series by QueueDelete: ["queue limit|queue_limit"]
        => "the virtual host may have no more queues",
           "delete the queues that nobody uses (queue-delete), or raise `max-queues`";
}
