#!/bin/bash
# A command tops up a space that cannot pay for its upkeep, and names what is missing if the account cannot either.
# usage: test_upkeep_funds.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user DSDN_S3=0
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
DSDN_PARAMETERS="$no_missed_challenges fork_window=2" "$run" start >started 2>err || { cat err; exit 1; }

paid_mib() { echo $(($(dsdn bucket status notes --json | grep -o '"paid_bytes":[0-9]*' | head -n 1 | cut -d: -f2) >> 20)); }

mkdir notes
head -c 8M /dev/urandom >notes/large
ends 0 dsdn bucket create notes --copies 1
ends 0 dsdn sync notes dsdn://notes
ends 0 dsdn bucket set notes --copies 3
ends 0 dsdn rent auto off # or the space would draw from the account
ends 0 dsdn bucket withdraw all

# ---- the account is empty too ----
account=$(dsdn key dev/user/key)
ends 0 dsdn pay "$(dsdn key dev/operator/key)" all --yes
refuses 6 "are missing" dsdn bucket compact notes
[ "$(paid_mib)" -lt 16 ] || fail "$(dsdn bucket status notes)"

# ---- it has tokens again ----
ends 0 dsdn pay "$account" 1000 --yes --home dev/operator
ends 0 dsdn bucket compact notes
says "tokens to space 0" err
says "merged: "
[ "$(paid_mib)" -ge 24 ] || fail "$(dsdn bucket status notes)"
ends 0 dsdn bucket verify notes notes

[ $failed = 0 ] && echo "all good"
exit $failed
