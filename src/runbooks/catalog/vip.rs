//! The runbooks for keepalived and the VIP.

pub(crate) mod vip_deploy;
pub(crate) mod vip_drill;
pub(crate) mod vip_move;
