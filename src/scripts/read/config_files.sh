# Prints the files that runbooks edit and lints judge. Only the lines that those need leave the host whole. Of
# the others only the structure does, because they may hold a secret, such as the login of an HTTP check; `…`
# stands for the rest.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT KEEPALIVED_UNIT
# Output:     `of KIND`; `file PATH` for each file that the program gets. For a single file: `at PATH` behind
#             any link, `digest DIGITS`, `absent`, `unread` if it changed since its program read it, whole
#             lines after `|`, others after `~`, and `secret DIGITS` for each password in our part. For
#             several: `related PATH` and its lines, each after `+`. `end` proves that it is complete
#             A probe prints no `secret`, and its `digest` does not depend on what the file holds.
# Exit codes: 0

. lib/base.sh
. lib/unit.sh
. lib/digest.sh
. lib/haproxy_sections.sh
. lib/keepalived_commands.sh

set -f
salt=$3
now=$(date +%s)
lasting='ActiveState,MainPID,Transient,User,ExecStart,ExecReload,Environment,EnvironmentFiles'
remember "$4" "$lasting"
remember "$5" "$lasting"
show() {
    kind=$1
    echo "of $1"
    printf '%s\n' "$2" | sed 's/^/file /'
    [ "$(printf '%s\n' "$2" | wc -l)" = 1 ] || { [ "$1" != haproxy ] || parts "$2" "$4"; return; }
    content "$2" "$3" "$4"
    [ -z "$path" ] || [ "$1" = hosts ] || [ -n "${RMQTOP_PROBE:-}" ] || secrets "$1"
}
# Of what a program gets as an argument, everybody on the host could read it.
secrets() {
    awk -v kind="$1" '
        /^[ \t]*# rmqtop: begin / { ours = 1 }
        { sub(/\r$/, "") }
        ours && kind == "haproxy" && $1 $2 == "statsauth" && sub(/^[^:]*:/, "")
        ours && kind == "keepalived" && match($0, /auth_pass .*/) { print substr($0, RSTART + 10) }
        /^[ \t]*# rmqtop: end / { ours = 0 }' "$path" |
        while IFS= read -r word; do
            echo "secret $(printf %s "$word" | digest "$salt")"
        done
}
# `$root` is where the host sees the files of a container.
content() {
    path=
    if [ ! -e "$root$1" ]; then
        [ -z "$choosers" ] || return
        printf 'at %s\ndigest %s\nabsent\n' "$1" "$(sha256sum < /dev/null | cut -c 1-64)"
        return
    fi
    open_file "$root$1" "$choosers" || return
    # Runbooks write to this path, so nobody may point it at a file that is not theirs, or HAProxy's.
    for chooser in $linkers $choosers; do
        writers_of "$real" | grep -qx -e "$chooser" -e any ||
            { [ "$kind" = haproxy ] && grep -qE '^[[:space:]]*(listen|frontend)[[:space:]]' "$opened"; } || return
    done
    case $real in *[[:cntrl:]]*) return ;; esac
    path=$opened
    [ -z "$root" ] || real=$1
    printf 'at %s\n' "$real"
    # Most of a file is shown, so its digest would confirm a guess of the rest.
    echo "digest $(if [ -n "${RMQTOP_PROBE:-}" ]; then stat -L -c '%i %z' "$path"; else cat "$path"; fi | sha256sum | cut -c 1-64)"
    # On a busy host `now` is seconds older than the program's age.
    [ -z "$2" ] || [ $(($(date +%s) - $(stat -L -c %Z -- "$path"))) -ge $(($2 - 1)) ] || echo unread
    awk -v sections="$sections" "$3" "$path"
}
parts() {
    printf '%s\n' "$1" | while read -r file; do
        open_file "$root$file" "$choosers" || continue
        printf 'related %s\n' "$file"
        awk -v sections="$sections" "$2" "$opened" | sed 's/^./+/'
    done
}
said_by_others() {
    find "$1.conf" "$1.d" -type f ! -name '*rmqtop*' -exec grep -hsv '^[[:space:]]*#' {} + 2> /dev/null |
        grep -oE 'imudp|/var/log/[^]["'"'"' ;,{}()]+' | sort -u | sed 's/^/file /'
}
youngest() {
    if [ -n "$root" ]; then processes_in "$2" "$1"; else processes_of "$1" "${2:-}"; fi | sed 's|.*/||' |
        xargs -r ps -o etimes= -p 2> /dev/null | sort -n | head -n 1 | tr -d ' '
}

