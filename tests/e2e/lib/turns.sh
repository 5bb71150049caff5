# shellcheck shell=bash
# Several releases are tested side by side on one machine. A case that measures reaction times must
# not share it with others: it takes the machine alone, and all other cases share it.

# The cases that run alone; the case files add to it.
ALONE=()

# The cases that replace the lab, and so need no repaired one.
OWN_LAB=()

# The seconds that a case may take, where that is not CASE_SECONDS.
declare -A LIMITS=()

may_take() { LIMITS[$2]=$1; } # seconds case
limit_of() { printf '%s' "${LIMITS[$1]:-$CASE_SECONDS}"; } # case

is_alone() { is_among "$1" "${ALONE[@]}"; }
has_own_lab() { is_among "$1" "${OWN_LAB[@]}"; }

is_among() { # word word...
    local wanted=$1 word
    shift
    for word; do [[ $word != "$wanted" ]] || return 0; done
    return 1
}

# take_turn alone|together: until end_turn. Nobody is overtaken: a case that waits to be alone holds
# the gate. Processes started meanwhile must not inherit descriptor 8.
take_turn() {
    local how=--shared
    [[ -n ${RMQTOP_TURNS:-} ]] || return 0
    [[ $1 == together ]] || how=--exclusive
    exec 7> "$RMQTOP_TURNS/gate" 8> "$RMQTOP_TURNS/floor"
    flock 7 && flock "$how" 8
    exec 7>&-
}

end_turn() { exec 8>&-; }
