#!/bin/bash
# Every route of a gateway, a node, a validator and a coordinator of a primary: asked well, asked wrongly, and with text that would
# like to be more than text.  (test_contract.sh does the same with those of `dsdn-coordinator serve`.)
# usage: test_routes.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-devnet, dsdn-ingress, dsdn-node, dsdn-replay and dsdn-validator
set -u
shopt -s extglob
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=() at=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

# ---- one of each
dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d726f757465"
export DSDN_GENESIS=$work/genesis.json DSDN_TOKEN_FILE=$work/token.write
succeeds dsdn-coordinator init --network test --key key --emergency "$(dsdn key validator.key)" --da "$da" --chain-id devnet-1 \
    --token-file token.read -o genesis.json
run() { # NAME PROGRAM ARGUMENTS...: its address comes to ${at[NAME]}
    local name=$1
    "${@:2}" --poll 50 >"line.$1" 2>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
    at[$1]=$(text listening "line.$1")
    at[$1]=${at[$1]:-http://127.0.0.1:$(number http "line.$1")}
    is_ready() { curl -sf -m "$patience" -o /dev/null "${at[$name]}/ready"; }
    await is_ready || fail "$1 is not ready: $(fetch "${at[$1]}/ready") $(tail -n 3 "log.$1")"
}
run coordinator dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --delay 50 \
    --listen 127.0.0.1:0
export DSDN_DA=$url DSDN_COORDINATOR_URL=${at[coordinator]}
port=$(free_port)
succeeds dsdn-node init --data node --zone a --address "127.0.0.1:$port" --capacity 1 --post
run node dsdn-node run --data node --listen "127.0.0.1:$port" --http 127.0.0.1:0
run validator dsdn-validator --genesis genesis.json --da "$url" --token-file token.read --key validator.key --data validator \
    --listen 127.0.0.1:0 --http 127.0.0.1:0
run gateway dsdn-ingress --data gateway --coordinator "$DSDN_COORDINATOR_URL" --explorer --rate 60 --listen 127.0.0.1:0

# asks PROGRAM METHOD PATH STATUS TEXT [curl's arguments]: the answer has this status and text, and is what it says it is.
declare -A asked=()
answers() { # who was held up for 16 blocks is not ready until he has read them
    got=$(curl -s -m "$patience" -D head -o answer -w '%{http_code}' -X "$2" "${@:6}" "${at[$1]}$3")
    [ "$3" != /ready ] || ! file_has CATCHING_UP answer
}
asks() {
    local got type
    await answers "$@"
    [ "$got" = "$4" ] || fail "$2 $1$3: $got, not $4 ($(head -c 300 answer))"
    says "$5" answer
    type=$(grep -i '^content-type:' head)
    [[ $type != *json* ]] || expect_json "$2 $1$3" answer
    [[ $type != *json* ]] || note_response "$1" "$2" "$3" "$got" answer
    [[ $type != *html* ]] || [ "$got" = 200 ] || fail "$2 $1$3: an error as a page, which could have anybody's text"
    ! grep -qi '^x-more:' head || fail "$2 $1$3: a header that the question wrote"
    asked[$1 $3]=1
}

# ---- what all of them have
for name in coordinator node validator gateway; do
    asks $name GET /health 200 '{'
    asks $name GET /ready 200 '"ready":true'
    asks $name GET /status 200 '{'
    asks $name GET /metrics 200 '# TYPE dsdn_'
    asks $name GET /docs 200 '<html'
    asks $name GET /docs.js 200 openapi.json
    asks $name POST /health 405 '"code"'
    asks $name GET '/%3Cscript%3E%0d%0aX-More:%201' 404 '"code"'
done

# ---- a coordinator
asks coordinator GET / 200 '<html'
asks coordinator GET /dashboard 200 '<html'
asks coordinator GET /dashboard/state 200 '{'
asks coordinator GET '/dashboard/%3Cscript%3E' 404 '"code"'
asks coordinator POST /bundles 400 '"code"' --data-binary '<script>'

# ---- a node
for path in /errors/retry /scrub /collect; do
    asks node GET $path 405 '"code"'
    asks node POST $path 200 ''
done
asks node GET /errors 200 '['

# ---- a validator
asks validator GET /witness 405 '"code"'
asks validator POST /witness 200 '' --data-binary '<script>'
[ ! -s answer ] || ! grep -q script answer || fail "what is no question comes back: $(head -c 300 answer)"

# ---- a gateway: what it describes is asked
zero=$(printf '%064d' 0)
node=$(text node <(curl -s "${at[node]}/status"))
asks gateway GET / 200 'A gateway'
asks gateway GET /openapi.json 200 '"openapi"'
cp answer openapi
asks gateway GET "/object/$zero" 404 '"code"'
asks gateway GET "/object/$zero/index.html" 404 "no such site"
asks gateway GET "/node/$node/rewards" 200 "\"id\":\"$node\""
asks gateway GET "/node/$zero/rewards" 404 NODE_UNKNOWN
asks gateway GET "/receipt/$zero" 404 RECEIPT_UNKNOWN
asks gateway GET "/lease/$zero" 404 LEASE_UNKNOWN
asks gateway GET "/chain/get_node_role/$node" 200 '"summary"'
asks gateway GET "/chain/%3Cscript%3E/$node" 404 '"code"'
asks gateway GET "/explorer/node?id=$node" 200 "\"id\":\"$node\"" -H 'Host: gateway.example'
asks gateway GET "/explorer/search?q=${node:0:8}" 200 "\"kind\":\"node\",\"id\":\"$node\"" -H 'Host: gateway.example'
asks gateway GET "/explorer/history?id=$node" 200 NodeRegistered
asks gateway GET /explorer/accounts 501 NOT_PUBLIC
for list in delegations rewards unbonding; do
    for name in gateway coordinator; do asks $name GET "/delegator/$zero/$list" 200 "\"$list\":[]"; done
done
for path in /delegator/ID/rewards '/explorer/account?id=ID' /object/ID '/object/ID?owner=x' /node/ID/rewards /receipt/ID /lease/ID /chain/get_stake/ID; do
    asks gateway GET "${path/ID/%3Cscript%3E%22%0d%0aX-More:%201}" 400 '"code"'
done

# Claims and challenges are bundles that somebody signed; what the log would refuse anyway goes no further.
event() { # TYPE PAYLOAD: signed, in ./bundle
    echo "{\"type\": \"$1\", \"payload\": $2}" >event.json
    succeeds dsdn sign event.json --genesis genesis.json --key key --nonce $((++nonce)) -o bundle
}
nonce=0
doubt="{\"challenge\": \"${zero/0/7}\", \"workload\": \"$zero\", \"kind\": 1, \"bond\": {\"asset\": 0, \"units\": \"1\"}}"
event ChallengeOpened "$doubt"
asks gateway POST /claims 400 MALFORMED --data-binary @bundle
asks gateway POST /challenges 202 "{\"challenges\":[{\"event\":\"" --data-binary @bundle
says "\"subject\":\"${zero/0/7}\",\"state\":\"pending\"" answer
flip bundle $(($(stat -c %s bundle) - 1))
asks gateway POST /challenges 403 BAD_SIGNATURE --data-binary @bundle
event ClaimSubmitted "{\"receipt\": \"$zero\", \"block\": \"\", \"proof_path\": []}"
asks gateway POST /challenges 400 MALFORMED --data-binary @bundle
asks gateway POST /claims 404 RECEIPT_UNKNOWN --data-binary @bundle
for path in /claims /challenges; do
    asks gateway GET $path 405 '"code"'
    asks gateway POST $path 400 MALFORMED
    asks gateway POST $path 400 MALFORMED --data-binary '<script>alert(1)</script>'
done
for path in $(jq -r '.paths | keys[]' openapi); do
    for one in "${!asked[@]}"; do
        # shellcheck disable=SC2053
        [[ $one == "gateway "${path//\{*([a-z])\}/*} ]] && continue 2
    done
    fail "nobody asks the gateway for $path"
done

# One address has 60 requests a minute, of whatever kind.  One curl asks them all, from an address that has not asked yet.
counted=("/object/$zero" "/node/$node/rewards" "/receipt/$zero" "/lease/$zero" "/chain/get_stake/$node" /claims /challenges)
questions=()
for i in $(seq 0 66); do
    path=${counted[i % 7]}
    questions+=(--next -s -m "$patience" --interface 127.0.0.2 -o /dev/null -w '%{http_code} %header{retry-after}\n' "${at[gateway]}$path")
    [[ $path == /*/* ]] || questions+=(--data-binary x)
done
curl "${questions[@]:1}" >statuses
[ "$(head -n 60 statuses | grep -cE '^(200|400|404) $')" = 60 ] || fail "refused too early: $(paste -s statuses)"
[ "$(tail -n +61 statuses | grep -cE '^429 [0-9]+$')" = 7 ] || fail "not refused: $(paste -s statuses)"
asks gateway GET /ready 200 '"ready":true' --interface 127.0.0.2
asks gateway GET "/lease/$zero" 404 LEASE_UNKNOWN # another address
check_json
for name in coordinator node validator gateway; do check_openapi $name "${at[$name]}"; done

# The audit part names a batch and a root that a replay confirms.
has_settled() { fetch "${at[$1]}/health?envelope=1" >answer && jq -e '.audit.settled_batch.da_commitment' answer >/dev/null; }
for name in coordinator node validator gateway; do
    await has_settled $name || fail "the $name names no DA reference: $(cat answer)"
    read -r sequence root < <(jq -r '.audit | "\(.batch.sequence) \(.state_root)"' answer)
    await dsdn-replay --verify data/log --require authorised --to "seq:$sequence" --expect-root "$root" >out 2>err || fail "the $name's root: $(cat answer err)"
done
exit $failed
