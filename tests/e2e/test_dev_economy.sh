#!/bin/bash
# The validators, faucet and ticket of `dsdn dev`: a newcomer joins, gets tokens, adds a node and delegates, and a proposal passes.
# The newcomer also gets a receipt, and sends to a ledger.
# usage: test_dev_economy.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
trap 'dsdn dev stop >/dev/null; clean_up ${node:-} ${sequencer:-}' EXIT
cd "$work" || exit 1
unset DSDN_HOME
export HOME=$work LANG=C DSDN_DEV=$work/dev DSDN_PORTS=$port_range DSDN_BLOCK_MS=200 DSDN_PLAYGROUND=0

prints() { "${@:2}" >out 2>err && file_has "$1" out || { nap 1 && false; }; } # TEXT COMMAND...
has_bond() { prints '"balance"' dsdn balance --key node/key --json && (($(text balance out) >= 10000000000)); }
govern() { dsdn dev shell -- dsdn-validator "$@"; }

# ---- a network without validators stays as it is
ends 0 env DSDN_ECONOMY=0 dsdn dev start
ends 0 dsdn dev stop
ends 0 dsdn dev start
says "has no validators" err
ends 0 dsdn dev clean
[ ! -e dev ] || fail "clean left $(ls -A dev)"

ends 0 env DSDN_PARAMETERS="vote_ms=3600000 duty_ms=5000 uptime_min_bps=0 price_stale_ms=3600000" dsdn dev start --json
[ $failed = 0 ] || exit 1
ticket=$(text ticket out)

# ---- the faucet, by the coordinator's ticket and by that of a node
ends 0 dsdn init --join "$ticket"
ends 0 dsdn faucet 20000
refuses 1 EXCEEDS_LIMIT dsdn faucet 200001
address=127.0.0.1:$(free_port)
dsdn-node --join "$ticket" --data node --peers "$address" --address "$address" --capacity 1 --mdns off --port-mapping off >node.log 2>&1 &
node=$!
until_says "node adopt" node.log
code=$(<node/adoption.code)
ends 0 dsdn node adopt "$code" --dry-run
prints 20000 dsdn balance || fail "a dry run has left $(cat out)"
ends 0 dsdn node adopt "$code" --yes
ends 0 dsdn node adopt "$code" --watch-bond --yes
says "go to its own account" out
await has_bond || fail "the node has $(cat out err)"
await fetch -f "http://$address/ready" >ready || fail "the new node reports $(fetch "http://$address/ready")"
ends 0 dsdn init --home second --join "$(dsdn peers invite --data node)"
: >second/genesis.json # it is fetched again
ends 0 dsdn faucet --home second

# ---- the wallet
ends 0 dsdn delegate validator-2 500 --yes
await prints '1 NUSA = $0.05' dsdn balance --long || fail "there is no price: $(cat out err)"
ends 0 dsdn pay "$(dsdn address --home second)" 2usd --yes
says "40 NUSA" err
await prints ,reward, dsdn delegations history --csv || fail "the delegation earns nothing: $(cat out err)"

# ---- that home knows no coordinator's URL, and has joined a storage network
if can_run "a receipt and a ledger" wasi; then
    root=$tests_folder/..
    clang --target=wasm32 -O2 -mbulk-memory -nostdlib -Wl,--no-entry,--stack-first -o words.wasm "$root/docs/examples/guest/words.c"
    echo three short words >text
    ends 0 dsdn run --public words.wasm --input text --json
    workload=$(jq -r .details.workload.id out)
    ends 0 dsdn receipt "$workload" -o receipt.json
    jq -e --arg workload "$workload" '.workload == $workload' receipt.json >/dev/null || fail "the receipt is $(<receipt.json)"
    ends 0 dsdn receipt verify receipt.json

    clang "@$root/sdks/ledger/c/flags.txt" -I"$root/sdks/ledger/c" -I"$root" -I"$root/examples/ledger" "$root/examples/ledger/tickets.c" -o tickets.wasm
    port=$(free_port)
    dsdn-coordinator serve --mock-da --catalogue tickets.wasm --data ledger --port "$port" >ledger.out 2>ledger.log &
    sequencer=$!
    until_says listening ledger.out
    echo '{"type": "TicketIssued", "payload": {"seat": 7, "valid_s": 86400}}' >issue.json
    ends 0 dsdn send issue.json --coordinator "http://127.0.0.1:$(free_port),http://127.0.0.1:$port" --timeout "$patience"
    says "in the log: 1 event"
    kill $sequencer && wait $sequencer
    sequencer=
    refuses 4 "check that --coordinator answers" dsdn send issue.json --coordinator "http://127.0.0.1:$port"
fi

# ---- an urgent proposal passes with the last vote, and the validators execute it
ends 0 govern propose pause tariff 2d --yes
# Once an epoch has counted the delegation, validator 2 and any other have over two thirds, and a later vote would be refused.
for n in 1 3 2; do ends 0 govern vote 1 yes --yes --key "$DSDN_DEV/validator-$n/key"; done
await prints '"status":"executed"' govern proposals 1 --json || fail "the proposal is $(cat out err)"

ends 0 dsdn dev clean
[ ! -e dev ] || fail "clean left $(ls -A dev)"
exit $failed
