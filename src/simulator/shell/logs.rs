//! Owns a host's log output: the broker's log file and the journal.

use crate::world::{AGE, BACKEND, Logged, World};
use rmqtop_commands::Place;
use rmqtop_model::{Level, Program};
use serde_json::json;

/// The log lines after the cursor `place`.
pub(super) fn since(world: &World, at: usize, place: &Place) -> String {
    let from = place.as_str().split(',').next().unwrap_or_default();
    let (lines, next) = world.logged(at, from.parse().unwrap_or(0));
    let now = world.clock_at(AGE + world.now()).as_second();
    let mut text = format!(
        "clock {now} +0000\nunits broker=rabbitmq-server haproxy=haproxy keepalived=keepalived\n"
    );
    for line in lines {
        text += &if line.program == Program::Broker && !line.is_by_systemd() {
            in_file(world, line, "file broker")
        } else {
            in_journal(world, line)
        };
    }
    text + &format!("next {next},,\n")
}

/// The end of the broker's log file, as the script about refusals prints it.
pub(super) fn recent(world: &World, at: usize) -> String {
    let now = AGE + world.now();
    let own = world.logged(at, 0).0.filter(|line| {
        line.program == Program::Broker
            && !line.is_by_systemd()
            && now.saturating_sub(line.at).as_secs() < 600
    });
    let lines: String = own.map(|line| in_file(world, line, "line")).collect();
    format!(
        "log\n{lines}clock {} +0000\nend\n",
        world.clock_at(now).as_second()
    )
}

/// Formats a log file entry; each of its lines has the same prefix.
fn in_file(world: &World, line: &Logged, source: &str) -> String {
    let at = world.clock_at(line.at).strftime("%F %T%.6f+00:00");
    let prefix = format!("{source} {at} [{}] <0.{}.0>", line.level, 700 + line.host);
    let rows = line
        .text
        .lines()
        .flat_map(|text| [prefix.as_str(), " ", text, "\n"]);
    rows.collect()
}

fn in_journal(world: &World, line: &Logged) -> String {
    let unit = match line.program {
        Program::Broker => "rabbitmq-server.service",
        Program::Haproxy => "haproxy.service",
        Program::Keepalived => "keepalived.service",
    };
    let priority = match line.level {
        Level::Critical => "1",
        Level::Error => "3",
        Level::Warning => "4",
        Level::Notice => "5",
        Level::Info => "6",
        Level::Debug => "7",
    };
    let entry = json!({
        "__REALTIME_TIMESTAMP": world.clock_at(line.at).as_microsecond().to_string(),
        "_SYSTEMD_UNIT": unit, "PRIORITY": priority, "MESSAGE": line.text,
    });
    format!("entry {entry}\n")
}

/// The events of all logs, as the search for `history` prints them.
pub(super) fn history(world: &World, at: usize) -> String {
    let seconds = |time| format!("{:.6}", world.clock_at(time).as_duration().as_secs_f64());
    let booted = seconds(std::time::Duration::ZERO);
    let now = seconds(AGE + world.now());
    let servers =
        world.hosts().iter().zip(1..).map(|(host, number)| {
            format!("server {BACKEND}/mq-node{number} {}:5672\n", host.address)
        });
    let lines = world.logged(at, 0).0.map(|line| {
        let name = match line.program {
            _ if line.is_by_systemd() => "systemd",
            Program::Broker => return in_file(world, line, "line"),
            Program::Haproxy => "haproxy",
            Program::Keepalived => "Keepalived_vrrp",
        };
        format!(
            "syslog {} {} {name} {}\n",
            line.program,
            seconds(line.at),
            line.text
        )
    });
    format!(
        "clock {now} +0000\nreach broker {booted}\nreach journal {booted}\n{}next {now}\n",
        servers.chain(lines).collect::<String>()
    )
}
