#!/bin/bash
# A blocked manifest is refused, and its file and site answer 451 while objects, replicas and leases stay.
# usage: test_blocklist.sh DIRECTORY with the programs
# shellcheck disable=SC2317
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"

profile="" block_ms=200 stakes=(50000)
validator_options=(--audit file)
add_account ann 10
add_account owner 100000
start_network 1 --founder "${key[ann]}" --parameter "$no_missed_challenges" --parameter "$no_storage_receipts" \
    --parameter vote_ms=3600000 --parameter duty_ms=0

gov() { # NAME COMMAND ARGUMENT...
    dsdn-validator "${@:2}" --yes --genesis genesis.json --da "$url" --token-file token.read --coordinator "$http" --data "$1" --key "$1.key"
}
status_is() { # STATUS HOST PATH [CURL-OPTION...]
    got=$(curl -s -m "$patience" -o answer -w '%{http_code}' -H "Host: $2" "${@:4}" "$gate$3")
    [ "$got" = "$1" ]
}
gets() { status_is "$@" || fail "${*:2}: $got, not $1"; }
comes() { await status_is "$@" || fail "${*:2}: stays $got, not $1"; }
listed_as() { # STATUS TARGET
    ends 0 dsdn blocked "$2" --json --home home --key owner.key
    says "\"status\":\"$1\"" out
}
stored() { rows object && rows replica | jq -c '[.chunk, .node, .state]' && rows lease | jq -c '[.owner, .generation]'; }
audited() { jq -r 'select(.type == "manifest") | .action' v1/audit.jsonl | uniq | paste -sd ' ' >actions && [ "$(<actions)" = "$1" ]; }

# ---- a file and a site ----
address=127.0.0.1:$(free_port)
node_init=(dsdn-node init --data node --genesis genesis.json --zone a --address "$address" --capacity 1)
succeeds "${node_init[@]}" --operator "${key[reserve]}"
succeeds as reserve stake --yes "$(dsdn key node/key)" 500
succeeds "${node_init[@]}" --operator-key reserve.key --nonce 2 --coordinator "$http" --post
node_run=(dsdn-node run --data node --da "$url" --token-file token.read --coordinator "$http" --poll 100 --listen "$address" --http 127.0.0.1:0)
launch node "${node_run[@]}"
await row_is node '.status == 1' || fail "the node does not become active: $(tail -3 node.log)"
head -c 100000 /dev/urandom >file
mkdir site
echo hello >site/index.html
ends 0 as owner upload --public file --copies 1
read -r file _ <out
ends 0 as owner upload --public site --copies 1
read -r site _ <out

# A validator's key neither opens nor deletes another owner's private file.
echo confidential >secret
ends 0 as owner upload secret --copies 1
read -r secret _ <out
! as v1 get "$secret" --owner "${key[owner]}" -o leaked >out 2>err || fail "a validator reads a private file"
says "encrypted, and not for this key" err
! as v1 delete "$secret" >out 2>err || fail "a validator deletes a file"
[ "$(as owner get "$secret" -o - -q)" = confidential ] || fail "the owner cannot read the private file"
nowhere "the plain text is on a validator or a node" confidential -- v1 node
! grep -qsa confidential leaked || fail "the plain text has leaked"

printf '%s %s\n' shop.example.org "$site" other.example.org "$site" >hosts
launch gateway dsdn-ingress --genesis genesis.json --data gateway --da "$url" --token-file token.read --poll 100 --rate 0 --sites hosts \
    --listen 127.0.0.1:0
gate=$(text listening gateway.line)
comes 200 gateway "/object/$file"
comes 200 shop.example.org /
alias=$(rows object | jq -r "select(.root == \"$file\") | .object")
gets 200 gateway "/object/$alias"

