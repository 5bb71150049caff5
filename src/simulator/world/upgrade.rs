//! Migrations and upgrades in the simulated cluster. An upgraded broker reports its new version, and
//! behaves as before.

use super::{Kind, MemberSet, Progress, Reply, World, look};
use rmqtop_commands::{Change, Migration, ReleaseChange, ReleaseVerb, ServiceVerb};
use rmqtop_model::{Encoded, IntoTree, QueueName};
use serde_json::json;
use std::collections::BTreeSet;

impl World {
    pub(crate) fn version_on(&self, at: usize) -> &str {
        self.installed
            .get(&at)
            .map_or(self.release.version(), String::as_str)
    }

    pub(crate) fn node_release(&self, at: usize) -> Reply {
        let members: Vec<_> = self
            .seen_by(at)
            .iter()
            .filter_map(|it| Some(&self.host(it)?.node))
            .collect();
        let extensions = json!({ "erlang": if self.release.has_mirrors() { 25 } else { 27 }, "terms": [],
            "plugins": ["rabbitmq_management"], "unverified_links": [], "is_ldap_unverified": false });
        Reply::says(json!({ "version": self.version_on(at), "members": members, "is_relaxed": !self.release.has_mirrors(),
            "permitted": [], "small_frames": [], "extensions": extensions }).to_string())
    }

    pub(super) fn change_release(&mut self, on: usize, change: &ReleaseChange) -> Progress {
        let path = match change.verb {
            ReleaseVerb::Boot => {
                return self.begin(
                    on,
                    &Change::Service {
                        name: change.service.clone(),
                        verb: ServiceVerb::Start,
                    },
                );
            }
            ReleaseVerb::CopyData => change.copy(),
            ReleaseVerb::Install(_) => {
                self.installed.insert(on, change.to.to_string());
                change.marker()
            }
        };
        if let Some(host) = self.hosts.get_mut(on) {
            host.aside.push(path);
        }
        self.ends_with(Reply::done())
    }

    pub(crate) fn set_queue_kinds(&mut self, kind: Kind, is_meant: impl Fn(&QueueName) -> bool) {
        for queue in self.queues.iter_mut().filter(|it| is_meant(&it.name)) {
            let is_alone = kind == Kind::Classic && !self.release.has_mirrors();
            let replicas = if is_alone {
                MemberSet::only(queue.leader)
            } else {
                MemberSet::first(self.hosts.len())
            };
            (queue.kind, queue.replicas, queue.synced) = (kind, replicas, replicas);
        }
        look::judge(self.queues.iter_mut(), &self.policies, self.release);
        self.schedule_placement();
    }

    pub(crate) fn declarations(&self) -> Reply {
        let queues = self.queues.iter().map(|it| {
            json!({ "name": Encoded::of(it.name.0.raw().as_bytes()), "is_classic": it.kind == Kind::Classic,
                "arguments": "", "bindings": [] })
        });
        Reply::says(json!({ "queues": queues.collect::<Vec<_>>() }).to_string())
    }

    pub(super) fn migrate(&mut self, call: &Migration) -> Progress {
        if call.pause.is_some() {
            self.limits
                .insert(["vhost", "/", "max-connections"].map(str::to_owned), 0);
        }
        let names: BTreeSet<&QueueName> = call.queues.iter().map(|it| &it.name).into_set();
        let kind = if call.goal.is_quorum() {
            Kind::Quorum
        } else {
            Kind::Classic
        };
        self.set_queue_kinds(kind, |name| names.contains(name));
        let redeclared = call.queues.iter().filter(|_| call.redeclares);
        self.arguments
            .extend(redeclared.map(|it| (it.name.clone(), json!(it.arguments))));
        self.ends_with(Reply::says(
            names
                .into_iter()
                .map(|it| call.finished(it))
                .collect::<Vec<_>>()
                .join("\n"),
        ))
    }
}
