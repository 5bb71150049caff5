//! The table of all code that runs on hosts. `read/` only reads, `change/` is only
//! sent with a permit, and `lib/` has what they share. Each file opens with its arguments, output
//! and exit codes; `build.rs` leaves that comment out, and puts each `. lib/NAME.sh` in its place.
//! The `.erl` files are expressions for `rabbitmqctl eval`. Debian's wrapper passes them through a shell, so
//! they have no dollar, backquote or backslash.

/// A script with its origin.
#[derive(Debug)]
pub struct ScriptFile {
    /// Its path in this crate.
    pub name: &'static str,
    /// What is sent.
    pub text: &'static str,
    source: &'static str,
}

impl ScriptFile {
    /// The script that `text` is, or ends with after the functions for containers.
    pub fn of(text: &str) -> Option<&'static Self> {
        ALL.iter().find(|file| text.ends_with(file.text))
    }

    /// Its opening comment.
    pub fn header(&self) -> &'static str {
        self.source.split("\n\n").next().unwrap_or_default()
    }
}

macro_rules! table {
    ($($folder:ident { $($constant:ident = $name:literal,)* })*) => {
        $(pub mod $folder {
            $(pub const $constant: &str = include_str!(concat!(env!("OUT_DIR"), "/scripts/", $name));)*
        })*

        static ALL: &[ScriptFile] = &[$($(ScriptFile {
            name: $name,
            text: $folder::$constant,
            source: include_str!(concat!("", $name)),
        },)*)*];
    };
}

table! {
    read {
        ADMISSION = "read/admission.sh",
        ADVERTS = "read/adverts.sh",
        BOOT = "read/boot.sh",
        BROKER_FACTS = "read/broker_facts.erl",
        CERTIFICATES = "read/certificates.sh",
        COMMAND_UNIT = "read/command_unit.sh",
        CONFIG_CHECK = "read/config_check.sh",
        CONFIG_FILES = "read/config_files.sh",
        CONTENTS = "read/contents.erl",
        COOKIE = "read/cookie.sh",
        COOKIE_SEALED = "read/cookie_sealed.sh",
        DATA_DIRECTORY = "read/data_directory.sh",
        DATA_SETTINGS = "read/data_settings.sh",
        DECLARATIONS = "read/declarations.erl",
        FIREWALL = "read/firewall.sh",
        HAPROXY_OUTLINE = "read/haproxy_outline.sh",
        HEALTH = "read/health.erl",
        HISTORY = "read/history.sh",
        JOURNALS = "read/journals.sh",
        KEEPALIVED_FILES = "read/keepalived_files.sh",
        KEEPALIVED_STATE = "read/keepalived_state.sh",
        LISTENERS = "read/listeners.sh",
        LOAD = "read/load.sh",
        LOGS = "read/logs.sh",
        MACHINE = "read/machine.sh",
        RUNNING_NODES = "read/running_nodes.sh",
        NODE_FILES = "read/node_files.sh",
        PACKAGES = "read/packages.sh",
        PEERS = "read/peers.sh",
        PROCESSES = "read/processes.erl",
        PROGRAMS = "read/programs.sh",
        PUBLISHERS = "read/publishers.erl",
        REPLICAS = "read/replicas.erl",
        REPLICA_FOLDER = "read/replica_folder.sh",
        RIGHTS = "read/rights.sh",
        SESSIONS = "read/sessions.sh",
        SETTINGS = "read/settings.sh",
        START_CHECK = "read/start_check.sh",
        START_FAILURE = "read/start_failure.sh",
        START_LOG = "read/start_log.sh",
        STREAMS = "read/streams.erl",
        NODE_RELEASE = "read/node_release.erl",
        DATA_SPACE = "read/data_space.sh",
        SURROUNDINGS = "read/surroundings.sh",
        UNIT_STATES = "read/unit_states.sh",
        WATCH_ADDRESSES = "read/watch_addresses.sh",
        WATCH_ADVERTS = "read/watch_adverts.sh",
    }
    change {
        CLEAR_COMMAND_UNIT = "change/clear_command_unit.sh",
        CLOSE_CONNECTIONS = "change/close_connections.erl",
        COMMAND_OUTPUT = "change/command_output.sh",
        CONTAINER_ENABLE = "change/container_enable.sh",
        CONTAINER_STOP = "change/container_stop.sh",
        COOKIE_INSTALL = "change/cookie_install.sh",
        COOKIE_KEY = "change/cookie_key.sh",
        CREATE_USERS = "change/create_users.sh",
        DRILL_BEGIN = "change/drill_begin.sh",
        DRILL_END = "change/drill_end.sh",
        EDIT_FILE = "change/edit_file.sh",
        ENABLE_API = "change/enable_api.sh",
        FORGET_QUEUES = "change/forget_queues.erl",
        FORGET_MEMBER = "change/forget_member.erl",
        FORGET_OFFLINE = "change/forget_offline.erl",
        FORCE_STANDALONE = "change/force_standalone.sh",
        INSTALL_PACKAGES = "change/install_packages.sh",
        JOURNAL_APPEND = "change/journal_append.sh",
        LOCK = "change/lock.sh",
        OPEN_FIREWALLD = "change/open_firewalld.sh",
        OPEN_NFTABLES = "change/open_nftables.sh",
        OPEN_UFW = "change/open_ufw.sh",
        RELOAD_HAPROXY = "change/reload_haproxy.sh",
        REPLICAS_REMOVE = "change/replicas_remove.erl",
        REPLICAS_RESTORE = "change/replicas_restore.erl",
        RESTART_BY_FORCE = "change/restart_by_force.sh",
        RESTORE_FILE = "change/restore_file.sh",
        SERVER_DOWN = "change/server_down.sh",
        SERVER_SHUTDOWN = "change/server_shutdown.sh",
        SERVER_STATE = "change/server_state.sh",
        SERVER_WEIGHT = "change/server_weight.sh",
        SET_ASIDE = "change/set_aside.sh",
        COPY_DATA = "change/copy_data.sh",
        COPY_LIVE_DATA = "change/copy_live_data.sh",
        COUNT_MESSAGES = "change/count_messages.erl",
        DROP_REPLICAS = "change/drop_replicas.erl",
        REGROUP_STORE = "change/regroup_store.erl",
        UPGRADE_STEP = "change/upgrade_step.sh",
        QUIET_VHOST = "change/quiet_vhost.erl",
        START_ANEW = "change/start_anew.sh",
        STOP_OR_KILL = "change/stop_or_kill.sh",
        STREAMS_GROW = "change/streams_grow.erl",
        STREAMS_SHRINK = "change/streams_shrink.erl",
        VOTES_REMOVE = "change/votes_remove.erl",
    }
    // The other files of `lib/` are only included by scripts.
    lib {
        BROKER_TOOL = "lib/broker_tool.sh",
        KEEPALIVED_COMMANDS = "lib/keepalived_commands.sh",
        CONTAINER = "lib/container.sh",
        CONTAINER_INSIDE = "lib/container_inside.sh",
        CONTAINER_ROOT = "lib/container_root.sh",
        DELIVER = "lib/deliver.sh",
        ENGINE_COMMAND = "lib/engine_command.sh",
        INSTALLATION = "lib/installation.sh",
        LOG_OFFSET = "lib/log_offset.sh",
        PROBE = "lib/probe.sh",
        REPEAT = "lib/repeat.sh",
    }
}

