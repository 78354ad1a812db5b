#!/usr/bin/env bash
# test_sell_slots.sh BIN: a node offers a slot and an order meets it.  A workload runs in the contract, the node collects, is killed, and
# breaches Gold.  An hour of the contract takes four seconds.  Then the node's operator follows docs/guide/compute.md.
set -u
guest=$(realpath "$(dirname "$0")/../../docs/examples/guest/words.c")
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
# shellcheck source=tests/e2e/manual.sh
. "$tests_folder/e2e/manual.sh"
needs wasi

zero=$(printf '%064d' 0)
add_account buyer 1000
block_ms=200
start_network 0 --parameter contract_hour_ms=4000 --parameter ring_wait_ms=0 --parameter "$no_storage_receipts" --parameter "$no_missed_challenges"

address=127.0.0.1:$(free_port)
node_init=(dsdn-node init --data node --genesis genesis.json --zone a --address "$address" --capacity 1)
node_run=(dsdn-node run --data node --da "$url" --token-file token.read --coordinator "$http" --poll 50 --listen "$address" --http 127.0.0.1:0)
succeeds "${node_init[@]}" --operator "${key[reserve]}"
succeeds as reserve stake --yes "$(dsdn key node/key)" 500
succeeds "${node_init[@]}" --operator-key reserve.key --nonce 2 --coordinator "$http" --post
refuses 1 "needs --compute" "${node_run[@]}" --offer-price 0.5
launch node "${node_run[@]}" --compute 2 --offer-price 0.5 --offer-slots 1 --offer-tier gold --offer-hours 720
await file_has "slots on offer: 1; in contracts: 0" node.log || fail "the node does not offer: $(tail -3 node.log)"

# ---- the order pays the price of the offer ----
succeeds send buyer '[{"type":"OrderPosted","payload":{"id":"'"$zero"'","programs":0,"tier":2,"slots":1,"hours":720,
    "price":{"asset":0,"units":"100000000"},"expiry":"0","node":"'"$zero"'"}}]'
await row_is contract '.price == "50000000" and .allowed == 2' || fail "no contract: $(rows contract)"
contract=$(rows contract | jq -r .contract)

# ---- a workload runs in it, without a fee ----
succeeds clang --target=wasm32 -O2 -mbulk-memory -nostdlib -Wl,--no-entry,--stack-first -o words.wasm "$guest"
echo "one two three" >text
dsdn run words.wasm --local --input text >expected 2>/dev/null
as buyer run --public words.wasm --input text --contract "$contract" --copies 1 >answer 2>err || fail "the workload does not run: $(cat err)"
cmp -s expected answer || fail "the answer differs: $(cat answer)"
row_is workload ".contract == \"$contract\" and .state == 2 and .escrow == \"0\"" || fail "not in the contract: $(rows workload)"

# ---- the node collects by itself ----
await row_is receipt ".workload == \"$contract\" and .state >= 3" || fail "the node does not collect and claim: $(rows contract)"

# ---- it dies; the buyer cancels, and gets the holdback and the failed windows ----
stop node KILL
heard=$(rows contract | jq -r .heard)
begun=$(rows contract | jq -r .begun_ms)
await row_is head "(.time_ms | tonumber) - (.outage_ms // 0 | tonumber) > $begun + ($heard + 5) * 1000" || fail "the log does not go on"
succeeds send buyer '[{"type":"ContractCancelled","payload":{"contract":"'"$contract"'"}}]'
await row_is contract '.state == 2' || fail "the contract is not breached: $(rows contract)"
row_is contract '(.escrow | tonumber) + (.collected | tonumber) == .served * 9375000' ||
    fail "the node did not earn three quarters of its served windows: $(rows contract)"
[ -z "$(rows seller)" ] || fail "the slot is still sold"

# ---- the chapter ----
# Its commands have ./etc for /etc, and packaging/ for /usr/share/dsdn.  systemctl, journalctl and apt are stand-ins that check their
# arguments, and the test restarts the node with the settings that its unit would have read.
systemctl() { [ "$*" = daemon-reload ] || { [ "$*" = "restart dsdn-node" ] && cp etc/dsdn/node.env restart.env; }; }
journalctl() { [ "$*" = "-u dsdn-node" ]; }
apt() { [ "$1" = install ] && printf '%s\n' "${@:2}" >packages; }
export -f systemctl journalctl apt
not_run systemctl, journalctl and apt
mkdir -p etc/dsdn
node=$(dsdn key node/key) status=127.0.0.1:$(free_port)

