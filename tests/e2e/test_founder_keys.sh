#!/bin/bash
# Lost and stolen keys of founders, a wallet and a node.  The remedies are the manual's own commands.
# usage: test_founder_keys.sh DIRECTORY with the programs
set -u
guides=$(realpath "$(dirname "$0")/../../docs")
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
unset DSDN_UNSAFE
profile=""
devnet_options=(--chain-id celestia)
mkdir founders
add_key f{1..5} n{1..6} coordinator quorum nobody
init_options=(--parameter ring_wait_ms=0 --parameter jail_ms=3600000)
for name in f{1..5}; do init_options+=(--founder "${key[$name]}"); done
for name in owner first second; do add_account $name 10000; done
start_devnet
succeeds dsdn-coordinator init --network keys --key coordinator.key --da "$da" --token-file token.read --feature-level 2 -o genesis.json \
    --validator "${key[quorum]}" --parameter fork_window=3 --parameter price_notice=1 --parameter gas_price_min=8 --unsafe "${init_options[@]}"
start_coordinator
await has_final_batch || fail "no batch shows the pace of blocks"
join() { succeeds dsdn init --genesis genesis.json --coordinator "$http" --da "$url" --token-file token.read; }
join # with a new key that has no tokens

# Runs the block below a heading.  A signer has no home, and answers yes.
as_printed() { # PAGE HEADING
    local line ran=0
    while read -r line; do
        [[ $line != "dsdn approve"* ]] || line="HOME=/nonexistent ${line%%#*} --yes"
        ends 0 bash -uc "$line"
        cat err >>told
        ran=1
    done < <(sed -n "/^#* $2\$/,/^\`\`\`\$/p" "$guides/$1.md" | grep '^dsdn')
    ((ran)) || fail "$1 has no commands under $2"
}
signers() { # NAME...
    local i
    for ((i = 1; i <= $#; i++)); do
        cp -f "${!i}.key" founders/$i.key
        export "F$i=${key[${!i}]}"
    done
}
decide() { dsdn-validator decide "$@" --key founders/1.key --with founders/2.key --with founders/3.key --yes; }
request() { succeeds dsdn-validator decide "$@" --request request.json --approver "${key[f1]}" --approver "${key[f2]}" --approver "${key[f3]}"; }
approve() { HOME=/nonexistent dsdn approve request.json --key "$1.key" "${@:2}"; }

# ---- a request ----
signers f1 f2 f3
as_printed guide/govern "Sign offline"
says "keys, on celestia" told
says "change jail_ms from 1 h to 30 min" told
await row_is pending_param '.value == "1800000"' || fail "the decision is not in the log"
refuses 1 "founder       ${key[f5]}" dsdn-validator decide pause tariff 1h --request request.json

request pause issuance 1h --title $'\033[2J\naction        nothing'
cp request.json unsigned.json
ends 1 approve f1
says "no terminal" err
[ "$(grep -c $'^action\\|\033' err)" = 1 ] || fail "the requester's text poses as ours: $(<err)"
echo n | script -qec "dsdn approve request.json --key f1.key" /dev/null >out && fail "a refusal counts as success"
says "Sign this?"
ends 0 dsdn approve request.json --dry-run
ends 3 approve f4 --yes
ends 3 approve f3 --yes
says "signs last" err
cmp request.json unsigned.json || fail "something was signed"
echo y | script -qec "dsdn approve request.json --key f2.key" /dev/null >out || fail "on a terminal: $(<out)"
refuses 3 "lacks the signature of ${key[f1]}" dsdn send request.json
succeeds approve f1 --yes
alter() { jq "$1" request.json >altered.json; }
alter '.transaction.events[0].payload.length_ms = "7200000"'
refuses 3 "does not match" dsdn approve altered.json --key f3.key --yes
alter '.genesis |= sub("6b657973"; "74657374")'
refuses 4 "another network" dsdn approve altered.json --key f3.key --yes
succeeds approve f3 --yes
alter '.transaction.events[0].payload.length_ms = "7200000"'
refuses 4 "altered after it was signed" dsdn send altered.json
succeeds dsdn send request.json --direct --token-file token.write
refuses 6 "may have been applied" dsdn send request.json
refuses 6 "may have been applied" dsdn send request.json --direct --token-file token.write

request upgrade 99.0.0 --delay 7d --unsafe
ends 1 approve f1 --yes
says "version 99.0.0 is unsafe" err
for name in f1 f2 f3; do succeeds approve $name --yes --unsafe; done
refuses 1 "is unsafe" dsdn send request.json
! rows account | grep -q "${key[f3]}" || fail "a founder has needed an account"

# ---- two accounts have a catalog ----
add_node() { # NAME OPERATOR
    local address
    address=127.0.0.1:$(free_port)
    succeeds dsdn-node init --data "$1" --genesis genesis.json --zone "$1" --address "$address" --capacity 1 --operator "${key[$2]}"
    key[$1]=$(dsdn key "$1/key")
    succeeds as "$2" stake --yes "${key[$1]}" 500
    succeeds as "$2" node register --node-key "$1/key" --zone "$1" --addr "$address" --capacity-gb 1
    launch "$1" dsdn-node run --data "$1" --genesis genesis.json --da "$url" --token-file token.read --coordinator "$http" --poll 100 \
        --listen "$address" --http 127.0.0.1:0
}
add_node node owner
add_node other second
echo '{"version": 1, "bases": [], "machines": []}' >catalog
pointer=$(printf 'DSDNLINK catalog' | od -An -tx1 | tr -d ' \n')$(printf '%032d' 0)
for name in first second; do
    succeeds as $name upload catalog --public --copies 2
    file=$(rows object | jq -r "select(.owner == \"${key[$name]}\") | .object")
    succeeds send $name "$(jq -n --arg object "$pointer" --arg owner "${key[$name]}" --arg manifest "$file" \
        '{type: "ObjectDeclared", payload: {$object, $owner, $manifest, size: "0", chunk_count: 0, rf: 1, visibility: 1, enc: 0}}')"
done
names() { # PUBLISHER FOUNDER...
    local name
    for name in "${@:2}"; do
        succeeds as owner pay --yes "${key[$name]}" 1
        signers "$name"
        PUBLISHER=${key[$1]} as_printed reference/governance "The publisher of images"
    done
}
publisher_is() {
    ends 0 dsdn image list --json
    [ "$(jq -r .details.publisher out)" = "${key[$1]}" ] || fail "the publisher is not $1 in line ${BASH_LINENO[0]}"
}
mapfile -t by_position < <(for name in f{1..5}; do echo "${key[$name]} $name"; done | LC_ALL=C sort | cut -d' ' -f2)
names second "${by_position[0]}"
names first "${by_position[@]:1:2}"
says "name ${key["first"]} as the publisher" told
publisher_is second
names first "${by_position[3]}"
publisher_is first

# ---- f5 is lost, f4 is stolen, and then the others go too ----
replace() { # OLD NEW SIGNER...
    signers "${@:3}"
    cp -f "$2.key" new.key
    OLD=${key[$1]} NEW=${key[$2]} as_printed guide/govern "Replace a founder"
}
rm f5.key
refuses 1 "3 founders must agree" dsdn-validator decide founder "${key[f1]}" nobody.key --key f4.key --yes
replace f5 n5 f1 f2 f3
says "remove the founder ${key[f5]}, add the founder ${key[n5]}, let any 3" told
replace f4 n4 f1 f2 n5
signers f1 f2 f3
request upgrade 99.0.0 --delay 7d --unsafe
for name in f1 f2 f3; do succeeds approve $name --yes --unsafe; done
mv request.json former.json
replace f3 n3 f1 n4 n5
replace f2 n2 n3 n4 n5
succeeds decide founder "${key[f1]}" n1.key

succeeds as owner pay --yes "${key[f3]}" 1 # a former founder pays for gas
! dsdn send former.json --unsafe 2>err || fail "former founders have scheduled an upgrade"
says NOT_AUTHORISED err
succeeds decide upgrade 99.0.0 --delay 7d --unsafe
names second n1 n2 n3
names first "${by_position[0]/f5/f1}"
publisher_is second

signers n1 n2 n3
rejects() { ends 1 decide founder "${@:2}" && says "$1" err; }
rejects "is not a founder" "${key[f1]}" none
rejects "a founder already" none n4.key
rejects "must sign too" none "${key[n6]}"
rejects "nor a key file" none absent.key
rejects "must be 3 to 5" none none --threshold 2
rejects NO_EFFECT none none
succeeds decide founder none n6.key
rejects "4 founders must agree" "${key[n6]}" none
succeeds decide founder "${key[n6]}" none --with n4.key
succeeds decide founder none none --threshold 3 --with n4.key
diff <(rows founder | jq -r .key | sort) <(for name in n{1..5}; do echo "${key[$name]}"; done | sort) || fail "the founders differ"

# ---- the founders raise the price, which an extension of a lock shows apart ----
head -c 1000000 /dev/urandom >ledger
succeeds as first upload ledger --copies 2 --lock 1y --yes
ends 0 as first lock ledger 2y --dry-run
! grep repricing err || fail "the price has not changed"
repriced() { as first lock ledger 2y --dry-run 2>&1 | grep -q "repricing the time"; }
raise_price() { decide parameter storage_price 6000000 --delay 3s >log 2>&1; }
await raise_price && await repriced || fail "the repricing is not shown: $(<log)"

# ---- the wallet is lost, and then stolen ----
succeeds as owner keys share -o share --shares 5 --needed 3
rm -r owner.key .dsdn
as_printed reference/key-replacement "A lost wallet"
join
cp .dsdn/key thief.key
AMOUNT=9000 as_printed reference/key-replacement "A stolen wallet"
add_key wallet
! as thief pay --yes "${key[nobody]}" 1000 2>err || fail "the thief has the tokens"
! as thief node retire "${key[node]}" --force 2>err || fail "the thief has the node"

# ---- its node's key is gone, and a thief has it ----
stop node
mv -f node/key thief.key
cp -f wallet.key .dsdn/key
add_node fresh wallet
NODE=${key[node]} as_printed reference/key-replacement "A node's key"
! as second node rebind --node-key thief.key --yes 2>err || fail "the thief has taken a closed node"
restored() { [ "$(rows replica | jq -s "map(select(.node == \"${key[fresh]}\" and .state == 1)) | length")" = "$(rows chunk | wc -l)" ]; }
await restored || fail "the new node lacks replicas: $(rows replica)"
stop other
succeeds as first get ledger -o back
cmp ledger back || fail "the file came back changed"
finish
