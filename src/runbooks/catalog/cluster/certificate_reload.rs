//! `certificate-reload`: brokers and HAProxy load renewed certificates without a restart. It needs no
//! management API, which may have the expired certificate too.

use crate::action::ServiceOrder;
use crate::catalog::haproxy::service;
use crate::conditions::judge::front;
use crate::prelude::*;
use rmqtop_model::{KeyMatch, Lapse, TlsListener};

pub(crate) static RELOAD: RunbookSpec = RunbookSpec {
    name: "certificate-reload",
    known_as: &["ssl:clear_pem_cache"],
    words: "load renewed certificates without a restart",
    details: "It covers the broker and HAProxy on each host, and proves the result with a handshake. \
        Open connections stay.",
    args: &[
        Arg {
            key: "nodes",
            place: Place::Words,
            value: "NODE",
            help: "by default every host with a TLS listener",
            ask: Some(|asking| Prompt::Marks(asking.nodes(), Marked::None)),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::None,
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::Certificates),
            Ask::Of(SourceKind::ConfigFiles),
            Ask::Of(SourceKind::ConfigCheck),
        ],
        tags: &[],
        ..on_hosts(&[Tool::Ctl, Tool::Service])
    },
    ..USUAL
};

const DEADLINE: Duration = Duration::from_secs(60);

pub(crate) fn plan(asked: Asked<'_>, nodes: &[NodeName]) -> Result<Draft, Refusal> {
    let Asked { action, model, now } = asked;
    let mut checks = Checks::new(action);
    let (mut files, mut handshakes, mut configs) = (Vec::new(), Vec::new(), Vec::new());
    let mut effects = vec![
        Effect::change("open connections stay; new ones get the certificate in the file").leading(),
    ];
    let mut steps = Vec::new();
    for host in hosts(asked, nodes)? {
        let on = &host.name;
        let listeners = match model.examined_listeners(on, now) {
            Ok(listeners) => listeners,
            // A host that is away must not keep the others from serving.
            Err(why) if nodes.is_empty() => {
                handshakes.push(unknown(format!("{on} is left out: {why}")));
                continue;
            }
            Err(why) => {
                return checks.refuse(
                    why,
                    aiming(model, format!("restore SSH to {on}, and try again")),
                );
            }
        };
        for program in [Program::Broker, Program::Haproxy] {
            let mut own = listeners.clone();
            own.retain(|it| it.program == program);
            let Some(step) = step(asked, host, program, &own) else {
                continue;
            };
            files.extend(own.iter().map(|it| file_fits(asked, on, it)));
            handshakes.extend(own.iter().map(|it| shakes_hands(on, it)));
            let holds = |question: &Question| question.evaluate(model, now).holds();
            let is_so = !step.already.is_empty() && step.already.iter().all(holds);
            if program == Program::Haproxy && !is_so {
                configs.push(front::accepts(model, on, Front::Haproxy, now));
                effects.extend(service::effects(
                    asked,
                    host,
                    Front::Haproxy,
                    ServiceOrder::Reload,
                ));
            }
            steps.push(step);
        }
    }
    checks.found(&CERTIFICATE_FITS, Judgement::gravest(files));
    checks.found(&SHAKES_HANDS, Judgement::gravest(handshakes));
    if !configs.is_empty() {
        checks.found(&CONFIG_FITS, Judgement::gravest(configs));
    }
    if steps.is_empty() {
        return checks.refuse(
            "no running broker or HAProxy there has a TLS listener that rmqtop can find in its files",
            format!(
                "on each broker's host, `rabbitmqctl eval 'ssl:clear_pem_cache().'`; then {}",
                model.aim.quoted(Rmqtop::Check)
            ),
        );
    }
    checks.plan(asked, effects, steps)
}