# ---- malformed manifests are not sent ----
manifest=(dsdn manifest --home home --key owner.key)
refuses 1 "the name of a manifest" "${manifest[@]}" Shop "$file"
refuses 1 "is not a hash" "${manifest[@]}" shop "${file:1}"
refuses 1 "needs 1 to 64 hashes" "${manifest[@]}" shop shop.example.org
refuses 1 "at most one host name" "${manifest[@]}" shop "$file" a.example b.example
ends 0 dsdn manifest shop "$file" "$site" Shop.example.org --json --home home --key owner.key
says '"flagged":false' out
ends 0 as owner manifest shop "$site" "$file" shop.example.org

# ---- Bootstrap: a validator simulates a block ----
succeeds gov v1 decide block "$file"
listed_as simulated "$file"
ends 0 as owner manifest shop "$file" --json
says '"flagged":true' out
gets 200 gateway "/object/$file"

# ---- Bootstrap: the founders change the other governed list, that of drivers and GPU models ----
! gov ann decide list-gpu 10de:22 2>err || fail "half of the PCI IDs is accepted"
says "nor PCI IDs" err
gov ann decide list-gpu "$file" 10DE:2204=3s --json >out 2>err || fail "list-gpu: $(cat err)"
says "list for attestation: 10de:2204=3000ms $file" out
await row_is listed_device '.bench_ms == 3000' || fail "the model is not listed: $(rows listed_device)"
succeeds gov ann decide unlist-gpu "$file" 10de:2204
! gov ann decide unlist-gpu "$file" 2>err || fail "the driver is still listed"
says NO_EFFECT err

# ---- Transition: an urgent proposal blocks ----
succeeds gov ann decide mode transition
gets 200 gateway "/object/$file"
stored >before
succeeds gov v1 propose block "$file" shop.example.org
succeeds gov v1 vote 1 yes
comes 451 gateway "/object/$file"
gets 451 gateway "/object/$file" -r 0-9
gets 451 gateway "/object/$file" -I
gets 451 gateway "/object/$file" -H "If-None-Match: \"$file\""
gets 451 gateway "/object/$alias"
gets 451 SHOP.example.org.:80 /
gets 200 other.example.org /
listed_as blocked "$file"
listed_as allowed "$site"
! as owner manifest shop "$file" >out 2>err || fail "a blocked manifest is accepted"
says TARGET_BLOCKED err
succeeds gov ann decide block "$site"
comes 451 other.example.org /
gets 451 gateway "/object/$site/index.html"
stored >after
[ -s before ] || fail "nothing is stored"
cmp -s before after || fail "a block changes what is stored: $(diff before after)"
! rows block | grep -q "$file" || fail "the blocklist names its target"
succeeds as owner get "$file" -o copy
cmp -s file copy || fail "the nodes no longer have the file"

# ---- unblocking ----
succeeds gov ann decide unblock "$file" "$site" shop.example.org
comes 200 gateway "/object/$file"
cmp -s file answer || fail "another file"
gets 200 shop.example.org /
await audited "accepted simulated flagged blocked refused blocked unblocked" || fail "the audit log has: $(<actions)"

# ---- a node refuses what is blocked, and what its operator lists ----
stop node
echo "${secret:1}" >denied
refuses 1 "denied, line 1" "${node_run[@]}" --denied denied
refuses 1 "needs --denied" "${node_run[@]}" --erase-denied
echo "$gate/object/$site/" >denied
launch node "${node_run[@]}" --denied denied --follow-blocklist --erase-denied
until_says "add: owner" node.log
succeeds gov ann decide block "$file"
until_says "last copy of a chunk of object $alias; that costs no stake" node.log
echo mistake >>denied
until_says "the previous list applies" node.log
[ "$(as owner get "$secret" -o - -q)" = confidential ] || fail "an allowed file is refused"
printf 'owner %s\r\n' "${key[owner]}" | iconv -t UTF-16 >denied
until_says "of object $(rows object | jq -r "select(.root == \"$secret\") | .object")" node.log
finish
