# shellcheck shell=bash
# Several releases are tested side by side on one machine. A case that measures reaction times must
# not share it with others: it takes the machine alone, and all other cases share it. Most cases run
# on one or two of the releases.

# The cases that run alone; the case files add to it.
ALONE=()

# The seconds that a case may take, where that is not CASE_SECONDS.
declare -A LIMITS=()

may_take() { LIMITS[$2]=$1; } # seconds case
limit_of() { printf '%s' "${LIMITS[$1]:-$CASE_SECONDS}"; } # case

# The releases, separated by spaces, that a case runs on; without an entry it runs on all. What it
# tests differs little between releases, and the releases of all such cases are chosen so that the
# newest takes about as long as the other two together. With E2E_PASSED every case runs on every
# release.
declare -A ON=()

# A case that is `only_on long` runs only with E2E_PASSED.
only_on() { # releases case...
    local name
    for name in "${@:2}"; do ON[$name]=$1; done
}

is_alone() { is_among "$1" "${ALONE[@]}"; }

is_due() { # case
    [[ -n ${E2E_PASSED:-} || " ${ON[$1]:-$RELEASE} " == *" $RELEASE "* ]]
}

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
