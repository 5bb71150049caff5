//! The cluster to which commands are sent, the effect of each command, and what else happens
//! meanwhile.

use crate::cluster::Cluster;
use crate::effects::take_effect;
use rmqtop_commands::{Change, CookieVerb, JournalPart};
use rmqtop_connections::{Keeper, Output};
use rmqtop_model::RunId;
use rmqtop_simulator::Journals;
use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::Instant;

/// What a host returns as a key or an encrypted cookie: one word of 200 characters.
pub(super) const SEALED: &str = "QUJDREVGR0hJSktMTU5PUFFSU1RVVldYWVphYmNkZWZnaGlqa2xtbm9wcXJzdHV2\
    d3h5ejAxMjM0NTY3ODlBQkNERUZHSElKS0xNTk9QUVJTVFVWV1hZWmFiY2RlZmdoaWprbG1ub3BxcnN0dXZ3eHl6MDEy\
    MzQ1Njc4OUFCQ0RFRkdISUpLTE1OT1BRUlNUVVZXWFlaYWJjZGVm";

/// The reply to the caller of a command.
#[derive(Debug, Clone, Copy)]
pub enum Reply {
    Exit(i32),
    /// A signal ended it.
    Killed,
    NotSent,
    Lost,
    TimedOut,
    /// No reply ever arrives.
    Silence,
}

/// The effect and the reply of one command.
#[derive(Debug, Clone, Copy)]
pub struct Act {
    /// The delay between sending the command and its effect; `None` if it has no effect.
    pub effect: Option<Duration>,
    pub reply: Reply,
}

impl Act {
    pub fn works() -> Self {
        Self::new(Some(Duration::ZERO), Reply::Exit(0))
    }

    /// It works, and the cluster shows it a little later.
    pub fn soon() -> Self {
        Self::new(Some(Duration::from_secs(4)), Reply::Exit(0))
    }

    /// Its connection is lost, but it still takes effect a little later.
    pub fn lost_after_its_effect() -> Self {
        Self::new(Some(Duration::from_secs(4)), Reply::Lost)
    }

    pub fn new(effect: Option<Duration>, reply: Reply) -> Self {
        Self { effect, reply }
    }
}

/// Something that happens to a cluster.
pub type Happening = fn(&mut Cluster);

/// The cluster, what was sent to it, and what is scripted.
#[derive(Debug)]
pub struct World {
    pub cluster: Cluster,
    pub sent: Vec<String>,
    pub acts: VecDeque<Act>,
    pub looks: usize,
    /// When the queues were listed.
    pub listings: Vec<Instant>,
    /// How long the broker takes to list its queues.
    pub listing_takes: Duration,
    /// What happens to the cluster right before the n-th observation, counted from 1.
    pub meanwhile: BTreeMap<usize, Happening>,
    /// What happens to the cluster once the n-th command has had its effect.
    pub lose_after: Option<(usize, Happening)>,
    /// No source answers after the n-th command.
    pub blind_after: Option<usize>,
    /// Instead of no answer, they give one of an unexpected shape.
    pub is_malformed: bool,
    /// How long every observation from the n-th on takes, counted from 1.
    pub slow_from: Option<(usize, Duration)>,
    /// The results of units that an earlier process started.
    pub left: BTreeMap<String, Output>,
    /// How often units of an earlier process are still found running.
    pub at_work: usize,
    /// Hosts cannot report the state of units.
    pub unshown: bool,
    /// What each command prints while it runs, a line a second.
    pub prints: Vec<&'static str>,
    /// The holder of the third host's lock at each attempt to take it; `None` if it is free.
    pub holders: VecDeque<Option<String>>,
    /// The locks that were taken.
    pub keepers: Vec<Keeper>,
    /// The n-th command drops the connection, and with it every lock.
    pub lose_locks_after: Option<usize>,
    /// The error with which every host fails to create a key or encrypt its cookie.
    pub seals_nothing: Option<&'static str>,
    /// The copies of journals on the host of each member.
    pub copies: BTreeMap<usize, Journals>,
    /// The host that hangs when asked to store a journal copy.
    pub keeps_nothing: Option<usize>,
    /// Another machine resumes the run right after the n-th command.
    pub resumed_after: Option<usize>,
    due: Vec<(Instant, usize, Change)>,
    /// The journal that must announce each command.
    pub journal: PathBuf,
}

/// The world, shared by several owners.
pub(super) type Shared = Arc<Mutex<World>>;

