//! Owns the queries to a host whose role in the cluster is not known yet. The scripts are constants
//! and only read. Only the lines of haproxy.cfg that matter leave the host: binds, servers,
//! statistics page and socket, and never a password.

use super::Argv;

/// Prints `uid N`, `sudo` if root needs no password, `name NAME` and `fqdn NAME`, `runtime NAME`
/// for each registered Erlang node, and for each of the three programs `unit PROGRAM UNIT STATE`,
/// where the state is `runs` or `installed`, or `process PROGRAM` if it runs without a unit of its
/// own. `node NAME` is a name that was set for a broker, and `broker PID [UNIT]` a broker outside
/// containers. `end` proves that the output is complete.
const SURROUNDINGS: &str = r#"# reads only
LC_ALL=C
export LC_ALL
echo "uid $(id -u)"
as=
[ "$(id -u)" = 0 ] || { sudo -n true 2> /dev/null && echo sudo && as='sudo -n'; }
echo "name $(uname -n)"
fqdn=$(hostname -f 2> /dev/null) && echo "fqdn $fqdn"
epmd -names 2> /dev/null | sed -n 's/^name \([^ ]*\) at port .*/runtime \1/p'
# Containers: the first process of each, its engine and its name. With podman-docker both engines list them.
boxes=$(for engine in podman docker; do
    command -v "$engine" > /dev/null || continue
    ids=$($as "$engine" ps --quiet 2> /dev/null)
    [ -z "$ids" ] || $as "$engine" inspect --format "{{.State.Pid}} $engine {{.Name}}" $ids 2> /dev/null
done)
# Units that start a container: its name, and theirs.
keepers=$([ -z "$boxes" ] || systemctl show '*.service' --property=Id --property=ExecStart 2> /dev/null | awk -v RS= '
    match($0, /argv\[\]=[^ ;]*(docker|podman) start [^;]*/) {
        count = split(substr($0, RSTART, RLENGTH), word, " ")
        match($0, /(^|\n)Id=[^\n]*/)
        unit = substr($0, RSTART, RLENGTH)
        gsub(/^\n?Id=|\.service$/, "", unit)
        print word[count], unit
    }')
box_of() {
    pid=$1
    while [ -n "$boxes" ] && [ "${pid:-1}" -gt 1 ]; do
        box=$(printf '%s\n' "$boxes" | sed -n "s#^$pid \([a-z]*\) /*#\1 #p" | head -n 1)
        [ -z "$box" ] || { echo "$box"; return; }
        pid=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$pid/status" 2> /dev/null)
    done
}
# The unit of the process $1, if it is made for the program $2. What cron, rc.local, sshd or a check script
# starts is in their unit.
unit_of() {
    unit=$(sed -n -e '/\/user@/d' -e 's#.*/\([^/]*\)\.service$#\1#p' "$1/cgroup" 2> /dev/null | head -n 1)
    [ -n "$unit" ] || return 0
    word=$2
    [ "$2" != beam.smp ] || word=rabbit
    main=$(systemctl show -p MainPID --value "$unit.service" 2> /dev/null)
    if [ "$(cat "/proc/$main/comm" 2> /dev/null)" = "$2" ] ||
        { echo "$unit"; systemctl show -p ExecStart --value "$unit.service" 2> /dev/null; } | grep -qi "$word"; then
        echo "$unit"
    fi
}
nodes() { tr '\0' '\n' | tr -d "\"'" | sed -n 's/^\(export \)\{0,1\}\(RABBITMQ_\)\{0,1\}NODENAME=\([^ ]*\).*/node \3/p'; }
for process in /proc/[0-9]*; do
    { read -r name < "$process/comm"; } 2> /dev/null || continue
    case $name in
        # Erlang runs other programs too, the tools of RabbitMQ among them.
        beam.smp) tr '\0' ' ' < "$process/cmdline" 2> /dev/null | grep -q -e ' -s rabbit boot ' || continue ;;
        # Neutron starts others, for its routers and networks.
        haproxy | keepalived) ! grep -qs /neutron/ "$process/cmdline" || continue ;;
        *) continue ;;
    esac
    box=$(box_of "${process#/proc/}")
    # It belongs to a guest of this machine.
    [ -z "$box" ] && grep -qs '^NSpid:.*[0-9][[:space:]][[:space:]]*[0-9]' "$process/status" && continue
    [ "$name" != beam.smp ] || $as cat "$process/environ" "$process/root/etc/rabbitmq/rabbitmq-env.conf" 2> /dev/null | nodes
    if [ -n "$box" ]; then
        echo "container $name ${box#* }"
        unit=$(printf '%s\n' "$keepers" | sed -n "s/^${box#* } //p" | head -n 1)
        [ -z "$unit" ] || echo "unit $name $unit runs"
        [ "$name" = beam.smp ] || continue
        $as "${box% *}" exec "${box#* }" sh -c 'echo "inside $(uname -n)"; epmd -names' 2> /dev/null |
            sed -n -e '/^inside /p' -e 's/^name \([^ ]*\) at port .*/runtime \1/p'
        continue
    fi
    unit=$(unit_of "$process" "$name")
    if [ -n "$unit" ]; then
        echo "unit $name $unit runs"
    else
        echo "process $name"
    fi
    [ "$name" != beam.smp ] || echo "broker ${process#/proc/}${unit:+ $unit}"
