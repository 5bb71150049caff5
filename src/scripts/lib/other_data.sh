# `other_data PATH` prints the folders outside PATH to which settings have moved quorum queues or streams, or
# `? SETTING` if a value is no plain path. Ra makes a folder for the node below `raft.data_dir`, so a copy beside
# that one stays on the same volume.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     none
# Exit codes: does not exit

. lib/broker_files.sh

data_settings() {
    text_of "$new" "$others"/*.conf | sed -nE 's/#.*//; s/^[[:space:]]*((raft|stream)\.data_dir)[[:space:]]*=/\1 /p'
    for name in QUORUM_DIR STREAM_DIR; do set_to "$name" | sed "s/[[:space:]]#.*//; s/^./RABBITMQ_$name &/"; done
    text_of "$advanced" "$old" | sed 's/%.*//' | tr '\t\r\n' '   ' | grep -oE '\{ *(wal_)?data_dir *,[^}]*' | tr '{,' '  '
    printf '%s\n' "$environment" "$env_conf" | sed -nE 's/^[^#]*-(ra|osiris) +((wal_)?data_dir).*/\2 flag/p'
}
other_data() (
    base=$(realpath -m -- "$1")
    data_settings | tr -d "\"'\r" | while read -r setting value; do
        case $value in '' | [!/]* | *[!A-Za-z0-9_@./-]*) echo "? $setting"; continue ;; esac
        case $setting in raft.data_dir | *QUORUM_DIR) set -- "$value"/*@* ;; *) set -- "$value" ;; esac
        for folder; do
            case ${folder##*/} in *.bak-*) ;; *) [ ! -d "$folder" ] || realpath -- "$folder" ;; esac
        done
    done | LC_ALL=C sort -u | awk -v base="$base/" '
        index($0 "/", base) == 1 { next }
        { for (above in seen) if (index($0, above "/") == 1) next; seen[$0]; print }'
)
