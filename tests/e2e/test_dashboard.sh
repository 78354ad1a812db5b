#!/bin/bash
# The dashboard of a log: its data, who may ask, what is live; and the page in a browser, where scripts/packages has put one.
# usage: test_dashboard.sh DIRECTORY with dsdn-replay, dsdn-coordinator and log_grow
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1") tests=$(realpath "$(dirname "$0")/..")
work=$(in_memory)
servers=() feed=''
trap 'clean_up "${servers[@]}" $feed' EXIT
cd "$work" || exit 1
export HOME=$work TMPDIR=$work
unset DSDN_COORDINATOR_URL DSDN_ENV_FILE DSDN_KEY DA_AUTH_TOKEN

# serve PROGRAM ARGUMENTS...: until it has said where it answers.
serve() {
    rm -f line
    "$bin/$1" "${@:2}" >line 2>>servers.log </dev/null &
    server=$!
    servers+=("$server")
    wait_line line
    url=$(text listening line)
}

# get STATUS PART [CURL ARGUMENTS]: the answer in ./out, its headers in ./head.
get() {
    local got
    got=$(curl -s -m "$patience" -o out -D head -w '%{http_code}' "${@:3}" "$url/dashboard$2")
    [ "$got" = "$1" ] || fail "$got, not $1, of $2: $(head -c 300 out)"
}

# shows JQ-EXPRESSION: it holds of the state.
shows() {
    fetch "$url/dashboard/state" >out && jq -e "$1" out >/dev/null
}

