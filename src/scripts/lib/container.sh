# Goes before a script on a host with containers. Its functions stand in for `systemctl show`, `journalctl`,
# `socat` and the programs themselves, and ask Docker or Podman; other services are passed on to systemd.
# Files of a stopped container are read by a temporary container from the same image, which mounts the volumes
# read-only.
#
# Arguments:  the containers of the broker, HAProxy and keepalived, or `-`; it shifts them away
# Output:     none
# Exit codes: does not exit

in_broker=$1 in_haproxy=$2 in_keepalived=$3
shift 3
shown='{{.Name}}|{{.State.Status}}|{{.State.Pid}}|{{.Image}}|{{.State.ExitCode}}|{{.RestartCount}}'
shown="$shown|{{json .State.StartedAt}}|{{json .State.FinishedAt}}|{{.HostConfig.RestartPolicy.Name}}"
shown="$shown|{{range .Config.Env}}{{.}} {{end}}{{println}}"
names=$(printf '%s\n' "$in_broker" "$in_haproxy" "$in_keepalived" | grep -vxe -)
# Asked once for all: what a subshell learns is lost.
boxes=
for engine in podman docker; do
    command -v "$engine" > /dev/null || continue
    # shellcheck disable=SC2086 # a list of words
    seen=$("$engine" container inspect --format "$shown" $names 2> /dev/null)
    whole=$?
    boxes="$boxes$(printf '%s\n' "$seen" | sed "s/^/$engine|/")
"
    [ "$whole" != 0 ] || break