impl World {
    /// For runs that wait until a deadline of minutes: later looks are slow, so there are few of them.
    pub fn with_long_waits(mut self) -> Self {
        self.slow_from = Some((40, Duration::from_secs(4)));
        self
    }

    pub fn new(cluster: Cluster, acts: impl IntoIterator<Item = Act>) -> Self {
        Self {
            cluster,
            sent: Vec::new(),
            acts: acts.into_iter().collect(),
            looks: 0,
            listings: Vec::new(),
            listing_takes: Duration::ZERO,
            meanwhile: BTreeMap::new(),
            lose_after: None,
            blind_after: None,
            is_malformed: false,
            slow_from: None,
            left: BTreeMap::new(),
            at_work: 0,
            unshown: false,
            prints: Vec::new(),
            holders: VecDeque::new(),
            keepers: Vec::new(),
            lose_locks_after: None,
            seals_nothing: None,
            copies: BTreeMap::new(),
            keeps_nothing: None,
            resumed_after: None,
            due: Vec::new(),
            journal: PathBuf::new(),
        }
    }

    pub fn healthy(acts: impl IntoIterator<Item = Act>) -> Self {
        Self::new(Cluster::untold(), acts)
    }

    /// Carries out a command on the host of member `on`, and returns the reply to the caller.
    pub fn obey(&mut self, on: usize, change: &Change) -> Reply {
        let mut command = change.argv().to_string();
        if let Change::Cookie {
            verb: CookieVerb::Open { .. },
        } = change
        {
            // The journal has a placeholder instead of the encrypted cookie.
            assert!(command.contains(SEALED));
            command = command.replace(SEALED, "SEALED-BY-rabbit-node1");
        }
        let written = std::fs::read_to_string(&self.journal).unwrap();
        assert!(!written.contains(SEALED));
        // Hosts of one machine share a copy, on the first of them.
        let copies = self.copies.get(&on).or_else(|| self.copies.get(&0));
        let copy = copies.and_then(|copies| copies.of(&self.run()));
        // Commands without a unit are safe to repeat, so they do not wait for the copy.
        let is_awaited = change.needs_unit() && self.keeps_nothing != Some(on);
        assert!(
            !is_awaited || copy == Some(written.as_str()),
            "an act that its host could not tell another machine: {command}"
        );
        let lines = written
            .lines()
            .rev()
            .filter(|line| !line.contains("\"uncopied\""));
        // Only the commands for one load balancer are announced together.
        let most = if matches!(change, Change::Haproxy(_)) {
            usize::MAX
        } else {
            1
        };
        let mut announced = lines
            .take(most)
            .take_while(|line| line.contains("\"sending\""));
        assert!(
            announced.any(|line| line.contains(&serde_json::to_string(&command).unwrap())),
            "an act that its journal does not announce: {command}"
        );
        self.sent.push(command);
        if self.lose_locks_after == Some(self.sent.len()) {
            self.keepers.drain(..).for_each(|keeper| keeper.lose());
        }
        if self.resumed_after == Some(self.sent.len()) {
            self.resume_elsewhere();
        }
        let act = self
            .acts
            .pop_front()
            .expect("a command that nobody expected");
        if let Some(delay) = act.effect {
            self.due.push((Instant::now() + delay, on, change.clone()));
        }
        act.reply
    }

    /// The run under way.
    fn run(&self) -> RunId {
        RunId::parse(self.journal.file_stem().unwrap().to_str().unwrap()).unwrap()
    }

    /// Appends to every copy, as another machine does when it resumes the run.
    fn resume_elsewhere(&mut self) {
        let run = self.run();
        for copies in self.copies.values_mut() {
            let part = JournalPart {
                run: run.clone(),
                from: copies.of(&run).unwrap().len() as u64,
                opens: false,
                text: "resumed by eve@desk2\n".to_owned(),
            };
            assert_eq!(copies.add(&part), 0);
        }
    }

    /// Applies every effect that is due by now.
    pub fn catch_up(&mut self) {
        self.looks += 1;
        if let Some(happens) = self.meanwhile.get(&self.looks) {
            happens(&mut self.cluster);
        }
        let now = Instant::now();
        for (at, on, change) in &self.due {
            if *at <= now {
                take_effect(&mut self.cluster, *on, change);
            }
        }
        self.due.retain(|(at, ..)| *at > now);
        if let Some((n, happens)) = self.lose_after
            && self.sent.len() >= n
            && self.due.is_empty()
        {
            happens(&mut self.cluster);
        }
    }
}
