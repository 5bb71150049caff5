//! Owns the query that checks whether a host can resolve the other nodes and reach their ports.

use super::Argv;
use crate::model::name::NodeName;

/// Prints one line for each name that resolves, and one for each port that was tried. bash makes
/// the connections, because every broker host has it; without it, only the names are resolved. epmd
/// reports an Erlang VM's distribution port (request `n`); if that node is down, the default port
/// at least shows whether packets arrive. The script ends within five seconds.
const TEXT: &str = r#"LC_ALL=C; export LC_ALL
command -v getent > /dev/null || { echo 'getent is missing' >&2; exit 69; }
limit=; command -v bash > /dev/null && command -v timeout > /dev/null && limit='timeout 2'
knock() {
    said=$($limit bash -c ': < "/dev/tcp/$0/$1"' "$3" "$4" 2>&1)
    case "$? $said" in
    '0 '*) said=open ;;
    '124 '* | '143 '*) said=silent ;;
    *refused*) said=refused ;;
    *) said=rejected ;;
    esac
    echo "port $1 $2 $4 $said"
}
meet() {
    at=$3
    if found=$($limit getent hosts "$2"); then at=$2; echo "$found"; fi
    if [ -z "$limit" ]; then return; fi
    erlang=$(timeout 1 bash -c 'exec 3<> "/dev/tcp/$0/4369" && printf "\0\1n" >&3 && cat <&3' "$at" 2> /dev/null |
        tr -d '\0' | awk -v name="$1" '$(NF - 3) == name && $(NF - 1) == "port" { print $NF }')
    knock "$1@$2" epmd "$at" 4369 &
    knock "$1@$2" erlang "$at" "${erlang:-25672}" &
    knock "$1@$2" amqp "$at" "$4" &
    knock "$1@$2" api "$at" "$5" &
    wait
}
while [ $# -ge 5 ]; do
    meet "$1" "$2" "$3" "$4" "$5" &
    shift 5
done
wait
echo end"#;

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

pub(super) fn ask(of: &[Peer]) -> Argv {
    let mut argv = Argv::new("sh", ["-c", TEXT, "rmqtop"]);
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
    use crate::model::name::NodeName;
    use std::io::{Read, Write};
    use std::net::TcpListener;
    use std::process::Command;

    /// Runs the real script on this machine: one port is open, one refuses.
    #[test]
    fn each_port_is_tried() {
        let open = TcpListener::bind("127.0.0.1:0").unwrap();
        let closed = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = |listener: &TcpListener| listener.local_addr().unwrap().port();
        let peer = Peer {
            node: NodeName::parse("rabbit@localhost").unwrap(),
            address: "127.0.0.1".to_owned(),
            amqp: port(&open),
            api: port(&closed),
        };
        drop(closed);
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
