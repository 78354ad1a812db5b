#!/bin/bash
# The small versions of bench/year: a ticket leads to `canonical` on an old network whose Celestia node keeps one week.
# usage: test_year.sh DIRECTORY with the programs and bench-old-network
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
year=$(realpath "$(dirname "$0")/../../bench/year") bin=$(realpath "$1")
needs namespaces ip jq curl "$bin/bench-old-network"
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1

audits() { # OPTION...: of a network with one key, which its coordinator continues
    rm -rf network
    ends 0 "$bin/bench-old-network" network "$@"
    ends 0 env TMPDIR="$work" "$year" --bin "$bin" --inputs network --peers "${peers:-1}"
    grep -q '^The verdict is canonical' out || fail "not canonical: $(cat out)"
    grep -Eq 'First answer = [0-9.]+ s' out || fail "no first answer: $(cat err)"
}
audits_pruned() {
    audits "$@"
    grep -Eq '^The Celestia node keeps [0-9]{4,} to' out || fail "the node has not pruned the genesis: $(cat out)"
}

audits_pruned --age 400d --time-step 21600000 --validators 4
# Enough heights for compressed proofs, with events, and with a stop of the coordinator for ten minutes.
peers=2 audits_pruned --heights 20000 --keep-for 1h --stopped 10m --validators 10 --rotate-every 1000
# The first answer of a busy network ends early.  This log stops after 20,000 events, so its coordinator needs all later heights. 
audits --shape busy --heights 36000 --events 20000 --time-step 16000 --publish --validators 4 --foreign-blobs 0
says "The audit says: first answer (not the verdict): the log is long; its batches 0 to"
