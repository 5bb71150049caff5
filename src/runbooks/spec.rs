//! The definition of a runbook: everything that all of its runs share. It stands in the runbook's own file, and the
//! table in `catalog` lists it.

use crate::action::{Action, Harm};
use crate::arguments::consent::ACCEPT_LOSS;
use crate::arguments::hint::Hint;
use crate::arguments::{Answers, Arg, Fault, NODE, Place, Takes};
use crate::conditions::contained::Outside;
use crate::conditions::requirements::{API_ONLY, Requirements};
use crate::plan::target::Asked;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::text::words::capitalised;
use rmqtop_model::{NodeState, Shown, SourceKind};
use serde_json::{Map, Value};
use std::fmt;
use std::time::Duration;

/// One runbook. The table in `catalog` names its planner.
#[derive(Debug)]
pub struct RunbookSpec {
    /// Its name on the command line, in menus and in journals.
    pub name: &'static str,
    /// What an operator would type without rmqtop, `rabbitmqctl` left out; the first is shown.
    pub known_as: &'static [&'static str],
    /// Its heading in the menu.
    pub group: Group,
    /// A summary of at most 52 characters, to fit the menu.
    pub words: &'static str,
    /// What else an operator should know before asking for it, in sentences; empty: nothing.
    pub details: &'static str,
    /// Its arguments; the target comes first.
    pub args: &'static [Arg],
    /// Builds its action; with `None`, each answer sets the field of the same name.
    pub make: Option<Make>,
    /// The harm that its plans are taken to do, unless their effects or their forecast say otherwise.
    pub harm: fn(&Action) -> Harm,
    /// The node states in which the runbook applies.
    pub begins: &'static [NodeState],
    /// Any other reason why it cannot begin, as far as polled data shows.
    pub forbids: fn(Asked<'_>) -> Option<String>,
    /// Which members a run of it takes down, so that they raise no alarm meanwhile.
    pub takes_down: Down,
    /// Whether it takes a member out of service. A failed run then says how to put it back.
    pub takes_out: bool,
    /// Whether its plan is only advice, which people carry out themselves.
    pub is_advice: bool,
    /// Previews what a run would change, based on polled data; shown while the form is filled in.
    pub foretells: fn(Asked<'_>) -> Vec<Hint>,
    /// The facts, rights and access to hosts that it needs.
    pub requires: Requirements,
    /// How long planning is repeated while its refusal may resolve itself.
    pub patience: Duration,
    /// The operation, if any, that cannot work on a program in a container.
    pub outside: Option<Outside>,
}

/// Builds the action from the answers.
type Make = fn(&Answers) -> Result<Action, Fault>;

/// The defaults of a row: the runbook acts on one node in any state, and is confirmed like one that
/// destroys data.
pub(crate) const USUAL: RunbookSpec = RunbookSpec {
    name: "",
    known_as: &[],
    group: Group::Cluster,
    words: "",
    details: "",
    args: &[NODE],
    make: None,
    harm: |_| Harm::Loss,
    begins: &[
        NodeState::Running,
        NodeState::AppStopped,
        NodeState::Down,
        NodeState::Unreachable,
        NodeState::Starting,
        NodeState::Restarting,
        NodeState::Hung,
    ],
    forbids: |_| None,
    takes_down: Down::Nothing,
    takes_out: false,
    is_advice: false,
    foretells: |_| Vec::new(),
    requires: API_ONLY,
    // A member that just started, or a new queue, is reported within five seconds.
    patience: Duration::from_secs(6),
    outside: None,
};

/// The heading under which the action menu lists a runbook, in menu order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Group {
    /// The RabbitMQ application of a node.
    Application,
    /// Cluster membership.
    Membership,
    /// The service of a node, and maintenance mode.
    Service,
    /// Replica placement.
    Replicas,
    /// The contents of single queues.
    Queues,
    /// Policies, and the mirrors they make.
    Policies,
    /// Client connections.
    Clients,
    /// The cluster as a whole.
    Cluster,
    /// The alarms that block publishers.
    Alarms,
    /// The load balancers and VIPs in front of the brokers.
    Front,
    /// Shovels and federation.
    Links,
    /// Virtual hosts, limits and definitions.
    Definitions,
    /// Quorum queues, feature flags and newer releases.
    Upgrades,
    /// Exchanges, bindings, and the messages that pass them.
    Routes,
    /// Users, permissions and virtual hosts.
    Access,
}

