#!/bin/bash
# An audit from a ticket reads a busy network's days when the auditor or the coordinator is of the previous release.
# And that release stops at a private ledger.
# usage: test_previous_peers.sh DIRECTORY with the programs and bench-old-network
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
year=$(realpath "$(dirname "$0")/../../bench/year") bin=$(realpath "$1")
needs namespaces ip jq curl "$bin/bench-old-network"
# shellcheck source=tests/e2e/previous_release.sh
. "$tests_folder/e2e/previous_release.sh"
use_previous_release dsdn dsdn-replay dsdn-coordinator
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1

audits_with_older() { # PROGRAM...
    local program
    rm -rf mixed network && mkdir mixed && ln -s "$bin"/{dsdn,dsdn-{replay,coordinator,devnet},bench-old-network} mixed/
    for program; do ln -sf "$old/$program" mixed/; done
    # Proofs are packed for a reader that is 16,384 heights behind.
    ends 0 "$bin/bench-old-network" network --shape busy --heights 20000 --events 60000 --time-step 30000 --publish \
        --validators 4 --foreign-blobs 0
    awk 'NR > 1 && $4 / ($3 - $2 + 1) >= 4096 { found = 1 } END { exit !found }' network/days/index.txt || fail "no day is busy"
    ends 0 env TMPDIR="$work" "$year" --bin mixed --inputs network
    says "The verdict is canonical"
}

audits_with_older dsdn-replay
audits_with_older dsdn dsdn-coordinator
"$tests_folder/e2e/previous-private" "$old" "$bin" || fail "a private ledger"