/// The opening comment and the code of each long library that only defines things. A probe has them once,
/// which leaves less to review.
pub fn shared_libraries() -> impl Iterator<Item = (&'static str, &'static str)> {
    let sources = [
        include_str!("lib/account.sh"),
        include_str!("lib/open_file.sh"),
        include_str!("lib/process.sh"),
        include_str!("lib/unit.sh"),
    ];
    sources
        .into_iter()
        .filter_map(|it| Some((it.split_once("\n\n")?.0, it.rsplit_once("\n\n")?.1)))
}

#[cfg(test)]
mod tests {
    use super::ALL;
    use regex::Regex;
    use std::fs;

    #[test]
    fn a_log_that_was_truncated_and_has_outgrown_its_old_size_is_read_anew() {
        let log = tempfile::NamedTempFile::new().unwrap();
        let read = |text: &str, offset: &str| {
            fs::write(&log, text).unwrap();
            let library = include_str!("lib/log_offset.sh");
            let script = format!("last_hour() {{ :; }}; opened=$1\n{library}\nrecent > /dev/null");
            let mut shell = std::process::Command::new("sh");
            shell.args(["-c", &script, "sh"]).arg(log.path());
            let output = shell.args(["", "", "", "", offset]).output().unwrap();
            String::from_utf8(output.stdout).unwrap()
        };
        let first = read("one\n", "0:0");
        let offset = first.split_whitespace().nth(1).unwrap();
        assert!(read("one\ntwo\n", offset).contains("continued"));
        assert!(!read("three\nfour\n", offset).contains("continued"));
    }

