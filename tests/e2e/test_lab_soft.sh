#!/bin/bash
# Soft confirmation at 100 Mbit/s.  While Celestia loses every submission, batches are soft and nothing is applied.  A stranger posts
# what was gossiped ahead; the promises expire; the log goes on.  Then a large batch reaches every node.
# usage: test_lab_soft.sh DIRECTORY with the programs [full]
# `full` uses 20 nodes and a batch of 1.5 MiB, and exits with 3 if a node needs more than 2 seconds for it.
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs node
mode=${2:-small} node_cnt=2 body_bytes=100000 lag=200
[ "$mode" != full ] || node_cnt=20 body_bytes=$((1572864 - 289))
mapfile -t nodes < <(seq -f n%g $node_cnt)
hosts "${nodes[@]}" user
last=${nodes[-1]}
"$lab" cut co "$last,user"
for name in co "${nodes[@]}"; do "$lab" limit "$name" 100; done

user() { on user dsdn "$@" --timeout "$patience"; }
feed() { grep "^{\"topic\":\"$2\"" "$1.feed"; } # HOST TOPIC
has_told() { feed "$1" "$2" | grep -qF "$3"; } # HOST TOPIC TEXT
tells() { await has_told "$@" || fail "the feed of $1 has no $2 message with $3: $(tail -5 "$1.feed")"; }
is_idle() { [ "$(metric co soft_batches)" = 0 ] && [ "$(metric "$last" log_next)" = "$(metric co log_next)" ] && get co /status | grep -q '"pool":{"waiting":0,'; }
lose_submissions() {
    await is_idle || fail "the log does not come to rest"
    call devnet.Fault '[{"kind":"submit_lost"}]' | grep -q result || fail "the devnet refuses the fault"
}

start_devnet --blocks every=500
make_genesis --feature-level 1 --parameter "$no_missed_challenges" --parameter origin_lag_max=$lag --account "$(dsdn key user.key)=1000" \
    --account "$(dsdn key bulk.key)=1000000" --account "$(dsdn key operator.key)=100000"
start_coordinator --batch-events 100000
becomes_ready co
start_node n1 --join "${ip[co]}"
until_says "node adopt" n1.log
for name in "${nodes[@]:1}"; do start_node "$name" --join "${ip[n1]}"; done
until_says "node adopt" "$last.log"
ends 0 on user dsdn init --join "${ip[$last]}"
for name in "${nodes[@]}"; do
    until_says "node adopt" "$name.log"
    ends 0 user node adopt "$(<"$name/adoption.code")" --key operator.key --force
    dsdn watch --data "$name" --from 1 --json >"$name.feed" 2>/dev/null &
    pids[watch.$name]=$!
done
becomes_ready "${nodes[@]}"
passed "$node_cnt nodes and a user have joined"

