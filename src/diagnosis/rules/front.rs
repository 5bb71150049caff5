//! The findings about the path of clients: the VIP, HAProxy, its servers, and the canary.

pub(crate) mod balancer;
pub(crate) mod canary;
pub(crate) mod clients;
pub(crate) mod greetings;
pub(crate) mod missing_server;
pub(crate) mod outage;
pub(crate) mod server;
pub(crate) mod side_proxies;
pub(crate) mod strain;
pub(crate) mod vip;
pub(crate) mod vrrp_advert;
