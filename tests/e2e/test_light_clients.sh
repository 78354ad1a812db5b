#!/bin/bash
# Homes and gateways that read rows by proof, on a real network: files, buckets and payments, servers that lie, a large state, a change
# of validators, and their absence.  LIGHT_TERABYTES=1000 measures a petabyte.
# usage: test_light_clients.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1") source=$(realpath "$(dirname "$0")/../..")
PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work LC_ALL=C

start() { # NAME COMMAND...
    rm -f "$1.out"
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
stop() {
    for name; do kill "${pid[$name]}" && wait "${pid[$name]}" 2>/dev/null; unset "pid[$name]"; done
}
new_home() { # NAME PEER: with the user's key
    mkdir -m 700 "$1" && cp user.key "$1/key"
    succeeds dsdn init --home "$1" --join "$2" --genesis genesis.json
}
light() { # STATUS HOME ARGUMENT...: the command reads no log
    ends "$1" dsdn "${@:3}" --home "$2"
    [ ! -e "$2/follow" ] || { fail "dsdn ${*:3} read the log: $(<err)"; rm -r "$2/follow"; }
}
reads() { # HOME
    rm -f got
    light 0 "$1" get file -o got
    cmp -s file got || fail "$1 did not get the file"
}
answers() { [ "$(curl -s -m "$patience" -o out -w '%{http_code}' "${@:2}")" = "$1" ]; } # STATUS URL OPTION...

start devnet dsdn-devnet --listen 127.0.0.1:0 --home chain --blocks every=200 --first-blocks 3 --token-file token
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6c69676874"
user=$(dsdn key user.key)
succeeds dsdn-coordinator init --network test --key 0.key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    --feature-level 2 --account "$user=1000000" --account "$(dsdn key 1.key)=1000" --account "$(dsdn key 2.key)=2000000" \
    --staked "$(dsdn key 1.key)=60000" --parameter ring_wait_ms=0 --parameter attest_every=10 --parameter validator_epoch_ms=3000 \
    --parameter origin_lag_max=20 --parameter fork_window=20 --account "$(dsdn key faucet.key)=100000"
first=127.0.0.1:$(free_port)
start coordinator dsdn-coordinator --genesis genesis.json --key 0.key --data coordinator --da "$da" --token-file token.write --poll 50 \
    --delay 50 --idle 500 --faucet-key faucet.key --listen 127.0.0.1:0 --peers "$first"
validator() { start "v$1" dsdn-validator --join "$first" --da "$url" --token-file token.read --poll 50 --key "$1.key" --data "v$1" --peers 127.0.0.1:0; }
validator 1
new_home operator "$first"
codes=()
for n in 1 2 3; do start "n$n" dsdn-node --join "$first" --data "n$n" --peers "127.0.0.1:$(free_port)"; done
for n in 1 2 3; do
    until_says 'dsdn node adopt' "n$n.err"
    codes+=("$(sed -n 's/.*run: dsdn node adopt //p' "n$n.err" | tail -1)")
done
succeeds dsdn node adopt --yes "${codes[@]}" --home operator
[ $failed = 0 ] || exit 1

# ---- files, buckets and payments ----
head -c 3000000 /dev/urandom >file
mkdir folder && echo one >folder/a && head -c 300000 /dev/urandom >folder/b && echo page >page
new_home a "$first"
new_home b "$first"
light 0 a upload file
says "trusting 1 of 1 validators" err
reads b
light 0 b upload page --public
read -r page _ <out
light 0 a ls --json
says '"page"'
for command in "status file" "verify file" "estimate file" rent "balance --json"; do
    # shellcheck disable=SC2086 # words
    light 0 a $command
done
light 0 a faucet
light 0 a pay --yes "$(dsdn key 1.key)" 5 --reference first
new_home repeater "$first"
refuses 0 "made already" dsdn pay --yes "$(dsdn key 1.key)" 5 --reference first --home repeater
light 0 a sync folder dsdn://backup
light 0 b sync dsdn://backup restored
diff -r folder restored || fail "the folder was not restored"
rm folder/a
light 0 a sync folder dsdn://backup --delete
light 0 a bucket compact backup
light 0 a upload folder/b
light 0 b delete b
light 2 a get b -o gone
ends 0 dsdn get dsdn://backup/b -o whole --home operator --full
cmp -s whole folder/b || fail "a full follower does not get what a light one wrote"
! file_has trusting err || fail "--full trusts the validators"
ends 0 dsdn bucket history backup --home operator
says "reading the log and the whole state" err
DSDN_SDK_LIBRARY=$bin/../lib/libdsdn-sdk.so.1 PYTHONPATH=$source/sdks/python succeeds python3 -B -c '
import dsdn, os
with dsdn.connect(home="b") as net:
    net.put("sdk", "k", b"value")
    net.upload("note", b"text")
    assert net.get("sdk", "k") == b"value" and net.download("note") == b"text" and net.balance() > 0
assert not os.path.exists("b/follow")
with dsdn.connect(home="operator", full=True) as net:
    assert net.get("sdk", "k") == b"value"'

# ---- gateways ----
start ingress dsdn-ingress --join "$first" --data ingress --listen "127.0.0.1:$(free_port)" --peers 127.0.0.1:0
web=$(text listening ingress.out)
await answers 200 "$web/ready" || fail "the gateway is not ready: $(<out)"
answers 200 "$web/object/$page" && cmp -s out page || fail "the gateway does not serve the file: $(<out)"
answers 404 "$web/object/$user" || fail "an unknown file: $(<out)"
for route in status metrics "lease/$user" "delegator/$user/delegations"; do answers 200 "$web/$route" || fail "$route: $(<out)"; done
start full dsdn-ingress --join "$first" --data full --listen 127.0.0.1:0 --peers 127.0.0.1:0 --full
full=$(text listening full.out)
await answers 200 "$full/ready" || fail "the full gateway is not ready: $(<out)"
# Some responses change with every batch or second, and either gateway may lag behind the other by any number of batches.  So both
# are asked at once, and a response may equal an earlier one of the other gateway.
agree() {
    fetch "$web/$1" >light.raw &
    fetch "$full/$1" >full.raw
    wait $! && [ -s light.raw ] && [ -s full.raw ] || return 1
    for kind in light full; do
        jq -cS 'del(.head, .audit) | walk(if type == "array" then sort else . end)' $kind.raw >>$kind.json || return 1
    done
    grep -qxFf light.json full.json
}
answers 200 "$web/explorer/nodes" && says '"count":3' || fail "the explorer: $(<out)"
node=$(text id out)
for route in explorer/{head,validators,nodes,subsidy,economy,proposals,committee,fallback,book,auctions,contracts,workers,models} \
    explorer/{"validator?id=$(dsdn key 1.key)","node?id=$node",{delegations,rewards,unbonding}"?id=$user",batches,accounts} \
    "node/$node/rewards" chain/{get_stake,get_node_role,get_node_class,check_slashing_status}/"$node"; do
    rm -f light.json full.json
    await agree "$route" || fail "$route differs from that of a full gateway: $(tail -n 1 light.json full.json)"
done
stop full
mkdir site && echo welcome >site/index.html
light 0 a deploy site --name site --public
succeeds dsdn peers list --data ingress
light 0 a s3 key add test --json
sigv4=(--aws-sigv4 aws:amz:us-east-1:s3 -u "$(text access_key_id out):$(text secret_access_key out)" -H x-amz-content-sha256:UNSIGNED-PAYLOAD)
start s3 dsdn-s3 --data a/s3 --listen "127.0.0.1:$(free_port)" --ack log
s3=$(text listening s3.out)
await answers 200 "$s3/ready" || fail "the S3 gateway is not ready: $(<out)"
answers 200 "$s3/backup/b" "${sigv4[@]}" && cmp -s out folder/b || fail "S3 does not read the bucket"
answers 200 "$s3/photos" -X PUT "${sigv4[@]}" && answers 200 "$s3/photos/c" -T file "${sigv4[@]}" || fail "S3 does not write: $(<out)"
light 0 b get dsdn://photos/c -o c
cmp -s c file || fail "what S3 wrote differs"
says "trusting 1 of 1" s3.err
[ ! -e a/s3/log ] && [ ! -e ingress/log ] || fail "a gateway read the log"

# ---- servers that lie ----
newest_checkpoint() { find coordinator/checkpoints -name '*.complete' | sort | tail -1; }
has_checkpoint_after() { local name; name=$(basename "$(newest_checkpoint)" .complete) && ((10#0$name > $1)); }
await_checkpoint() {
    answers 200 "$web/status"
    await has_checkpoint_after "$(number next out)" || fail "no checkpoint is declared"
}
await_checkpoint
complete=$(newest_checkpoint)
cp "${complete%complete}checkpoint" state
server() { # NAME MANNER AGE TERABYTES: sets $at
    at=127.0.0.1:$(free_port)
    start "$1" rows_peer state "$at" "${@:2}" "$user" 1.key
}
for lie in "false:does not lead to the signed root" "partial:objects of an owner that has" "silent:do not respond"; do
    manner=${lie%:*} later=127.0.0.1:$(free_port)
    server liar "$manner" 0 0
    new_home "$manner" "$at"
    succeeds dsdn peers add "$later" --data "$manner"
    dsdn get file -o "$manner.got" --home "$manner" 2>reader.err &
    pid[reader]=$!
    until_says "${lie#*:}" reader.err
    start honest rows_peer state "$later" honest 0 0 "$user" 1.key
    wait "${pid[reader]}" && cmp -s file "$manner.got" || fail "a $manner server stops the reader: $(<reader.err)"
    stop liar honest
done
server liar silent 0 0
new_home alone "$at"
light 6 alone ls --all --timeout 1
[ ! -s out ] || fail "rows that were not fetched count as absent"
stop liar
server old honest 700 0
new_home stale "$at"
reads stale
says "minutes old" err
light 2 stale delete file
says "nothing is written" err
succeeds dsdn peers add "$at" --data b
reads b
! file_has "minutes old" err || fail "a home went back to an older root"
stop old

# ---- a damaged list of validators is not replaced by the first ones ----
flip b/validators 60
refuses 4 "the list of trusted validators is damaged" dsdn ls --home b
flip b/validators 60

# ---- former validators sign another state ----
server forger honest -3600 0
new_home away "$first"
succeeds dsdn peers add "$at" --data away
sed -i "/^\[network\]/a signers = [\"1:$(dsdn key 1.key)\"]\nsigners_time_ms = 1" away/dsdn.toml
disagree() { rm -f away/validators; ! dsdn ls --home away --timeout 3 >out 2>err && file_has "1 of 2 configured peers agree" err; }
await disagree || fail "a home believes validators that may have left: $(<err)"
stop forger
half_answer() { rm -f away/validators; ! dsdn rent --home away --timeout 3 >out 2>err && file_has "1 of 2 configured peers answer" err; }
await half_answer || fail "a home believes half of its peers: $(<err)"

# ---- a large network ----
declare -A bytes
large=${LIGHT_TERABYTES:-100}
for terabytes in $((large / 10)) "$large"; do
    server large honest 0 "$terabytes"
    new_home "of$terabytes" "$at"
    ends 0 python3 -c 'import os, sys; _, status, usage = os.wait4(os.spawnvp(os.P_NOWAIT, "dsdn", sys.argv[1:]), 0); print(usage.ru_maxrss); sys.exit(status > 0)' \
        dsdn get file -o "got$terabytes" --home "of$terabytes"
    until_says bytes large.out
    bytes[$terabytes]=$(number bytes large.out) kib=$(tail -1 out)
    echo "$terabytes TB: ${bytes[$terabytes]} bytes, $(number questions large.out) questions, $kib KiB; server $(grep VmHWM "/proc/${pid[large]}/status")"
    cmp -s file "got$terabytes" && ((kib < 65536 && bytes[$terabytes] < 5000000)) || fail "the first file costs too much"
    stop large
done
((bytes[$large] <= 2 * bytes[$((large / 10))])) || fail "traffic grows with the network"

# ---- another validator takes over ----
validator 2
second=$(dsdn key 2.key)
echo "{\"type\":\"StakeDeposited\",\"payload\":{\"staker\":\"$second\",\"beneficiary\":\"$second\",\"role\":2,
    \"amount\":{\"asset\":0,\"units\":\"100000000000000\"},\"proof\":null}}" >stake.json
succeeds dsdn send stake.json --key 2.key --home operator
knows_two() { dsdn nonce --home a 2>&1 | grep -q "of 2 validators"; }
await knows_two || fail "the second validator does not sign"
await_checkpoint
await_checkpoint
stop v1
await_checkpoint
new_home late "$first"
for home in late b; do
    reads $home
    says "trusting 1 of 2 validators" err
done

# ---- the peers freeze during a lookup, and come back ----
peers=("${pid[coordinator]}" "${pid[n1]}" "${pid[n2]}" "${pid[n3]}" "${pid[v2]}")
kill -STOP "${peers[@]}"
answers 404 "$s3/backup/b" "${sigv4[@]}" &
pid[request]=$!
! answers 404 "$web/object/$second" && ! wait "${pid[request]}" || fail "a row that was not fetched counts as absent"
await answers 503 "$web/object/$page" || fail "a gateway without peers does not answer 503: $(<out)"
kill -CONT "${peers[@]}"
await answers 200 "$web/object/$page" && await answers 200 "$s3/photos/d" -T page "${sigv4[@]}" || fail "a gateway does not recover: $(<out)"

# ---- no validator signs, and the log begins at a checkpoint ----
stop v2
dsdn pay --yes "$(dsdn key 1.key)" 1 --home a >/dev/null 2>transfer.err &
pid[transfer]=$!
curl -fsS -m "$patience" "$s3/photos/e" -T page "${sigv4[@]}" &
pid[request]=$!
ends 0 dsdn bucket create unsigned --home b
says "too few validators sign; reading the log" err
wait "${pid[transfer]}" || fail "the payment fails: $(<transfer.err)"
says "too few validators sign; reading the log" transfer.err
wait "${pid[request]}" || fail "S3 does not write without signed roots: $(<s3.err)"
answers 200 "$web/object/$page" || fail "the gateway does not read without signed roots: $(<out)"
exit $failed
