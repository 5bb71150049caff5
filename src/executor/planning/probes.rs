//! Owns the checks of a plan that must be tried out on the hosts, because no observation shows the
//! answer: whether `sudo` allows its commands, and whether HAProxy's sockets accept commands.
//! Changes nothing.

use crate::engine::Engine;
use futures_util::future::join_all;
use rmqtop_commands::{AdminChannel, Change, Read, SetServer, ShutSessions};
use rmqtop_connections::{Answered, Output, link};
use rmqtop_model::{Failing, HostName, IntoTree, Shown};
use rmqtop_runbooks::conditions::checks::{CLIENTS_ARRIVE, PROGRAMS, RIGHTS, SOCKETS};
use rmqtop_runbooks::conditions::rights::programs_of;
use rmqtop_runbooks::{Action, Advice, Check, Plan, Refusal, Runbook, Verdict, advice};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::timeout;

/// How long a socket may take to answer, including the connection to its host.
const SOCKET_LIMIT: Duration = link::SLOW_HOST;
/// How long a client may wait for an answer.
const CLIENT_LIMIT: Duration = Duration::from_secs(2);

/// The results, as text.
#[derive(Debug, Default)]
struct Probed {
    allowed: Vec<String>,
    refused: Vec<String>,
}

impl Probed {
    /// Adds the check to `plan`, if anything was probed.
    ///
    /// # Errors
    ///
    /// Returns a refusal if anything was refused.
    fn note(
        self,
        plan: &mut Plan,
        check: &Check,
        instead: impl Into<Advice>,
    ) -> Result<(), Refusal> {
        if self.allowed.is_empty() && self.refused.is_empty() {
            return Ok(());
        }
        let verdict = if self.refused.is_empty() {
            Verdict::Passed
        } else {
            Verdict::Failed
        };
        let evidence = self.refused.iter().chain(&self.allowed).cloned().collect();
        plan.preflight.push(check.came_to(verdict, evidence));
        match self.refused.into_iter().next() {
            None => Ok(()),
            Some(reason) => Err(Refusal {
                action: plan.action.to_string(),
                reason,
                preflight: plan.preflight.clone(),
                may_pass: false,
                instead: Some(instead.into()),
            }),
        }
    }
}

impl Engine {
    /// Refuses a plan if a host lacks a program that it runs. A host that does not answer refuses nothing:
    /// other checks report that.
    pub(crate) async fn check_programs(&self, plan: &mut Plan) -> Result<(), Refusal> {
        let asked = self.links.iter().map(|(name, link)| {
            let of = self
                .cluster
                .inventory
                .host(name)
                .map(|host| programs_of(plan, host));
            async move {
                let read = Read::Programs {
                    of: of.filter(|it| !it.is_empty())?.into_iter().collect(),
                };
                let output = link.read(&read, SOCKET_LIMIT).await.ok()?;
                let absent: Vec<&str> = output
                    .stdout
                    .lines()
                    .filter_map(|it| it.strip_prefix("absent "))
                    .collect();
                (!absent.is_empty()).then(|| {
                    format!(
                        "{name} has no {} on its PATH",
                        Shown::new(&absent.join(" or "))
                    )
                })
            }
        });
        let refused = join_all(asked).await.into_iter().flatten().collect();
        let instead = "if RabbitMQ is installed outside a package, run `rmqtop init` again, which writes \
                       `install` for the host";
        Probed {
            refused,
            ..Probed::default()
        }
        .note(plan, &PROGRAMS, instead)
    }