root=${box_haproxy:+$(root_of "$box_haproxy")}
[ -e "$root/" ] || root=
find_start haproxy "${box_haproxy:-$4}"
show haproxy "${files:-/etc/haproxy/haproxy.cfg}" "$(youngest haproxy "${box_haproxy:-$4}")" '
    /^[ \t]*# rmqtop: begin / { ours = 1 }
    {
        line = $0
        sub(/\r$/, "", line)
        indent = match(line, /^[ \t]*/) ? substr(line, 1, RLENGTH) : ""
        accepted = match(line, /# rmqtop: accept .*/) ? " " substr(line, RSTART) : ""
        if (ours && $1 $2 == "statsauth") sub(/:.*/, ":<password>", line)
        if (ours || line ~ /^[ \t]*# rmqtop: accept / || $1 ~ /^(bind|server|server-template|default-server|mode|balance|timeout|log)$/ || $1 $2 == "statssocket" ||
            $1 ~ sections)
            print "|" line
        else if ($1 ~ /^#/ || NF == 0) print "~" substr($1, 1, 1)
        else {
            $0 = line
            kept = $2 ~ /["\047]/ && NF > 2 && $2 !~ /^"[^"]*"$/ ? 1 : 2
            if ($1 ~ /^(stats|tcp-request|http-request)$/ && $1 $2 != "statsauth")
                while ($(kept + 1) ~ /^(if|TRUE|reject|deny|auth|tarpit|silent-drop)$/) kept++
            if ($1 ~ /^(pre)?setenv$/ && $3 ~ /^"?(tcp|http|1?567[12]|[0-9][0-9]?[0-9]?[0-9]?[0-9]?m?[smhd])"?$/) kept = 3
            if ($1 !~ /^(\.(el)?if|option|no|stats|(tcp|http)-(check|request)|(default|use)_backend|maxconn|(pre|un)?setenv)$/ &&
                $1 !~ /^((cli|srv|con)timeout|chroot|user|group|nbproc|use-server)$/ || $1 !~ /^\./ && $2 ~ /[=@\\]/ ||
                $1 == "stats" && $2 !~ /^[a-z-]*$/) kept = 1
            shown = $1 ~ /^[A-Za-z_.-]+$/ ? $1 : "…"
            for (at = 2; at <= kept; at++) shown = shown " " $at
            print "~" indent shown (NF > kept && $(kept + 1) !~ /^#/ ? " …" : "") accepted
        }
    }
    /^[ \t]*# rmqtop: end / { ours = 0 }'

root=${box_keepalived:+$(root_of "$box_keepalived")}
[ -e "$root/" ] || root=
find_start keepalived "${box_keepalived:-$5}"
since=$(youngest keepalived "${box_keepalived:-$5}")
renewed=$(property "$5" ExecReload | sed -n 's/.*start_time=\[\([A-Z][^]]*\)\].*/\1/p' | tail -n 1)
renewed=${renewed:+$((now - $(date -d "$renewed" +%s)))}
[ -z "$since" ] || [ -z "$renewed" ] || [ "$renewed" -ge "$since" ] || since=$renewed
path=
show keepalived "${files:-/etc/keepalived/keepalived.conf}" "$since" '
    /^[ \t]*# rmqtop: begin / { ours = 1 }
    {
        line = $0
        sub(/\r$/, "", line)
        bare = line
        gsub(/"[^"]*"/, "", bare)
        sub(/["#!].*/, "", bare)
        sub(/[ \t]+$/, "", bare)
        word = match(bare, /^[ \t]*[A-Za-z_][A-Za-z0-9_.-]*/) ? substr(bare, 1, RLENGTH) : ""
        if (match(bare, /^[ \t]*[@$~]/)) word = substr(bare, 1, RLENGTH)
        # Outside a list of names, only what looks like a keyword is kept.
        if (!in_list && word ~ /[A-Z0-9]/) word = "unknown"
        if (bare ~ /track_|group/) in_list = 1
        if (bare ~ /[}]/) in_list = 0
        key = word
        gsub(/[ \t]/, "", key)
        whole = key ~ /^(global_defs|vrrp_(instance|script|track_process|track_file|sync_group)|group)$/ ||
            key ~ /^(state|interface|virtual_router_id|priority|advert_int|nopreempt|preempt|preempt_delay)$/ ||
            key ~ /^(unicast_src_ip|unicast_peer|virtual_ipaddress|virtual_ipaddress_excluded)$/ ||
            key ~ /^(track_script|track_interface|track_process|track_file|interval|weight|fall|rise|include)$/ ||
            bare ~ /^[ \t]*[A-Za-z0-9_.-]+[ \t]+weight[ \t]+-?[0-9]+([ \t]+(no)?reverse)?$/ ||
            bare ~ /^[ \t{}]*$/ || bare ~ /^[ \t]*[0-9a-fA-F]*[.:][0-9a-fA-F.:]+(\/[0-9]+)?([ \t]|$)/
        accepted = match(line, /# rmqtop: accept .*/) ? " " substr(line, RSTART) : ""
        braces = bare
        gsub(/[^{}]/, "", braces)
        if (ours) sub(/auth_pass .*/, "auth_pass <password>", line)
        if (ours) print "|" line
        else if (goes_on) print "~"
        else if ((whole || line ~ /^[ \t]*# rmqtop: accept /) && bare !~ /pass|secret|token/) print "|" bare accepted
        else print "~" word (key == "script" && line ~ /haproxy/ ? " haproxy" : "") (braces == "" ? "" : " " braces) accepted
        goes_on = line ~ /\\[ \t]*$/
    }
    /^[ \t]*# rmqtop: end / { ours = 0 }'
[ -z "$path" ] || related "$path" "$5" "$(writers_of "$real")"

root='' choosers=''
show hosts /etc/hosts '' '{ sub(/\r$/, ""); print "|" $0 }'
echo 'of broker'
content /etc/rabbitmq/conf.d/20-rmqtop.conf '' '/^# rmqtop: begin / { ours = 1 } { print ours ? "|" $0 : "~" } /^# rmqtop: end / { ours = 0 }'
echo 'of sysctl'
content /etc/sysctl.d/90-rmqtop.conf '' '{ print "|" $0 }'

echo 'of rsyslog'
if [ -x /usr/sbin/rsyslogd ]; then
    said_by_others /etc/rsyslog
    content /etc/rsyslog.d/20-rmqtop.conf "$(youngest rsyslogd)" '{ print "|" $0 }'
fi
echo 'of logrotate'
if [ -x /usr/sbin/logrotate ]; then
    said_by_others /etc/logrotate
    content /etc/logrotate.d/rmqtop '' '{ print "|" $0 }'
fi
echo end
