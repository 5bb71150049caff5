//! Owns the details of a node: its state and figures, what uses its memory, where it listens, and how
//! the nodes see each other.

use super::Page;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::words;
use ratatui::text::Span;
use rmqtop_diagnosis::Finding;
use rmqtop_diagnosis::Trait;
use rmqtop_model::text::format;
use rmqtop_model::{
    CanaryPath, HostName, NodeName, NodeState, NodeView, ServerRow, Shown, Subject,
};

/// How many memory consumers are listed.
const LARGEST: usize = 8;

impl Page<'_> {
    fn flags(&mut self) {
        let Some(report) = self.scene.app.model.metadata_store.last() else {
            return;
        };
        self.heading("Feature flags of the cluster");
        if report.disabled.is_empty() {
            self.say(Role::Dim, "all are enabled");
        }
        for flag in &report.disabled {
            self.say(Role::Text, &format!("{flag} is not enabled"));
        }
    }

    pub(super) fn node(&mut self, name: &NodeName) {
        let model = &self.scene.app.model;
        let view = model.node(name, self.scene.at);
        self.heading("State");
        let mark = self.scene.mark(&self.scene.node_mark(&view));
        self.fact("state", mark);
        for why in &view.evidence {
            self.say(Role::Text, why);
        }
        let since = self.scene.app.changes.state_since(name);
        if let Some(since) = since {
            let age = format::age(self.scene.at.since(since));
            self.figure("since", Some(format!("{age} ago")));
        }
        self.findings_about(self.concerns_node(&view));
        if self.columns >= 150 {
            self.spread();
        }
        self.heading("Facts");
        self.figure("version", view.version.map(ToString::to_string));
        self.figure("type", view.node_type.map(|kind| kind.to_string()));
        let draining = view
            .draining
            .map(|yes| if yes { "yes" } else { "no" }.to_owned());
        self.figure("in maintenance", draining);
        let stats = view.stats;
        let bytes = |value: Option<u64>| value.map(format::bytes);
        self.figure("memory used", bytes(stats.and_then(|s| s.memory_used)));
        self.figure("memory limit", bytes(stats.and_then(|s| s.memory_limit)));
        self.figure("disk free", bytes(stats.and_then(|s| s.disk_free)));
        self.figure("disk limit", bytes(stats.and_then(|s| s.disk_free_limit)));
        let count = |value: Option<u64>| value.map(format::count);
        self.figure("descriptors", count(stats.and_then(|s| s.fd_used)));
        self.figure("descriptor limit", count(stats.and_then(|s| s.fd_total)));
        self.figure("processes", count(stats.and_then(|s| s.proc_used)));
        self.figure("run queue", count(stats.and_then(|s| s.run_queue)));
        let uptime = stats
            .and_then(|s| s.uptime_ms)
            .map(|ms| format::age(std::time::Duration::from_millis(ms)));
        self.figure("uptime", uptime);
        let on = view.host.map(|host| CanaryPath::Broker(host.name.clone()));
        self.canary(on.map(|way| ("with the broker itself", way)).as_slice());
        if view.state == NodeState::Running {
            self.listeners(name);
            self.inside(name);
            self.flags();
        }
        self.views_of_each_other();
        self.servers_before(name);
        let host = view.host.map(|host| host.name.clone());
        self.without(&Subject::Node(name.clone()));
        if let Some(host) = host {
            self.sources(&host);
        }
    }

    /// Writes a line for each of the worst findings about a node.
    pub(crate) fn headlines_of_node(&mut self, view: &NodeView<'_>) {
        let concerns = self.concerns_node(view);
        let findings = self.scene.app.findings.iter();
        for finding in findings.filter(|finding| concerns(finding)).take(2) {
            let mark = self.scene.mark(&words::finding(finding));
            self.line([vec![Span::raw("  ")], mark].concat());
        }
    }

    /// Whether a finding is about a node, or about its host.
    fn concerns_node(&self, view: &NodeView<'_>) -> impl Fn(&Finding) -> bool + use<> {
        let (own, host) = (view.subject(), view.host.map(|host| host.name.clone()));
        // A partition is a finding about the whole cluster.
        let is_partitioned = self
            .scene
            .app
            .model
            .partitioned(self.scene.at)
            .contains(&view.name);
        move |it: &Finding| {
            it.subject == own
                || (is_partitioned && it.rule.has(Trait::Partition))
                || matches!(&it.subject, Subject::Host(other) if Some(other) == host.as_ref())
        }
    }

    /// Lists the HAProxy servers that point to a member.
    pub(crate) fn servers_before(&mut self, name: &NodeName) {
        self.heading("Behind these servers");
        let model = &self.scene.app.model;
        let servers: Vec<(HostName, ServerRow)> = model
            .inventory
            .balancers()
            .flat_map(|(host, _)| {
                let known = model.known_servers(&host.name).into_iter();
                known.map(|known| (host.name.clone(), known.server.clone()))
            })
            .filter(|(on, server)| {
                let behind = model.member_behind(on, server);
                behind.is_some_and(|(n, _)| n == name)
            })
            .collect();
        if servers.is_empty() {
            self.say(Role::Dim, "none known");
        }
        for (host, server) in &servers {
            self.server_line(host, server);
        }
    }

    pub(crate) fn listeners(&mut self, name: &NodeName) {
        let listeners = self.scene.app.model.listeners.get(name).cloned();
        let Some(listeners) = listeners.filter(|it| !it.is_empty()) else {
            return;
        };
        self.heading("Listens on");
        for listener in listeners {
            self.figure(listener.protocol.as_str(), Some(listener.port.to_string()));
        }
    }

    /// The node's memory breakdown and plugins.
    fn inside(&mut self, name: &NodeName) {
        let model = &self.scene.app.model;
        let reading = model.inside.of(&Subject::Node(name.clone()));
        let failure = reading.and_then(|reading| reading.failure());
        let failure = failure.map(ToString::to_string);
        let Some(report) = reading.and_then(|reading| reading.last()).cloned() else {
            if let Some(failure) = failure {
                self.heading("Memory by use");
                self.say(Role::Unknown, &failure);
            }
            return;
        };
        self.heading("Memory by use");
        if report.memory.is_empty() {
            self.say(Role::Unknown, "the node could not count it in time");
        }
        for (part, bytes) in report.memory.iter().take(LARGEST) {
            let part = part.as_str().replace('_', " ");
            self.figure(&part, Some(format::bytes(*bytes)));
        }
        let rest = report.memory.iter().skip(LARGEST).map(|(_, bytes)| bytes);
        let rest: u64 = rest.sum();
        if rest > 0 {
            self.figure("all others", Some(format::bytes(rest)));
        }
        if !report.plugins.is_empty() {
            self.heading("Plugins");
            let plugins: Vec<&str> = report.plugins.iter().map(Shown::as_str).collect();
            self.say(Role::Text, &plugins.join(", "));
        }
    }

    /// A row for each node that answers: which nodes it sees running.
    pub(crate) fn views_of_each_other(&mut self) {
        let (model, at) = (&self.scene.app.model, self.scene.at);
        let members = model.members();
        let views = model.views(at).map(|(host, report)| {
            let seen = members.iter().flat_map(|member| {
                let (glyph, role) = match report.node(member).and_then(|row| row.running) {
                    Some(true) => (Glyph::Well, Role::Ok),
                    Some(false) => (Glyph::Broken, Role::Crit),
                    None => (Glyph::Unknown, Role::Unknown),
                };
                let name = format!(" {}  ", member.host_part());
                [
                    self.scene.sign(role, glyph),
                    self.scene.span_raw(Role::Dim, name),
                ]
            });
            (host.to_string(), seen.collect::<Vec<Span<'static>>>())
        });
        let views: Vec<_> = views.collect();
        if views.len() < 2 {
            return;
        }
        self.heading("Which nodes each member sees running");
        for (host, seen) in views {
            let by = self.scene.span_raw(Role::Text, format!("  {host}: "));
            self.line(std::iter::once(by).chain(seen).collect());
        }
    }
}
