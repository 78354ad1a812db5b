#!/bin/bash
# A node runs a service's release command, workers and schedule, refuses a bad version, applies changed settings, and keeps the log.
# usage: test_service_supervision.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
start_image_journey "$1" DSDN_BLOCK_MS=300 DSDN_NODE_SERVICE_OUTBOUND=localhost:9
ldd /bin/sh | grep -o '/[^ ]*' | xargs cp --parents -t base /bin/sh

project() { # VERSION SETTING...
    printf %s "$1" >notes/server.js
    printf '%s\n' 'type: service' 'visibility: public' 'command: [node, server.js]' 'health: /health' "memory: ${memory:-64M}" "${@:2}" >notes/dsdn.yaml
}
deploy() { project "$@" && ends 0 dsdn deploy notes --yes; }
file_shows() { dsdn exec notes -- node "$1" /dev/null >out 2>err </dev/null && file_has "$2" out || { nap 1 && false; }; } # PATH TEXT
has_logged() { dsdn logs notes >out 2>err && file_has "$1" out; }
is_serving() { find_roles; [ -n "$active" ]; }
mkdir notes
echo '{}' >notes/package.json
echo dsdn.yaml >notes/.dsdnignore # so that a setting can change without a new layer

echo "== the release command, and a worker that ends once"
deploy v1 'priority: low' 'release: printf migrated >/data/note' \
    "workers: ['printf w >>/tmp/worked; [ ! -e /tmp/again ] || WAIT_S=9999 exec node server.js; : >/tmp/again']"
url=$(<out)
url=${url%/}
answers v1:migrated
await file_shows /tmp/worked ww || fail "the worker is not restarted: $(cat out err)"

echo "== bad versions leave the service and its data as they were"
project v2 'priority: low' 'release: printf spoiled >/data/note; exit 1'
refuses 6 release dsdn deploy notes --yes
answers v1:migrated
project v3 'priority: low' 'env: {HEALTH: 400}' 'start_seconds: 8'
ends 6 dsdn deploy notes --yes
! file_has "had come up" err || fail "the unhealthy version has had visitors: $(<err)"
answers v1:migrated

echo "== a change of the allowed hosts alone"
deploy v4 'priority: low' 'outbound: ["localhost:9"]'
! file_has outbound err || fail "a node that allows the host is warned of: $(<err)"
ends 0 dsdn exec notes -- node --call localhost:9
says loopback
deploy v4 'priority: low' 'outbound: ["localhost:7"]' 'disk: 32M' "workers: ['trap \": >/tmp/farewell; exit\" TERM; WAIT_S=9999 node server.js & wait']"
says "does not allow calls to localhost:7" err
ends 0 dsdn exec notes -- node --call localhost:9
says "list does not have"

echo "== status shows a full disk before the next save"
ends 0 dsdn exec notes -- sh -c ': >/tmp/draft; echo >>package.json; printf %1000000s 1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7 8 >/tmp/big.log'
ends 0 dsdn service status notes --json
succeeds jq -e '.details.nodes[0].outbound == "refused"' <<<"$(<out)"
ends 0 dsdn service status notes
says "MiB: /tmp/big.log" err

echo "== a secret whose name begins another's; its restart names what it discards, and what may hold old values"
ends 0 dsdn secret set notes DB_PASSWORD=long DB=short
says "  /tmp/draft" err
says "they are discarded: /tmp/farewell" err
says "/package.json" err
# shellcheck disable=SC2016
ends 0 dsdn exec notes -- sh -c 'echo "$DB_PASSWORD $DB"'
says "long short"

echo "== the newest MiB of the log survives a restart"
await visit /log/first && await visit /log/second && await has_logged second || fail "nothing is logged"
ends 0 dsdn service restart notes
await is_serving || fail "no node serves"
end_node TERM "$active"
control again "$active"
answers v4:migrated
has_logged second || fail "the log has lost its older file"

echo "== a scheduled command that falls into a crash runs late, and once"
due=0
for ((lead = 15; EPOCHSECONDS + 3 >= due; lead *= 2)); do # again if the deployment took until then
    due=$(((EPOCHSECONDS + lead) / 60 * 60 + 60))
    deploy v5 'priority: low' "schedule: ['$(date -u -d @$due '+%-M %-H') * * * printf +$due >>/data/note']"
    await file_shows server.js v5 || fail "the version does not run: $(cat out err)"
done
end_node KILL "$active"
while ((EPOCHSECONDS < due)); do nap 1; done
control again "$active"
await file_shows /data/note "+$due" || fail "the command was not made up for: $(cat out err)"
end_node KILL "$active"
control again "$active"
await file_shows /data/note "+$due" || fail "the note is lost: $(cat out err)"
nap 2
await visit && [[ $answer != *+$due*+$due ]] || fail "the command has run twice: $answer"

echo "== successors must have the new memory"
memory=96M deploy v6 'probe_seconds: 10'
ends 0 dsdn-replay query "$dev/coordinator/log" --require authorised --table renewal --format ndjson --quiet
jq -es 'length == 2 and all(.memory_mb == 96)' out >/dev/null || fail "the renewals: $(<out)"

echo "== a restore just after a failure keeps what only the standby had"
settle
set_note unsaved
is_copied() { service_on "$active" && [ "$(number copied_ms status)" -gt "$1" ]; }
await is_copied "$(date +%s%3N)" || fail "the standby lacks the note: $(<status)"
contracts() { dsdn-replay query "$dev/coordinator/log" --require authorised --table renewal --format ndjson --quiet | jq -r .contract | grep '[1-9a-f]'; }
is_replaced() { contracts | grep -qvxFf rented; }
contracts >rented
end_node KILL "$active"
mkdir restored && printf restored >restored/note
dsdn service restore notes --from restored --json >out 2>err &
restoring=$!
# The log replaces the dead node while the command runs.
await file_has "the owner has stopped the service" "$dev/node-$standby.log" || fail "the service is not stopped: $(<err)"
kill -STOP "$restoring"
await is_replaced || fail "the dead node keeps its contract"
kill -CONT "$restoring"
wait "$restoring" || fail "the restore has failed: $(<err)"
ends 0 dsdn service download notes -o before --at "$(text undo out)"
says unsaved before/note
answers v6:restored
