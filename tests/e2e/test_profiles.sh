#!/bin/bash
# Takes each public profile through the guide: opening, a payment, an upload, a run, a replaced host and an audit, while the founders'
# keys are on a machine without a network.  PROFILE=NAME takes only that one.
# usage: test_profiles.sh DIRECTORY with the programs
# shellcheck disable=SC2317 # await calls functions
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
if [ -z "${PROFILE:-}" ]; then
    needs ip nft tc dnsmasq lab jq
    profiles=$("$1/dsdn-coordinator" profile | jq -r 'keys_unsorted[] | select(. != "devnet")')
    [[ $profiles == *pilot* ]] || fail "the table of profiles is: $profiles"
    # One at a time: a network needs half a core to keep up with its blocks, and a test may get no more beside others.
    for profile in $profiles; do
        (set -o pipefail && PROFILE=$profile bash "$0" "$1" 2>&1 | sed -u "s/^/$profile: /") || fail "the profile $profile"
    done
    exit $failed
fi
is_closed=$("$1/dsdn-coordinator" profile "$PROFILE" | jq -r '.parameters.gate_pilot // empty')
# The guide names the closed one itself.
[ -n "$is_closed" ] || create_options="--profile $PROFILE"
# shellcheck source=tests/e2e/invited_network.sh
. "$(dirname "$0")/invited_network.sh" "$@"
outlive_window() { :; } # test_replace_hosts.sh has that
export SPARE=v5.lab OPERATOR DSDN_NODE_COMPUTE=1

if [ -n "$is_closed" ]; then
    follow_guide "Open a pilot" v5
    says "the spare is ready" wallet.log
else
    follow_guide "Create the network"
fi
mkdir founder && mv laptop/founders founder/ || exit 1
nowhere "the laptop has a founder's key" -Fe "$(cat founder/founders/*)" -- laptop
follow_guide "Add storage nodes"

offline() { env -C founder HOME="$work/founder" unshare --net bash -c "$1" >founder.log 2>&1 || give_up "$1: $(<founder.log)"; }
sign() { # FILE
    cp "$1" founder/request.json
    for n in 1 2 3; do offline "dsdn approve request.json --key founders/$n.key --yes"; done
    cp founder/request.json "$1"
}
decide() { # SECTION of the guide to governance
    local step steps
    mapfile -t steps < <(steps_of guide/govern "$1")
    ((${#steps[@]})) || give_up "the guide has no commands under \"$1\""
    for step in "${steps[@]}"; do
        case $step in
        founder*) cp laptop/request.json founder && offline "${step#*\$ } --yes" && cp founder/request.json laptop ;;
        *) run_step "${step#*\$ }" laptop ;;
        esac
    done
}
list_has() { on laptop dsdn-validator operators --json >list 2>list.log && jq -e "$1" list >/dev/null || ! nap 2; } # FILTER

echo "$SECONDS s: a user"
run_step "dsdn init --join $TICKET >&2 && dsdn keys" stranger
OPERATOR=$(<stranger.out)
run_step "dsdn pay --yes $OPERATOR 2000" laptop
if [ -n "$is_closed" ]; then
    list_has '.market_listed_only and (.operators | length) == 6' || fail "the first list is $(<list)"
    run_step "dsdn-node --join $TICKET &" v8
    until_shows v8 45831/ready "decide admit"
    until_says "run: dsdn node adopt" v8.log
    adopt="dsdn node adopt --yes $(sed -n 's/.*run: dsdn node adopt //p' v8.log | tail -1)"
    refused "ask the founders to run \`dsdn-validator decide admit dsdn1" stranger "$adopt"
    refused MARKET_UNLISTED stranger "dsdn market order 1 --price 1 --hours 1 --yes"
    decide "Admit operators"
fi
head -c 100000 /dev/urandom >stranger/file
run_step "dsdn upload file && dsdn get file -o copy && cmp file copy" stranger
# A module whose dsdn_run returns 0.
printf '\0asm\1\0\0\0\1\5\1\140\0\1\177\3\2\1\0\5\3\1\0\1\7\14\1\10dsdn_run\0\0\12\6\1\4\0\101\0\13' >stranger/zero.wasm
run_step "dsdn run --public zero.wasm" stranger

echo "$SECONDS s: a lost host"
destroy v1
LOST=h1.lab HOST=v6.lab
if [ -n "$is_closed" ]; then
    replace="dsdn-host replace $LOST $HOST" before=$(payments)
    start_wallet "$replace"
    run_step "dsdn-host join $(invitation 1) --da $CELESTIA --token-file token.write &" v6
    until_says "request " wallet.out
    request=$(sed -n 's/^request //p' wallet.out)
    sign "$request"
    kill_wallet
    start_wallet "$replace" # it must keep the signatures
    until_says "request " wallet.out
    [ "$(payments)" = "$before" ] || fail "the wallet has paid for a host that is not listed"
    run_step "dsdn send $request" laptop
    await list_has ".operators[] | select(.key == \"$OPERATOR\") | .listed" || give_up "the operator is not admitted: $(<list)"
    run_step "$adopt" stranger
    decide "Open a pilot to everybody"
    await_wallet
    await list_has '.operators_listed_only or .market_listed_only | not' || fail "the pilot stays closed: $(<list)"
else
    follow_guide "Replace a lost member" v6
fi
says "protected again" wallet.log
run_step "dsdn get file -o - | cmp - file" stranger
audit
! dsdn-replay inspect v4/data/log --require authorised | grep OPERATOR_NOT_ALLOWED || fail "the log has refused a registration"
echo "$SECONDS s: done"
exit $failed
