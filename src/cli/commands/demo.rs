//! Owns `rmqtop demo`: the console on the embedded cluster. Its runs and its journal are in a
//! temporary folder that is deleted at the end.

use super::console;
use crate::args::{Common, select};
use crate::dispatch::mode;
use crate::output::{Out, say};
use anyhow::Context;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use jiff::tz::TimeZone;
use rmqtop_connections::link;
use rmqtop_console::{DemoScenario, Leaving, Opening, Setup};
use rmqtop_executor::{Engine, StateDir, StatePlace, journal};
use rmqtop_model::{IntoTree, Ordered, RunId, clock};
use rmqtop_runbooks::RunOutcome;
use rmqtop_simulator::{Release, Scenario, Simulation, Size, World};
use std::collections::BTreeSet;
use std::str::FromStr;
use strum::{IntoEnumIterator, VariantNames};
use tempfile::TempDir;

/// Creating more queues than this would take minutes.
const MOST_QUEUES: u64 = 1_000_000;

/// Queues beyond this number are declared while the console draws its first frame.
const AT_ONCE: usize = 1000;

/// Options of `demo`.
#[derive(Debug, Clone, Args)]
pub struct DemoArgs {
    /// The scenario to play; --list shows them all
    #[arg(long, value_name = "NAME", default_value = "healthy", value_parser = one_of::<Scenario>())]
    pub scenario: Scenario,
    /// The RabbitMQ release to simulate; 3.10 in the scenario tutorial
    #[arg(long, default_value = "4.3", default_value_if("scenario", "tutorial", "3.10"), value_parser = one_of::<Release>())]
    pub release: Release,
    /// How many queues [default: as many as the scenario has]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=MOST_QUEUES))]
    pub queues: Option<u64>,
    /// Random seed: the same seed gives the same demo
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Print the scenarios, with the finding that identifies each
    #[arg(long)]
    pub list: bool,
}

/// Accepts the names of the values of `T`, and lists them in the help.
fn one_of<T>() -> impl TypedValueParser<Value = T>
where
    T: FromStr<Err: std::error::Error + Send + Sync + 'static>
        + VariantNames
        + Clone
        + Send
        + Sync
        + 'static,
{
    PossibleValuesParser::new(T::VARIANTS).try_map(|word| word.parse())
}

/// Runs the scenario, and those that are chosen in the console, until the console is closed.
pub(crate) async fn run(args: &DemoArgs, common: &Common, out: &Out) -> anyhow::Result<u8> {
    if args.list {
        out.line(&format!(
            "{:<20} {:<10} {:<10} WHAT HAPPENS",
            "SCENARIO", "KNOWN BY", "ALSO FOUND"
        ))?;
        for scenario in Scenario::iter() {
            out.line(&row(scenario, args.release))?;
        }
        return Ok(0);
    }
    let mut current = args.clone();
    while let Leaving::To(name) = Box::pin(play(&current, common)).await? {
        current.scenario = name.parse()?;
        current.release = if current.scenario == Scenario::Tutorial {
            Release::R310
        } else {
            args.release
        };
    }
    Ok(0)
}

/// Shows one scenario on a new cluster.
async fn play(args: &DemoArgs, common: &Common) -> anyhow::Result<Leaving> {
    let commands = select::own_commands(common)?;
    let demo = Demo::begin(args).await?;
    let setup = Setup {
        commands,
        ..demo.setup(common)
    };
    let mut scenarios: Vec<Scenario> = Scenario::iter().collect();
    scenarios.order_by_key(|scenario| *scenario != Scenario::Tutorial);
    let scenarios = scenarios.into_iter().map(|scenario| DemoScenario {
        name: scenario.to_string(),
        about: scenario.about(),
        is_playing: scenario == args.scenario,
    });
    let opening = Opening {
        scenarios: scenarios.collect(),
        ..Opening::default()
    };
    let ended = |id: &RunId| say(format_args!("the run {id} ended with the demo"));
    let engine = demo.engine().without_statistics_lag();
    let leaving = console::show_at(engine, setup, opening, &common.into(), &ended).await?;
    demo.print_summary();
    Ok(leaving)
}