    /// Adds the check that every host would let us run the plan's commands, if `sudo` is used.
    ///
    /// # Errors
    ///
    /// Returns a refusal if a host would not.
    pub(crate) async fn check_rights(&self, plan: &mut Plan) -> Result<(), Refusal> {
        // For requests alone, `check_lock` decides.
        if !plan.action.requirements().runs_commands() {
            return Ok(());
        }
        let mut probed = Probed::default();
        for step in &plan.steps {
            let (Some(change), Some(link)) = (&step.change, self.links.get(&step.host)) else {
                continue;
            };
            if !self.cluster.sudo.contains(&step.host) {
                continue;
            }
            let command = link.line(change).brief();
            match (link.refusal(change).await, change) {
                (Some(words), _) => probed
                    .refused
                    .push(format!("{} refuses {words}", step.host)),
                // This machine sends the request; only the lock needs root on the host.
                (None, change) if !change.is_command() => {
                    let words = format!("{} lets rmqtop take its lock", step.host);
                    probed.allowed.push(words);
                }
                (None, _) => probed
                    .allowed
                    .push(format!("{} allows `{command}`", step.host)),
            }
        }
        let instead = "allow it there without a password (NOPASSWD in sudoers), together with `sh` \
                       and `systemd-run`; or log in as root";
        probed.note(plan, &RIGHTS, instead)
    }

    /// Connects to the VIP of a drill, because a drill can only measure a VIP that this machine
    /// reaches.
    ///
    /// # Errors
    ///
    /// Returns a refusal if the VIP does not answer, or is reached through SSH.
    pub(crate) async fn check_clients(&self, plan: &mut Plan) -> Result<(), Refusal> {
        let Some(at) = plan.drill.as_ref().map(|drill| drill.at) else {
            return Ok(());
        };
        let mut probed = Probed::default();
        // Whatever answers at that address from here may be another machine, and a way through SSH
        // leads through a host that the drill disturbs.
        if self.cluster.has_vips_via_ssh() {
            probed.refused.push(format!(
                "{at} is reached only through SSH (`via_ssh`), so what clients notice cannot be \
                 measured from here"
            ));
            let instead = advice!(
                "run it without `via_ssh` on a machine that reaches the VIP as clients do; `{}` \
                 works from here",
                Runbook::VipMove.command()
            );
            return probed.note(plan, &CLIENTS_ARRIVE, instead);
        }
        let knock = |answered| timeout(CLIENT_LIMIT, self.knock.knock(at, answered));
        if knock(Answered::ByBroker).await == Ok(true) {
            probed.allowed.push(format!("a broker answers at {at}"));
        } else if plan.action
            == (Action::VipDrill {
                mode: Failing::Hang,
            })
        {
            let why = format!(
                "no broker answers plain AMQP at {at}, so a hanging HAProxy would seem to work"
            );
            probed.refused.push(why);
        } else if knock(Answered::ByAnybody).await == Ok(true) {
            probed.allowed.push(format!(
                "{at} accepts connections, but no broker answers plain AMQP: it may use TLS"
            ));
        } else {
            probed
                .refused
                .push(format!("nothing accepts connections at {at}"));
        }
        let instead = "correct `amqp_port` in your configuration, or run it on a machine that reaches \
                       the VIP as clients do";
        probed.note(plan, &CLIENTS_ARRIVE, instead)
    }

    /// Tests the socket of every `HAProxy` to which the plan sends a command: a socket that serves
    /// statistics may still refuse commands.
    pub(crate) async fn try_sockets(&self, plan: &Plan) -> Sockets {
        let used = plan.steps.iter().filter_map(|step| match &step.change {
            Some(
                Change::Haproxy(SetServer {
                    via: AdminChannel::Socket(socket),
                    ..
                })
                | Change::ShutSessions(ShutSessions {
                    via: AdminChannel::Socket(socket),
                    ..
                }),
            ) => Some((step.host.clone(), socket.clone())),
            _ => None,
        });
        let used: BTreeSet<(HostName, _)> = used.into_set();
        let mut sockets = Sockets::default();
        for (host, socket) in used {
            let Some(link) = self.links.get(&host) else {
                continue;
            };
            let read = Read::HaproxyLevel {
                socket: socket.as_str().to_owned(),
            };
            let answer = match link.read(&read, SOCKET_LIMIT).await {
                Ok(output) => takes_commands(&output),
                Err(error) => Err(error.to_string()),
            };
            match answer {
                Ok(words) => sockets.good.push(format!("{socket} on {host} {words}")),
                Err(why) => {
                    sockets.faults.insert(host, why);
                }
            }
        }
        sockets
    }
}

