#!/bin/bash
# scripts/demo runs to its end, begins with a verdict, and fits on about two screens.
# usage: test_demo.sh DIRECTORY with the programs and archive_cut
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
demo=$(realpath "$(dirname "$0")/../../scripts/demo") bin=$(realpath "$1")
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1

refuses 1 usage "$demo" many
ends 0 env DSDN_BIN="$bin" DSDN_PORTS=$port_range TMPDIR="$work" "$demo" 20000
head -15 out >beginning
says "verdict:      valid" beginning
says "private chain" beginning
says "anchor:       height 288" beginning
says "assurance:    canonical" beginning
says "root:         e028c674b0e2b4b05b6361ee2ea5c9d6ec606ec43b8eeb2abb6dfbff1ae21972" beginning
says "events:       20000"
says "verdict: rejected with PRECONDITION:BALANCE_TOO_LOW: account 8404fcae17a276e7 can spend"
says "-25.00000000"
says "certified batches 50 to 55 during an outage"
says "certified batch 61 during"
says "2 of 3 copies"
says "The repair took"
says "note 42"
says "What to try next"
[ "$(wc -l <out)" -le 80 ] || fail "the demo prints $(wc -l <out) lines"
