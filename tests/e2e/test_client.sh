#!/bin/bash
# The user's program when parts of the network fail: it downloads no height twice, fails over to a committee member that it was
# never told about, uploads and reads without the DA node, and does not count a copy on a silent node.
# usage: test_client.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator, dsdn-node, dsdn-ingress and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
export PATH=$bin:$PATH LC_ALL=C DSDN_HOME=$work/user
declare -A pid=() http=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

start() { # NAME COMMAND...
    rm -f "$1.out"
    "${@:2}" >"$1.out" 2>>"$1.log" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
stop() {
    kill -KILL "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}
ready() { fetch -f "${http[$1]}/ready" >ready; }

# ---- a committee of three, a validator, and a storage node; node and user are given only the first member
url=http://127.0.0.1:$(free_port) quorum=quorum:127.0.0.1:$(free_port)
devnet() { start devnet dsdn-devnet --listen "${url#*//}" --home devnet --blocks every=100 --first-blocks 3 --token-file token; }
devnet
DA_AUTH_TOKEN=$(cat token.read)
export DA_AUTH_TOKEN
members=()
for m in 1 2 3; do members+=(--member "$(dsdn key m$m.key)@127.0.0.1:$(free_port)"); done
for m in 1 2 3; do
    dsdn-coordinator ceremony --key m$m.key --share m$m.share -o m$m.json --threshold 2 "${members[@]}" >/dev/null 2>&1 &
    pid[m$m]=$!
done
for m in 1 2 3; do wait "${pid[m$m]}" || fail "the ceremony"; done
succeeds dsdn-coordinator init --network test --chain-id devnet-1 --committee m1.json --validator "$(dsdn key v.key)" \
    --da "celestia:$url?namespace=$(printf '%038d' 0)6473646e2d636c69656e" --parameter fork_window=2000 -o genesis.json
http[validator]=http://127.0.0.1:$(free_port)
start validator dsdn-validator --genesis genesis.json --da "$url" --key v.key --data validator --poll 50 --listen "${quorum#*:}" \
    --http "${http[validator]#*//}"
for m in 1 2 3; do
    start m$m dsdn-coordinator --genesis genesis.json --key m$m.key --share m$m.share --committee m$m.json --data m$m \
        --da "celestia:$url" --token-file token.write --poll 50 --delay 50 --idle 1000 --listen "127.0.0.1:$(free_port)" \
        --fallback "$quorum" --warning-latency-ms 500 --fallback-trigger-secs 2 --health-check-interval-ms 100
    http[m$m]=$(text listening m$m.out)
done
knows_all() { fetch "${http[m1]}/peers" >peers && file_has "${http[m2]}" peers && file_has "${http[m3]}" peers; }
await knows_all && await ready m1 || fail "the first member: $(cat peers ready)"
address=127.0.0.1:$(free_port)
succeeds dsdn-node init --data node --genesis genesis.json --zone a --address "$address" --capacity 1 \
    --coordinator "http://127.0.0.1:$(free_port),${http[m1]}" --post
start node dsdn-node run --data node --da "$url" --coordinator "${http[m1]}" --poll 50 --listen "$address" \
    --http 127.0.0.1:0
http[node]=http://127.0.0.1:$(number http node.out)
await ready node || fail "the node: $(cat ready)"
succeeds dsdn init --genesis genesis.json --da "$url" --coordinator "${http[m1]}"
says "${http[m2]}" user/peers
for f in first second third; do head -c 70000 /dev/urandom >$f; done
ends 0 dsdn upload first --copies 1 -q
[ $failed = 0 ] || exit 1

# ---- no height is downloaded twice, by the next command or by commands that run at the same time
read_so_far() {
    local name
    for name in "${!http[@]}"; do
        fetch -f "${http[$name]}/status" >status && [ "$(number height status)" -ge "$old" ] || return 1
    done
}
all_read() { # sets $old to the head
    call devnet.Info '[]' >info
    old=$(number head info)
    await read_so_far || fail "somebody does not follow: $(head -c 600 status)"
}
all_read
ends 0 dsdn nonce
nonce=$(cat out)
mv user/follow user/follow-8 # each of the next commands has to duplicate a copy, whenever it starts
call devnet.Fault "[{\"kind\":\"error\",\"text\":\"read twice\",\"from\":1,\"to\":$((old - 1))}]" >fault
together=()
for i in 1 2 3 4; do
    dsdn nonce --timeout "$patience" >nonce.$i 2>&1 &
    together+=($!)
done
wait "${together[@]}"
for i in 1 2 3 4; do [ "$(cat nonce.$i)" = "$nonce" ] || fail "command $i of four: $(cat nonce.$i)"; done
call devnet.Faults '[]' >faults
[ "$(number fired faults)" = 0 ] || fail "old heights were requested: $(cat faults)"

# ---- the member that they were given fails
call devnet.Clear '[0]' >cleared
gateway=127.0.0.1:$(free_port)
start gateway dsdn-ingress --genesis genesis.json --da "$url" --coordinator "${http[m1]}" --data gateway --poll 50 --listen "$gateway"
await file_has "$quorum" gateway/peers && await curl -sfm "$patience" -o ready "$gateway/ready" || fail "the gateway: $(cat gateway.log)"
await file_has "${http[m2]}" node/peers || fail "the node has not discovered the members"
stop m1
unset 'http[m1]'
ends 0 dsdn upload second --copies 1 -q --timeout "$patience"

# ---- the DA node fails: the fallback layer that the coordinator reported carries an upload
all_read
stop devnet
cp -a user stale # another machine, which will not hear of the next upload
ends 0 dsdn upload third --copies 1 --public --timeout "$patience"
says "following its fallback layers" err
await curl -sfm "$patience" -o served "$gateway/object/$(grep -om1 '[0-9a-f]\{64\}' out | head -1)" && cmp -s third served ||
    fail "the gateway does not serve what was stored during the outage: $(cat out)"

# ---- the validator fails too: reading goes on from the local log, including what was stored during the outage
stop validator
ends 0 dsdn get third -o back -q
cmp -s third back || fail "get without any DA layer"
grep -q "using the local log, which is [0-9]* [a-z]* old" err || fail "no age of the log: $(cat err)"
refuses 6 "the coordinator has later changes" dsdn get second -o - --home stale
refuses 6 "may be out of date" dsdn get third -o unconfirmed --coordinator "http://127.0.0.1:$(free_port)"
cmp -s third unconfirmed || fail "a download that nobody confirms is not made"
refuses 2 "AGAIN" dsdn rm third --timeout 3
cp -a user behind && rm -r behind/follow && cp -a stale/follow behind # this copy of the log is older than what the home has shown
refuses 6 "the result would be out of date" dsdn get first -o - --home behind --timeout 4

# ---- a copy on a node that accepts connections and says nothing does not count
devnet
for _ in {1..20}; do # more than the sessions that a node grants one key in ten seconds
    ends 0 dsdn status first
    says "1 of 1 copies"
done
kill -STOP "${pid[node]}"
dsdn verify first >verify 2>&1 &
verify=$!
refuses 6 "is unreachable" dsdn status first
says "0 of 1 copies, 0 zones: the others are on nodes that do not respond"
says "unreachable  node"
wait $verify
[ $? = 3 ] || fail "verify of a silent node: $(cat verify)"
says "a sample of one block each: 0 of 1 copies of the file" verify
exit $failed
