# Adds rules to nftables, and to the file that is loaded at boot. A file that names a chain which it does not
# define would leave the host without any firewall after a reboot, so it is checked against an empty ruleset
# first.
#
# Arguments:  FILE BACKUP RULE...; the first two are empty if no file is loaded
# Output:     none
# Exit codes: 0; 70 if it refused, and changed nothing; or that of the command that failed

. lib/base.sh
. lib/refuse.sh
. lib/account.sh

set -e
file=$1 backup=$2
shift 2
if [ -n "$file" ]; then
    is_roots "$file" "${file%/*}/" || refuse "another user can change $file"
    new=$file.rmqtop~
    cp -aL -- "$file" "$new"
    echo >> "$new"
    for rule; do grep -qxF "$rule" "$new" || printf '%s\n' "$rule" >> "$new"; done
    if ! { echo 'flush ruleset'; cat -- "$new"; } | nft -c -f -; then
        rm -f -- "$new"
        refuse "$file does not define this chain: save the ruleset there first"
    fi
    cp -aLn -- "$file" "$backup" || :
    sync -- "$new"
    mv -f -- "$new" "$(readlink -f -- "$file")"
fi
printf '%s\n' "$@" | nft -f -
