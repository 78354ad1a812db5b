#!/bin/bash
# dsdn-host: refused invitations, interrupted commands, an outage of Celestia, a restored key and a fifth validator.
# usage: test_host.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
host_options="--fallback-trigger-secs 30"
# shellcheck source=tests/e2e/invited_network.sh
. "$(dirname "$0")/invited_network.sh" "$@"
node="--da $CELESTIA --token-file token.write"
create="dsdn-host create my-network h1.lab h2.lab h3.lab h4.lab"

interrupt_at() { # TEXT COMMAND
    until_says "$1" wallet.log
    kill_wallet
    start_wallet "$2"
}

refused "named twice" laptop "dsdn-host create my-network h1.lab h2.lab h3.lab h1.lab:45831"
refused "port must be 45831" laptop "dsdn-host create my-network h1.lab:45901 h2.lab h3.lab h4.lab"
refused "has expired" laptop "$create --expires 1s"
refused "has expired" v1 "dsdn-host join $(sed -n '1s/.* //p' out) $node"
refused "cannot publish" v1 "dsdn-host run --da $CELESTIA --token-file ../celestia/token.read"
refused "has not joined" v1 "dsdn-host run $node"

start_wallet "$create"
for n in 1 2 3 4; do joins[n]="dsdn-host join $(invitation $n) $node &"; done
run_step "${joins[2]}" v1
until_says "does not have this invitation" wallet.log
crash v1
run_step "${joins[1]}" v1
run_step "${joins[2]}" v2
interrupt_at "h2.lab:45831 has the key" "$create"

# The invitation of v1 is used, so another key at its address gets nothing.
crash v1
run_step "${joins[1]% &} --data other &" v1
run_step "${joins[3]}" v3
run_step "${joins[4]}" v4
until_says "the machine that used this invitation" wallet.log
[ "$(ls v1/other)" = key ] || fail "a second key has used an invitation"
crash v1
run_step "${joins[1]}" v1
interrupt_at "wrote" "$create"
interrupt_at "delegating" "$create"
await_wallet
outlive_window
[ "$(count Delegated)" = 4 ] || fail "there are $(count Delegated) delegations"
refused "already has a network" laptop "$create"
refused "a daemon is running" laptop "dsdn-host replace h1.lab"
refused "no validator is at" laptop "dsdn-host replace v8.lab"
refused "it is not lost" laptop "dsdn-host replace h1.lab v7.lab"
refused "has expired" laptop "dsdn-host replace $(dsdn key v1/data/key) v7.lab --expires 1s"
refused "no validator is at" laptop "dsdn-host replace v8.lab v7.lab" # the unused invitation has not fixed who is lost

fallback() { on "$1" dsdn-coordinator fallback "$2" >out 2>err; } # HOST COMMAND
fallback_is() { fallback v1 status && [ "$(jq -r .details.markers.state out)" = "$1" ]; }
for step in enter:open leave:closed; do
    for n in 1 2 3 4; do await fallback v$n "${step%:*}" || fail "v$n cannot ${step%:*} fallback: $(cat err)"; done
    await fallback_is "${step#*:}" || fail "the fallback is not ${step#*:}: $(cat out)"
done
follow_guide "Back up the keys"

until_shows v1 45831/metrics '^dsdn_reports_made_total [1-9]'
twice=$(grep -v '^#' shown | sed 's/ [^ ]*$//' | sort | uniq -d)
[ -z "$twice" ] || fail "these metrics appear twice: $twice"
sees_all() { on laptop dsdn network status >view 2>&1; (($(grep -c " 4 of 4 ready" view) == 2)); }
await sees_all || fail "the view lacks a role: $(<view)"
! dsdn-replay inspect v1/data/log --require authorised | grep -v 'Delegated\|FeeOffered' | grep DUPLICATE || fail "the two roles have used one nonce"

echo "$SECONDS s: an outage"
NEW=$(dsdn key payee.key)
cut_off celestia
until_shows v1 45831/metrics '^dsdn_fallback_active 1$'
crash v4 # now each host must also certify its own batches
run_step "dsdn pay --yes $NEW 1" laptop
run_step "dsdn-host run $node &" v4
until_shows v4 45831/metrics '^dsdn_witness_signed_total [1-9]'
"$lab" heal
for n in 1 2 3 4; do
    until_shows v$n 45831/metrics '^dsdn_fallback_active 0$'
    until_shows v$n 45831/metrics '^dsdn_fallback_pending_batches 0$'
done

destroy v2
"$lab" name h2.lab v5
HOST=h2.lab restored=v2 follow_guide "Restore a host from its key" v5
until_shows v5 45831/status '"member":[1-9]'
until_shows v5 45831/ready '"ready":true'

HOST=v6.lab follow_guide "Add a validator" v6
until_shows v6 45831/metrics '^dsdn_quorum_set_members 5$'
until_shows v6 45831/status '"member":[1-9]'

echo "$SECONDS s: an interrupted replacement"
destroy v3
replace="dsdn-host replace h3.lab v7.lab" transfers=$(count Transfer)
start_wallet "$replace"
join="dsdn-host join $(invitation 1) $node &"
run_step "$join" v7
interrupt_at "has the key" "$replace"
until_says staking v7.log
crash v7
run_step "$join" v7
interrupt_at "waiting for the delegation" "$replace"
await_wallet
[ "$(count Transfer) $(count Delegated) $(count StakeDeposited)" = "$((transfers + 1)) 6 2" ] || fail "something was paid twice"
audit

# A service starts with its invitation each time, also after the committee has changed.
for restart in "v1 ${joins[1]}" "v7 $join"; do
    host=${restart%% *}
    # shellcheck disable=SC2086
    kill ${pids[$host]}
    until_says "coordinator: stopped" "$host.log"
    run_step "${restart#* }" "$host"
    until_shows "$host" 45831/ready '"ready":true'
    until_shows "$host" 45831/metrics '^dsdn_members_spare 1$'
done
exit $failed
