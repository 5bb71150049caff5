//! The runbooks for HAProxy, keepalived and the VIP.

pub(super) mod certificate_reload;
pub(super) mod clients_rebalance;
pub(super) mod lb_deploy;
pub(super) mod lb_server;
pub(super) mod logs_setup;
pub(super) mod service;
pub(super) mod vip_deploy;
pub(super) mod vip_drill;
pub(super) mod vip_move;
