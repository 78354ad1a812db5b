# shellcheck shell=bash
# ratios.sh: for benchmarks that print CPU times beside a yardstick.  They set `parts` and `status`, and are then in a new folder.
# shellcheck disable=SC2154

wants() { [[ " ${parts[*]} " = *" $1 "* ]]; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 2

stop() {
    echo "bench/${0##*/}: $1" >&2
    exit 2
}

heading() { printf '%-24s %12s %12s %-14s %7s  %s\n' figure DSDN yardstick "" ratio target; }

row() { # row FIGURE OURS THEIRS YARDSTICK TARGET
    awk -v figure="$1" -v ours="$2" -v theirs="$3" -v yardstick="$4" -v target="$5" 'BEGIN {
        ratio = ours / theirs
        printf "%-24s %12s %12s %-14s %7.4f  %s%s\n", figure, ours, theirs, yardstick, ratio, target, (ratio > target ? "  missed" : "")
        exit ratio > target }' || [ "$status" != 0 ] || status=3
}

seconds() { # seconds NAME COMMAND...: adds its time to NAME.times, and leaves its output in NAME.out
    local TIMEFORMAT='%3U %3S'
    { time "${@:2}" >"$1.out" 2>err; } 2>>"$1.times" || stop "${*:2}: $(cat err)"
}

best() { # best NAME
    awk '{ t = $1 + $2; if (NR == 1 || t < least) least = t } END { printf "%.3f", least }' "$1.times"
    rm "$1.times"
}
