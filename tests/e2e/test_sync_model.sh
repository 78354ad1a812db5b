#!/bin/bash
# Random edits, syncs and kills on two machines lose nothing (sync_model.py).  DSDN_SEED may list several seeds.
# usage: test_sync_model.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
model=$(realpath "$(dirname "$0")/sync_model.py")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
DSDN_PARAMETERS="$no_missed_challenges" "$run" start >out 2>err || { cat err; exit 1; }

read -ra seeds <<<"${DSDN_SEED:-1 2 3}"
python3 -u "$model" 60 "${seeds[@]}" >steps 2>&1 || fail "$(grep '^seed' steps | tail -1): $(tail -150 steps)"
echo "$(grep -c ' sync ' steps) syncs, $(grep -c 'killed: -9' steps) killed"
exit $failed
