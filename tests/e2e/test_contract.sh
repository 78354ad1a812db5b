#!/bin/bash
# The coordinator's commands as people write them: contract.tsv has them all.  Then its routes against /openapi.json.
# They run in a network of their own, where every port is free and every address is this machine: without the right to make
# one nothing is tested.
# usage: test_contract.sh DIRECTORY with dsdn-coordinator, dsdn-devnet and dsdn
set -u
shopt -s extglob
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
if [ "${2:-}" != inside ]; then
    needs ip namespaces
    exec unshare -Urn bash "$0" "$(realpath "$1")" inside
fi
table=$(realpath "$(dirname "$0")/contract.tsv")
ip link set lo up && ip addr add 10.0.0.5/32 dev lo || exit 1
# The default port is in the ephemeral range, from which the mock DA layer takes its own port first.
{ echo 45831 >/proc/sys/net/ipv4/ip_local_reserved_ports; } 2>/dev/null
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
work=$(in_memory)
server= devnet=
trap 'clean_up $server $devnet' EXIT
cd "$work" || exit 1
export PATH=$1:$PATH HOME=$work TMPDIR=$work
unset DSDN_COORDINATOR_URL DSDN_ENV_FILE DSDN_KEY DA_AUTH_TOKEN

stop() { # PID
    [ -n "$1" ] || return
    kill "$1" 2>/dev/null
    wait "$1" || fail "what served ended with $?: $(tail -3 err)"
}

# start COMMAND: until it has printed its line, or ended.
start() {
    : >out
    bash -c "${1%dsdn-coordinator serve*}exec dsdn-coordinator serve${1##*dsdn-coordinator serve}" >out 2>err </dev/null &
    export SERVER=$!
    server=$SERVER
    await said_or_ended || fail "nothing comes of it: $1"
}

said_or_ended() {
    [ -s out ] || ! kill -0 "$server" 2>/dev/null
}

start_devnet() { # OPTIONS
    [ -n "$devnet" ] && kill "$devnet" && wait "$devnet"
    rm -f token* devnet.out
    # shellcheck disable=SC2086
    dsdn-devnet --listen 127.0.0.1:26658 --blocks every=200 --first-blocks 3 --token-file token $1 >devnet.out 2>devnet.err &
    devnet=$!
    wait_line devnet.out
}

# holds TEXTS: out and err have each of them.
holds() {
    local rest="$1 & " text
    while [ -n "$rest" ]; do
        text=${rest%%" & "*}
        rest=${rest#*" & "}
        case $text in
        '') ;;
        !*) grep -qF -- "${text#!}" out err && fail "\"${text#!}\" is told: $command" ;;
        *) grep -qF -- "$text" out err || fail "no \"$text\": $command
$(head -c 1500 out err)" ;;
        esac
    done
}

while IFS=$'\t' read -r command wanted text; do
    case $command in
    '' | '#'*) continue ;;
    @devnet*)
        stop "$server"
        server=
        start_devnet "${command#@devnet}"
        continue
        ;;
    *'dsdn-coordinator serve'*)
        stop "$server"
        start "$command"
        if [ "$wanted" = runs ]; then
            kill -0 $server 2>/dev/null || { fail "it does not run: $command ($(head -c 600 err))"; server=; }
        else
            wait $server
            got=$?
            server=
            [ $got = "$wanted" ] || fail "exit $got, not $wanted: $command ($(head -c 600 err))"
        fi
        ;;
    *)
        timeout "$patience" bash -c "$command" >out 2>err </dev/null
        got=$?
        [ $got = "$wanted" ] || fail "exit $got, not $wanted: $command ($(head -c 600 err))"
        ;;
    esac
    holds "$text"
done <"$table"
stop "$server"

url=http://127.0.0.1:45831
zero=$(printf '%064d' 0)
# ask METHOD PATH [BODY]: status in $code, answer in `answer`, its headers in `head`
ask() {
    code=$(curl -s -m "$patience" -D head -o answer -w '%{http_code}' -X "$1" ${3:+-d "$3"} "$url$2")
    ! grep -qi '^content-type: application/json' head || note_response coordinator "$1" "$2" "$code" answer
}

# ---- a state that is still being made is nobody's answer: "no such object" would be false ----
kill -STOP "$devnet"
start "dsdn-coordinator serve --da-network local --da-rpc-url http://localhost:26658 --token-file token.write --data slow \
    --da-namespace 000000000000000000000000000000000000006473646e2d7465737431"
