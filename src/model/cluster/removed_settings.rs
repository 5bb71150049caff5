//! Owns the settings that a series of RabbitMQ rejects or ignores although the one before it used them, and
//! the plugins that come with RabbitMQ. Sources: the schemas and `plugins.mk` of the last release of each
//! series, and the release notes. `tests/schemas/check` compares the rows with the schemas.

use super::upgrade_paths::ReleaseSeries;

/// What a series does with a setting.
#[derive(Debug, Clone, Copy)]
pub enum Removal {
    /// The node does not boot with this key of rabbitmq.conf.
    Key,
    /// The node does not boot, or refuses every client, if the function holds for the key's value. The value has
    /// to be one of those that `read/settings.sh` shows.
    Value(fn(&str) -> bool),
    /// The node accepts this key of rabbitmq.conf, to no effect.
    Ignored,
    /// The node ignores this `application.name` of advanced.config.
    Term,
}

/// A setting that ends with a series.
#[derive(Debug)]
pub struct RemovedSetting {
    pub series: ReleaseSeries,
    pub removal: Removal,
    /// `*` stands for any one part.
    key: &'static str,
    /// What to do about it. A key that only the newer release knows would keep the present one from booting, so
    /// it has to come with the installation.
    pub remedy: &'static str,
}

impl RemovedSetting {
    pub fn matches(&self, key: &str) -> bool {
        let (wanted, parts) = (self.key.split('.'), key.split('.'));
        wanted.clone().count() == parts.clone().count()
            && wanted.zip(parts).all(|(it, part)| it == "*" || it == part)
    }

    pub fn is_fatal(&self) -> bool {
        matches!(self.removal, Removal::Key | Removal::Value(_))
    }
}

const fn row(
    (major, minor): (u16, u16),
    removal: Removal,
    key: &'static str,
    remedy: &'static str,
) -> RemovedSetting {
    RemovedSetting {
        series: ReleaseSeries(major, minor),
        removal,
        key,
        remedy,
    }
}

fn lacks_unit(size: &str) -> bool {
    let unit = size.trim_start_matches(|it: char| it.is_ascii_digit() || it == '.');
    let unit = unit.to_ascii_lowercase();
    let rest = unit.strip_prefix(['k', 'm', 'g', 't', 'p']);
    !unit.is_empty() && !matches!(rest, Some("" | "i" | "b" | "ib"))
}

fn is_small_frame(size: &str) -> bool {
    size.parse().is_ok_and(|it: u64| (1..8192).contains(&it))
}

fn exceeds_16_bits(number: &str) -> bool {
    number.parse().is_ok_and(|it: u64| it > u16::MAX.into())
}

const REMOVE: &str = "remove it";
const OAUTH: &str = "use management.oauth_enabled and the other management.oauth_ keys instead";
const UNIT: &str = "give bytes, or a unit such as MB or GiB";
const EXPIRY: &str = "remove it, and have the install command add mqtt.max_session_expiry_interval_seconds, \
    in seconds instead of milliseconds";
const USER: &str = "remove it, and have the install command add anonymous_login_user, or else clients \
    without credentials become guest";
const PASSWORD: &str = "remove it, and have the install command add anonymous_login_pass";
const VHOST: &str = "remove it; AMQP 1.0 clients that name no virtual host then get default_vhost";
const MIRRORS: &str = "there are no mirrored queues";
const CACERTS: &str = "remove it; use cacertfile instead";
const SHUTDOWN: &str = "remove it; its successors begin with federation.exchanges.shutdown and \
    federation.queues.shutdown";
const KUBERNETES: &str = "every pod joins the one with the lowest ordinal";
const INTERCEPTORS: &str =
    "set message_interceptors.incoming.NAME.overwrite in rabbitmq.conf instead";
const MAJORITY: &str = "only the side of a partition that has a majority works";

