#!/bin/bash
# What operators use, on one network: the node guide with a time limit, `dsdn certify`, the reward estimate and the pilot report.
# usage: test_operations.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/manual.sh
. "$tests_folder/e2e/manual.sh"
bin=$(realpath "$1")
root=$(realpath "$(dirname "$0")/../..")
run=$root/scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=200 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user
export PATH=$bin:$root/scripts:$PATH
guided=
trap '"$run" stop; clean_up $guided' EXIT
cd "$work" || exit 1

holds() { jq -e "$1" out >/dev/null || fail "not $1: $(head -c 1500 out)"; }

# The default prices, which the manual's example uses, and no challenges for receipts.
DSDN_NODE_COMPUTE=1 DSDN_PARAMETERS="collect_ms=3600000 storage_price=5000000 work_min=1000000" "$run" start >/dev/null || exit 1
# shellcheck disable=SC1091
. "$DSDN_HOME/network"
user=$(dsdn key "$DSDN_HOME/key") operator=$(dsdn key network/operator/key)
head -c 100000 /dev/urandom >secret
succeeds dsdn upload secret
wat2wasm -o nothing.wasm - <<<'(module (memory (export "memory") 1) (func (export "_start")))'
succeeds dsdn run --public nothing.wasm --days 30 # its public files then count as the user's own
has_receipt() { dsdn status --json >status.json && jq -e '.details.workloads[0].cost' status.json >/dev/null; }
await has_receipt || fail "the workload has no receipt"
read -r worker cost steps < <(jq -r '.details.workloads[0] | "\(.nodes[0]) \(.cost) \(.steps)"' status.json)

# ---- the reward estimate ----
succeeds dsdn balance
ends 0 bash -c "$(block guide/node "Estimate what a node earns" sh)"
diff <(block guide/node "Estimate what a node earns" text) out || fail "the manual's estimate differs"
ends 0 estimate-rewards.py network/coordinator --gib 0 --workloads 1 --steps "$steps"
says "$(printf 'compute %10d.%08d' 0 $((cost * 7 / 10)))"

# ---- the pilot report ----
ends 6 pilot-report.py network/coordinator --require authorised --pilot "us=$user,$operator" --pilots 1 --json
holds ".users.us | .workloads == 1 and .cycles == $steps and .compute_ms > 0 and .stored_bytes > .encrypted_bytes and
    .encrypted_bytes >= 100000 and .encrypted_bytes < 101000"
ends 0 pilot-report.py network/coordinator --require authorised --pilots 1 --gb 0.0001
says "the targets are met"

# ---- certification ----
ends 0 dsdn upload secret --copies 4 # so that the worker has a chunk
ends 0 dsdn certify "$worker" --home network/operator --json
holds '.details | .result == "passed" and ([.checks[].result] | length == 6 and unique == ["passed"])'
jq -j .details.report out >report
ends 0 env -u DSDN_HOME HOME="$work/nobody" dsdn certify verify <(sed 's/$/\r/' report) "$operator"
cmp -s report out || fail "another report was shown: $(cat out)"
refuses 3 "names another checker" dsdn certify verify report "$user"
refuses 3 "signature is wrong" dsdn certify verify <(sed 's/^time  *2/&0/' report) "$operator"
refuses 4 "does not end with" dsdn certify verify <(head -c -20 report) "$operator"
refuses 2 "not registered" dsdn certify "$user"

for n in 1 2 3 4; do [ "$(dsdn key "network/node-$n/key")" != "$worker" ] || break; done
find network/node-?/chunks/objects -type f -delete # everywhere, so that nothing is repaired meanwhile
ends 3 dsdn certify "$worker"
says "storage   failed"
mv out report
refuses 3 'the result is `failed`' dsdn certify verify report "$user"
"$run" kill "$n"
ends 3 dsdn certify "$worker"
says "reachable failed"

# ---- the node guide, from `init` to a node that is ready, in under 30 minutes ----
began=$SECONDS port=$(free_port) http=127.0.0.1:$(free_port)
block reference/node-registration "Without a ticket" sh |
    sed "s|https://coordinator.example.org|$DSDN_COORDINATOR_URL|; s/\(node1.example.org\|0.0.0.0\):45840/127.0.0.1:$port/
         s/ #.*//; s/KEY/$operator/; s|NODE|\$(dsdn key node/key)|; s/^dsdn stake/& --yes/; s/^dsdn-node run/exec & --http $http/
         s|--da URL --token-file token.read --coordinator URL|--da $DSDN_DA --coordinator $DSDN_COORDINATOR_URL|" >guide
DSDN_HOME=$work/network/operator bash -e guide >guide.log 2>&1 </dev/null &
guided=$!
await fetch -f "$http/ready" >/dev/null || fail "the guide's node is not ready: $(tail -5 guide.log)"
echo "the node guide took $((SECONDS - began)) seconds"
[ $((SECONDS - began)) -lt 1800 ] || fail "that is too long"
exit $failed
