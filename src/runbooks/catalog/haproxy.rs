//! The runbooks for HAProxy, and for the services and logs of the load balancers.

pub(crate) mod lb_deploy;
pub(crate) mod lb_server;
pub(crate) mod logs_setup;
pub(crate) mod service;
