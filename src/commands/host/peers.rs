//! Owns the query that checks whether a host can resolve the other nodes and reach their ports.

use crate::shell::argv::Argv;
use rmqtop_model::{AmqpTls, HostEntry, Inventory, NodeName};
use rmqtop_scripts::read::PEERS;

/// Another node, for a host to resolve and connect to.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Peer {
    /// Its name.
    pub node: NodeName,
    /// The address to try if its name does not resolve.
    pub address: String,
    /// Its port for AMQP.
    pub amqp: u16,
    /// The port of its management API.
    pub api: u16,
}

impl Peer {
    /// The other nodes, with the ports that their peers must be able to reach.
    pub fn all(inventory: &Inventory, of: &HostEntry) -> Vec<Self> {
        let amqp = &inventory.amqp;
        let usual = if amqp.tls == AmqpTls::Always {
            5671
        } else {
            5672
        };
        let others = inventory.nodes().filter(|(other, _)| other.name != of.name);
        let peer = |(host, other): (&HostEntry, &NodeName)| Self {
            node: other.clone(),
            address: host.address.clone(),
            amqp: amqp
                .port
                .or(inventory.blueprint.broker_port)
                .unwrap_or(usual),
            api: host.port.unwrap_or(inventory.api.port),
        };
        others.map(peer).collect()
    }
}

pub(crate) fn ask(of: &[Peer]) -> Argv {
    let mut argv = Argv::new("sh", ["-c", PEERS, "rmqtop"]);
    for peer in of {
        argv.args.extend([
            peer.node.name_part().to_owned(),
            peer.node.host_part().to_owned(),
            peer.address.clone(),
            peer.amqp.to_string(),
            peer.api.to_string(),
        ]);
    }
    argv
}

#[cfg(test)]
mod tests {
    use super::{Peer, ask};
    use rmqtop_model::NodeName;
    use std::io::{Read, Write};
    use std::net::TcpListener;
    use std::process::Command;

    /// Runs the real script on this machine: one port is open, one refuses.
    #[test]
    fn each_port_is_tried() {
        let open = TcpListener::bind("127.0.0.1:0").unwrap();
        // Bound, so that nobody else gets the port, but not listening.
        let held = tokio::net::TcpSocket::new_v4().unwrap();
        held.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let closed = held.local_addr().unwrap().port();
        let port = |listener: &TcpListener| listener.local_addr().unwrap().port();
        let peer = Peer {
            node: NodeName::parse("rabbit@localhost").unwrap(),
            address: "127.0.0.1".to_owned(),
            amqp: port(&open),
            api: closed,
        };
        let argv = ask(std::slice::from_ref(&peer));
        let said = Command::new(&argv.program)
            .args(&argv.args)
            .output()
            .unwrap();
        let said = String::from_utf8(said.stdout).unwrap();
        let amqp = format!("port rabbit@localhost amqp {} open\n", peer.amqp);
        let api = format!("port rabbit@localhost api {} refused\n", peer.api);
        assert!(said.contains(&amqp) && said.contains(&api), "{said}");
        assert!(said.contains(" localhost") && said.ends_with("end\n"));
    }

    /// epmd's reply, according to `erl_epmd`: its own port in four bytes, and a line for each name.
    #[test]
    fn distribution_port_is_read_from_epmd() {
        let epmd = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = epmd.local_addr().unwrap().port();
        let answers = std::thread::spawn(move || {
            let (mut asked, _) = epmd.accept().unwrap();
            let mut request = [0; 3];
            asked.read_exact(&mut request).unwrap();
            let names = b"\0\0\x11\x11name rabbit2 at port 7\nname rabbit at port 25673\n";
            asked.write_all(names).unwrap();
            request
        });
        let mut argv = ask(&[Peer {
            node: NodeName::parse("rabbit@localhost").unwrap(),
            address: "127.0.0.1".to_owned(),
            amqp: 1,
            api: 1,
        }]);
        argv.args[1] = argv.args[1].replace("4369", &port.to_string());
        let said = Command::new("sh").args(&argv.args).output().unwrap();
        let said = String::from_utf8(said.stdout).unwrap();
        assert_eq!(answers.join().unwrap(), *b"\0\x01n");
        assert!(
            said.contains("port rabbit@localhost erlang 25673 "),
            "{said}"
        );
    }
}