operator() { # HEADING N: runs the section's nth block
    local commands settings
    commands=$(block guide/compute "$1" bash "$2")
    commands=${commands//\/etc\//etc/} commands=${commands//\/usr\/share\/dsdn/$tests_folder/../packaging}
    commands=${commands// NODE/ $node} commands=${commands//127.0.0.1:45831\//$status/}
    [[ $commands != *://* || $commands = *"//$status/"* ]] || { fail "not the node's address: $commands" && return; }
    [[ $commands != "dsdn pay "* ]] || commands+=" --yes"
    DSDN_HOME=operator ends 0 typed "$commands"
    [[ $commands = *systemctl* || $commands = *.env* ]] || return 0
    [ -e restart.env ] || { fail "$1: the node is not restarted" && return; }
    mapfile -t settings <restart.env && rm restart.env
    [ -z "${pid[node]:-}" ] || stop node
    : >node.log
    launch node env "${settings[@]}" "${node_run[@]/%127.0.0.1:0/$status}"
}
logs_as_shown() { # HEADING
    until_says "$(block guide/compute "$1" text | sed 's/^\.\.\. //; s/ \.\.\.$//')" node.log
}
# The output has the headings of the section's nth table, and a row that equals its row in these columns.
lists_as_shown() { # HEADING N COLUMNS
    block guide/compute "$1" text "$2" | tr -s ' ' >shown
    tr -s ' ' <out >listed
    grep -qxF "$(head -n 1 shown)" listed && cut -d ' ' -f "$3" listed | grep -qxF "$(tail -n 1 shown | cut -d ' ' -f "$3")" ||
        fail "$1: the chapter shows $(cat shown), not $(cat out)"
}
node_has() { row_is account ".account == \"$node\" and (.balance | tonumber) >= $1 * 1e8" || fail "the node lacks $1 tokens: $(rows account)"; }
succeeds dsdn keys import reserve.key --home operator
succeeds dsdn init --home operator --genesis genesis.json --coordinator "$http" --da "$url" --token-file token.read

operator "Run workloads" 1
logs_as_shown "Run workloads"
DSDN_HOME=operator ends 0 typed "$(quoted guide/compute "Run workloads" '^dsdn ')"
says "$node"

operator "Check other nodes' results" 1
node_has 100
logs_as_shown "Check other nodes' results"

operator "Bid in auctions" 1
node_has 110
operator "Bid in auctions" 5
says '"OFF"'
operator "Bid in auctions" 2
# A slow machine may miss the time for bids.
is_won() { as buyer run --public words.wasm --input text --auction --fee 1 --copies 1 --json >won 2>err; }
await is_won || fail "the node wins no auction: $(cat won err)"
operator "Bid in auctions" 3
lists_as_shown "Bid in auctions" 1 2,3
operator "Bid in auctions" 4
says "$(jq -r '.details.workload.id[:12]' won)"
operator "Bid in auctions" 5
[ "$(<out)" = null ] || fail "the node does not bid: $(cat out)"

operator "Sell slots by the hour" 1
until_says "slots on offer: 2" node.log
operator "Sell slots by the hour" 2
lists_as_shown "Sell slots by the hour" 1 2-7
succeeds as buyer market order 1 --hours 168 --price 0.05 --tier silver --yes
operator "Sell slots by the hour" 3
lists_as_shown "Sell slots by the hour" 2 4-6

operator "Run images and services" 1
# This network has no virtual machine for the self-test, so the node accepts no images.  test_node_images.sh goes on from here.
fetch "http://$status/metrics" >out
says $'\n'"$(quoted guide/compute "Run images and services" '^dsdn_') 0"
says $'\ndsdn_images_tested '
[ -s etc/systemd/system/dsdn-node.service.d/compute-images.conf ] || fail "the drop-in is not installed"
while read -r package; do
    grep -F '[images]=' "$tests_folder/../scripts/packages" | grep -qE "[\" ]${package}[\" ]" || fail "images do not need the package $package"
done <packages

# The node ignores a variable that it does not know.
dsdn-node run --help >help
while read -r name; do says "[$name]" help; done < <(grep -o 'DSDN_[A-Z_]*' "$tests_folder/../docs/guide/compute.md" | sort -u)
finish