impl Group {
    /// The heading.
    pub fn title(self) -> &'static str {
        match self {
            Self::Application => "Application",
            Self::Membership => "Membership",
            Self::Service => "Service and maintenance",
            Self::Replicas => "Quorum queue replicas",
            Self::Queues => "Queues",
            Self::Policies => "Policies and mirrors",
            Self::Clients => "Clients",
            Self::Routes => "Exchanges, bindings and live messages",
            Self::Access => "Users and virtual hosts",
            Self::Alarms => "Alarms",
            Self::Upgrades => "Migration and upgrade",
            Self::Links => "Shovels and federation",
            Self::Definitions => "Virtual hosts, limits and definitions",
            Self::Front => "Load balancers and VIP",
            Self::Cluster => "The whole cluster",
        }
    }
}

impl PartialEq for RunbookSpec {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for RunbookSpec {}

impl RunbookSpec {
    /// Whether it acts on one node, which is asked for where none is selected.
    pub fn is_on_node(&self) -> bool {
        self.args.first().is_some_and(Arg::is_target)
    }

    /// Builds the action from the answers.
    ///
    /// # Errors
    ///
    /// Fails on the first missing or invalid answer.
    pub fn action(&self, given: &Answers) -> Result<Action, Fault> {
        self.make
            .map_or_else(|| self.plain_action(given), |make| make(given))
    }

    /// The action in which each answer sets the field of the same name.
    pub(crate) fn plain_action(&self, given: &Answers) -> Result<Action, Fault> {
        let mut fields = Map::from_iter([("runbook".to_owned(), self.name.into())]);
        for arg in self.args {
            if arg.key != ACCEPT_LOSS.key {
                fields.extend(arg.value(given)?);
            }
        }
        serde_json::from_value(Value::Object(fields))
            .map_err(|error| Fault::whole(error.to_string()))
    }

    /// Its summary and details, as sentences.
    pub fn about(&self) -> String {
        match (capitalised(self.words), self.details) {
            (words, "") => words,
            (words, details) => format!("{words}. {details}"),
        }
    }

    /// Its arguments as the command line lists them: required ones first.
    fn listed(&self) -> Vec<&'static Arg> {
        let (mut args, others): (Vec<_>, Vec<_>) = self
            .args
            .iter()
            .filter(|arg| !arg.is_password())
            .partition(|arg| arg.is_needed());
        args.extend(others);
        args
    }

    /// The usage line: `join NODE [--to MEMBER] [--ram]`.
    pub fn usage(&self) -> String {
        let args = self.listed().into_iter().map(ToString::to_string);
        let words: Vec<String> = std::iter::once(self.name.to_owned()).chain(args).collect();
        words.join(" ")
    }

    /// How well it matches the typed text, best first: the name begins with it, the name contains
    /// it, the description contains it; `None`: no match. `typed` is in lower case.
    pub fn rank(&self, typed: &str) -> Option<u8> {
        let names = || std::iter::once(&self.name).chain(self.known_as);
        if names().any(|name| name.starts_with(typed)) {
            Some(0)
        } else if names().any(|name| name.contains(typed)) {
            Some(1)
        } else {
            let says = typed.len() > 2 && self.words.to_lowercase().contains(typed);
            says.then_some(2)
        }
    }

    /// A rank after all of `rank`, if the text is a mistyped name or a mistyped word of its own name.
    pub fn typo_rank(&self, typed: &str) -> Option<u8> {
        let names = self.known_as.iter().copied().chain([self.name]);
        let names = names.chain(self.name.split('-'));
        let most = (typed.len() / 4).min(3);
        let length = typed.chars().count();
        let names = names.filter(|name| name.len().abs_diff(length) <= most);
        let distance = names.map(|name| strsim::osa_distance(name, typed)).min()?;
        let distance = u8::try_from(distance).ok()?;
        (usize::from(distance) <= most).then(|| 4 + distance)
    }
}