done
find_engine() {
    while IFS='|' read -r engine called state pid image code restarts began ended policy variables; do
        [ "${called#/}" != "$1" ] || return 0
    done << END
$boxes
END
    said='' unsure=''
    for engine in podman docker; do
        command -v "$engine" > /dev/null || continue
        why=$("$engine" container inspect --format . "$1" 2>&1)
        case $why in *[Nn]'o such container'*) ;; *) unsure=yes ;; esac
        said="$said; $engine: $why"
    done
    [ -n "$said" ] || unsure=yes said="; neither docker nor podman is installed"
    echo "no container $1$said" | tr '\n' ' ' >&2
    return 69
}
inside() {
    box=$1
    shift
    find_engine "$box" || return
    if [ "$state" != running ]; then
        echo "the container $box is $state" >&2
        return 69
    fi
    "$engine" exec -i "$box" "$@"
}
look_into() {
    box=$1
    shift
    find_engine "$box" || return
    known=$(facts | grep -e ^ActiveState= -e ^InactiveEnterTimestampMonotonic=)
    if [ "$state" = running ]; then
        "$engine" exec --user 0 --env "BOX_FACTS=$known" "$box" "$@"
        return
    fi
    entry=$1
    shift
    "$engine" container inspect --format '{{range .Config.Env}}{{println .}}{{end}}' "$box" |
        "$engine" run --rm --user 0 --network host --security-opt label=disable --env-file /dev/stdin --env "BOX_FACTS=$known" \
            --volumes-from "$box:ro" --entrypoint "$entry" "$image" "$@"
}
root_of() { find_engine "$1" && echo "/proc/$pid/root"; }
is_box() { [ "$1" != - ] && { [ "$1" = "$in_broker" ] || [ "$1" = "$in_haproxy" ] || [ "$1" = "$in_keepalived" ]; }; }
command_of() {
    # Scripts that read files switch patterns off.
    set +f
    if ! spaces=$(readlink "/proc/$pid/ns/mnt"); then
        "$engine" container inspect --format '{{.Path}}{{range .Args}} {{.}}{{end}}' "${called#/}"
        return
    fi
    for process in /proc/[0-9]*; do
        { read -r name < "$process/comm"; } 2> /dev/null || continue
        case $name in haproxy | keepalived) ;; *) continue ;; esac
        [ "$(readlink "$process/ns/mnt")" = "$spaces" ] || continue
        tr '\0' ' ' < "$process/cmdline"
        return
    done
}
# The processes with the name $2 in the container $1.
processes_in() (
    set +f
    find_engine "$1" && spaces=$(readlink "/proc/$pid/ns/mnt") || exit
    grep -lsx "$2" /proc/[0-9]*/comm | while read -r comm; do
        [ "$(readlink "${comm%/comm}/ns/mnt")" != "$spaces" ] || echo "${comm%/comm}"
    done
) 2> /dev/null
after_boot() {
    at=$(date -d "$(echo "$1" | tr -d '"')" +%s 2> /dev/null) || at=0
    read -r up _ < /proc/uptime
    at=$((at - $(date +%s) + ${up%.*}))
    if [ "$at" -gt 0 ]; then echo "${at}000000"; else echo 0; fi
}
at_boot() {
    case $engine-$1 in
        docker-always) echo enabled ;;
        # Docker does not start again what was stopped by hand, as keepalived is before a reboot.
        docker-unless-stopped)
            if [ "$active" = inactive ]; then echo disabled
            elif [ "${called#/}" = "$in_keepalived" ]; then echo unless-stopped
            else echo enabled; fi ;;
        podman-always) if command systemctl is-enabled --quiet podman-restart 2> /dev/null; then echo enabled; else echo disabled; fi ;;
        *) echo disabled ;;
    esac
}
facts() (
    began=$(after_boot "$began") ended=$(after_boot "$ended") how=1 result=success
    # It was asked to end.
    [ "$code" != 143 ] || code=0
    case $state in
        running | paused) active=active changed=$began ended=0 code=0 ;;
        restarting) active=activating changed=$ended ;;
        stopping | removing) active=deactivating changed=$began ended=0 code=0 ;;
        *) active=inactive changed=$ended ;;
    esac
    sub=$state
    [ "$state" != restarting ] || sub=auto-restart
    [ "$code" -eq 0 ] || result=exit-code
    [ "$code" -le 128 ] || { how=2 code=$((code - 128)) result=signal; }
    printf '%s\n' LoadState=loaded "ActiveState=$active" "SubState=$sub" "Result=$result" "NRestarts=$restarts" \
        "ExecMainCode=$how" "ExecMainStatus=$code" "ExecMainExitTimestampMonotonic=$ended" \
        "InactiveExitTimestampMonotonic=$began" "InactiveEnterTimestampMonotonic=$ended" \
        "StateChangeTimestampMonotonic=$changed" "Environment=$variables"
    case $only in
        *UnitFileState*) echo "UnitFileState=$(at_boot "$policy")" ;;
        *ExecStart*) echo "ExecStart={ argv[]=$(command_of) ; }" ;;
    esac
)
show_box() {
    if find_engine "$1" 2> /dev/null; then
        known=$(facts)
    else
        [ -z "$unsure" ] || { find_engine "$1"; return; }
        known=$(printf '%s\n' LoadState=not-found ActiveState=inactive SubState=dead)
    fi
    printf '%s\n' "$known" | while IFS= read -r fact; do
        case " $only " in *" ${fact%%=*} "*) ;; *) continue ;; esac
        printf '%s\n' "$fact"
    done
}
systemctl() (
    order=$1 options='' only='' units='' later='' end=0
    shift
    while [ $# -gt 0 ]; do
        case $1 in
            -p) options="$options -p $2" only="$only $2"; shift ;;
            --property=*) options="$options $1" only="$only ${1#*=}" ;;
            -*) options="$options $1" ;;
            *) units="$units $1" ;;
        esac
        shift
    done
    for unit in $units; do
        [ "$order$later" != showyes ] || echo
        later=yes
        # shellcheck disable=SC2086 # a list of words
        if is_box "$unit"; then show_box "$unit" || end=$?; else command systemctl "$order" $options "$unit" || end=$?; fi
    done
    return "$end"
)
journalctl() (
    box=
    for word; do
        case $word in
            Keepalived_vrrp) box=$in_keepalived ;;
            --unit=*) box=${word#*=} ;;
        esac
    done
    case $* in *cat*) ;; *) box= ;; esac
    if is_box "$box"; then find_engine "$box" && "$engine" logs --tail 100 "$box" 2>&1; else command journalctl "$@"; fi
)
container_logs() {
    since=$1 until=$2 haproxy=$3 keepalived=$4 file=$5
    # shellcheck disable=SC2086 # a list of words
    printed_by() { [ "$1" != - ] && find_engine "$1" 2> /dev/null && "$engine" logs $2 ${since:+--since "$since"} --until "$until" "$1" 2>&1 | tail -n "$most"; }
    most=2000
    [ -n "$since" ] || most=200
    # The official image logs only to its console, in colours; a stopped container's files are out of reach.
    [ -f "$file" ] || printed_by "$in_broker" | sed "s/$(printf '\033')\[[0-9;]*m//g; s/^/file broker /"
    for pair in "$in_haproxy $haproxy" "$in_keepalived $keepalived"; do
        printed_by "${pair% *}" --timestamps | sed 's/[\\"]/\\&/g' | awk -v unit="${pair#* }" '
            split($1, at, /[-T:.Z+]/) >= 6 {
                year = at[1]; month = at[2]
                if (month < 3) { year--; month += 12 }
                days = 365 * year + int(year / 4) - int(year / 100) + int(year / 400) + int((153 * (month - 3) + 2) / 5) + at[3] - 719469
                zone = 0
                if (match($1, /[-+][0-9][0-9]:[0-9][0-9]$/))
                    zone = (substr($1, RSTART, 1) "1") * (substr($1, RSTART + 1, 2) * 3600 + substr($1, RSTART + 4) * 60)
                text = substr($0, length($1) + 2)
                gsub(/[[:cntrl:]]/, " ", text)
                printf "entry {\"__REALTIME_TIMESTAMP\":\"%.0f%s\",\"_SYSTEMD_UNIT\":\"%s.service\",\"MESSAGE\":\"%s\"}\n",
                    days * 86400 + at[4] * 3600 + at[5] * 60 + at[6] - zone, substr(at[7] "000000", 1, 6), unit, text
            }'
    done
}
if [ "$in_broker" != - ]; then
    # Its settings are those of its container, even if a unit starts that.
    # shellcheck disable=SC2034 # for the script that follows
    box_broker=$in_broker
    rabbitmqctl() { inside "$in_broker" rabbitmqctl "$@"; }
    # For a container with a network of its own, the engine itself listens on the host.
    ss() {
        { find_engine "$in_broker" && [ "$state" = running ] && nsenter --net="/proc/$pid/ns/net" ss "$@"; } 2> /dev/null ||
            command ss "$@"
    }
    epmd() {
        find_engine "$in_broker" || return 127
        case $state in
            running) inside "$in_broker" epmd "$@" ;;
            created | configured | initialized | exited | stopped | dead) ;;
            *) return 127 ;;
        esac
    }
fi
if [ "$in_haproxy" != - ]; then
    # shellcheck disable=SC2034 # for the script that follows
    box_haproxy=$in_haproxy
    # Whoever only watches starts no container to learn a version.
    haproxy() { if [ "$1" = -v ]; then inside "$in_haproxy" haproxy -v; else look_into "$in_haproxy" haproxy "$@"; fi; }
    socat() {
        root=$(root_of "$in_haproxy") || return
        command socat "$1" "UNIX-CONNECT:$root${2#UNIX-CONNECT:}"
        code=$?
        if [ "$code" != 127 ]; then return "$code"; fi
        inside "$in_haproxy" socat "$@"
    }
fi
if [ "$in_keepalived" != - ]; then
    # shellcheck disable=SC2034 # for the script that follows
    box_keepalived=$in_keepalived
    keepalived() { if [ "$1" = --version ]; then inside "$in_keepalived" keepalived --version; else look_into "$in_keepalived" keepalived "$@"; fi; }
fi