for path in nodes node/a node/a/stats node/a/rewards object/a placement/a {receipt,lease,chain/get_stake}/"$zero" "system/info?author=$zero"; do
    ask GET "/$path"
    [ "$code" = 503 ] && grep -q '"CATCHING_UP"' answer || fail "/$path before the log is read: $code $(cat answer err)"
done
kill -CONT "$devnet"
await dsdn-coordinator node list >out 2>err || fail "the log is never read: $(cat err)"
stop "$server"

# ---- routes ----
start "dsdn-coordinator serve --mock-da --data kept"
dsdn-coordinator node register --id node-1 --zone us-east --addr 10.0.0.1:50051 >out 2>err || fail "register: $(cat err)"
dsdn-coordinator object register --hash abc123 --size 70000000 >out 2>err || fail "register: $(cat err)"
ask GET /openapi.json
cp answer openapi
jq -e '.openapi and .components.schemas.Answer' openapi >out || fail "the description is none: $(head -c 300 openapi)"
[ "$(jq '[.paths[] | keys[]] | length' openapi)" -ge 28 ] || fail "few routes: $(jq -c '.paths | keys' openapi)"
while read -r method path envelope; do
    body=
    [ "$method" = post ] && body='{"id":"node-1","zone":"us-east","addr":"10.0.0.1:50051","hash":"abc123","size":70000000,"node_id":"node-1","cpu":1,"mem":1,"disk":1,"data":"aGVsbG8="}'
    case $path in
    /events) continue ;; # has no end
    /faucet/*) continue ;; # this network has none
    /event/* | /receipt/* | /lease/* | /nonce/*) path=${path/'{id}'/$zero} ;;
    /chain/*) path=/chain/get_stake/$zero ;;
    /reference/*) path=/reference/$zero/$zero ;;
    /delegator/*) path=${path/'{address}'/$zero} ;;
    /explorer/*) path=/explorer/overview ;;
    esac
    path=${path/'{id}'/node-1}
    path=${path/'{part}'/style.css}
    [[ $path != /checkpoints/* && $path != /snapshots/* ]] || continue # this network is too young to have one: test_join.sh
    ask "${method^^}" "${path/'{hash}'/abc123}" "$body"
    if file_has '"code"' answer && jq -e '.code' answer >/dev/null 2>&1; then
        case "$code $path" in
        "404 /event/"* | "404 /receipt/"* | "404 /lease/"* | "404 /reference/"* | "404 /fallback/proof" | "409 /fallback/enter" | "400 /scheduler/config" | "400 /bundles") ;;
        *) fail "$method $path: $code $(cat answer)" ;;
        esac
        [[ $path == /bundles || $path == /reference/* ]] || jq -e '.message_id and .message_en' answer >/dev/null || fail "$method $path: $(cat answer)"
    elif [ "$envelope" = true ]; then
        jq -e '(.summary | type) == "object" and (.details | type) == "object" and (.audit.next | type) == "number"
               and (.audit.events | type) == "array"' answer >/dev/null || fail "$method $path: $code $(head -c 300 answer)"
    fi
    case $code in 404 | 405) [[ $path == /event/* || $path == /receipt/* || $path == /lease/* || $path == /reference/* || $path == /fallback/proof ]] || fail "$method $path is described and not there" ;; esac
done < <(jq -r '.paths | to_entries[] | .key as $path | .value | to_entries[]
                | [.key, $path, (.value.responses | tojson | contains("schemas/Answer"))] | join(" ")' openapi)
# Asked wrongly, with text that would like to be more than text: the answer says so, as JSON, and the text stays what it is.
jq -r '.paths | to_entries[] | .key as $path | .value | keys[] | "\(.) \($path)"' openapi >described
markup='%3Cimg%20src=x%3E%22%0d%0aX-More:%201'
while read -r method path; do
    body=
    case "$method $path" in
    'post /fallback/'*) continue ;; # takes nothing
    post*) body='<script>' ;;
    *'{'*) ;;
    *) continue ;;
    esac
    [[ $path == /delegator/* || $path == /faucet/* ]] || path=${path/'{address}'/$zero}
    ask "${method^^}" "${path/'{'*([a-z])'}'/$markup}" "$body"
    [[ $code == 40[04] ]] && grep -q '"code":"' answer && grep -qi '^content-type: application/json' head &&
        ! grep -qi '^x-more:' head || fail "$method $path, asked wrongly: $code $(head -c 300 answer)"
    expect_json "$method $path, asked wrongly" answer
done <described
check_json
# What the owner's table of endpoints has is described.
for route in post:/register get:/nodes 'get:/node/{id}' 'get:/node/{id}/stats' 'post:/node/{id}/stats' \
    'get:/placement/{hash}' post:/schedule post:/scheduler/config post:/object/register 'get:/object/{hash}' \
    post:/replica/mark_missing post:/replica/mark_healed post:/da/post get:/da/metrics get:/da/routing \
    get:/fallback/status get:/fallback/pending post:/fallback/reconcile get:/fallback/consistency get:/health get:/ready \
    get:/system/info; do
    grep -qxF "${route/:/ }" described || fail "no $route"
done
ask POST /register '{"id":"node-1"}'
[ "$code" = 400 ] && grep -q MALFORMED answer || fail "half a registration: $code $(cat answer)"
ask POST /register '{"id":'
[ "$code" = 400 ] || fail "half a body: $code $(cat answer)"
ask GET '/placement/abc123?rf=0'
[ "$code" = 400 ] || fail "rf=0: $code $(cat answer)"
ask POST /da/post '{"data":"aGVsbG8="}'
[ "$code" = 200 ] && jq -e '.summary.height > 0 and .summary.commitment' answer >/dev/null || fail "/da/post: $code $(cat answer)"
curl -s -m "$patience" --json "$(jq .details.get answer)" "$(jq -r .details.rpc_url answer)" >blob
jq -e '.result.data == "aGVsbG8="' blob >/dev/null || fail "the blob is not read back: $(cat blob)"
ask POST /scheduler/config '{"w_cpu":1}'

# A write gains finality, and /da/metrics counts its event.
ask POST /register '{"id":"node-1","zone":"us-east","addr":"10.0.0.1:50052"}'
write=$(jq -r .details.see answer)
has_finality() { ask GET "$write" && jq -e '.summary.finality' answer >/dev/null; }
await has_finality && jq -e '.summary | [.state, .finality] | IN(["included", "primary"], ["final", "settled"])' answer >/dev/null ||
    fail "finality: $(cat answer)"
ordinal=$(jq .summary.ordinal answer)
ask GET /da/metrics
jq -e ".summary.last_ordinal >= $ordinal and .summary.last_sequence == .audit.next - 1" answer >/dev/null || fail "/da/metrics: $(cat answer)"
counted=$(jq -r '.summary | "\(.last_sequence) \(.last_ordinal)"' answer)
check_openapi coordinator "$url"

# The life of a bundle, as it happens.
curl -sN -m "$patience" "$url/events" >feed &
listener=$!
await curl -s -o /dev/null "$url/health"
told() {
    dsdn-coordinator node register --id node-9 --zone us-east --addr "10.0.0.9:$RANDOM" >out 2>err
    grep -A1 '^event: bundle' feed | grep -q '"state":"pending"' && grep -A1 '^event: bundle' feed | grep -q '"state":"included".*"outcome":"OK"'
}
await told || fail "/events does not tell of bundles: $(tail -c 600 feed)"
kill $listener

# ---- what it kept ----
all_live() { # both of its chunks
    ask GET /object/abc123
    [ "$(jq '[.details.chunks[].replicas[] | select(.state == "live")] | length' answer)" = 4 ]
}
await all_live || fail "not all replicas are proven: $(cat answer)"
jq -S .details answer >before
stop "$server"
logged=$(dsdn-replay inspect kept/log --require authorised --format ndjson --quiet | jq -s "map(select((.seq | tonumber) <= ${counted% *})) | length - 1")
[ "$logged" = "${counted#* }" ] || fail "/da/metrics gives the batch and ordinal $counted, but the log has the ordinal $logged there"
start "dsdn-coordinator serve --mock-da --data kept"
dsdn-coordinator object get abc123 2>err | jq -S .details >after
diff before after >differ || fail "another object after a restart: $(head -5 differ)"
dsdn-coordinator node register --id node-2 --zone us-west --addr 10.0.0.2:50051 >out 2>err || fail "after a restart: $(cat err)"
# A node's name is its own, and text.
label='<img src=x onerror=alert(1)>"&'
ask POST /register "$(jq -n --arg id "$label" '{id: $id, zone: "<b>", addr: "10.0.0.7:50051"}')"
is_text() {
    ask GET /nodes
    jq -e --arg name "$label" '.details.nodes[] | select(.label == $name and .zone == "<b>")' answer >/dev/null
}
await is_text || fail "a label is not what it was: $(head -c 600 answer)"
stop "$server"
server=
exit $failed
