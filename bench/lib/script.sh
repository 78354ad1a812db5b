# shellcheck shell=bash
# script.sh: the frame of a benchmark's script.  A command that fails ends it with status 2.  At its end, the folder $work is removed and
# the processes in $pids are stopped.
set -Eeuo pipefail
shopt -s inherit_errexit
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..") script=$(realpath "$0")
# shellcheck source=bench/lib/figures.sh
. "$root/bench/lib/figures.sh"
# shellcheck source=bench/lib/logs.sh
. "$root/bench/lib/logs.sh"
bin=${DSDN_BIN:-$root/build/quick/bin} work=$(mktemp -d) pids=()
unset DA_AUTH_TOKEN DSDN_NO_CACHE

stop() {
    echo "${script#"$root"/}: $*" >&2
    exit 2
}
clean_up() {
    kill "${pids[@]}" 2>/dev/null || true
    wait 2>/dev/null
    rm -rf "$work"
}
trap 'stop "line $LINENO failed: $BASH_COMMAND"' ERR
trap clean_up EXIT

# read_options NAME... -- ARGUMENT...: sets $NAME from each `--NAME VALUE`, puts the programs in PATH, and enters $work.
# An option whose default is a number takes only numbers.
read_options() {
    local known=' bin ' name
    while [ "$1" != -- ]; do known+="$1 " && shift; done
    shift
    while [ $# -gt 0 ]; do
        name=${1#--} && name=${name//-/_}
        if [[ $1 != --* || $known != *" $name "* || $# = 1 ]]; then
            sed -n '1d; /^# shellcheck/q; s/^# \?//p' "$script" >&2
            exit 2
        fi
        [[ ! ${!name} =~ ^[0-9]+$ || $2 =~ ^[1-9][0-9]*$ ]] || stop "$1 needs a positive number, not '$2'"
        printf -v "$name" %s "$2"
        shift 2
    done
    for name in bin old inputs log; do
        [ -z "${!name:-}" ] || printf -v $name %s "$(realpath -m "${!name}")"
    done
    PATH=$bin:$PATH
    cd "$work"
}

needs() { # PROGRAM...
    local program
    for program; do
        case $program in
        dsdn* | bench-*) [ -x "$bin/$program" ] || stop "$bin lacks $program; run: scripts/build quick $program" ;;
        *) command -v "$program" >/dev/null || stop "$program is missing" ;;
        esac
    done
}

choose() { # NAME...: sets $chosen to those of --only, or to all
    local name
    IFS=', ' read -ra chosen <<<"${only:-$*}"
    for name in "${chosen[@]}"; do
        [[ " $* " = *" $name "* ]] || stop "there is no '$name'; there are: $*"
    done
}

timed() { # SERIES COMMAND...: adds its seconds to SERIES.wall and SERIES.cpu, and leaves its output in SERIES.out and SERIES.err
    local TIMEFORMAT='%R %U %S'
    { time "${@:2}" >"$1.out" 2>"$1.err"; } 2>took || stop "${*:2} failed: $(tail -n 20 "$1.out" "$1.err")"
    awk -v series="$1" '{ print $1 >>(series ".wall"); print $2 + $3 >>(series ".cpu") }' took
}

agree() { # WHAT FILE VALUE: it must equal all that were added to the file before
    echo "$3" >>"$2"
    [[ -n $3 && $3 != null && $(sort -u "$2" | wc -l) = 1 ]] || stop "$1 is '$3', but the first was $(head -1 "$2")"
}

start() { # NAME COMMAND...: in the background, with its output in NAME.log
    "${@:2}" >"$1.log" 2>&1 &
    pids+=($!)
}

await() { # NAME COMMAND...: prints its output once it succeeds, unless the program that was started last has ended
    local end=$((SECONDS + 1800))
    until "${@:2}" >awaited 2>&1; do
        kill -0 "${pids[-1]}" 2>/dev/null && [ $SECONDS -lt $end ] || stop "$1 did not start: $(tail -n 20 "$1.log" awaited)"
        sleep 0.2
    done
    cat awaited
}

free_port() { # below those that the system gives to outgoing connections
    local port
    while port=$((20000 + RANDOM % 12000)) && (: <"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do :; done
    echo "$port"
}