/// The results for the sockets of `HAProxy`.
#[derive(Debug, Default)]
pub(crate) struct Sockets {
    /// Descriptions of the sockets that accept commands.
    good: Vec<String>,
    /// Why the other sockets reject commands, by host.
    pub(crate) faults: BTreeMap<HostName, String>,
}

impl Sockets {
    /// Adds the check to `plan`, if anything was probed. Only a warning: a load balancer that gets
    /// no command relies on its own health checks, and it must still be possible to forget a dead
    /// member.
    pub(crate) fn note(self, plan: &mut Plan) {
        if self.good.is_empty() && self.faults.is_empty() {
            return;
        }
        let verdict = if self.faults.is_empty() {
            Verdict::Passed
        } else {
            Verdict::Warning
        };
        let bad = self.faults.iter().map(|(host, why)| {
            format!(
                "HAProxy on {host} accepts no commands ({why}): it keeps sending clients to a \
                stopped member until its own checks notice; to change that, set `level admin` for \
                its socket in haproxy.cfg and install socat on the host"
            )
        });
        let evidence = bad.chain(self.good.iter().cloned()).collect();
        plan.preflight.push(SOCKETS.came_to(verdict, evidence));
    }
}

/// Parses the answer to `show cli level` (`HAProxy` management guide, 9.3).
fn takes_commands(output: &Output) -> Result<String, String> {
    let line = |text: &str| text.lines().next().unwrap_or_default().trim().to_owned();
    let said = line(&output.stdout);
    match (output.code, said.as_str()) {
        (Some(0), "admin") => Ok("accepts commands (level admin)".to_owned()),
        (Some(0), "operator" | "user") => Err(format!("its level is {said}, not admin")),
        (Some(0), "") => Err("it does not answer".to_owned()),
        // Releases before 1.9 do not have this command.
        (Some(0), _) => Ok("answers, but does not report its level".to_owned()),
        (_, _) => Err(line(&output.stderr)),
    }
}

#[cfg(test)]
mod tests {
    use super::{Sockets, takes_commands};
    use rmqtop_connections::Output;
    use rmqtop_model::HostName;
    use rmqtop_runbooks::{Action, Plan, Verdict};
    use rstest::rstest;

    #[rstest]
    #[case(0, "admin\n\n", "", true)]
    #[case(0, "operator\n\n", "", false)]
    #[case(0, "user\n", "", false)]
    #[case(0, "Unknown command: 'show cli level'\n", "", true)]
    #[case(0, "", "", false)]
    #[case(1, "", "socat: E connect: Permission denied\n", false)]
    fn socket_needs_admin_level_to_accept_commands(
        #[case] code: i32,
        #[case] stdout: &str,
        #[case] stderr: &str,
        #[case] takes: bool,
    ) {
        let output = Output {
            code: Some(code),
            stdout: stdout.to_owned(),
            stderr: stderr.to_owned(),
        };
        assert_eq!(takes_commands(&output).is_ok(), takes);
    }

    /// A socket with another level is reported, but does not block the plan.
    #[test]
    fn a_socket_that_accepts_no_commands_is_a_warning() {
        let mut plan = plan();
        Sockets::default().note(&mut plan);
        assert!(plan.preflight.is_empty());
        let host = HostName::parse("lb1").unwrap();
        let sockets = Sockets {
            good: vec!["/run/x.sock on lb2 accepts commands (level admin)".to_owned()],
            faults: [(host, "its level is user, not admin".to_owned())].into(),
        };
        sockets.note(&mut plan);
        let check = &plan.preflight[0];
        assert_eq!(
            (check.id.as_str(), check.verdict),
            ("P21", Verdict::Warning)
        );
        assert!(check.evidence[0].contains("lb1"), "{check:?}");
        assert!(check.evidence[0].contains("keeps sending clients"));
        assert_eq!(check.evidence.len(), 2);
    }

    fn plan() -> Plan {
        Plan {
            action: Action::Rebalance,
            cluster: "prod".to_owned(),
            fingerprint: String::new(),
            basis: Vec::new(),
            preflight: Vec::new(),
            effects: Vec::new(),
            assessed: None,
            steps: Vec::new(),
            stop: None,
            definitions: Vec::new(),
            drill: None,
            undo: None,
            closing: Vec::new(),
        }
    }
}
