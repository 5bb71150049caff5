# Finds the folder in which a node keeps the replicas of its quorum queues, and their WAL.
#
# Arguments:  NODE BROKER_UNIT
# Output:     `dir PATH`; `data` if the node has a data directory; `filled` if the folder is not empty;
#             `fixed` if it cannot be renamed; `wal` if the WAL is elsewhere; `aside PATH` for each earlier copy; `end`
# Exit codes: 0; 77 for anyone but root

# shellcheck disable=SC2317 # not every shared function is called
. lib/broker_env.sh

if [ "$me" != 0 ]; then
    echo "only root may look into the data directory" >&2
    exit 77
fi
data=$(set_to MNESIA_DIR)
data=${data:-$(data_base)/$1}
base=$(configured 'raft\.data_dir')
base=${base:-$(set_to QUORUM_DIR)}
dir=$(realpath -m -- "${base:-$data/quorum}")/$1
printf 'dir %s\n' "$dir"
[ ! -d "$data" ] || echo data
[ -z "$(ls -A -- "$dir" 2> /dev/null)" ] || echo filled
if [ -L "$dir" ] || mountpoint -q -- "$dir"; then echo fixed; fi
if text_of "$etc/advanced.config" | grep -q '^[^%]*wal_data_dir'; then echo wal; fi
for old in "$dir".bak-*; do [ ! -e "$old" ] || printf 'aside %s\n' "$old"; done
echo end
