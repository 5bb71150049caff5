//! The path of clients to the brokers: the VIP, keepalived, HAProxy, and the canary that tries it.

pub mod canary;
pub mod certificate;
pub mod file_facts;
pub mod haproxy_counters;
pub mod haproxy_state;
pub mod haproxy_stats;
pub mod ports;
pub mod reachability;
pub mod scenario;
pub mod server_mapping;
mod side_proxies;
pub mod vip;
pub mod vrrp;
