//! Owns the script that reads new lines from the logs of a host, and what its lines mean.
//!
//! The broker writes a file. What `HAProxy` and keepalived send to syslog is in systemd's journal,
//! together with what systemd says about all three; some hosts write `HAProxy`'s lines to a file only
//! (`log 127.0.0.1`, or its chroot without the journal's socket).

mod lines;

use super::files::environment;
use super::{Payload, Script};

/// Prints each line after a word that says what it is. `$6` is where the last answer ended: the
/// file and the length of both logs, the journal's cursor, and the time. Without it, only the last lines of
/// each program are read. The same happens if there are more new lines than are read at once, and a
/// line reports that.
///
/// `container_logs` only exists on hosts with containers (`invocation::container`), whose engine keeps what
/// they print.
const TEXT: &str = concat!(
    environment!(),
    r#"most=262144
IFS=, read -r broker proxy cursor since << END
$6
END
closed() {
    group=$(stat -L -c %G "$1" 2> /dev/null || stat -L -c %G "${1%/*}" 2> /dev/null)
    echo "closed $1 ${group:-root}"
}
# Whole lines that came to the file $2 since the place $3, each after `file $1`.
added() {
    place=$3
    if { [ -d "${2%/*}" ] && [ ! -x "${2%/*}" ]; } || { [ -e "$2" ] && [ ! -r "$2" ]; }; then
        closed "$2"
        return
    fi
    if [ ! -f "$2" ]; then return; fi
    inode=$(stat -L -c %i "$2")
    size=$(stat -L -c %s "$2")
    from=0
    if [ "${3%:*}" = "$inode" ] && [ "${3#*:}" -le "$size" ]; then from=${3#*:}; fi
    cut=cat
    if [ -z "$3" ] || [ $((size - from)) -gt $most ]; then
        if [ -n "$3" ]; then echo "gap $1"; fi
        cut='tail -n 200'
        if [ "$size" -gt $most ]; then from=$((size - most)); fi
    fi
    part() { tail -c +$((from + 1)) "$1" | head -c $((size - from)); }
    if [ "$size" -gt "$from" ]; then
        whole=$(part "$2" | wc -l)
        part "$2" | head -n "$whole" | quiet | $cut | sed "s/^/file $1 /"
        from=$((from + $(part "$2" | head -n "$whole" | wc -c)))
    fi
    place=$inode:$from
}
# What monitors such as this one cause is left out: a line for each of their questions.
quiet() { grep -v -e '/<STATS> ' -e "> User '.*' authenticated successfully$"; }
# What a unit passes on from the container that it starts, the engine has too.
twice='^$'
if command -v container_logs > /dev/null; then twice='"SYSLOG_IDENTIFIER":"\(docker\|podman\)"'; fi
# Others give the same names to syslog: Neutron's programs, those in containers, and a second service.
ours=" ${2%.service}.service ${4%.service}.service ${5%.service}.service "
own() {
    awk -v ours="$ours" '
        { unit = $0; if (!sub(/.*"_SYSTEMD_UNIT" *: *"/, "", unit)) unit = ""; sub(/".*/, "", unit) }
        index(ours, " " unit " ") || tolower(unit) !~ /neutron|keepalived|haproxy|^(docker|libpod|cri)[a-z-]*-.*\.scope$/'
}
entries() { journalctl --quiet --no-pager --output=json $fields "$@" 2> /dev/null | grep -v -e "$twice" | own | quiet; }
# The matches for the entries of the unit $1. While that is not active, the program may have been started by
# hand, and is known by the names that it gives to syslog.
matches() {
    printf '%s' "_SYSTEMD_UNIT=${1%.service}.service + UNIT=${1%.service}.service"
    if command -v is_box > /dev/null && is_box "$1"; then return 0; fi
    [ $# -gt 1 ] && [ "$(systemctl show --property=ActiveState --value "$1" 2> /dev/null)" != active ] || return 0
    shift
    printf ' + SYSLOG_IDENTIFIER=%s' "$@"
}
of_broker=$(matches "$2")
of_haproxy=$(matches "$4" haproxy)
of_keepalived=$(matches "$5" Keepalived Keepalived_vrrp Keepalived_healthcheckers)
date '+clock %s %z'
if [ -n "$1" ] && [ -n "$log" ]; then added broker "$log" "$broker"; broker=$place; fi
for file in /var/log/haproxy.log /var/log/haproxy/haproxy.log /var/log/keepalived.log; do
    if [ ! -f "$file" ]; then continue; fi
    last=$(journalctl --quiet --no-pager --output=short-unix --lines=1 $(echo "$of_haproxy" | sed 's/[^ +][^ ]*/& _TRANSPORT=syslog/g') 2> /dev/null | cut -d . -f 1)
    if [ "$(stat -L -c %Y "$file")" -gt $((${last:-0} + 60)) ]; then
        added haproxy "$file" "$proxy"
        proxy=$place
        break
    fi
done
for file in /var/log/journal/*/system.journal /run/log/journal/*/system.journal; do
    if [ -e "$file" ] && [ ! -r "$file" ]; then closed "$file"; fi
done
echo "units broker=$2 haproxy=$4 keepalived=$5"
fields=
if journalctl --help | grep -q output-fields; then
    fields=--output-fields=MESSAGE,PRIORITY,SYSLOG_IDENTIFIER,_TRANSPORT,_SYSTEMD_UNIT,UNIT
fi
now=$(journalctl --quiet --no-pager --output=cat --lines=1 --show-cursor 2> /dev/null | sed -n 's/^-- cursor: //p')
echo "until $now"
if [ -n "$cursor" ] && [ "$now" != "$cursor" ]; then
    new=$(entries --after-cursor="$cursor" $of_broker + $of_haproxy + $of_keepalived | head -n 2001)
    if [ "$(printf '%s\n' "$new" | wc -l)" -gt 2000 ]; then
        cursor=
        printf 'gap %s\n' broker haproxy keepalived
    else
        printf '%s\n' "$new" | sed 's/^/entry /'
    fi
fi
if [ -z "$cursor" ]; then
    for of in "$of_broker" "$of_haproxy" "$of_keepalived"; do entries --lines=5000 $of | tail -n 200 | sed 's/^/entry /'; done
fi
until=$(date +%s)
if command -v container_logs > /dev/null; then container_logs "$since" "$until" "${4%.service}" "${5%.service}" "$log" | quiet; fi
echo "next $broker,$proxy,$now,$until"
"#
);

pub(super) const SCRIPT: Script = Script {
    text: TEXT,
    read: |text| lines::read(text).map(Payload::Logs),
};

#[cfg(test)]
mod tests {
    use super::TEXT;
    use std::path::Path;
    use std::process::Command;

    /// Runs the script on a test log, as a node's host would.
    fn run(log: &Path, place: &str) -> String {
        let shell = format!(
            "systemctl() {{ echo Environment=RABBITMQ_LOGS={}; }}\n{TEXT}",
            log.display()
        );
        let services = ["sh", "a@b", "none-1", "", "none-2", "none-3", place];
        let output = Command::new("sh")
            .args(["-c", &shell])
            .args(services)
            .output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    }

    #[test]
    fn syslog_names_are_asked_for_only_while_the_service_is_not_active() {
        let shell = format!(
            "systemctl() {{ case $* in *lb) echo active ;; *) echo inactive ;; esac; }}\n\
             journalctl() {{ echo \"$*\"; }}\n{TEXT}"
        );
        let arguments = ["-c", &shell, "sh", "", "mq", "", "lb", "vrrp.service", ""];
        let output = Command::new("sh").args(arguments).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        for asked in [
            " _SYSTEMD_UNIT=mq.service + UNIT=mq.service\n",
            " _SYSTEMD_UNIT=lb.service + UNIT=lb.service\n",
            " UNIT=vrrp.service + SYSLOG_IDENTIFIER=Keepalived + SYSLOG_IDENTIFIER=Keepalived_vrrp ",
        ] {
            assert!(text.contains(asked), "{asked} in {text}");
        }
    }

    #[test]
    fn programs_of_other_services_and_of_containers_are_left_out() {
        let rows = [
            ("keepalived.service", true),
            ("rc-local.service", true),
            ("session-4.scope", true),
            ("neutron-l3-agent.service", false),
            ("keepalived@dmz.service", false),
            ("docker-0a1b.scope", false),
        ];
        for (unit, is_shown) in rows {
            let shell = format!(
                "systemctl() {{ :; }}\n\
                 journalctl() {{ echo '{{\"_SYSTEMD_UNIT\":\"{unit}\",\"MESSAGE\":\"marked\"}}'; }}\n{TEXT}"
            );
            let arguments = ["-c", &shell, "sh", "", "mq", "", "lb", "keepalived", ""];
            let output = Command::new("sh").args(arguments).output().unwrap();
            let text = String::from_utf8(output.stdout).unwrap();
            assert_eq!(text.contains("marked"), is_shown, "{unit}: {text}");
        }
    }

    #[test]
    fn the_script_continues_where_it_stopped() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("a.log");
        let lines = |text: &str| -> Vec<String> {
            let all = text.lines().filter(|line| !line.starts_with("entry"));
            all.filter_map(|line| line.strip_prefix("file broker ").map(str::to_owned))
                .collect()
        };
        let place = |text: &str| text.lines().next_back().unwrap().split_at(5).1.to_owned();
        let many: Vec<String> = (0..300).map(|n| format!("line {n}\n")).collect();
        let many = many.concat();
        std::fs::write(&log, format!("{many}half a")).unwrap();
        let first = run(&log, "");
        assert_eq!(
            (lines(&first).len(), lines(&first)[0].as_str()),
            (200, "line 100")
        );
        std::fs::write(&log, format!("{many}half a line\nand one\n")).unwrap();
        let second = run(&log, &place(&first));
        assert_eq!(lines(&second), ["half a line", "and one"]);
        assert_eq!(lines(&run(&log, &place(&second))), Vec::<String>::new());
        // A new file in its place is read from its beginning.
        std::fs::rename(&log, folder.path().join("old.log")).unwrap();
        std::fs::write(&log, "new\n").unwrap();
        assert_eq!(lines(&run(&log, &place(&second))), ["new"]);
        let much = format!("{}\n", "x".repeat(300)).repeat(1000);
        std::fs::write(&log, format!("{many}{much}")).unwrap();
        let after = run(&log, &place(&first));
        assert!(
            after.contains("gap broker") && lines(&after).len() == 200,
            "{after}"
        );
    }
}
