//! What the hosts report about themselves: addresses, services, firewalls, rights and logs.

pub mod firewall;
#[doc(hidden)]
pub mod installation;
pub mod log;
pub mod services;
pub mod sudo;