    #[test]
    fn every_file_is_used_and_states_its_interface() {
        let mut files = Vec::new();
        for folder in ["lib", "read", "change"] {
            for entry in fs::read_dir(folder).unwrap() {
                let entry = entry.unwrap();
                let name = format!("{folder}/{}", entry.file_name().display());
                files.push((name, fs::read_to_string(entry.path()).unwrap()));
            }
        }
        for (name, text) in &files {
            let is_included = files
                .iter()
                .any(|(_, it)| it.contains(&format!("\n. {name}\n")));
            assert!(
                is_included || ALL.iter().any(|it| it.name == name),
                "{name}"
            );
            let (header, _) = text.split_once("\n\n").unwrap();
            assert!(
                header.lines().all(|it| it.starts_with(['#', '%'])),
                "{name}"
            );
            for part in [" Arguments: ", " Output: ", " Exit codes: "] {
                assert!(header.contains(part), "{name} lacks {part}");
            }
        }
    }

    #[test]
    fn scripts_suit_systemd_219_and_expressions_the_debian_wrapper() {
        for file in ALL {
            assert!(!file.text.contains("--value"), "{}", file.name);
            let is_erlang = file.source.starts_with('%');
            assert!(
                !(is_erlang && file.text.contains(['$', '`', '\\'])),
                "{}",
                file.name
            );
        }
    }

    /// What the script `START_LOG` prints for a log with these lines.
    fn start_log(lines: &[&str]) -> String {
        let log = tempfile::NamedTempFile::new().unwrap();
        let dated = lines
            .iter()
            .map(|it| format!("2026-12-29 03:00:00.1+00:00 [error] <0.2.0> {it}\n"));
        fs::write(&log, dated.collect::<Vec<_>>().concat()).unwrap();
        let host = format!(
            "id() {{ echo 0; }}; systemctl() {{ echo Environment=RABBITMQ_LOGS={}; }}\n",
            log.path().display()
        );
        let words = [
            "-c",
            &(host + super::read::START_LOG),
            "rmqtop",
            "a@b",
            "mq",
        ];
        let said = std::process::Command::new("sh")
            .args(words)
            .output()
            .unwrap()
            .stdout;
        String::from_utf8(said).unwrap()
    }

    #[test]
    fn the_cause_of_a_failed_boot_is_quoted_whole() {
        let said = start_log(&[
            "BOOT FAILED",
            "Error during startup: {error,",
            "    {failed_to_deny_deprecated_features,",
            "        [classic_queue_mirroring]}}",
            "other",
        ]);
        let whole = "{error, {failed_to_deny_deprecated_features, [classic_queue_mirroring]}}\n";
        assert!(said.ends_with(whole), "{said}");
    }

    #[test]
    fn a_start_is_not_blamed_for_the_run_before_it() {
        let (start, wait) = ("log handlers are now ACTIVE", "waiting for the leader");
        let (done, stranger) = ("Server startup complete", "Invalid challenge reply");
        // The start of a long run has left the end of the log.
        for before in [&[start, done, stranger][..], &[stranger]] {
            let said = start_log(&[before, &[start, wait]].concat());
            assert_eq!(said, format!("log={wait}\n"));
        }
        for before in [&[start, stranger][..], &[stranger]] {
            let said = start_log(&[before, &["BOOT FAILED", start]].concat());
            assert!(said.contains(stranger), "{said}");
        }
    }

    /// A quick guard. The proof is the end-to-end case that runs each of them under strace.
    #[test]
    fn no_read_script_has_a_command_that_writes() {
        let writes = Regex::new(concat!(
            r"(^|[;&|({]|then|else|do) *(rm|mv|cp|ln|tee|dd|touch|mkdir|chmod|chown|mktemp) ",
            r"|kill [^$a-z]|sed -i| -delete|systemctl (start|stop|re|enable|disable|kill|mask)",
            r#"| [12]?>>? *("?\$|/[a-ce-z])"#,
        ))
        .unwrap();
        for planted in [
            "a; rm -f b",
            "sed -i d a",
            "echo > \"$a\"",
            "echo >> /tmp/a",
            "kill -9 1",
        ] {
            assert!(writes.is_match(planted), "{planted}");
        }
        for file in ALL.iter().filter(|it| !it.name.starts_with("change/")) {
            let mut code = file.text.lines().filter(|it| !it.trim().starts_with('#'));
            assert_eq!(code.find(|it| writes.is_match(it)), None, "{}", file.name);
        }
    }
}
