#!/bin/bash
# What a service's nodes do with its /data and its versions: crashes, restarts, failed saves, outages and the end of the contracts.
# usage: test_service_hosting.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
public_prices="storage_price=66666666 row_deposit=1000000 row_fee=1000000 gas_price_min=8"
start_image_network "$1" DSDN_ECONOMY=1 DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges $public_prices"
deploy_notes 'save_seconds: 3600'
answers v1:empty
inside() { ends 0 dsdn exec notes -- sh -c "$1"; }
save_failures() { fetch "http://127.0.0.1:$(number http "$dev/node-$active.out")/metrics" | grep -qx "dsdn_services_unsaved $1"; }

# ---- a crash and a planned move lose nothing, although no save was due ----
set_note unsaved
inside 'cd /data; mkdir -p a/empty; ln -s ../note a/link; : >a/zero; head -c 3000000 /dev/urandom >a/big; md5sum a/big >sum'
visit /crash
answers v1:unsaved
[ "$(term "$active")" = 1 ] || fail "a crash has moved the service"
end_node TERM "$active"
answers v1:unsaved
! file_has 'does not answer; taking over' "$dev/node-$standby.log" || fail "the lease was not handed over"
inside 'cd /data && md5sum -c sum && test -d a/empty -a -f a/zero && cat a/link'
says unsaved
control again "$active"
settle

# ---- a version that does not come up leaves the old one and its data ----
echo "require('fs').writeFileSync('/data/note', 'half-migrated'); process.exit(7)" >notes/server.js
! dsdn deploy notes --yes >out 2>err || fail "a version that exits was deployed"
says 'status 7' err
answers v1:unsaved

write_server v2
ends 0 dsdn deploy notes --yes

# ---- a standby that missed the generation which replaced it does not bring back its own ----
end_node KILL "$standby"
secret=secret-$RANDOM$RANDOM
ends 0 dsdn secret set notes "TOKEN=$secret"
answers v2:unsaved
end_node KILL "$active"
control again "$standby"
answers v2:unsaved
await has_role "$standby" ended || fail "the replaced standby goes on: $(<status)"
control again "$active"
settle
inside 'printenv TOKEN'
says "$secret"
! grep -rlsF -D skip --exclude-dir=layers -f <(echo "$secret") "$dev" /proc/[0-9]*/cmdline | grep . || fail "the secret is readable"

# ---- requests that `dsdn` never sends are refused ----
# This deployment restarts the service with a new key for /data, because a node has left.  service_calls writes that key to data.key.
sed -i 's/3600/5/' notes/dsdn.yaml
ends 0 dsdn deploy notes --yes
settle
service_on "$active"
succeeds service_calls "$(text genesis status)" "$DSDN_HOME/key" notes "$(text node status)" "127.0.0.1:$(<"$dev/node-$active.port")"

# ---- saves that fail are reported, and made up for ----
spoil_data
await save_failures 1 || fail "no metric for a save that is too large"
ends 0 dsdn logs notes
says '/data is not being saved'
refuses 6 'cannot be saved' dsdn service stop notes
mend_data
await save_failures 0 || fail "the save still fails"

balance() { ends 0 dsdn balance --full --key data.key --json && text balance out; }
is_idle() { before=$(balance) && await_save && await_save && [ "$(balance)" = "$before" ]; }
# The node pays with the same key, so the balance and the nonce can change before the transfer is in the log.
drain_to() { # TOKENS
    local surplus
    surplus=$(balance | awk -v left="$1" '{ printf "%.8f", $1 / 1e8 - left }')
    dsdn pay --yes --key data.key "$(dsdn key "$DSDN_HOME/key")" "$surplus" >out 2>err </dev/null
}
await is_idle || fail "saves without a change cost tokens"
# Without its payer, the space lives on its balance and can run dry.
ends 0 dsdn pay "$(dsdn key data.key)" 5 --yes
await dsdn rent auto off --key data.key >out 2>err || fail "the space keeps its payer: $(<err)"
await drain_to 0.5 || fail "cannot drain the space: $(<err)"
await save_failures 1 || fail "periodic saves may spend the reserve"
set_note reserve
ends 0 dsdn service download notes -o reserve
says reserve reserve/note
await drain_to 0.02 || fail "cannot drain the space: $(<err)"
set_note poor
await save_failures 1 || fail "no metric for a save without tokens"
dsdn service status notes >out 2>&1
says 'the space needs'
ends 0 dsdn service renew notes
await_save

before=$(term "$active")
control kill devnet
set_note outage
await save_failures 1 || fail "no metric for a save that waits for the log"
answers v2:outage
control again "$active"
await_save
[ "$(term "$active")" = "$before" ] || fail "an outage of the log has moved the service"

# ---- it ends with its contracts, after a last save that the owner can read ----
sed -i 's/: 5/: 3600/' notes/dsdn.yaml
ends 0 dsdn deploy notes --yes
nap 6
set_note last
ends 0 dsdn service status notes --json
link=$(jq -r .details.data out)
for contract in $(jq -r '.. | .contract? // empty' out); do ends 0 dsdn market cancel "$contract" --yes; done
for n in $active $standby; do await has_role "$n" ended || fail "node $n goes on: $(<status)"; done
has_last_note() { rm -rf saved && dsdn download "$link" -o saved >out 2>err && file_has last saved/note; }
await has_last_note || fail "the last save is missing: $(<err)"
(cd saved && md5sum --quiet -c sum) || fail "a saved file differs"
