//! Asks a host how it sees the other nodes' hosts: which addresses their names resolve to, and
//! whether it can reach the ports that members need. A node can join another only if each can reach
//! the other.

use crate::source::{AskOne, HostAccess};
use rmqtop_commands::{Peer, Read};
use rmqtop_connections::Output;
use rmqtop_model::{
    FailureKind, NameReport, Ordered, Payload, PortTried, Shown, SourceFailure, SourceId,
    SourceKind,
};

/// How one host resolves and reaches the others.
#[derive(Debug)]
pub(crate) struct NamesOnHost {
    pub(crate) reach: HostAccess,
    /// The other nodes of the inventory.
    pub(crate) others: Vec<Peer>,
}

impl AskOne for NamesOnHost {
    fn source(&self) -> SourceId {
        self.reach.source(SourceKind::Names)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let of = self.others.clone();
        let read = Read::Peers { of };
        let output = self.reach.read(SourceKind::Names, &read).await?;
        parse(&output).map(Payload::Names)
    }
}

/// Parses the output of `Read::Peers`, which must be complete.
fn parse(output: &Output) -> Result<NameReport, SourceFailure> {
    if output.code != Some(0) || !output.stdout.ends_with("end\n") {
        let words = output.stderr.lines().next().unwrap_or("no reason given");
        let text = format!("getent hosts: {words}");
        return Err(SourceFailure::new(FailureKind::Server, text));
    }
    Ok(report(&output.stdout))
}

/// Parses the `getent hosts` lines and the port probe lines. A name that does not resolve has no
/// line.
pub(crate) fn report(text: &str) -> NameReport {
    let mut report = NameReport::default();
    for line in text.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        if let ["port", of, door, port, met] = words.as_slice() {
            report.ports.extend(tried(of, door, port, met));
        } else if let [address, names @ ..] = words.as_slice()
            && let Ok(address) = address.parse()
        {
            let names = names.iter().map(|name| (Shown::new(name), address));
            report.found.extend(names);
        }
    }
    // The lines arrive in the order in which the probes finished.
    report
        .ports
        .order_by(|a, b| (a.of.raw(), a.door).cmp(&(b.of.raw(), b.door)));
    report.found.order_by(|a, b| a.0.raw().cmp(b.0.raw()));
    report
}

fn tried(of: &str, door: &str, port: &str, met: &str) -> Option<PortTried> {
    Some(PortTried {
        of: Shown::new(of),
        door: door.parse().ok()?,
        port: port.parse().ok()?,
        met: met.parse().ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::parse;
    use rmqtop_connections::Output;
    use rmqtop_model::{Met, PortKind};

    fn output(code: i32, stdout: &str) -> Output {
        Output {
            code: Some(code),
            stdout: stdout.to_owned(),
            stderr: String::new(),
        }
    }

    #[test]
    fn parses_resolved_names_and_port_probes() {
        let text = "port rabbit-node1 erlang 25672 silent\n\
                    ::1             rabbit-node2 localhost\n\
                    192.168.0.12    rabbit-node1\n\
                    port rabbit-node1 epmd 4369 open\nend\n";
        let report = parse(&output(0, text)).unwrap();
        let found: Vec<String> = report
            .found
            .iter()
            .map(|(name, address)| format!("{name} {address}"))
            .collect();
        assert_eq!(
            found,
            [
                "localhost ::1",
                "rabbit-node1 192.168.0.12",
                "rabbit-node2 ::1"
            ]
        );
        let ports = report.ports.iter().map(|it| (it.door, it.port, it.met));
        let ports: Vec<_> = ports.collect();
        assert_eq!(
            ports,
            [
                (PortKind::Epmd, 4369, Met::Open),
                (PortKind::Erlang, 25672, Met::Silent)
            ]
        );
        assert!(parse(&output(69, "")).is_err());
        assert!(parse(&output(0, "192.168.0.12 rabbit-node1\n")).is_err());
    }
}
