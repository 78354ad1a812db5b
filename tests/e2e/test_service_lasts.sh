#!/bin/bash
# A service lasts without its owner: both of its nodes are replaced.  The owner restores
# snapshots of /data, locks out the nodes that have left, and recovers from a node that has erased the bucket.
# usage: test_service_lasts.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
needs python3
start_image_journey "$1" DSDN_OPERATORS=4 DSDN_BLOCK_MS=200 DSDN_IDLE_MS=1000 \
    DSDN_PARAMETERS="storage_price=66666666 gas_price_min=8 row_fee=10000 row_deposit=1000000 $no_missed_challenges $no_storage_receipts"

deploy() { # VERSION
    printf %s "$1" >notes/server.js
    ends 0 dsdn deploy notes --public --yes --verbose
}
status_holds() { # FILTER
    dsdn service status notes --json >out 2>err && jq -e ".details | $1" out >/dev/null
}
id_of() { dsdn key "$dev/node-$1/key"; } # N
rows() { dsdn-replay query "$dev/coordinator/log" --require authorised --table "$1" --format ndjson --quiet; } # TABLE
kept_note() { # WHEN TEXT
    rm -rf saved
    ends 0 dsdn service download notes -o saved --at "$1"
    [ "$(<saved/note)" = "$2" ] || fail "at $1 the note is '$(<saved/note)', not '$2'"
}

has_lock() { # sets locked
    dsdn service snapshots notes --json >out 2>err && locked=$(jq -er 'first(.details.snapshots[] | select(.locked_until_ms).name)' out)
}
data_key() { # NAME or NAME/NUMBER: the key that the nodes have (docs/formats/service.md)
    python3 - "$(<"$dev/user/key")" "$(dsdn key "$dev/user/key")" "$1" <<'END'
import hashlib, sys
tag = b"DSDN-service-id-v1"
service = hashlib.sha256(bytes([len(tag)]) + tag + bytes.fromhex(sys.argv[2]) + sys.argv[3].encode()).digest()
print(hashlib.blake2b(service, key=bytes.fromhex(sys.argv[1]), digest_size=32).hexdigest())
END
}

echo "== a deployment renews"
mkdir notes
echo '{}' >notes/package.json
printf '%s\n' 'type: service' 'command: [node, server.js]' 'memory: 64M' 'probe_seconds: 10' 'save_limit: 20' >notes/dsdn.yaml
deploy v1
url=$(<out)
url=${url%/}
says "720 hours at" err
says "the nodes cost 72.00000000 tokens in 30 days, and at most 180.00000000" err
says "at most 180.00000000 tokens in 30 days for nodes, and 20.00000000 for saves" err
set_note one
deploy v2
answers v2:one

echo "== snapshots"
set_note two
ends 0 dsdn service snapshots notes --json
holds '[.details.snapshots[].name[:7]] == ["deploy-"]'
first=$(jq -r '.details.snapshots[0].name' out)
kept_note "$first" one
refuses 1 "with --at" dsdn service restore notes
refuses 1 "in the future" dsdn service restore notes --at 2099-01-01
refuses 2 "no snapshot of /data matches" dsdn service restore notes --at 2020-01-01
refuses 2 "no snapshot of /data matches" dsdn service restore notes --at daily-none
answers v2:two
ends 0 dsdn service restore notes --at "$first" --json
undo=$(text undo out)
answers v2:one
kept_note "$undo" two
set_note three
ends 0 dsdn service download notes -o latest

echo "== both nodes die"
settle
old=("$active" "$standby")
for n in "${old[@]}"; do
    end_node KILL "$n"
    await status_holds "[.nodes[] | select(.node != \"$(id_of "$n")\").role] | sort == [\"serving\", \"standby\"]" ||
        fail "node $n is not replaced: $(<out)"
    answers v2:three
    control again "$n"
done
await status_holds '.state == "serving"' || fail "the service does not serve again: $(<out)"
says "still has the key of /data" err
for n in "${old[@]}"; do
    until_says "is saved; \`dsdn service status\`" "$dev/node-$n.log"
done
await status_holds .rescued || fail "no disk is rescued: $(<out)"
rescued=$(jq -r .details.rescued out)
link=$(jq -r .details.data out)
await has_lock || fail "no snapshot is locked: $(<out)"

echo "== nodes that have left are locked out"
set_note four
ends 0 dsdn service renew notes --json
says "can no longer reach" err
holds ".details.services[0] | .state == \"serving\" and .data != \"$link\" and .data_limit == \"2000000000\""
holds ".details.services[0].rescued | . != null and . != \"$rescued\""
ends 0 dsdn download "$(jq -r '.details.services[0].rescued' out)" -o rescued
says three rescued/note
answers v2:four
! dsdn get "$link" -o stale >out 2>err || fail "the old key still has /data"
owner=${link#dsdn://}
rows lease | jq "select(.owner == \"${owner%/*}\")" >out
holds '.limit == "0" and .drawn_ms != "0"'
ends 0 dsdn service renew notes
! file_has "key of /data" err && ! file_has "new key" err || fail "the key is changed twice: $(<err)"

echo "== a stopped service"
ends 0 dsdn service stop notes --json
says "can no longer reach" err
holds '.details.services[0] | .node_limit == "0" and .data_limit == "1"'
[ -z "$(rows renewal)" ] || fail "a renewal outlasts the stop: $(rows renewal)"
ends 0 dsdn service restore notes --at "$undo"
ends 0 dsdn service start notes
answers v2:two

echo "== a node erases the bucket"
status_holds .data
link=$(jq -r .details.data out)
cp -a "$dev/user" dishonest && data_key notes/2 >dishonest/key
erase() { dsdn --home "$work/dishonest" delete "${link##*/}" >out 2>err; } # the active node may use the nonce first
await erase || fail "cannot erase the bucket: $(<err)"
ends 0 dsdn service snapshots notes
says "only the locked snapshots are left" err
says "$locked"
refuses 6 "can still bring it back" dsdn service download notes -o gone --at "$locked"
refuses 6 "gives up that bucket" dsdn service restore notes --at "$locked"
ends 0 dsdn service restore notes --at "$(date -u +%FT%TZ -d '2 seconds ago')" --force --json
holds '.details.undo == null'
answers v2:three
status_holds ".data != null and .data != \"$link\"" || fail "the key is unchanged: $(<out)"
set_note five
ends 0 dsdn service restore notes --at "$locked"
answers v2:three

ends 0 dsdn service delete notes --yes
says "locked snapshots of /data until" err
ends 0 dsdn service list --json
holds '.details.services == []'
exit "$failed"
