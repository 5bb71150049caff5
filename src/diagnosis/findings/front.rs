//! The findings about the path of clients: the VIP, HAProxy, its servers, and the canary.

pub(super) mod balancer;
pub(super) mod canary;
pub(super) mod clients;
pub(super) mod missing_server;
pub(super) mod outage;
pub(super) mod server;
pub(super) mod side_proxies;
pub(super) mod strain;
pub(super) mod vip;
pub(super) mod vrrp_advert;
