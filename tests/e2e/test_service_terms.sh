#!/bin/bash
# A service keeps to its `max_cost` and `tier`, and finds its memory.  Its data survives a deployment that is cut off and a stop during a
# move, and can be replaced with a folder.
# usage: test_service_terms.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
start_image_journey "$1" DSDN_OPERATORS=4 DSDN_BLOCK_MS=200 DSDN_NODE_COMPUTE_MEMORY=640 \
    DSDN_PARAMETERS="storage_price=66666666 gas_price_min=8 row_fee=10000 row_deposit=1000000 $no_missed_challenges $no_storage_receipts"

project() { # VERSION SETTING...
    printf %s "$1" >notes/server.js
    printf '%s\n' 'type: service' 'visibility: public' 'command: [node, server.js]' 'probe_seconds: 10' "${@:2}" >notes/dsdn.yaml
}
status_holds() { # FILTER
    ends 0 dsdn service status notes --json
    holds ".details | $1"
}
balance() { dsdn balance --json 2>/dev/null | jq -er .details.balance; }
bucket_heads() { dsdn-replay query "$dev/coordinator/log" --require authorised --table object --format ndjson --quiet | jq -c "select(.owner == \"$1\" and .chunk_count == 0)"; }
has_tier() { bucket_heads "$1" | jq -es "any(.rf == 1 + $2)" >/dev/null || { sleep 1 && false; }; } # OWNER NUMBER
mkdir notes
echo '{}' >notes/package.json

echo "== terms that cannot be kept cost nothing"
before=$(balance)
project v1 'max_cost: 80'
refuses 6 "90.00000000 for nodes" dsdn deploy notes --yes
project v1 'tier: silver' 'save_seconds: 600'
refuses 1 "at most 300" dsdn deploy notes --yes
[ "$(balance)" = "$before" ] || fail "the account has changed from $before to $(balance)"

echo "== a ceiling, a tier, and too little memory"
project v1 'max_cost: 200' 'tier: silver' 'env: {FILL_MB: 530}'
ends 0 dsdn deploy notes --yes
url=$(<out)
url=${url%/}
says "ran out of memory with 512 MiB" err
says "runs with 640 MiB" err
says "/data is saved less often" err
set_note one
status_holds '.memory_mb == 640 and ((.node_limit | tonumber) + 2 * (.data_limit | tonumber) | . > 199e8 and . <= 200e8)'
owner=$(jq -r '.details.data | split("/")[2]' out)
await has_tier "$owner" 2 || fail "/data has no tier: $(bucket_heads "$owner")"
project v2 'env: {FILL_MB: 700}'
refuses 6 "no node with more" dsdn deploy notes --yes
answers v1:one

echo "== a deployment that is cut off"
project v3 'env: {WAIT_S: 4}'
rehearsals() { cat "$dev"/node-?.log | grep -c 'starting generation\|trying generation'; }
is_trying() { [ "$(rehearsals)" -gt "$tried" ]; }
tried=$(rehearsals)
dsdn deploy notes --yes >out 2>err &
await is_trying || fail "the version is not tried: $(<err)"
kill -KILL $! && wait $! 2>/dev/null
shows() { visit && [ "$answer" = "$1" ]; }
await shows v3:one || fail "the service answers '$answer'"
ends 0 dsdn secret set notes WAIT_S=0
says "was cut off" err
answers v3:one
ends 0 dsdn service renew notes
! file_has "was cut off" err || fail "the version is recorded twice"
answers v3:one
status_holds '.memory_mb == 640'

echo "== a folder"
ends 0 dsdn service download notes -o saved
mkdir -p empty saved/deep/er
printf two >saved/note
head -c 200000 /dev/urandom >saved/deep/bytes
ln -s ../note saved/deep/link
mkfifo saved/pipe
refuses 1 "neither a file" dsdn service restore notes --from saved
rm saved/pipe
truncate -s 2G saved/huge
refuses 4 "raise \`disk\`" dsdn service restore notes --from saved
rm saved/huge
refuses 1 "is empty" dsdn service restore notes --from empty
answers v3:one
ends 0 dsdn service restore notes --from saved/ --json
undo=$(text undo out)
answers v3:two
ends 0 dsdn service download notes -o again
succeeds diff -r --no-dereference saved again
ends 0 dsdn service download notes -o earlier --at "$undo"
says one earlier/note

echo "== a stop while the standby has the only copy"
settle
set_note three
is_copied() { service_on "$active" && [ "$(number copied_ms status)" -gt "$1" ]; }
await is_copied "$(date +%s%3N)" || fail "the standby lacks the note: $(<status)"
end_node KILL "$active"
ends 0 dsdn service stop notes
ends 0 dsdn service download notes -o last
says three last/note

echo "== no port"
project v4 'port: none' 'memory: 64M' 'priority: low' 'env: {WAIT_S: 3600}'
sed -i /visibility/d notes/dsdn.yaml
ends 0 dsdn deploy notes --name bot --yes
says "It has no port" err
! file_has "dsdn open" err || fail "$(<err)"
exit "$failed"