fn row(scenario: Scenario, release: Release) -> String {
    let beside: BTreeSet<&str> = scenario.beside(release).iter().copied().into_set();
    let beside = beside.into_iter().collect::<Vec<_>>().join(" ");
    let (mark, about) = (scenario.mark().unwrap_or("-"), scenario.about());
    format!(
        "{:<20} {mark:<10} {beside:<10} {about}",
        scenario.to_string()
    )
}

/// An embedded cluster with its own folder, for the console and for tests.
#[derive(Debug)]
pub struct Demo {
    /// The cluster.
    pub simulation: Simulation,
    state: StateDir,
    /// Deleted with its contents when the demo is dropped.
    _home: TempDir,
}

impl Demo {
    /// Starts the simulation.
    ///
    /// # Errors
    ///
    /// If there is no room for temporary files, or no free port on loopback.
    pub async fn begin(args: &DemoArgs) -> anyhow::Result<Self> {
        let usual = args.scenario.size();
        let queues = args
            .queues
            .map_or(usual.queues, |n| usize::try_from(n).unwrap_or(usize::MAX));
        let size = Size {
            queues: queues.min(AT_ONCE),
            ..usual
        };
        let mut world = args.scenario.world(args.release, size, args.seed);
        // The other scenarios begin with faults of members, which would have moved these queues too.
        let has_sound_members = matches!(
            args.scenario,
            Scenario::Healthy
                | Scenario::BadDeployment
                | Scenario::PoisonMessage
                | Scenario::Incident
                | Scenario::LastNight
        );
        if has_sound_members && args.queues.is_none() {
            world.furnish();
        }
        let demo = Self::of(world).await?;
        if queues > AT_ONCE {
            demo.simulation.stage.declare(queues).await;
        }
        Ok(demo)
    }

    /// Starts the simulation of this cluster.
    ///
    /// # Errors
    ///
    /// Fails like `begin`.
    pub async fn of(mut world: World) -> anyhow::Result<Self> {
        world.set_clock(clock::now().wall);
        let home = tempfile::Builder::new().prefix("rmqtop-demo-").tempdir();
        let home = home.context("cannot create a folder for the demo")?;
        let state = StateDir::at(home.path()).context("cannot create a folder for the demo")?;
        let simulation = Simulation::begin(world)
            .await
            .context("no free port on this machine")?;
        Ok(Self {
            simulation,
            state,
            _home: home,
        })
    }

    /// Reports what was done, and how long clients were without service.
    fn print_summary(&self) {
        let runs = journal::list(&self.state).unwrap_or_default();
        for (_, record) in runs.into_iter().rev() {
            if let Ok(record) = record {
                let end = record
                    .outcome
                    .as_ref()
                    .map_or("not finished", RunOutcome::word);
                say(format_args!("{}: {end}", record.plan.action));
            }
        }
        let stage = &self.simulation.stage;
        let (clients, unserved) = stage.with(|world| (world.clients().len(), world.unserved()));
        if !unserved.is_zero() && clients > 0 {
            let each = unserved.as_secs_f64() / clients as f64;
            say(format_args!(
                "each of the {clients} clients was without service for {each:.1} s on average"
            ));
        }
    }

    /// The console settings for this demo.
    pub fn setup(&self, common: &Common) -> Setup {
        let cluster = &self.simulation.cluster;
        Setup {
            color: cluster.color.clone(),
            zone: TimeZone::system(),
            ..Setup::new(&cluster.name, mode(common, cluster))
        }
    }

    /// The same engine as for a real cluster, connected to the simulation.
    pub fn engine(&self) -> Engine {
        let cluster = &self.simulation.cluster;
        let links = link::with_api(cluster, self.simulation.links.clone());
        Engine {
            knock: self.simulation.knock(),
            ..Engine::over(cluster, links, StatePlace::At(self.state.clone()))
        }
    }
}
