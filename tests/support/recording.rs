//! Reads a recording, and makes the console that it is played to.

use flate2::read::GzDecoder;
use rmqtop_connections::config::file;
use rmqtop_connections::{Cluster, Config};
use rmqtop_console::panes::panes;
use rmqtop_console::{App, Setup};
use rmqtop_executor::{Entry, engine};
use rmqtop_model::{Mode, ReadOnly};
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::time::Duration;

/// How the recorded console reached the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Access {
    Ssh,
    Url,
}

fn fixtures() -> PathBuf {
    crate::fixture("outages")
}

pub fn folder(name: &str) -> PathBuf {
    let all = std::env::var_os("RECORDINGS").map_or_else(fixtures, PathBuf::from);
    all.join(name)
}

pub fn config(access: Access) -> Config {
    file::load(&fixtures().join(format!("{access}.toml"))).unwrap()
}

pub fn console(cluster: &Cluster, rotate: Option<Duration>) -> App {
    let setup = Setup {
        rotate,
        ..Setup::new(&cluster.name, Mode::Monitor(ReadOnly::Session))
    };
    let mut app = App::new(setup, cluster.inventory.clone(), panes());
    app.model = engine::empty_model(cluster);
    app
}

pub fn entries(name: &str, access: Access) -> impl Iterator<Item = Entry> + use<> {
    let file = std::fs::File::open(folder(name).join(format!("{access}.jsonl.gz"))).unwrap();
    let lines = BufReader::new(GzDecoder::new(file)).lines();
    lines.map(|line| serde_json::from_str(&line.unwrap()).unwrap())
}