/// Every such setting, by series.
#[rustfmt::skip]
pub static REMOVED_SETTINGS: &[RemovedSetting] = {
    use Removal::{Ignored, Key, Term, Value};
    &[
        row((3, 9), Key, "auth_http.connection_timeout", REMOVE),
        row((3, 9), Key, "auth_http.request_timeout", REMOVE),
        row((3, 11), Value(exceeds_16_bits), "raft.segment_max_entries", "set at most 65535"),
        row((3, 12), Key, "management.enable_uaa", OAUTH),
        row((3, 12), Key, "management.uaa_client_id", OAUTH),
        row((3, 12), Key, "management.uaa_client_secret", OAUTH),
        row((3, 12), Key, "management.uaa_location", OAUTH),
        row((3, 12), Term, "rabbitmq_management.enable_uaa", OAUTH),
        row((3, 13), Key, "mqtt.subscription_ttl", EXPIRY),
        row((3, 13), Term, "rabbitmq_mqtt.subscription_ttl", EXPIRY),
        row((3, 13), Value(lacks_unit), "disk_free_limit.absolute", UNIT),
        row((3, 13), Value(lacks_unit), "vm_memory_high_watermark.absolute", UNIT),
        row((4, 0), Key, "amqp1_0.convert_amqp091_headers_to_app_props", REMOVE),
        row((4, 0), Key, "amqp1_0.convert_app_props_to_amqp091_headers", REMOVE),
        row((4, 0), Key, "amqp1_0.default_user", USER),
        row((4, 0), Key, "amqp1_0.default_vhost", VHOST),
        row((4, 0), Key, "amqp1_0.protocol_strict_mode", REMOVE),
        row((4, 0), Key, "cluster_formation.randomized_startup_delay_range.max", REMOVE),
        row((4, 0), Key, "cluster_formation.randomized_startup_delay_range.min", REMOVE),
        row((4, 0), Key, "mqtt.default_pass", PASSWORD),
        row((4, 0), Key, "mqtt.default_user", USER),
        row((4, 0), Value(|it| it == "1"), "classic_queue.default_version", "remove it; the queues are then converted at boot"),
        row((4, 0), Ignored, "default_policies.operator.*.classic_queues.ha_mode", MIRRORS),
        row((4, 0), Ignored, "default_policies.operator.*.classic_queues.ha_params", MIRRORS),
        row((4, 0), Ignored, "default_policies.operator.*.classic_queues.ha_sync_mode", MIRRORS),
        row((4, 0), Ignored, "memory_monitor_interval", REMOVE),
        row((4, 0), Ignored, "mirroring_sync_batch_size", MIRRORS),
        row((4, 0), Ignored, "vm_memory_high_watermark_paging_ratio", REMOVE),
        row((4, 0), Term, "rabbit.classic_queue_default_version", "classic queues get version 2"),
        row((4, 0), Term, "rabbitmq_amqp1_0.default_user", USER),
        row((4, 0), Term, "rabbitmq_amqp1_0.default_vhost", VHOST),
        row((4, 0), Term, "rabbitmq_mqtt.default_pass", PASSWORD),
        row((4, 0), Term, "rabbitmq_mqtt.default_user", USER),
        row((4, 1), Key, "cluster_formation.etcd.ssl_options.dh", REMOVE),
        row((4, 1), Key, "cluster_formation.etcd.ssl_options.dhfile", REMOVE),
        row((4, 1), Key, "cluster_formation.etcd.ssl_options.fail_if_no_peer_cert", REMOVE),
        row((4, 1), Value(is_small_frame), "frame_max", "remove it, or set at least 8192"),
        row((4, 1), Ignored, "cluster_formation.k8s.address_type", KUBERNETES),
        row((4, 1), Ignored, "cluster_formation.k8s.hostname_suffix", KUBERNETES),
        row((4, 1), Ignored, "cluster_formation.k8s.service_name", KUBERNETES),
        row((4, 2), Key, "auth_http.ssl_options.cacerts.*", CACERTS),
        row((4, 2), Key, "auth_ldap.ssl_options.cacerts.*", CACERTS),
        row((4, 2), Key, "cluster_formation.consul.ssl_options.cacerts.*", CACERTS),
        row((4, 2), Key, "cluster_formation.etcd.ssl_options.cacerts.*", CACERTS),
        row((4, 2), Key, "definitions.tls.cacerts.*", CACERTS),
        row((4, 2), Key, "federation.shutdown.link_batch_size", SHUTDOWN),
        row((4, 2), Key, "federation.shutdown.throttle_delay", SHUTDOWN),
        row((4, 2), Key, "federation.shutdown.timeout", SHUTDOWN),
        row((4, 2), Key, "log.syslog.ssl_options.cacerts.*", CACERTS),
        row((4, 2), Key, "management.listener.ssl_opts.cacerts.*", CACERTS),
        row((4, 2), Key, "ssl_options.cacerts.*", CACERTS),
        row((4, 2), Key, "trust_store.ssl_options.cacerts.*", CACERTS),
        row((4, 2), Term, "rabbit.incoming_message_interceptors", INTERCEPTORS),
        row((4, 3), Value(|it| it == "ram"), "cluster_formation.node_type", REMOVE),
        row((4, 3), Ignored, "cluster_partition_handling", MAJORITY),
        row((4, 3), Term, "rabbit.cluster_partition_handling", MAJORITY),
    ]
};

/// The plugins that come with RabbitMQ, without their prefix. No series has dropped one.
#[rustfmt::skip]
static BUNDLED: &[&str] = &[
    "amqp1_0", "auth_backend_cache", "auth_backend_http", "auth_backend_internal_loopback", "auth_backend_ldap",
    "auth_backend_oauth2", "auth_mechanism_ssl", "aws", "consistent_hash_exchange", "event_exchange",
    "exchange_federation", "federation", "federation_common", "federation_management", "federation_prometheus",
    "jms_topic_exchange", "management", "management_agent", "mqtt", "peer_discovery_aws", "peer_discovery_common",
    "peer_discovery_consul", "peer_discovery_etcd", "peer_discovery_k8s", "prometheus", "queue_federation",
    "random_exchange", "recent_history_exchange", "sharding", "shovel", "shovel_management", "shovel_prometheus",
    "stomp", "stream", "stream_common", "stream_management", "top", "tracing", "trust_store", "web_dispatch",
    "web_mqtt", "web_mqtt_examples", "web_stomp", "web_stomp_examples",
];

pub fn is_bundled(plugin: &str) -> bool {
    plugin
        .strip_prefix("rabbitmq_")
        .is_some_and(|it| BUNDLED.contains(&it))
}
