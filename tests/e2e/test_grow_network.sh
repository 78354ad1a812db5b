#!/bin/bash
# Grows the network of docs/guide/network.md into one with a committee, and replaces a lost member, by the commands of
# docs/reference/manual-setup.md.  Epochs take seconds instead of hours.
# usage: test_grow_network.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
# shellcheck source=tests/e2e/public_network.sh
. "$(dirname "$0")/public_network.sh" "$@"
cat >bin/dsdn-coordinator <<END
#!/bin/bash
case \$1 in
init) set -- "\$@" --unsafe --parameter={ring_wait_ms=0,validator_epoch_ms=10000,committee_epoch_ms=60000,ceremony_ms=30000,complaint_ms=3000,handoff_ms=30000} ;;
serve) set -- "\$@" --idle 3000 ;;
esac
exec "$1/dsdn-coordinator" "\$@"
END
chmod +x bin/dsdn-coordinator
start_celestia 1000

follow guide/network "Create the network"
says 'the network ends for good' coordinator.said
follow guide/network "Add the nodes"
head -c 100000 /dev/urandom >laptop/notes.txt
follow guide/network "Store a file"
until_shows coordinator 45831/metrics '^dsdn_quorum_set_members 0$'

POWER=100000
admits_validators() { sleep 2 && on laptop dsdn validator stake 55000 --dry-run >preview 2>&1; }
! admits_validators || fail "anybody can become the only validator"
says 'admits no validators yet' preview
follow reference/manual-setup "Admit validators to a small network"
await admits_validators || give_up "$(<preview)"
for n in 1 2 3 4; do HOST=h$n.lab follow reference/manual-setup "Add a validator" v$n; done
until_shows v1 45861/metrics '^dsdn_validator_count 4$'
follow reference/manual-setup "Grow a small network"
until_shows v1 45831/metrics '^dsdn_members_spare 1$'
until_shows v1 45861/metrics '^dsdn_quorum_set_members 4$'
run_step "dsdn peers invite --data data" v1
destroy coordinator
pay_and_upload without-coordinator
destroy v1
pay_and_upload without-v1

replace_v1
until_shows v5 45831/status '"member":[1-9]'
until_shows v5 45831/metrics '^dsdn_members_spare 1$'
destroy v2
pay_and_upload without-v2
run_step "dsdn get notes.txt -o copy && cmp notes.txt copy" laptop
verify_log
exit $failed