done | sort -u
for unit in rabbitmq-server haproxy keepalived; do
    [ "$(systemctl show -p LoadState --value "$unit.service" 2> /dev/null)" = loaded ] || continue
    name=$unit
    [ "$unit" != rabbitmq-server ] || name=beam.smp
    echo "unit $name $unit installed"
done
echo end
"#;

/// Prints `file PATH` and its lines, each prefixed with `|`, for every file given to the running
/// HAProxy, or else for the default file; `missing PATH` for one that cannot be read. `end` proves
/// that the output is complete.
const HAPROXY: &str = r#"# reads only
LC_ALL=C
export LC_ALL
given=
for process in /proc/[0-9]*; do
    { read -r name < "$process/comm"; } 2> /dev/null || continue
    [ "$name" = haproxy ] && ! grep -qs /neutron/ "$process/cmdline" || continue
    given=$(tr '\0' '\n' < "$process/cmdline" 2> /dev/null | awk '
        want || rest { print; want = 0; next }
        /^-f$/ { want = 1 }
        /^--$/ { rest = 1 }')
    [ -z "$given" ] || break
done
printf '%s\n' "${given:-/etc/haproxy/haproxy.cfg}" | while read -r path; do
    if [ -d "$path" ]; then
        for file in "$path"/*.cfg; do [ ! -e "$file" ] || printf '%s\n' "$file"; done
    else
        printf '%s\n' "$path"
    fi
done | while read -r file; do
    if [ ! -r "$file" ] || [ "$(wc -c < "$file")" -gt 1048576 ]; then
        echo "missing $file"
        continue
    fi
    echo "file $file"
    awk '{
        line = $0
        sub(/\r$/, "", line)
        sub(/^[ \t]+/, "", line)
        count = split(line, word, /[ \t]+/)
        out = ""
        if (word[1] ~ /^(global|defaults|listen|frontend|backend|peers|userlist|resolvers|program|cache|ring|mailers|fcgi-app|http-errors|log-forward|log-profile|crt-store|traces|acme)$/)
            out = word[1] " " word[2] " " word[3] " " word[4]
        else if (word[1] == "server") out = word[1] " " word[2] " " word[3]
        else if (word[1] == "mode" || word[1] == "default_backend" || word[1] == "use_backend") out = word[1] " " word[2]
        else if (word[1] == "bind") {
            out = word[1] " " word[2]
            for (i = 3; i <= count; i++) if (word[i] == "ssl") out = out " ssl"
        } else if (word[1] == "stats" && word[2] == "auth") {
            sub(/:.*/, "", word[3])
            out = "stats auth " word[3]
        } else if (word[1] == "stats" && word[2] ~ /^(enable|uri)$/) out = word[1] " " word[2] " " word[3]
        else if (word[1] == "stats" && word[2] == "socket") {
            out = "stats socket " word[3]
            for (i = 4; i < count; i++) if (word[i] == "level") out = out " level " word[i + 1]
        }
        sub(/ +$/, "", out)
        print "|" out
    }' "$file"
done
echo end
"#;

pub(super) fn surroundings() -> Argv {
    Argv::new("sh", ["-c", SURROUNDINGS])
}

pub(super) fn haproxy() -> Argv {
    Argv::new("sh", ["-c", HAPROXY])
}

/// Prints JSON, and then `ok`. 3.10 has neither `rabbit_khepri` nor `list_members`. The listeners
/// are the node's own.
pub(super) const BROKER_FACTS: &str = "io:format(\"~ts~n\", [rabbit_json:encode(#{\
    name => rabbit_nodes:cluster_name(), \
    version => unicode:characters_to_binary(rabbit_misc:version()), \
    prefix => unicode:characters_to_binary(application:get_env(rabbitmq_management, path_prefix, \"\")), \
    pid => list_to_integer(os:getpid()), \
    khepri => true =:= (catch rabbit_khepri:is_enabled()), \
    vhosts => rabbit_vhost:list_names(), \
    members => case erlang:function_exported(rabbit_nodes, list_members, 0) of \
        true -> rabbit_nodes:list_members(); false -> rabbit_nodes:all() end, \
    listeners => [#{protocol => element(3, L), port => element(6, L)} \
        || L <- rabbit_networking:node_listeners(node())]})]).";

