#!/bin/bash
# A service that was deleted can be deployed again under its name, and starts with an empty /data, on its old node and on another.
# usage: test_service_again.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
start_image_network "$1" DSDN_ECONOMY=1

deploy_notes
ends 0 dsdn service status notes --json
mapfile -t used < <(jq -r '.details.nodes[].node' out)
ends 0 dsdn market workers --json
fresh=$(jq -r '.details.list[].id' out | grep -v -m1 -e "${used[0]}" -e "${used[1]}")
echo 'priority: low' >>notes/dsdn.yaml

# ---- a node leaves, and the new version does not survive the stop for the new key ----
set_note first
echo "fs.writeFileSync('/data/once', '', {flag: 'wx'});" >>notes/server.js
refuses 6 'has not come up again' dsdn deploy notes --yes
write_server v1
ends 0 dsdn deploy notes --yes
answers v1:first

for node in "${used[0]}" "$fresh" "${used[1]}"; do
    set_note deleted
    ends 0 dsdn service delete notes --yes
    ends 0 dsdn deploy notes --on "$node" --timeout 60
    answers v1:empty
done

set_note kept
ends 0 dsdn service stop notes
ends 0 dsdn deploy notes --on "${used[0]}"
answers v1:kept

# ---- its bucket is deleted only once /data is saved ----
set_note last
spoil_data
refuses 6 'cannot be saved' dsdn bucket delete notes --force
refuses 6 'as it was last saved' dsdn service download notes -o older
[ -s older/note ] || fail "the last save was not downloaded"
answers v1:last
mend_data
ends 0 dsdn bucket delete notes --force
ends 0 dsdn service download notes -o saved
says last saved/note
exit $failed
