//! Owns what a host reports about its broker: the questions that the table of states asks, and a
//! description in words.

use crate::hosts::services::{ServiceLife, UnitState};
use crate::text::Shown;
use std::time::Duration;

/// How long the broker of a new container counts as starting while nothing listens on its AMQP port.
/// After that its app is stopped.
const CONTAINER_BOOT: Duration = Duration::from_secs(60);

/// What a host reports about its broker.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BrokerService {
    /// systemd's state of the service.
    pub unit: Option<UnitState>,
    /// Details of the service.
    pub life: Option<ServiceLife>,
    /// Whether an Erlang VM with the node's name is registered in epmd.
    pub runtime: Option<bool>,
    /// Whether something listens on its AMQP port.
    pub listens: Option<bool>,
    /// How often systemd restarted it.
    pub restarts: u32,
    /// Two restarts were observed, the last one just now.
    pub in_loop: bool,
    /// How long it has been in its state.
    pub since: Option<Duration>,
    /// What its log says about its latest start.
    pub log: Vec<Shown>,
    /// Whether it runs in a container.
    pub is_container: bool,
}

impl BrokerService {
    /// Whether it was restarted twice while rmqtop was watching, and may crash again at any moment.
    pub fn is_in_loop(&self) -> bool {
        self.in_loop
    }

    /// The operator's term for it.
    pub fn noun(&self) -> &'static str {
        if self.is_container {
            "container"
        } else {
            "service"
        }
    }

    /// Whether it ended and is being restarted.
    pub fn restarts(&self) -> bool {
        let life = self.life.as_ref();
        let waits = life.is_some_and(|life| life.sub_state.raw().starts_with("auto-restart"));
        let ended_badly = life.is_some_and(|life| {
            !matches!(life.result.raw(), "" | "success") && life.exit.is_some()
        });
        waits || (self.boots() && (self.restarts > 0 || ended_badly))
    }

    /// Whether it is starting.
    pub fn boots(&self) -> bool {
        // The broker notifies systemd when it is ready. A container engine only knows that the process
        // runs.
        let is_young = self.since.is_some_and(|since| since <= CONTAINER_BOOT);
        let may_boot = self.is_container && is_young && self.takes_nobody();
        self.unit == Some(UnitState::Activating)
            || (may_boot && self.unit.as_ref().is_some_and(UnitState::is_up))
    }

    /// Whether its Erlang VM is running.
    pub fn has_runtime(&self) -> bool {
        match self.runtime {
            Some(known) => known,
            None => self.unit.as_ref().is_some_and(UnitState::is_up),
        }
    }

    /// Whether it has no Erlang VM. epmd alone is not enough, because it may have forgotten a
    /// running one.
    pub fn lacks_runtime(&self) -> bool {
        let unit = self.unit.as_ref().filter(|unit| unit.is_known());
        // Without a unit of that name only the port decides: it may run under another name, or in a
        // container.
        let works = self.listens == Some(true) && unit.is_none_or(UnitState::is_up);
        let known = self.runtime.is_some() || unit.is_some();
        known && !self.has_runtime() && !works
    }

    /// Whether systemd reports that it ended, no Erlang VM is registered, and nothing listens. A
    /// peer that still reports it as running is out of date.
    pub fn is_dead(&self) -> bool {
        let ended = matches!(self.unit, Some(UnitState::Inactive | UnitState::Failed));
        ended && self.runtime == Some(false) && self.takes_nobody()
    }

    /// Whether nothing listens on its AMQP port.
    pub fn takes_nobody(&self) -> bool {
        self.listens == Some(false)
    }

    /// Whether something listens on its AMQP port.
    pub fn takes_clients(&self) -> bool {
        self.listens == Some(true)
    }
}

impl BrokerService {
    /// `its service is active (running), its Erlang VM is up, nothing listens on its AMQP port`.
    pub(super) fn words(&self) -> String {
        let unit = self.unit.as_ref().map_or("unknown", UnitState::word);
        let noun = self.noun();
        let mut words = vec![format!("its {noun} is {unit}")];
        if self.unit == Some(UnitState::without_systemd()) {
            words = vec!["systemd does not run".to_owned()];
        }
        if let Some(life) = &self.life {
            if !life.sub_state.is_empty() && life.sub_state.raw() != unit {
                words = vec![format!("its {noun} is {unit} ({})", life.sub_state)];
            }
            if !matches!(life.result.raw(), "" | "success") {
                words.push(format!("result {}", life.result));
            }
            words.extend(
                life.exit
                    .as_ref()
                    .map(|exit| format!("its process {}", exit.words())),
            );
        }
        match self.restarts {
            0 => {}
            1 => words.push("it was restarted once".to_owned()),
            many => words.push(format!("it was restarted {many} times")),
        }
        let runtime = match self.runtime {
            Some(true) => "its Erlang VM is up",
            Some(false) => "no Erlang VM is registered under its name",
            None => "epmd could not be asked",
        };
        words.push(runtime.to_owned());
        words.extend(self.listens.map(|listens| {
            let words = if listens {
                "its AMQP port listens"
            } else {
                "nothing listens on its AMQP port"
            };
            words.to_owned()
        }));
        words.join(", ")
    }
}
