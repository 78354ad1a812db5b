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
says "verdict: rejected with"
says "2 of 3 copies"
says "The repair took"
says "note 42"
sed -n '/Audit real proofs/,$p' out >end
says "private chain" end
says "anchor:       height 380" end
says "assurance:    canonical" end
says "root:         01d989be0726def2ef7a7be26f45e068a81feb4c0568d4fde32ef2c5eb87725e" end
says "What to try next"
[ "$(wc -l <out)" -le 80 ] || fail "the demo prints $(wc -l <out) lines"