# ---- a log: every figure is what `query` and `inspect` say of the same batch
"$bin/dsdn-replay" generate --seed 7 --events 6000 --events-per-batch 50 --protocol 2.0.0 -o log.dsdn >/dev/null
newest=$(($("$bin/dsdn-replay" log.dsdn --json | jq .batches) - 1))
serve dsdn-replay serve log.dsdn --listen 127.0.0.1:0
get 200 "/state?at=$newest" # the first question, before anything was read
jq -e ".state.sequence == $newest" out >/dev/null || fail "another batch than the one that was asked for: $(head -c 300 out)"
await shows ".state.newest == $newest" || fail "the log is not read: $(head -c 300 out)"
check_openapi dashboard "$url"
for at in 40 $((newest / 2)) "$newest"; do
    get 200 "/state?at=$at"
    short=$("$bin/dsdn-replay" query log.dsdn --view short --at "seq:$at" --format ndjson | jq -s length)
    refused=$("$bin/dsdn-replay" inspect log.dsdn --to "seq:$at" --where 'outcome != OK' --format ndjson >events; wc -l <events)
    jq -e ".state.sequence == $at and .state.refused.count == $refused" out >/dev/null || fail "batch $at: $(head -c 900 out)"
    [ "$(jq "[.state.files.list[].short] | add // 0" out)" -le "$short" ] || fail "batch $at has $short short chunks"
    [ "$(jq .state.files.lacking out)" = 0 ] || [ "$short" -gt 0 ] || fail "nothing is short at batch $at"
    last=$(tail -1 events | jq -c '[.seq, .bundle, .event, .type]')
    [ "$(jq -c '.state.refused.list[0] | [.seq, .bundle, .event, .type]' out)" = "$last" ] || fail "batch $at: not $last"
done

# ---- the events behind a figure
chunk=$(jq -r '.state.files.list[0].chunk' out)
get 200 "/events?key=$chunk"
jq -e --arg chunk "$chunk" '[.events[] | select(.payload.chunk == $chunk)] | length > 0' out >/dev/null || fail "no event of $chunk: $(head -c 600 out)"
get 200 '/events?at=40&where=outcome%20!=%20OK'
jq -e '[.events[] | select(.outcome == "OK" or (.seq | tonumber) > 40)] == [] and (.events | length) > 0' out >/dev/null || fail "others than refused events"
get 400 '/events?where=nothing'
get 400 '/state?at=x'
get 400 '/events?key=12'
get 200 /course
jq -e ".spans[-1].last == $newest" out >/dev/null || fail "the course does not lead to the end"

# ---- money: what `--receipts` says, and from a node to its receipts and their events
"$bin/dsdn-replay" generate --seed 1 --events 30000 --events-per-batch 100 --families node,chunk,paid --protocol 2.0.0 -o paid.dsdn >/dev/null
serve dsdn-replay serve paid.dsdn --listen 127.0.0.1:0
paid=$url
get 200 '/money?at=299' # also makes it read the whole log before the page is opened
"$bin/dsdn-replay" paid.dsdn --to seq:299 --receipts --json | jq -c '.receipts | [.paid, .given_back, .owed_after.units]' >sums
jq -c '.state | [(.all.paid, .all.given_back | {count, units}), .supply.receipts]' out | cmp -s - sums || fail "not $(cat sums): $(head -c 900 out)"
jq -e '.state | .supply.adds_up and .paid_work and (.leases.list | length) > 0 and .all.earned == .nodes.earned' out >/dev/null || fail "money: $(head -c 900 out)"
node=$(jq -r '.state.nodes.list[0].node.id' out)
get 200 "/money?at=299&find=${node:0:12}"
jq -e --arg node "$node" '[.state.nodes.list[].node.id] == [$node] and .state.all.earned != .state.nodes.earned' out >/dev/null || fail "not that node alone: $(head -c 900 out)"
mv out found
get 200 "/money?at=299&find=%3D$node"
[ "$(jq -c .state.nodes out)" = "$(jq -c .state.nodes found)" ] || fail "not found by its whole key: $(head -c 900 out)"
get 200 "/receipts?at=299&key=$node"
receipt=$(jq -r '[.receipts[] | select(.stage == "paid")][0].receipt' out)
get 200 "/payments?at=299&key=$receipt"
jq -e --arg receipt "$receipt" '[.events[] | select(.payload.receipt == $receipt) | .type] | index("ClaimSubmitted") and index("ReceiptSigned")' out >/dev/null ||
    fail "not the events of $receipt: $(head -c 900 out)"
get 200 /payments # of nobody in particular
jq -e '[.events[].family] | unique == ["receipt"]' out >/dev/null || fail "others than events about money: $(head -c 900 out)"
get 400 /receipts

# ---- computing: what waits or is computed is what the table has; and from a workload to its events
"$bin/dsdn-replay" query paid.dsdn --table workload --at seq:299 --format ndjson | jq -s -c '[([.[] | select(.state == (0, 1))] | length)]' >rows
get 200 '/computing?at=299&find=ended'
jq -c '[.state.states[:2] | map(.count) | add]' out | cmp -s - rows || fail "not $(cat rows): $(head -c 900 out)"
jq -e '.state.workloads | .count > 0 and all(.list[]; .state == "ended")' out >/dev/null || fail "others than those that have ended: $(head -c 900 out)"
workload=$(jq -r '.state.workloads.list[0].workload' out)
get 200 "/works?at=299&key=$workload"
jq -e '[.events[].type] | index("WorkloadSubmitted") and index("WorkloadAssigned") and index("ExecutionCommitted")' out >/dev/null ||
    fail "not the events of $workload: $(head -c 900 out)"

get 200 /catalogue
jq -e '. == {name: "dsdn", time_unit: null, pages: ["storage", "money", "computing", "log"], explorer: true}' out >/dev/null || fail "pages: $(cat out)"

# ---- the explorer: a transaction by the beginning of its ID, and a file by the ID that the commands print
explore() { get "$1" "/../explorer/$2" "${@:3}"; }
explore 200 'batch?id=200'
id=$(jq -r 'first(.list[].id | values)' out)
explore 200 "search?q=${id:0:8}"
jq -e --arg id "$id" '.results == [{kind: "transaction", id: $id, name: ""}]' out >/dev/null || fail "not found: $(head -c 600 out)"
explore 200 "transaction?id=$id"
jq -e '.sequence == 200' out >/dev/null || fail "another transaction: $(head -c 600 out)"
explore 404 'batch?id=300'
explore 400 'batches?cursor=x'
explore 403 overview -H 'Host: stranger.example'

# ---- another catalogue: 30 nodes, one rejected event, and then more batches than one request searches
bench_file 16000 >bench.bin
succeeds "$bin/dsdn-replay" import bench.bin --events-per-batch 1 -o neutral.dsdn
serve dsdn-replay serve neutral.dsdn --listen 127.0.0.1:0
neutral=$url
get 200 '/tables?at=16030'
jq -e '.state | .refused.count == 1 and .table.name == "neutral.node" and .table.count == 30' out >/dev/null || fail "tables: $(head -c 900 out)"
jq -c '.state.table.list[].row' out >rows
get 200 "/tables?table=node&after=$(jq -r '.state.table.list[-1].key' out)"
jq -c '.state.table.list[].row' out >>rows
"$bin/dsdn-replay" query neutral.dsdn --table node --format ndjson | jq -c . | cmp -s - rows || fail "the two pages are not the table: $(head -c 900 rows)"
get 200 /catalogue
jq -e '.name == "neutral" and .pages == ["log"]' out >/dev/null || fail "pages: $(cat out)"
get 200 /course
get 200 "/events?at=40&key=$(printf '63%.0s' {1..32})"
jq -e '[.events[].seq] == ["30"] and .more == false' out >/dev/null || fail "events of a key: $(head -c 900 out)"
for part in /state /money /computing /payments /works '/tables?table=nothing' '/tables?after=x' /../explorer/overview; do get 400 "$part"; done

# How far one request searches does not depend on time: the result is the same if the server is paused during it.
rejected='/events?where=outcome%20!=%20OK'
get 200 "$rejected"
jq -e '.events == [] and .more' out >/dev/null || fail "the first request searched the whole log: $(head -c 900 out)"
mv out idle
{ sleep 0.02; kill -STOP "$server"; sleep 0.5; kill -CONT "$server"; } &
get 200 "$rejected"
wait $!
cmp -s idle out || fail "a paused server searched to batch $(jq .searched_to out), not $(jq .searched_to idle)"
get 200 "$rejected&at=$(($(jq .searched_to idle) - 1))"
jq -e '[.events[].seq] == ["30"] and .more == false' out >/dev/null || fail "the second request: $(head -c 900 out)"

# ---- nobody else's page gets in, and nothing from outside gets on this one
get 403 /state -H 'Host: stranger.example:45832'
get 200 /tables -H 'Host: localhost:1'
get 200 /tables -H 'Host: [::1]:1'
get 200 ''
says "default-src 'none'; script-src 'self'; style-src 'self'" head
get 200 /script.js
get 404 /nothing
refuses 2 'cannot open' "$bin/dsdn-replay" serve nothing.dsdn
refuses 1 '--listen must be HOST:PORT' "$bin/dsdn-replay" serve log.dsdn --listen somewhere

# ---- a coordinator's: live, with texts that strangers wrote
serve dsdn-coordinator serve --mock-da --port 0
say() { "$bin/dsdn-coordinator" --coordinator-url "$url" "$@" >out 2>&1 || fail "$*: $(cat out)"; }
get 503 /state # its log has no batch yet, and is read from here on
says '"code":"AGAIN"' out
curl -sN -m "$patience" "$url/dashboard/live" >feed &
feed=$!
until_says : feed # who joins later hears nothing of what was before
label='<img src=x onerror=alert(1)>'
for i in 1 2 3 4; do say node register --id "$label$i" --zone "<b>zone-$i" --addr "127.0.2.$i:1" --capacity-gb 1; done
say object register --hash abc --size 1000000
await shows '.state.files.count == 1 and .state.nodes.active == 4 and .state.files.lacking == 0 and .live.settled >= 0' ||
    fail "not what was said: $(head -c 900 out)"
stored() {
    "$bin/dsdn-coordinator" --coordinator-url "$url" object get abc >out 2>&1 &&
        jq -e '.summary.live_copies == 3 and .details.chunks[0].replicas[0].label != null' out >/dev/null
}
# Three of the four nodes get it, and not the same ones in each run.
await stored || fail "the object is not stored: $(head -c 900 out)"
say replica mark-missing --hash abc --node-id "$(jq -r '.details.chunks[0].replicas[0].label' out)"
until_says '"next":' feed
say object placement abc
jq -e . out >/dev/null || fail "the coordinator does not answer"

# ---- the page
if can_run "the page" browser; then
    coordinator=$url
    serve dsdn-replay serve "$tests/../replay-fixtures/v5-auction" --listen 127.0.0.1:0
    market=$url
    TMPDIR=$work/missing serve dsdn-replay serve "$tests/../replay-fixtures/v5-auction" --listen 127.0.0.1:0
    unindexed=$url
    serve dsdn-coordinator serve --mock-da --port 0
    empty=$url
    network=$tests/../examples/celestia-network
    serve dsdn-replay serve "$network/log.dsdn" --verify --genesis "$network/genesis.json" --listen 127.0.0.1:0 \
        --trusted-header 288:819d6c556662b775b8502d557f6d80450dd96e731716443332372b538aa9697e
    example=$url
    get 200 '/state?at=68'
    serve dsdn-replay serve "$tests/../replay-fixtures/v4-users-text" --listen 127.0.0.1:0
    succeeds node "$tests/browser/dashboard.js" "$url/" overview "$paid/" nodes "$paid/" computing "$neutral/" log "$coordinator/" storage \
        "$market/" market "$market/" addresses "$example/" example "$unindexed/" unindexed "$empty/" empty "$coordinator/" docs "$coordinator/" tabs
fi
kill $feed 2>/dev/null
for server in "${servers[@]}"; do kill "$server" && wait "$server" || fail "a server ended with $?: $(tail -3 servers.log)"; done
exit $failed
