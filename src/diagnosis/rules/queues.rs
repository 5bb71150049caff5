//! The findings about queues that are down, damaged, stranded or short of replicas.

pub(crate) mod availability;
pub(crate) mod damage;
pub(crate) mod migration;
pub(crate) mod replicas;
pub(crate) mod stranded;
