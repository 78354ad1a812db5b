#!/bin/bash
# Follows docs/guide/public-network.md, and then destroys and replaces all four first hosts beside an idle stake, while a
# user reads and an S3 gateway writes.
# usage: test_replace_hosts.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
# shellcheck source=tests/e2e/invited_network.sh
. "$(dirname "$0")/invited_network.sh" "$@"

follow_guide "Create the network"
follow_guide "Back up the keys"
follow_guide "Add storage nodes"
((commands <= 14)) || fail "the guide takes $commands commands"
pasted=$(grep -hE '^[a-z0-9,]+\$ ' "$root"/docs/{guide/public-network,reference/hosts}.md | grep -oE '\$[A-Z0-9]+' |
    grep -vE '^.([HN][1-4]|HOST|LOST|SPARE|CELESTIA|BACKUP)$' | sort -u | tr -d '$\n')
[ "$pasted" = INVITATIONTICKET ] || fail "the guide pastes $pasted"
[ "$(jq -c '.payload | [.founder_m, (.founder_keys | length)]' laptop/.dsdn/genesis.json)" = '[3,5]' ] || fail "the founders are not three of five"
nowhere "a host has a founder's key" -Fe "$(cat laptop/founders/*)" -- v[1-4]
nowhere "the laptop has a validator's key" -Fe "$(cat v[1-4]/data/key)" -- laptop
[ "$(on v1 ss -Hltn | awk '{ print $4 }')" = '*:45831' ] || fail "a host listens on $(on v1 ss -Hltn)"

run_step "dsdn init --join $TICKET >&2 && dsdn keys" stranger
NEW=$(<stranger.out)
run_step "dsdn pay --yes $NEW 1001000" laptop
run_step "dsdn validator stake 1000000 --yes" stranger
head -c 100000 /dev/urandom >stranger/file
run_step "dsdn upload file" stranger
run_step "dsdn s3 key add test --json --data s3" stranger
credentials=$(jq -r '.. | objects | select(.access_key_id) | "\(.access_key_id):\(.secret_access_key)"' stranger.out)
run_step "dsdn-s3 --data s3 --ack log &" stranger
s3() { # PATH OPTION...
    on stranger curl -fsS -m "$patience" --aws-sigv4 aws:amz:us-east-1:s3 -u "$credentials" -H x-amz-content-sha256:UNSIGNED-PAYLOAD \
        "http://127.0.0.1:45875/$1" "${@:2}"
}
await s3 files -X PUT 2>s3.log || give_up "the gateway does not start"

use() {
    local round=0
    until [ -e enough ]; do
        round=$((round + 1))
        on stranger dsdn get file -o - | cmp - stranger/file || echo "read $round" >>failures
        s3 "files/$round" -X PUT -d "$round" || echo "S3 write $round" >>failures
        [ "$(s3 "files/$round")" = $round ] || echo "S3 read $round" >>failures
        echo $SECONDS >>rounds
        sleep 3
    done
}
: >rounds
use 2>user.log &
user=$!

# Two of the new hosts take over a name, and two have their own.
has_rounds() { (($(wc -l <rounds) > $1)); }
for n in 1 2 3 4; do
    destroy v$n
    await has_rounds "$(wc -l <rounds)" || give_up "the user is stuck without v$n"
    LOST=h$n.lab HOST=v$((n + 4)).lab commands=0
    ((n % 2 == 0)) || { HOST=$LOST && "$lab" name "$HOST" v$((n + 4)); }
    follow_guide "Replace a lost member" v$((n + 4))
    ((commands == 2)) || fail "a replacement takes $commands commands"
    says "protected again" wallet.log
done
touch enough
wait $user
[ ! -e failures ] || fail "these failed: $(paste -sd, failures): $(<user.log)"
awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print NR " rounds of reads and writes, at most " most " s apart" }' rounds

run_step "dsdn-validator decide parameter vote_ms 90000001 --key founders/3.key --with founders/4.key --with founders/5.key --yes" laptop
is_changed() { sleep 2 && dsdn-replay query v5/data/log --require authorised --table parameter | grep -qw 90000001; }
await is_changed || fail "the parameter does not change"
until_shows v8 45831/metrics '^dsdn_members_spare 1$'
await on laptop dsdn network status >view 2>&1 || fail "the view has problems: $(tail -n 40 view)"
audit
exit $failed