impl Action {
    /// The command for a title, where a long list must not push out the rest.
    pub fn brief(&self) -> String {
        format!("{self:#}")
    }

    /// Its arguments as a JSON object.
    pub(crate) fn fields(&self) -> Value {
        let mut fields = serde_json::to_value(self).unwrap_or_default();
        // The parts of a policy are arguments like the others.
        if let Some(fields) = fields.as_object_mut()
            && let Some(Value::Object(rule)) = fields.remove("rule")
        {
            fields.extend(rule);
        }
        fields
    }
}

/// The command that an operator would type, ready to paste. Default values are left out. `{:#}` only
/// counts long lists.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let spec = self.spec();
        f.write_str(spec.name)?;
        let fields = &self.fields();
        let mut last = String::new();
        for arg in spec.listed() {
            let answers = arg.answers(fields);
            let is_long = answers.len() > 1 && answers.concat().len() > 20;
            if f.alternate() && is_long && matches!(arg.takes, Takes::Text(_)) {
                write!(f, " ({} {})", answers.len(), arg.label())?;
                continue;
            }
            for answer in answers {
                let word = quoted(Shown::new(&answer).as_str());
                match (arg.place, arg.takes) {
                    (_, Takes::Flag { .. }) => write!(f, " --{}", arg.key)?,
                    // The value could be mistaken for an option.
                    (Place::Word | Place::Words | Place::Several, _) if answer.starts_with('-') => {
                        last += if last.is_empty() { " -- " } else { " " };
                        last += &word;
                    }
                    (Place::Word | Place::Words | Place::Several, _) => write!(f, " {word}")?,
                    (_, Takes::Node) => write!(f, " --{} {word}", arg.key)?,
                    _ => write!(f, " --{}={word}", arg.key)?,
                }
            }
        }
        f.write_str(&last)
    }
}

/// Members whose Erlang VMs a run takes down, or finds down and starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Down {
    /// None: at most the app of a member stops.
    Nothing,
    /// The member of the current step.
    Current,
    /// The members of the steps so far.
    SoFar,
    /// The members of all steps.
    All,
}

/// A query that only runs for a plan, because it takes a few seconds on each host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ask {
    /// This source.
    Of(SourceKind),
    /// All queues, which costs the broker more than all other queries together.
    Queues,
    /// How many messages the queues hold, however many there are. A runbook that destroys data and
    /// lists the queues always counts them.
    Messages,
    /// The servers that earlier runs took out for good, according to the journal of this machine.
    TakenOut,
    /// The servers that earlier runs left drained, according to that journal.
    Drained,
    /// Which members are in maintenance mode, if the management API does not report it.
    Maintenance,
    /// Like `Maintenance`, but only if the member to change is running with its API closed: it then
    /// cannot report whether a quorum depends on it.
    ClosedApi,
    /// Whether this user may synchronise mirrors. Every plan asks for the user's tags.
    Mirrors,
}

pub(crate) fn is_no_member(asked: Asked<'_>) -> Option<String> {
    (asked.is_member() == Some(false)).then(|| "it is not a member".to_owned())
}

/// Like `is_no_member`, unless the node still has a vote.
pub(crate) fn is_forgotten(asked: Asked<'_>) -> Option<String> {
    let mut reports = asked
        .model
        .stream_readings(asked.now)
        .filter_map(|reading| reading.last());
    let node = asked.action.node()?;
    if reports.any(|report| report.strangers().contains(node)) {
        return None;
    }
    is_no_member(asked)
}

pub(crate) fn lacks_ram(asked: Asked<'_>) -> Option<String> {
    asked.model.capability(asked.now).lacks_ram()
}

pub(crate) fn no_member_runs(asked: Asked<'_>) -> Option<String> {
    let stopped = [
        NodeState::Down,
        NodeState::Unreachable,
        NodeState::NotRunning,
        NodeState::AppStopped,
    ];
    let reason = || "no member runs".to_owned();
    asked.all_are(&stopped).then(reason)
}
