//! Tells the ways apart in which HAProxy's check of a running member fails, and gives each its repair. A closed
//! network path gets its step in `next`.

use super::Sight;
use super::cause::{code, is_refused};
use crate::causes::cause::NextStep;
use crate::remedies::next::order;
use rmqtop_model::haproxy::server_mapping::port_of;
use rmqtop_model::text::words::and;
use rmqtop_model::{Front, IntoTree, Model, NodeView, ServerStatus};
use rmqtop_runbooks::advice;
use std::collections::BTreeSet;

/// The answer to an HTTP check. HAProxy reports the reason phrase, or a sentence with the status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HttpAnswer {
    RefusedLogin,
    NoSuchPath,
    Unhealthy,
}

pub(super) fn http_answer(sight: &Sight<'_>) -> Option<HttpAnswer> {
    let text = sight.server.check_text.as_ref();
    let text = text.filter(|_| code(sight) == Some("L7STS"))?;
    let text = text.as_str().to_lowercase();
    let says = |words: &[&str]| words.iter().any(|it| text.contains(it));
    if says(&["unauthorized", "forbidden", "401", "403"]) {
        Some(HttpAnswer::RefusedLogin)
    } else if says(&["not found", "not allowed", "404", "405"]) {
        Some(HttpAnswer::NoSuchPath)
    } else {
        says(&["unavailable", "503"]).then_some(HttpAnswer::Unhealthy)
    }
}

/// The step for the first of the failing checks.
pub(super) fn step(model: &Model, node: &NodeView<'_>, down: &[Sight<'_>]) -> Option<NextStep> {
    let first = down.first()?;
    let alike = down.iter().filter(|it| code(it) == code(first));
    let hosts: BTreeSet<_> = alike.map(|it| it.on).into_set();
    let file = format!("haproxy.cfg on {}", and(&hosts));
    let host = model.inventory.host(first.on)?;
    let reload = order(model, host, Front::Haproxy, "reload");
    let others = if hosts.len() > 1 {
        ", and the same for each other host"
    } else {
        ""
    };
    let edit = |what: String| Some(NextStep::Manual(advice!("{what}; then {}{others}", reload)));
    let name = &node.name;
    if first.server.status == ServerStatus::DownByAgent {
        let step = format!("see why the agent of its `agent-check` in {file} reports it as down");
        return Some(step.into());
    }
    if let Some(tracked) = &first.server.tracks {
        return Some(format!("repair the check of {tracked} in {file}").into());
    }
    let checked = model.check_port(first.on, first.backend, first.server);
    match (http_answer(first), code(first)?, checked) {
        (Some(HttpAnswer::RefusedLogin), ..) => edit(format!(
            "in {file}, give the `Authorization` header of the check a login that the management \
             API accepts (`printf %s USER:PASSWORD | base64`)"
        )),
        (Some(HttpAnswer::NoSuchPath), ..) => edit(format!(
            "in {file}, let `option httpchk` or `http-check send` GET a path that this release has, \
             such as /api/health/checks/virtual-hosts"
        )),
        (Some(HttpAnswer::Unhealthy), ..) => Some(NextStep::Manual(advice!(
            "ask {name} for the path of that check in {file} with `curl`: the answer names what to \
             repair"
        ))),
        (None, code, _) if code.starts_with("L7") => edit(format!(
            "in {file}, make the check fit the port that it asks, or remove it and keep a plain `check`"
        )),
        (None, code, _) if code.starts_with("L6") => edit(format!(
            "in {file}, make `ssl`, `check-ssl`, `verify` and `ca-file` on its `server` line fit \
             the listener and the certificate of {name}"
        )),
        (None, "SOCKERR", _) => edit(format!(
            "in {file}, make the check fit AMQP: the broker resets an `option httpchk`; if HAProxy logs a lack of \
             sockets, raise `maxconn` under `global`"
        )),
        (None, "L4CON" | "L4TOUT", Some(port)) => edit(format!(
            "let port {port} of {name} answer (enable its plugin, and open it in the firewall), or \
             correct `port {port}` in {file}"
        )),
        (None, ..) if is_refused(first) => {
            let (ports, used) = model.amqp_ports(name).zip(port_of(first.server))?;
            let is_wrong = !ports.contains(&used);
            let what = format!(
                "in {file}, give its `server` line the port {}",
                ports.first()?
            );
            edit(what).filter(|_| is_wrong)
        }
        (None, ..) => None,
    }
}
