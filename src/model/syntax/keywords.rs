//! The keywords that rmqtop knows. They are not the programs' grammars: an unknown word is reported only if
//! it is one slip away from one of these, and a word is printed only if it is one of these.

/// The sections of haproxy.cfg that hold proxies and their settings.
pub const SECTIONS: &str = "\
    backend defaults frontend global listen";

/// What begins a line of a proxy.
pub const PROXY: &str = "\
    acl backlog balance bind bind-process capture compression cookie default-server default_backend \
    description disabled dispatch enabled errorfile errorfiles fullconn hash-type http-check http-request \
    http-response http-reuse log log-format log-tag maxconn mode monitor monitor-uri no option redirect \
    redispatch retries server server-template source stats stick stick-table tcp-check tcp-request \
    tcp-response timeout use-server use_backend";

/// What begins a line of `global`.
pub const GLOBAL: &str = "\
    chroot daemon group log maxconn nbproc nbthread pidfile stats user";

/// The options of a server.
pub const SERVER: &str = "\
    addr agent-check backup check check-sni check-ssl disabled downinter fall fastinter init-addr inter \
    maxconn minconn no-check on-marked-down on-marked-up port resolvers rise send-proxy send-proxy-v2 \
    slowstart ssl track verify weight";

/// What follows `timeout` in a proxy.
pub const TIMEOUTS: &str = "\
    check client client-fin client-hs connect http-keep-alive http-request queue server server-fin tarpit \
    tunnel";

/// What follows `option`.
pub const OPTIONS: &str = "\
    clitcpka dontlognull forwardfor httpchk httplog httpslog log-health-checks redispatch srvtcpka tcp-check \
    tcpka tcplog";

/// What follows `balance`.
pub const BALANCE: &str = "\
    first leastconn random roundrobin source static-rr";

/// The blocks of keepalived.conf.
pub const BLOCKS: &str = "\
    global_defs virtual_server vrrp_instance vrrp_script vrrp_sync_group vrrp_track_file vrrp_track_process";

/// What begins a line of a `vrrp_instance`.
pub const INSTANCE: &str = "\
    advert_int authentication interface mcast_src_ip nopreempt notify notify_backup notify_fault \
    notify_master notify_stop preempt preempt_delay priority state track_file track_interface track_process \
    track_script unicast_peer unicast_src_ip virtual_ipaddress virtual_ipaddress_excluded virtual_router_id";

/// What begins a line of a `vrrp_script`.
pub const SCRIPT: &str = "\
    fall interval rise script timeout user weight";

/// Keys of rabbitmq.conf, or their first parts.
pub const RABBITMQ: &str = "\
    auth_backends auth_mechanisms channel_max cluster_formation cluster_formation.classic_config \
    cluster_formation.classic_config.nodes cluster_formation.peer_discovery_backend cluster_name \
    cluster_partition_handling collect_statistics_interval consumer_timeout default_pass default_permissions \
    default_queue_type default_user default_user_tags default_users default_vhost definitions \
    disk_free_limit disk_free_limit.absolute disk_free_limit.relative frame_max handshake_timeout heartbeat \
    listeners listeners.ssl listeners.tcp load_definitions log.console log.console.level log.file \
    log.file.level loopback_users management management.listener management.listener.port management.listeners \
    management.load_definitions management.path_prefix management.ssl management.ssl.port management.tcp \
    management.tcp.port max_message_size net_ticktime proxy_protocol queue_leader_locator \
    queue_master_locator ssl_options ssl_options.cacertfile ssl_options.certfile \
    ssl_options.fail_if_no_peer_cert ssl_options.keyfile ssl_options.verify tcp_listen_options \
    vm_memory_high_watermark vm_memory_high_watermark.absolute vm_memory_high_watermark.relative";

pub fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

/// The keyword that `word` misses by its case, its dashes or one letter. Short words have too many neighbours.
pub fn near_miss(lists: &[&'static str], word: &str) -> Option<&'static str> {
    let known = || lists.iter().flat_map(|list| list.split(' '));
    if known().any(|it| it == word) {
        return None;
    }
    let plain = |word: &str| word.to_ascii_lowercase().replace('-', "_");
    let typed = plain(word);
    let mut similar = known().filter(|it| it.len().abs_diff(word.len()) <= 1);
    similar.find(|it| strsim::osa_distance(&plain(it), &typed) <= usize::from(it.len() > 4))
}