/// Prints JSON, and then `ok`: the members that a node knows, and counts of its objects.
pub(super) const CONTENTS: &str = "io:format(\"~ts~n\", [rabbit_json:encode(#{\
    cluster_name => rabbit_nodes:cluster_name(), \
    version => unicode:characters_to_binary(rabbit_misc:version()), \
    members => case erlang:function_exported(rabbit_nodes, list_members, 0) of \
        true -> rabbit_nodes:list_members(); false -> rabbit_nodes:all() end, \
    running => case erlang:function_exported(rabbit_nodes, list_running, 0) of \
        true -> rabbit_nodes:list_running(); false -> rabbit_nodes:all_running() end, \
    queues => length(rabbit_amqqueue:list()), \
    vhosts => length(rabbit_vhost:list_names()), \
    users => length(rabbit_auth_backend_internal:list_users()), \
    others => length(rabbit_binding:list_explicit()) + length(rabbit_policy:list()) \
        + length(rabbit_runtime_parameters:list()) \
        + length([U || U <- rabbit_auth_backend_internal:list_users(), \
            proplists:get_value(user, U) =/= <<\"guest\">>]) \
        + length([X || V <- rabbit_vhost:list_names(), X <- rabbit_exchange:list(V), \
            case element(4, element(2, X)) of <<>> -> false; <<\"amq.\", _/binary>> -> false; \
                _ -> true end])})]).";

#[cfg(test)]
mod tests {
    use super::{HAPROXY, SURROUNDINGS};
    use std::process::Command;

    fn shell(script: &str) -> String {
        let said = Command::new("sh").args(["-c", script]).output().unwrap();
        String::from_utf8(said.stdout).unwrap()
    }

    #[test]
    fn scripts_complete_on_a_host_without_the_programs() {
        let text = shell(SURROUNDINGS);
        assert!(text.starts_with("uid "), "{text}");
        assert!(text.ends_with("end\n"), "{text}");
        assert!(shell(HAPROXY).ends_with("end\n"));
    }

    /// Runs the script on a made-up /proc, in which every unit has the main process 1.
    #[test]
    fn a_unit_counts_only_if_it_is_made_for_the_program() {
        let root = tempfile::tempdir().unwrap();
        for (pid, name, cgroup) in [
            ("1", "cron", "cron.service"),
            ("2", "keepalived", "cron.service"),
            ("3", "haproxy", "keepalived.service"),
            ("4", "haproxy", "lb.service"),
            ("5", "beam.smp", "session-1.scope"),
        ] {
            let process = root.path().join(pid);
            std::fs::create_dir(&process).unwrap();
            for (file, text) in [
                ("comm", format!("{name}\n")),
                ("cgroup", format!("0::/system.slice/{cgroup}\n")),
                ("cmdline", "beam\0-s\0rabbit\0boot\0".to_owned()),
                ("environ", "A=secret\0RABBITMQ_NODENAME=a@mq1\0".to_owned()),
            ] {
                std::fs::write(process.join(file), text).unwrap();
            }
        }
        let systemd = "systemctl() { case $* in *MainPID*) echo 1 ;; \
                       *ExecStart*lb.service) echo path=/usr/sbin/haproxy ;; esac; }; \
                       sudo() { false; }\n";
        let script = SURROUNDINGS.replace("/proc/", &format!("{}/", root.path().display()));
        let text = shell(&format!("{systemd}{script}"));
        let found = "broker 5\nnode a@mq1\nprocess beam.smp\nprocess haproxy\nprocess keepalived\n\
                     unit haproxy lb runs\nend\n";
        assert!(text.ends_with(found), "{text}");
    }

    /// Runs the script on a temporary file.
    #[test]
    fn haproxy_passwords_never_leave_the_host() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "global\n  stats socket /run/h.sock level admin\nuserlist u\n  user a insecure-password canary\n\
                    listen mq\n  bind :5671 ssl crt /etc/canary.pem\n  server a b:5672 check sni str(canary)\n\
                    frontend s\n  stats auth admin:canary\n  stats uri /s\n  http-request set-header A canary\n";
        std::fs::write(file.path(), text).unwrap();
        let path = file.path().to_str().unwrap();
        let of_file = HAPROXY.replace("${given:-/etc/haproxy/haproxy.cfg}", path);
        let said = shell(&of_file);
        assert!(!said.contains("canary"), "{said}");
        for line in [
            "|stats socket /run/h.sock level admin",
            "|stats auth admin",
            "|bind :5671 ssl",
            "|server a b:5672",
            "|stats uri /s",
        ] {
            assert!(said.lines().any(|found| found == line), "{line} of {said}");
        }
        assert_eq!(said.lines().count(), text.lines().count() + 2);
    }
}
