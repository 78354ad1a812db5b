#!/bin/bash
# The responses of servers that have something to tell, against their /openapi.json and validators from PyPI.
# usage: test_openapi_live.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
python=${XDG_CACHE_HOME:-$HOME/.cache}/dsdn/openapi/bin/python
needs "${python%/bin/python}/.from" jq
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
trap 'dsdn dev stop >/dev/null; clean_up ${mock:-}' EXIT
cd "$work" || exit 1
dev=$work/dev
export HOME=$work LANG=C DSDN_DEV=$dev DSDN_HOME=$dev/user DSDN_PORTS=$port_range DSDN_PLAYGROUND=0

fits() { "$python" -B "$tests_folder/openapi/live.py" "${@:2}" || fail "the $1 differs from its /openapi.json"; } # NAME URL REQUEST...
zero=$(printf '%064d' 0)

# ---- a network with a file, a receipt and a delegation
ends 0 env DSDN_PARAMETERS="$no_missed_challenges unbonding_ms=3600000 uptime_min_bps=0" dsdn dev start
[ $failed = 0 ] || exit 1
coordinator=http://127.0.0.1:$(<dev/coordinator.port) gateway=http://127.0.0.1:$(<dev/gateway.port)
user=$(dsdn key dev/user/key) node=$(dsdn key dev/node-4/key) validator=$(dsdn key dev/validator-2/key)
head -c 3000000 /dev/urandom >file
ends 0 dsdn upload file --copies 4
ends 0 dsdn delegate validator-2 500 --yes
ends 0 dsdn undelegate validator-2 100 --yes
tells() { fetch -f "$1" >out && jq -e "$2" out >/dev/null; } # URL FILTER
await tells "$gateway/node/$node/rewards" '.details.rewards | any(.receipt)' || fail "there is no receipt: $(<out)"
receipt=$(text receipt out)
await tells "$gateway/delegator/$user/delegations" '.delegations != []' || fail "there is no delegation: $(<out)"
tells "$gateway/chain/get_node_class/$node" '.summary.class == 1' || fail "node 4 is no DataCenter: $(<out)"
tells "$gateway/chain/get_node_role/$validator" '.summary.role == 2' || fail "the role of a validator: $(<out)"

delegator=()
for list in delegations rewards unbonding; do delegator+=("GET /delegator/$user/$list 200"); done
money() { # NODE VALIDATOR OWNER
    requests=("GET /node/$1/rewards 200" "GET /node/$zero/rewards 404" "GET /receipt/$zero 404" "GET /lease/$zero 404")
    for call in get_stake get_node_role get_node_class check_slashing_status; do
        requests+=("GET /chain/$call/$1 200" "GET /chain/$call/$2 200")
    done
}
money "$node" "$validator"
fits gateway "$gateway" --bilingual "${requests[@]}" "${delegator[@]}" "GET /receipt/$receipt 200" "GET /lease/$user 200" \
    "GET /explorer/head 200" "GET /explorer/accounts 501" "GET /object/$zero 404" "GET /object/x 400" "GET /nothing 404" \
    "POST /health 405" "POST /claims 400" "POST /challenges 400" "GET /chain/nothing/$zero 404" "GET /delegator/x/rewards 400"
basic=("GET /receipt/$zero/optimistic 4.." "GET /nonce/$zero 200" "GET /reference/$zero/$zero 404"
    "GET /snapshots/999999 404" "GET /dashboard/state 200" "GET /explorer/head 200")
fits coordinator "$coordinator" "${basic[@]}" "${delegator[@]}" "GET /node/$node/health 200" "GET /faucet/$(dsdn key new.key) 200" "POST /bundles 400"
fits node "$(<dev/node-4/http)" "POST /scrub 200" "POST /collect 200" "POST /errors/retry 200"
fits validator "http://127.0.0.1:$(number http dev/validator-1.out)"
ends 0 dsdn dev stop

# ---- the management routes
dsdn-coordinator serve --mock-da --data mock --port "$(free_port)" >mock.out 2>mock.err </dev/null &
mock=$!
wait_line mock.out
export DSDN_COORDINATOR_URL
DSDN_COORDINATOR_URL=$(text listening mock.out)
await fetch -f "$DSDN_COORDINATOR_URL/ready" >/dev/null || fail "the coordinator is not ready: $(<mock.err)"
ends 0 dsdn-coordinator node register --id one --zone a --addr 127.0.0.1:1
ends 0 dsdn-coordinator object register --hash abc123 --size 1000
tells "$DSDN_COORDINATOR_URL/node/one" .summary.id || fail "the node is unknown: $(<out)"
node=$(jq -r .summary.id out)
fetch "$DSDN_COORDINATOR_URL/system/info" >out
money "$node" "$zero"
event=$(curl -s --noproxy '*' -m "$patience" -H 'Content-Type: application/json' -d '{"cpu_free":1}' "$DSDN_COORDINATOR_URL/node/one/stats" | jq -r .summary.event_id)
fits "coordinator's API" "$DSDN_COORDINATOR_URL" "${basic[@]}" "${requests[@]}" "${delegator[@]}" "GET /faucet/$zero [45].." \
    "GET /node/one/health 200" "GET /node/one 200" "GET /node/one/stats 200" "GET /placement/abc123?rf=1 200" "GET /object/abc123 200" \
    "GET /event/$event 200" 'POST /register 202 {"id":"two","zone":"b","addr":"127.0.0.1:2"}' 'POST /register 400 {}' \
    'POST /schedule 200 {"id":"w","cpu":1,"mem":1,"disk":1}' 'POST /scheduler/config 200 {"w_cpu":2}' 'POST /da/post 200 {"data":"aGk="}' \
    "POST /fallback/reconcile 200"
exit $failed
