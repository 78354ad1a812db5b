#!/bin/bash
# The harsh test network is what its page says, and latecomers can use and audit it with nothing but its ticket.
# usage: test_harsh_network.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
# shellcheck source=tests/harsh/network.sh
. "$(dirname "$0")/../harsh/network.sh" "$1"

open_network
echo "$SECONDS s: open"
for name in v{1..4}; do
    says "serving the declared checkpoint" "$name.log"
done
refuses 6 pruned dsdn-replay --verify "$da" --genesis "$genesis" --token-file token.read
says INCOMPLETE err

# The genesis has the profile's values, the scaled periods, and a place for each host.  It leaves out defaults.
defaults=$(sed -nE 's/^PARAMETER(_SINCE\(DSDN_PROTOCOL\([0-9, ]+\), |\()([a-z_]+), ([0-9]+),.*/\2=\3/p' "$tests_folder/../log/parameters.def")
over_defaults() { cat <(echo "$defaults") - | awk -F= '{ value[$1] = $2 } END { for (name in value) print name, value[name] }' | sort; }
must dsdn-coordinator profile mainnet
{
    jq -r '.parameters | to_entries[] | "\(.key)=\(.value)"' out
    harsh_parameters "$block_ms" | cut -d= -f2-
    echo max_validators=4
} | over_defaults >expected
jq -r '.payload.params[] | "\(.key)=\(.value)"' "$genesis" | over_defaults | diff expected - || fail "the genesis has other parameters"

add_nodes n1 n2 n3
for name in n1 n2 n3; do says "continuing from the checkpoint after batch" "$name.log"; done
add_user alice 100
head -c 300000 /dev/urandom >file
must dsdn upload file --home alice
echo "$SECONDS s: stored"

audit_from_ticket
says '"assurance":"canonical"'
says '"first_seq":0,'

# Celestia has now pruned the upload too.
must dsdn get file -o copy --home alice
cmp file copy || fail "the file came back changed"
exit $failed
