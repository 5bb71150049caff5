# Replaces lines of a configuration file, and keeps a backup. The names of copies end with a tilde, because
# logrotate reads whole folders.
#
# The program must accept the new file. If it rejects the old one too, the file probably needs variables that
# only the service has, so the check before the reload decides.
#
# If TEXT has `<password>`, the real lines come on standard input, because every user on the host can read
# arguments. The file is then made unreadable to others.
#
# Arguments:  PATH DIGEST LINE DROPPED TEXT BACKUP KIND. TEXT goes before LINE; with 0, each of its lines
#             replaces one of DROPPED, which are numbers with commas.
# Output:     the program's objections, on standard error
# Exit codes: 0; 70 if it refused, and changed nothing; or that of the command that failed

. lib/base.sh
. lib/file_digest.sh
. lib/write_file.sh
. lib/runner.sh
. lib/keepalived_check.sh

set -eu
path=$1 digest=$2 text=$5 backup=$6 kind=$7
new=$path.rmqtop~
# Only messages with `$fault` are shown.
case $kind in
    haproxy) umask 077; fault='[ALERT]' ;;
    keepalived) umask 077; fault=' ' ;;
    *) umask 022; fault=error ;;
esac

# Prints the program's messages about the file $1, and fails if it rejects the file.
check() {
    case $kind in haproxy | keepalived)
        set +e
        find_start "$kind" ''
        entries='' files=''
        find_runner "$kind" '' "$1" || { echo "$fault $objection"; return 1; }
        ;;
    esac
    case $kind in
        haproxy) launch timeout 20 "$program" -c -f "$1" 2>&1 ;;
        keepalived)
            # The plan has said so.
            ! has_no_check launch "$program" || return 0
            # It starts despite errors that it can correct, but would not run a check that it complains about.
            code=0
            said=$(launch timeout 20 "$program" -t -f "$1" 2>&1) || code=$?
            case $code$(launch "$program" --version 2>&1) in [345]*" v2."[01].*) code=$((code + 1)) ;; esac
            ours=$(printf '%s\n' "$said" | grep rmqtop_) || :
            printf '%s\n' "${ours:-$said}"
            case "$ours$code" in 2 | 4 | *rmqtop_*) return 1 ;; esac
            ;;
        # It refuses a file without any rule.
        rsyslog) { cat -- "$1"; echo '*.* /dev/null'; } | timeout 20 rsyslogd -N1 -f /dev/stdin 2>&1 ;;
        # On Ubuntu, only the main file sets the user that may rotate logs in /var/log.
        logrotate) ! timeout 20 logrotate -d "$1" 2>&1 | grep '^error' | grep -v 'insecure permissions' ;;
    esac
}

# The target of the link would be overwritten.
[ ! -L "$path" ] || refuse "$path is a link now"
need_digest "$path" "$digest"
case $text in *'<password>'*)
    text=$(cat)
    [ -n "$text" ] || refuse 'the lines with the password are missing'
    ;;
esac
edited() {
    if [ "$old" != /dev/null ]; then
        cp -aL -- "$old" new || return
        [ "$text" = "$5" ] || chmod o= new || return
    fi
    printf '%s\n' "$text" | awk -v at="$3" -v drop=",$4," '
        function add() { while ((getline line < "/dev/stdin") > 0) print line }
        FNR == at { add() }
        index(drop, "," FNR ",") == 0 { print; next }
        at == 0 && (getline line < "/dev/stdin") > 0 { print line (/\r$/ ? "\r" : "") }
        END { if (FNR < at) add() }' "$old" > new && sha256sum < new | cut -c 1-64
}
kept() { if [ "$old" = /dev/null ]; then : > new; else cp -aL -- "$old" new; fi; }
summed() { echo "$sum" > new; }

enter_folder "$(dirname -- "$path")"
sum=$(write_file "${new##*/}" edited "$@")
if ! said=$(check "$new") && { [ "$old" = /dev/null ] || (check "$path") > /dev/null; }; then
    rm -f -- "${new##*/}"
    refuse "$(printf '%s\n' "$said" | grep -F "$fault" | grep -viE 'pass|secret|token|auth' | head -n 4)"
fi
write_file "${backup##*/}" kept
write_file "$(digest_file "${backup##*/}")" summed
need_digest "$path" "$digest"
mv -fT -- "${new##*/}" "${path##*/}"
