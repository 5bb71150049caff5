//! What the hosts report about themselves: addresses, services, firewalls, rights and logs.

pub mod firewall;
pub mod installation;
pub mod log;
pub mod services;
pub mod sudo;
