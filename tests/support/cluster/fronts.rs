//! Variations of HAProxy's configuration: a second backend, and addresses in another network.

use super::{Cluster, address, host, node};
use rmqtop_model::{Backend, HaproxyName, HostName, Listener, ServerRow, ServerStatus, Shown};
use std::collections::BTreeSet;

impl Cluster {
    /// The listeners of the members, if a second backend needs them.
    pub fn listeners(&self) -> Vec<Listener> {
        let ports = [("amqp", 5672), ("amqp/ssl", 5671), ("mqtt", 1883)];
        let of_one = |at: usize| {
            ports.map(|(protocol, port)| Listener {
                node: node(at),
                protocol: Shown::new(protocol),
                port,
                bound: None,
            })
        };
        let members = self.second.map_or_default(|_| self.members());
        members.into_iter().flat_map(of_one).collect()
    }

    /// The address by which HAProxy reaches a member.
    pub fn reached_by(&self, index: usize) -> String {
        let outer = address(index);
        if self.inner_net {
            outer.replace("192.168.", "10.0.")
        } else {
            outer
        }
    }

    /// The second backend of one HAProxy, with a server for each host in its current state.
    pub fn second_backend(&self, on: usize) -> Option<Backend> {
        let port = self.second?;
        let server = |at: usize| {
            let mut row = ServerRow {
                address: Some(Shown::new(&format!("{}:{port}", self.reached_by(at)))),
                ..self.server(at)
            };
            if self.second_out.contains(&(on, at)) {
                row.status = ServerStatus::Maint;
            }
            row
        };
        Some(Backend {
            name: Shown::new("second"),
            mode: Some(Shown::new("tcp")),
            status: Shown::new("UP"),
            servers: (0..self.lives.len()).map(server).collect(),
            ..Backend::default()
        })
    }
}

/// The names of these servers, as the journal records those that a run took out or drained.
pub(super) fn left(so: &[(usize, usize)]) -> BTreeSet<(HostName, HaproxyName, HaproxyName)> {
    let name = |text: &str| HaproxyName::parse(text).unwrap();
    let of = |(on, at): &(usize, usize)| {
        let server = name(&format!("mq-node{}", at + 1));
        (host(*on), name("rabbitmq_cluster"), server)
    };
    so.iter().map(of).collect()
}
