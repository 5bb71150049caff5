//! Owns the console's lint results. Files are read and checked only while the details of their
//! subject are open.

use crate::dialogs::Modal;
use crate::state::App;
use rmqtop_diagnosis::lint::cluster::ASKS;
use rmqtop_diagnosis::lint::haproxy;
use rmqtop_diagnosis::{Defect, Linted};
use rmqtop_model::{ConfigKind, HostName, IntoTree, Moment, Reading, Shown, SourceKind, Subject};
use std::collections::BTreeMap;
use std::time::Duration;

/// The lint results for all hosts, and the timestamps of the answers they are based on.
#[derive(Debug, Clone, Default)]
pub(crate) struct Lints {
    basis: Vec<Option<Moment>>,
    linted: Linted,
    /// By load balancer: see `haproxy::detection`.
    detection: BTreeMap<HostName, BTreeMap<(String, String), Duration>>,
}

impl App {
    /// The sources to poll for the details on screen.
    pub(crate) fn asked_for_lints(&self) -> &'static [SourceKind] {
        let is_open = self.modals.iter().any(|modal| {
            matches!(
                modal,
                Modal::Detail(
                    Subject::Host(_)
                        | Subject::Balancer(_)
                        | Subject::Proxy { .. }
                        | Subject::Vip(_),
                    ..
                )
            )
        });
        if is_open { &ASKS } else { &[] }
    }

    /// Lints the files again if a new answer has arrived.
    pub(crate) fn lint_again(&mut self, now: Moment) {
        let mut asked = self
            .pane()
            .lists()
            .flat_map(|list| list.asks(self))
            .chain(self.asked_for_lints());
        if !asked.any(|kind| *kind == SourceKind::ConfigFiles) {
            return;
        }
        let model = &self.model;
        let hosts = model.inventory.hosts.iter().map(|host| &host.name);
        let basis = hosts.flat_map(|host| {
            [
                model.config_files.get(host).and_then(Reading::seen_at),
                model.settings.get(host).and_then(Reading::seen_at),
                model.machines.get(host).and_then(Reading::seen_at),
            ]
        });
        let basis: Vec<Option<Moment>> = basis.collect();
        if basis != self.lints.basis {
            let linted = Linted::of_hosts(model, now);
            let detection = model.config_files.iter().filter_map(|(host, files)| {
                let text = files.last()?.get(&ConfigKind::Haproxy)?.text()?;
                Some((host.clone(), haproxy::detection(&text)))
            });
            self.lints = Lints {
                basis,
                linted,
                detection: detection.into_map(),
            };
        }
    }

    /// How long a server may refuse clients before this HAProxy notices, according to its file.
    pub fn detection(&self, on: &HostName, backend: &Shown, server: &Shown) -> Option<Duration> {
        let key = (backend.raw().to_owned(), server.raw().to_owned());
        self.lints.detection.get(on)?.get(&key).copied()
    }

    /// The defects in a host's files and settings, or in those that decide which host holds a VIP.
    pub fn lints_about(&self, thing: &Subject) -> Vec<&Defect> {
        let linted = &self.lints.linted;
        let host = if let Subject::Host(host) | Subject::Balancer(host) = thing {
            Some(host.as_str())
        } else {
            None
        };
        let concerns = |defect: &&Defect| match host {
            Some(host) => defect.place() == host,
            None => linted.decides_the_holder(defect),
        };
        linted.defects.iter().filter(concerns).collect()
    }
}
