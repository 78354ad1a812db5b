#!/bin/bash
# Follows docs/reference/manual-setup.md with mainnet's parameters and block time, and loses each validator's host in turn.
# usage: test_public_network.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
# shellcheck source=tests/e2e/public_network.sh
. "$(dirname "$0")/public_network.sh" "$@"
start_celestia 2600

# Both ways give the same network, apart from the validators' names and the first block.
essence() { jq -c '.payload | del(.validators[].name, .da_start, .da_start_hash, .genesis_time)' v1/genesis.json; }
follow reference/manual-setup "Create the genesis"
! grep -E 'warning: (the log|there|every|one)' v1.err || fail "init names a risk"
by_init=$(essence)
rm ./*/genesis.json
follow reference/manual-setup "Hold a genesis ceremony"
[ "$(essence)" = "${by_init:-none}" ] || fail "the ceremony gives $(essence), and init $by_init"

follow reference/manual-setup "Start the network"
follow guide/network "Add the nodes"
pay_and_upload with-all
await on laptop dsdn network status >view 2>&1 || give_up "the view has problems: $(<view)"
says "validators    4 of 4 ready" view
(($(grep -c "can lose 1 more" view) == 4)) || fail "the margins are wrong: $(<view)"
says "dsdn delegate $K1 " view
follow reference/manual-setup "Delegate to the validators"

until_it_leads() { # HOST
    until_shows "$1" 45831/metrics '^dsdn_members_spare 1$'
    until_shows "$1" 45831/ready '"ready":true'
    until_shows "$1" 45831/status '"member":([1-9]),"view":[0-9]+,"leader":\1'
}
for lost in v2 v3 v4; do
    until_it_leads $lost
    cut_off $lost
    pay_and_upload without-$lost
    "$lab" heal
    until_shows $lost 45831/ready '"ready":true'
done

# This one wrote the genesis and the ticket.
until_it_leads v1
destroy v1
pay_and_upload without-v1
views_the_loss() { on laptop dsdn network status >view 2>&1; (($(grep -c " 3 of 4 ready" view) == 2)); }
await views_the_loss || fail "the view hides the lost host: $(<view)"
says "no margin for ordering" view
run_step "dsdn committee" laptop
(($(grep -c offline laptop.out) == 1)) || fail "the committee hides the lost host: $(<laptop.out)"
until_shows v2 45831/metrics '^dsdn_margin_lacking.function="fallback". 1$'
run_step "dsdn init --join $TICKET >&2 && dsdn keys" stranger
run_step "dsdn pay --yes $(<stranger.out) 10" laptop
run_step "dsdn upload genesis.json" stranger
until_shows v2 45831/metrics '^dsdn_members_spare 0$'
until_shows v2 45861/ready '"ready":true'
until_shows v2 45831/status '"missing_roles":\[\]'

replace_v1
is_in_quorum() { sleep 1 && dsdn-replay inspect v2/data/log --require authorised --where 'type == QuorumValidatorSetDeclared' | grep -q ' OK '; }
await is_in_quorum || give_up "the new quorum set is not in the log"
verify_log
exit $failed
