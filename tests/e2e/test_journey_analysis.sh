#!/bin/bash
# The chapter "Analyse a data set" with priced reads: NumPy over a private bucket, and a result for a colleague.
# usage: test_journey_analysis.sh DIRECTORY with the programs.  DSDN_FULL_SIZE=1: with 1 GB instead of 80 MB
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
# shellcheck source=tests/e2e/manual.sh
. "$(dirname "$0")/manual.sh"
# shellcheck source=tests/e2e/python_packages.sh
. "$(dirname "$0")/python_packages.sh"
needs mkfs.erofs
PATH=$(realpath "$1"):$PATH with_wheels numpy || exit 1
days=4
[ -z "${DSDN_FULL_SIZE:-}" ] || days=50
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges network_price=20000000"
step() { ends 0 typed "$(block guide/analyse "$1" sh "${2:-1}")${3:-}"; }
metric() {
    local file
    for file in "$dev"/node-*/http; do fetch "$(<"$file")/metrics"; done | awk -v name="$1" '$1 == name { sum += $2 } END { printf "%.0f\n", sum }'
}
declared() { dsdn-replay query "$dev/coordinator/log" --require authorised --table object --format ndjson --quiet | jq -s 'map(.size | tonumber) | add'; }

write_measurements measurements $days 312500 >expected.csv || exit 1
size=$((days * 20000000))
step "Store the data"
rm -r measurements
step "Write the analysis"

# ---- the first run stores the packages, and the second only the script
begun=$SECONDS
step "Run it"
echo "$size bytes in $((SECONDS - begun)) s: $(cat err)"
says "committed to dsdn://findings/means" err
charged=$(metric dsdn_reads_charged_bytes_total)
((charged >= size / 2)) || fail "only $charged bytes were read on the submitter's credit"
before=$(declared)
sed -i 's/"days"/"days were read"/' analysis/means.py
step "Run it"
(($(declared) - before < 1000000)) || fail "the edit stored $(($(declared) - before)) bytes"
ends 0 dsdn get dsdn://findings/means/stdout -o -
says "$days days were read"

# ---- the colleague gets the result, and not the data
mkdir colleague && cp "$DSDN_HOME/network" "$dev/genesis.json" colleague
ends 0 dsdn init --force --home colleague
colleague=$(dsdn address --home colleague)
export colleague
step "Share the result" 1 '; echo "$link"'
link=$(<out) DSDN_HOME=colleague step "Share the result" 2
cmp means.csv expected.csv || fail "the means differ from the native ones"
exit $failed
