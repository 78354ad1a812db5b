#!/bin/bash
# The wallet's commands of dsdn-host are killed again and again, lose their new machines, and are repeated.  None pays twice.
# usage: test_repeated_commands.sh DIRECTORY with the programs
# shellcheck disable=SC2317 # await calls functions
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
# shellcheck source=tests/e2e/invited_network.sh
. "$(dirname "$0")/invited_network.sh" "$@"

# The host gets the whole printed line.
join() { # HOST
    await has_invited 1
    run_step "dsdn-host join $(head -1 wallet.out) --da $CELESTIA --token-file token.write --gas-price 0.004 &" "$1"
}

# Each run lives a little longer than the last, and the lives begin again after each payment, so every step is interrupted.
stumble_through() { # COMMAND
    local tenths=1 paid='' now end=$((SECONDS + 3 * patience))
    while sleep "$((tenths / 10)).$((tenths % 10))" && ! wallet_has_ended && ((SECONDS < end)); do
        kill_wallet
        now=$(payments)
        if [ "$now" = "$paid" ]; then tenths=$((tenths * 3 / 2 + 2)); else tenths=3; fi
        paid=$now
        start_wallet "$1"
    done
    await_wallet
    is_free "$1"
}

has_paid() { # TRANSFERS DELEGATIONS WITHDRAWALS
    [ "$(payments)" = "$*" ] || fail "the transfers, delegations and withdrawals are $(payments), and not $*"
}

follow_guide "Create the network"

echo "$SECONDS s: an absent node holds up no other"
adopt="dsdn-host adopt node1.lab node2.lab --watch-bond"
start_wallet "$adopt"
run_step "dsdn-node --join $TICKET --invitation $(invitation 2) &" node2
until_says "node2.lab:45831 is registered" wallet.log
run_step "dsdn-node --join $TICKET --invitation '$(head -1 wallet.out)' &" node1
stumble_through "$adopt"
[ "$(count StakeDeposited)" = 2 ] || fail "two nodes have $(count StakeDeposited) stakes"
has_paid 2 4 0

echo "$SECONDS s: a successor is lost, and the next one has another name"
crash v1
refused "already a member" laptop "dsdn-host replace h1.lab h2.lab"
start_wallet "dsdn-host replace h1.lab v5.lab"
join v5
until_says "delegation to count" wallet.log
kill_wallet
crash v5
has_paid 3 5 1
mv laptop/.dsdn/invitations/v5.lab:45831 .
refused "$(dsdn key v5/data/key)" laptop "dsdn-host replace h1.lab v6.lab"
mv v5.lab:45831 laptop/.dsdn/invitations
start_wallet "dsdn-host replace h1.lab v6.lab"
join v6
stumble_through "dsdn-host replace h1.lab v6.lab"
says "protected again" laptop.err
has_paid 4 6 4

echo "$SECONDS s: a spare is promoted before the lost host is jailed"
start_wallet "dsdn-host add --spare v7.lab"
join v7
stumble_through "dsdn-host add --spare v7.lab"
crash v2
start_wallet "dsdn-host replace h2.lab v7.lab"
stumble_through "dsdn-host replace h2.lab v7.lab"
has_paid 5 8 5
[ -z "$(ls laptop/.dsdn/invitations)" ] || fail "these invitations are left: $(ls laptop/.dsdn/invitations)"

crash v3
refused "all is paid, but" laptop "dsdn-host replace h2.lab v7.lab"
exit $failed
