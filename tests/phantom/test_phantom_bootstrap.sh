#!/bin/bash
# Scenario 1: from one seat, a miner mints with RandomX.  A mint cannot be spent before it is mature, but can become bonds.  Four seats take
# over the hub, and a second shard opens.
# usage: test_phantom_bootstrap.sh DIRECTORY with the programs
# shellcheck source=tests/phantom/devnet.sh
. "$(dirname "$0")/devnet.sh"
shape=(--pow randomx --set "shards=2,seats=1,bond=1000000000,maturity=150,epoch_anchors=30,unbonding_anchors=4000")

# Slow anchors keep the mints immature until the bonds are locked.
start_devnet "${shape[@]}" --witness-ms 600
alice=$(new_wallet alice) && bob=$(new_wallet bob) || fail "cannot create wallets"
ends 0 dsdn-miner --node "$url" --address "$alice" --count 1
says "mint 0: 125.03000000 PC"
get /shards/0/outputs && cp got minted
mature_at=$(text mature_at minted)
ends 0 dsdn-miner --node "$url" --address "$bob" --count 1 --threads 2
get /get_mint_template && says '"pow":"randomx"' got
get /mint_status && says '"mints":"2","minted":"25003000000"' got

# The state is asked before the signature, so this unsigned payment shows when the mint may be spent.
jq -c '.outputs[0] | {type: "UtxoTxSubmitted", version: 1, payload: {inputs: [del(.mature_at)], not_before: "0",
    outputs: [{value: "10000000000", shard: 0, kind, lock, datum}], witnesses: [{bytes: ("00" * 64)}]}}' minted >unsigned
submit() { curl -s -m "$patience" --data-binary "$1" "$url/shards/0/events${2:-}" >out; }
submit @unsigned && says '"outcome":"IMMATURE"'
submit '{"type":' && says '"code":"MALFORMED"'
submit 'too short' '?type=UtxoTxSubmitted' && says '"code":"MALFORMED"'
submit 'x' '?type=AnchorFinalized' && says "cannot be submitted"
note_response node POST /shards/0/events 400 out
submit @unsigned && note_response node POST /shards/0/events 200 out
for path in /shards/0/{outputs,transactions,tables/seat} "/payouts?lock=$(text lock minted)"; do
    get "$path" && note_response node GET "$path" 200 got || fail "GET $path failed"
done
check_openapi node "$url"

# What a wallet reads: each output once, a scan that can be resumed, and the outcome of an event that it submits again.
answers() { # PATH CONDITION
    curl -s -m "$patience" "$url$1" >out && jq -e "$2" out >/dev/null || fail "GET ${1:0:80} is not $2: $(head -c 600 out)"
}
lock=$(text lock minted) others=$(printf ',%064d' {1..199})
answers "/shards/0/outputs?lock=$lock,$lock" ".outputs | map(.lock) == [\"$lock\"]"
answers "/shards/0/outputs?lock=${others:1},$lock" '.outputs | length == 1'
for locks in "${others:1},$lock,$(printf '%064d' 0)" "${lock}0" "${lock:1}g"; do answers "/shards/0/outputs?lock=$locks" '.code == "MALFORMED"'; done
for shard in 1 64; do answers "/shards/$shard/outputs" '.code == "NO_SUCH_SHARD"'; done
answers /payouts '.code == "MALFORMED"'
answers /openapi.json '[.paths["/status"] | .. | .required? | arrays | .[]] | contains(["first"])'
answers /shards/0/tables/nothing '.code == "NOT_FOUND"'
answers "/shards/0/events/$lock" '.code == "NOT_FOUND"'
mints='[.events[] | select(.type == "MintSubmitted")]'
answers /shards/0/transactions "($mints | length == 2) and .next == .sequence"
sequence=$(jq -r "$mints | last.sequence" out) mint=$(jq -r "$mints | last.payload" out | sed 's/../\\x&/g')
answers "/shards/0/transactions?since=$sequence" "$mints | length == 1"
answers "/shards/0/transactions?since=$((sequence + 1))" "$mints | length == 0"
printf '%b' "$mint" >mint
submit @mint '?type=MintSubmitted'
answers "/shards/0/events/$(text id out)?wait=1" ".status == \"applied\" and .sequence == \"$sequence\""
printf '%b' '\x02\x0f\x01\x01x' '\x02\x0f\x01\x8a\x01' "$mint" >frames # type, version, length and payload of two mints
curl -s -m "$patience" --data-binary @frames "$url/shards/0/frames" >out && says '"statuses":["invalid","accepted"]' || fail "no statuses"

# Four more nodes join as they would from other hosts.
fetch -f "$url/genesis" >genesis.json
mkdir net/nodes
nodes=()
for i in 1 2 3 4; do
    ends 0 dsdn-dag-node init "net/nodes/$i" --genesis genesis.json
    dsdn-dag-node run "net/nodes/$i" --http 127.0.0.1:0 --peers 127.0.0.1:0 --join "$(<net/peer)" --witness-ms 50 \
        >/dev/null 2>"net/nodes/$i/log" </dev/null &
    pids+=($!) nodes+=($!)
    await test -s "net/nodes/$i/url" || fail "node $i does not listen"
done
refuses 2 LOCKED dsdn-dag-node run net/nodes/1 --http 127.0.0.1:0 --peers 127.0.0.1:0
i=0
for node in net net/nodes/*; do wallet bob bond "$node" --operator $((i++)) --timeout "$patience"; done
[ "$(rows 0 seat 'map(select(.mature_at != "0")) | length')" = 5 ] || fail "five bonds should be immature: $(<got)"

stop_devnet
refuses 1 "this devnet was created with" dsdn-dag-node devnet net --http 127.0.0.1:0
start_devnet "${shape[@]}" --witness-ms 50
is_mature() {
    submit @unsigned && ! file_has '"code":"INVALID"' out || return 0
    says '"outcome":"IMMATURE"'
    [ "$(text index out)" -lt "$mature_at" ] || fail "refused at maturity: $(<out)"
    return 1
}
await is_mature && says '"code":"INVALID"'
reaches 0 index "$mature_at" || fail "the mint was not refused before index $mature_at"

await reaches 0 seats 4 || fail "four seats did not take over: $(fetch "$url/status")"
await reaches 1 certified 1 || fail "the second shard did not open: $(fetch "$url/status")"
wallet alice pay "$bob" 100 --timeout "$patience"
get "/shards/0/outputs?lock=$(text lock minted)" && says '"outputs":[]' got

await reaches 1 certified 30 || fail "the second shard has stopped"
kill "${nodes[@]}"
for node in "${nodes[@]}"; do wait "$node" || fail "a node ended with status $?"; done
verify_network

ends 0 dsdn-dag-node cache-bench net --mode headers --sample 10 --iterations 5
says "hit rate 80.0%"
says $'pc_node_cache_header_hits_total 40\n'
ends 0 dsdn-dag-node cache-bench net --mode headers --sample 10 --iterations 5 --header-cache 0
says $'pc_node_cache_header_misses_total 50\n'

# Vertices of another shard decide nothing.
cp net/shards/1/vertices/data.mdb net/shards/0/vertices/
ends 4 dsdn-replay --verify dag:net
exit "$failed"
