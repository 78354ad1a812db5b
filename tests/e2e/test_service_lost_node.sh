#!/bin/bash
# The only node of a service is lost after it has confirmed synced writes.  No command hides that, and the owner can go on elsewhere.
# usage: test_service_lost_node.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges contract_hour_ms=3600000"

mkdir notes
echo '{"scripts": {"start": "node server.js"}}' >notes/package.json
printf '%s\n' 'type: service' 'visibility: public' 'priority: low' >notes/dsdn.yaml
write_server v1
sed -i "s|'/data/note', text|&, {flush: true}|" notes/server.js
ends 0 dsdn deploy notes --yes --on "$(dsdn keys --key "$dev/node-1/key")"
url=$(<out)
url=${url%/}

echo "== a clean stop saves everything"
set_note saved
ends 0 dsdn service stop notes
ends 0 dsdn service download notes -o clean
[ "$(<clean/note)" = saved ] || fail "the download has '$(<clean/note)'"
ends 0 dsdn service start notes

echo "== the node is lost"
set_note unsaved
is_alone() { service_on 1 && file_has '"synced":"alone"' status; }
await is_alone || fail "the lease does not say where the writes are: $(<status)"
end_node KILL 1
refuses 6 'dsdn service take-over notes' dsdn service status notes
! file_has 'service renew' err || fail "the status names a command that cannot help: $(<err)"
refuses 6 'dsdn service stop notes --force' dsdn service stop notes
ends 0 dsdn service stop notes --force
refuses 6 'has what notes has written after' dsdn service download notes -o last
[ "$(<last/note)" = saved ] || fail "the last save has '$(<last/note)'"

echo "== the owner gives those writes up, and chooses other operators"
ends 0 dsdn service take-over notes --yes --on recommended
says 'gave up all' err
answers v1:saved
exit $failed
