#!/bin/bash
# With a spare, a network survives two losses without a command.  The first host then returns from jail, and the spare is promoted.
# usage: test_spare_host.sh DIRECTORY with the programs
# shellcheck disable=SC2317 # await calls functions
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
# The seventh miss jails, and only the fee releases.
create_options="--parameter={uptime_min_bps=9000,duty_ms=15000,jail_ms=3600000}"
host_options="--fallback-trigger-secs 15"
# shellcheck source=tests/e2e/invited_network.sh
. "$(dirname "$0")/invited_network.sh" "$@"
export SPARE=v5.lab

follow_guide "Create the network"
refused "rank below every member" laptop "dsdn-host add --spare $SPARE --power 10000000"
run_step "dsdn-host add --spare $SPARE --dry-run" laptop
says "cost 8055100.00000000 tokens" laptop.err
[ ! -s laptop.out ] || fail "a dry run invites"
follow_guide "Add a spare" v5
says "the spare is ready" wallet.log
is_free "dsdn-host add --spare $SPARE"
is_free "dsdn-host add h4.lab"
says "the validator is active" laptop.err
nowhere "a host has the wallet's key" -Fe "$(<laptop/.dsdn/key)" -- v[1-5]
first=$(dsdn key v1/data/key) spare=$(dsdn key v5/data/key)
in_quorum() { sleep 2 && dsdn-replay query v4/data/log --require authorised --table quorum_member --json | grep -q "$1"; } # KEY
! in_quorum "$spare" || fail "the spare has displaced a member"
run_step "dsdn init --join $TICKET >&2 && dsdn keys" stranger
NEW=$(<stranger.out)

echo "$SECONDS s: two losses"
crash v1
until_shows v5 45831/status '"member":[1-9]'
await in_quorum "$spare" || give_up "the spare does not enter the quorum set"
run_step "dsdn balance" stranger
crash v2
run_step "dsdn pay --yes $NEW 77" laptop
is_paid() { on stranger dsdn balance --json | grep -q '"7700000000"'; }
await is_paid || fail "a light client gets no signed root"
cut_off celestia
until_shows v5 45831/metrics '^dsdn_fallback_active 1$'
run_step "dsdn pay --yes $NEW 1" laptop
"$lab" heal
for n in 3 4 5; do until_shows v$n 45831/metrics '^dsdn_fallback_active 0$'; done

refused "start it, or replace it" laptop "dsdn-host unjail h1.lab"
run_step "dsdn-host run --da $CELESTIA --token-file token.write &" v1
until_shows v1 45831/ready JAILED
HOST=h1.lab follow_guide "Release a host from jail"
says "for the fee to leave jail" wallet.log
is_free "dsdn-host unjail h1.lab"
await in_quorum "$first" || give_up "the released host does not return to the quorum set"

LOST=h2.lab follow_guide "Promote the spare"
says "protected again" wallet.log
is_free "dsdn-host replace h2.lab $SPARE"
says "has already left" laptop.err
[ "$(payments)" = "4 6 1" ] || fail "the transfers, delegations and withdrawals are $(payments)"
audit
exit $failed