fn hosts<'a>(asked: Asked<'a>, nodes: &'a [NodeName]) -> Result<Vec<&'a HostEntry>, Refusal> {
    let named = nodes.iter().map(|node| Ok(asked.at(node)?.host));
    let named: Vec<&HostEntry> = named.collect::<Result<_, Refusal>>()?;
    let is_meant = |host: &&HostEntry| {
        let is_named = named.iter().any(|it| it.name == host.name);
        is_named || (nodes.is_empty() && asked.model.takes_commands(host))
    };
    Ok(asked
        .model
        .inventory
        .hosts
        .iter()
        .filter(is_meant)
        .collect())
}

fn step(
    asked: Asked<'_>,
    host: &HostEntry,
    program: Program,
    listeners: &[&TlsListener],
) -> Option<Step> {
    let on = &host.name;
    listeners.first()?;
    let (step, runs) = if program == Program::Broker {
        let node = host.node.as_ref()?;
        let title = format!("reload the certificates of {node}");
        let step = Step::new(format!("reload {node}"), title, on.clone(), DEADLINE);
        (
            step.ctl(node, CtlVerb::ClearPemCache),
            Question::runtime_up(node),
        )
    } else {
        let reload = service::step(asked, host, Front::Haproxy, ServiceOrder::Reload);
        let step = Step {
            id: format!("reload haproxy {on}"),
            ..reload
        };
        (step, Question::front_runs(on, Front::Haproxy))
    };
    let answering = listeners.iter().filter(|it| it.served.is_some());
    let ports: Vec<u16> = answering.map(|it| it.port).collect();
    let is_provable =
        ports.len() == listeners.len() && listeners.iter().all(|it| it.held.is_some());
    let is_renewed = listeners.iter().any(|it| it.is_renewed(asked.now));
    let proof = (!ports.is_empty()).then(|| Question::certificate_served(on, program, ports));
    // A handshake does not show the chain, so a broker that is not renewed still reads its files.
    Some(match proof {
        Some(proof) if is_provable && (is_renewed || program == Program::Haproxy) => {
            step.proved_by([proof])
        }
        proof => step.done_when([proof.unwrap_or(runs)]),
    })
}

fn file_fits(asked: Asked<'_>, on: &HostName, listener: &TlsListener) -> Judgement {
    let (Some(file), port) = (&listener.file, listener.port) else {
        return warning(format!(
            "the file for port {} of {on} is not known",
            listener.port
        ));
    };
    let then = |step: String| {
        advice!(
            "{step}, then {}",
            Suggestion::from(asked.action).run(&asked.model.aim)
        )
    };
    let renew = || {
        then(format!(
            "put a valid certificate and its key in place of {file} on {on}"
        ))
    };
    let lapse = listener
        .held
        .as_ref()
        .map(|it| it.valid.lapse(asked.now.wall));
    match (lapse, listener.key) {
        (Some(Some(Lapse::Expired(_))), _) => {
            no(format!("{file} on {on} has expired")).instead(renew())
        }
        (Some(Some(Lapse::Early(_))), _) => {
            no(format!("{file} on {on} is not valid yet")).instead(renew())
        }
        (_, Some(KeyMatch::Unreadable)) => no(format!(
            "{file} on {on} or its key is missing, or the program may not read it"
        ))
        .instead(then(format!(
            "let the program's account read {file} and its key on {on}"
        ))),
        (None, Some(_)) => no(format!("{file} on {on} holds no certificate")).instead(renew()),
        (_, Some(KeyMatch::Differs)) => no(format!("the key on {on} does not match {file}"))
            .instead(then(format!(
                "install the key that belongs to {file} on {on}"
            ))),
        (_, Some(KeyMatch::Matches)) => {
            yes(format!("{file} on {on} is valid, and matches its key"))
        }
        (_, None) => warning(format!(
            "{file} on {on}, for port {port}, could not be compared with its key"
        )),
    }
}

fn shakes_hands(on: &HostName, listener: &TlsListener) -> Judgement {
    let port = listener.port;
    if listener.served.is_some() {
        yes(format!("port {port} of {on} shows its certificate"))
    } else {
        no(format!(
            "port {port} of {on} presents no certificate to `openssl s_client` on that host, so the reload cannot be verified there"
        ))
    }
}