# ---- commands return at the promise, and use a new nonce each time
lose_submissions
payee=$(dsdn key payee.key)
echo "{\"type\":\"Transfer\",\"payload\":{\"to\":\"$payee\",\"amount\":{\"asset\":0,\"units\":\"1\"},\"max_fee\":{\"asset\":0,\"units\":\"0\"}}}" >gift.json
ends 0 user send gift.json --key user.key --wait soft --json
says '"outcome":"unknown","nonce":"1"'
[[ $(<out) =~ \"soft\":\{\"sequence\":([0-9]+),\"hash\":\"([0-9a-f]+) ]] || fail "no promise in $(cat out)"
first=${BASH_REMATCH[1]} first_hash=${BASH_REMATCH[2]}
ends 0 user send gift.json --key user.key --wait soft
says "sent: 1 event, nonce 2"
says "It is not applied yet."
ends 0 user pay "$payee" 1 --key user.key --wait soft --yes --json
says '"status":"pending","final":false,"soft":{'
[[ $(<out) =~ \"transaction\":\{\"id\":\"([0-9a-f]+).*\"soft\":\{\"sequence\":([0-9]+),\"hash\":\"([0-9a-f]+) ]] || fail "no ID in $(cat out)"
id=${BASH_REMATCH[1]} third=${BASH_REMATCH[2]} third_hash=${BASH_REMATCH[3]}
ends 0 user tx "$id" --key payee.key
says "promised it a place in batch $third"
refuses 1 "a soft batch has none" dsdn upload gift.json --wait soft
tells "$last" soft "$third_hash"
get "$last" /status | grep -qF "\"hash\":\"$third_hash\"" || fail "/status does not list the batch"
[ "$(metric "$last" soft_batches)" -ge 3 ] || fail "the metric does not count the soft batches"
get co /dashboard/status | grep -qE '"soft":([3-9]|[1-9][0-9]),' || fail "the dashboard: $(get co /dashboard/status)"
passed "three transactions are soft"

# ---- a stranger posts the newest batch ahead of its parents, which then expire
namespace=$(printf '%038d' 0)6473646e2d6c61623031
ends 0 on user timeout "$patience" node "$tests/e2e/peer/promises.mjs" "${ip[$last]}" "$genesis" "$(dsdn key co.key)" "$namespace" 3
call devnet.Post "$(<out)" | grep -q '"result":[1-9]' || fail "the devnet refuses the stranger's blobs"
call devnet.Produce "[$lag]" >/dev/null
for name in "${nodes[@]}"; do
    tells "$name" withdrawn "\"sequence\":$first,\"hash\":\"$first_hash\",\"reason\":\"expired\""
    tells "$name" withdrawn "$third_hash"
done
[ "$(metric "$last" log_next)" -le "$first" ] || fail "a soft batch was applied"
call devnet.Clear '[0]' >/dev/null
tells "$last" applied "\"sequence\":$first,"
ends 0 user send gift.json --key user.key --wait applied
says "in the log: 1 event, nonce 4"
ends 0 user tx "$id" --key user.key --json
says '"status":"applied"'
! grep -h '"topic":"applied"' ./*.feed | grep -e "$first_hash" -e "$third_hash" || fail "a withdrawn batch was applied"
passed "the promises were withdrawn, and the log went on"

# ---- the SDK returns at the promise, but only in the call that asks for it
lose_submissions
on user env DSDN_SDK_LIBRARY="$(dirname "$(command -v dsdn)")/../lib/libdsdn-sdk.so.1" PYTHONPATH="$tests/../sdks/python" python3 -B -c '
import dsdn, json
gift = json.load(open("gift.json"))
with dsdn.connect(key_file="user.key") as net:
    sent = net.send(gift, soft=True)
    assert (sent.outcome, sent.nonce, len(sent.soft["hash"])) == ("unknown", 5, 64), sent
    print("soft", flush=True)
    assert net.send(gift) == dsdn.Sent("applied", 6, None)
' >sdk.log 2>&1 &
sdk=$!
await test -s sdk.log
call devnet.Clear '[0]' >/dev/null
wait $sdk || fail "the SDK: $(cat sdk.log)"
passed "the SDK has a soft confirmation"

# ---- a large batch
lose_submissions
node "$tests/e2e/peer/transfers.mjs" "$genesis" "$(<bulk.key)" $body_bytes >bundle
ends 0 curl -s --fail-with-body -m "$patience" --data-binary @bundle "http://${ip[co]}:$http_port/bundles"
is_large() { [[ $(get co /status) =~ \"hash\":\"([0-9a-f]+)\",\"signer\":\"[0-9a-f]+\",\"transactions\":[0-9]+,\"bytes\":([0-9]{6,}) ]]; }
await is_large || fail "the coordinator does not promise the batch: $(tail -3 co.log)"
hash=${BASH_REMATCH[1]} bytes=${BASH_REMATCH[2]} slowest=0
sleep 1 # polling would take the processor from the nodes
for name in "${nodes[@]}"; do
    tells "$name" soft "$hash"
    feed "$name" soft | grep "$hash" >out
    took=$(($(number received_ms out) - $(number time_ms out))) # the batch's time is taken before it is built and signed
    slowest=$((took > slowest ? took : slowest))
done
call devnet.Clear '[0]' >/dev/null
for name in "${nodes[@]}"; do tells "$name" applied "$hash"; done
same_root co "$last"
no_bans
passed "a batch of $bytes bytes was soft at all $node_cnt nodes after $slowest ms"
[ "$mode" != full ] || [ "$slowest" -le 2000 ] || exit 3
