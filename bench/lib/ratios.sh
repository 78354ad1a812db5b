# shellcheck shell=bash
# ratios.sh: for benchmarks that print CPU times beside a yardstick.  They set `parts`, and are then in a new folder.
# shellcheck disable=SC2154
# shellcheck source=bench/lib/figures.sh
. "$(dirname "${BASH_SOURCE[0]}")/figures.sh"

wants() { [[ " ${parts[*]} " = *" $1 "* ]]; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 2

stop() {
    echo "bench/${0##*/}: $1" >&2
    exit 2
}

seconds() { # seconds NAME COMMAND...: adds its time to NAME.times, and leaves its output in NAME.out
    local TIMEFORMAT='%3U %3S'
    { time "${@:2}" >"$1.out" 2>err; } 2>>"$1.times" || stop "${*:2}: $(cat err)"
}

best() { # best NAME
    awk '{ t = $1 + $2; if (NR == 1 || t < least) least = t } END { printf "%.3f", least }' "$1.times"
    rm "$1.times"
}
