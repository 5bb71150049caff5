# Lets root write in a folder that another account may change, without following that account's links. A script
# enters the folder first, and then uses only names in it.
#
# Arguments:  none
# Output:     none
# Exit codes: 70 if the folder is not the one that was meant

. lib/account.sh
. lib/refuse.sh

# Enters the folder $1, which is made if it is missing. An account's link may only lead to a folder of its own.
enter_folder() {
    [ -e "$1" ] || (enter_folder "$(dirname -- "$1")" && mkdir -- "${1##*/}") || exit 70
    cd -P -- "$1" || exit 70
    [ "$(readlink /proc/self/cwd)" != "$1" ] || return 0
    case $(writers_of "$1") in '' | "$(stat -c %u .)") ;; *) refuse "another user can change where $1 leads" ;; esac
}
# Makes the folder with the name $1, which only we can change, and enters it.
enter_new_folder() {
    above=$(readlink /proc/self/cwd)
    mkdir -m 700 -- "$1" && cd -P -- "./$1" || exit 70
    case "$(readlink /proc/self/cwd) $(stat -c '%u %A' .)$(ls -A)" in
        "${above%/}/$1 $me drwx--"[-S]---) ;;
        *) refuse "$above/$1 was replaced meanwhile" ;;
    esac
}
# `write_file NAME COMMAND...` lets the command make the file `new` in a private folder, and gives it the name.
write_file() (
    target=$1 stage=.rmqtop-$$~
    shift
    enter_new_folder "$stage"
    trap 'rm -f new; cd -P ..; rmdir "$stage"' EXIT
    "$@" && sync new && mv -fT new "../$target"
)
