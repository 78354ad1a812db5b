#!/bin/bash
# dsdn-coordinator as a service: what its clients, its supervisor and its operator see when things go wrong around it.
# usage: test_service.sh DIRECTORY with dsdn-coordinator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
coordinator=$bin/dsdn-coordinator
work=$(in_memory)
devnet= pid=
trap 'clean_up $pid $devnet' EXIT
cd "$work" || exit 1
ns=$(printf '%038d' 0)6473646e2d7365727631

# network OPTIONS...: a devnet, always on one port, which nobody else gets while it is away
port=$(free_port)
network() {
    : >devnet.out
    "$bin/dsdn-devnet" --listen "127.0.0.1:$port" --token-file token "$@" >devnet.out 2>devnet.err &
    devnet=$!
    wait_line devnet.out
    da="celestia:http://127.0.0.1:$port?namespace=$ns"
}

# run OPTIONS...: a coordinator with data directory data
run() {
    : >line
    : >log
    override "--key --data" --key key --data data "$@"
    "$coordinator" --genesis genesis.json --da "$da" --token-file token.write --poll 50 --delay 50 \
        --listen 127.0.0.1:0 "${merged[@]}" >line 2>"${said:-log}" </dev/null &
    pid=$!
    wait_line line
    http=$(text listening line)
}

# finish SIGNAL STATUS
finish() {
    kill "-$1" "$pid"
    wait "$pid" 2>/dev/null
    local got=$?
    [ "$got" = "$2" ] || fail "exit $got after SIG$1, not $2: $(tail -3 log)"
    pid=
}

get() {
    curl -s -m "$patience" -o answer -w '%{http_code}' "$http$1"
}

post() {
    curl -s -m "$patience" -o answer -w '%{http_code}' --data-binary @bundles "$http/bundles"
}

# becomes STATUS CODE: /ready comes to answer so.
becomes() {
    await ready_is "$@" || fail "/ready is not $1 $2: $(cat answer)"
}
ready_is() {
    [ "$(get /ready)" = "$1" ] && grep -q "$2" answer
}

network --blocks every=100 --first-blocks 60
chmod 640 token.read
"$coordinator" init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json >out 2>err ||
    fail "init: $(cat err)"
until_says 'other users can read the token in token.read' err
chmod 600 token.read
"$coordinator" sample --genesis genesis.json --events 20 --per-bundle 5 -o bundles || fail sample

# ---- routes, lines as JSON, and the service manager
cat >manager.py <<'PY'
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind("notify")
out = open("notified", "w", buffering=1)
while True: out.write(s.recv(4096).decode() + "\n")
PY
python3 manager.py &
manager=$!
await test -S notify
chmod 644 token.write
NOTIFY_SOCKET=$work/notify WATCHDOG_USEC=200000 run --log-format json
becomes 200 '"ready":true,"reason":null'
until_says 'READY=1' notified
until_says 'STATUS=ready' notified
until_says 'WATCHDOG=1' notified
until_says '"level":"warn","component":"node","message":"other users can read the token in token.write' log
until_says '"component":"coordinator","message":"ready at height' log
chmod 600 token.write
curl -sN -m "$patience" "$http/events" >events &
listener=$!
until_says ':' events
[ "$(get /health)" = 200 ] || fail "/health: $(cat answer)"
shown_ready() { # it is not while it lacks three blocks
    [ "$(get /metrics)" = 200 ] && grep -q '^dsdn_ready 1$' answer
}
await shown_ready || fail "metrics: $(head -c 300 answer)"
[ "$(tail -1 answer)" = "# EOF" ] || fail "the metrics have no end"
[ "$(curl -s -m "$patience" -I "$http/status" | head -1 | tr -d '\r')" = "HTTP/1.1 200 OK" ] || fail "HEAD /status"
code=$(curl -s -m "$patience" -o answer -w '%{http_code}' -H 'Transfer-Encoding: chunked' --data-binary @bundles "$http/bundles")
[ "$code" = 202 ] || fail "a chunked body: $code $(cat answer)"
until_says '"component":"publisher","message":"signed 0' events
finish TERM 0
wait $listener
until_says 'STOPPING=1' notified
kill $manager
wait $manager 2>/dev/null

# ---- a terminal that closes, and nohup
run
finish HUP 0
until_says 'coordinator: stopped' log
: >line
(trap '' HUP && exec "$coordinator" --genesis genesis.json --key key --data data --da "$da" --token-file token.write \
    --listen 127.0.0.1:0 >line 2>log </dev/null) &
pid=$!
wait_line line
http=$(text listening line)
kill -HUP $pid
becomes 200 true

# ---- a second one on the same data
timeout "$patience" "$coordinator" --genesis genesis.json --key key --data data --da "$da" --token-file token.write >out 2>err
[ $? = 2 ] || fail "a second instance: exit $?"
until_says LOCKED err
finish TERM 0

# ---- the reader of its lines goes away
mkfifo lines
head -c 10 lines >/dev/null &
: >line
"$coordinator" --genesis genesis.json --key key --data data --da "$da" --token-file token.write --listen 127.0.0.1:0 -v \
    >line 2>lines </dev/null &
pid=$!
wait_line line
http=$(text listening line)
becomes 200 true
finish TERM 0

# ---- another key: it says so, and takes no bundle that it could never publish
head -c 64 /dev/zero | tr '\0' 7 >stranger
chmod 600 stranger
run --key stranger --data other
becomes 503 NO_AUTHORITY
[ "$(post)" = 503 ] || fail "a bundle for nobody: $(cat answer)"
until_says NO_AUTHORITY answer
until_says 'To do: set --key to the' log
url=$(text url devnet.out)
for method in header.GetByHeight header.GetRangeByHeight; do
    call devnet.Fault "[{\"kind\":\"latency\",\"method\":\"$method\",\"value\":$((patience * 1000))}]" >/dev/null
done
call devnet.Produce '[3]' >/dev/null # a reader that sees every block as the head needs neither method
is_behind() { [ "$(get /status)" = 200 ] && grep -q '"state":"CATCHING_UP"' answer; }
await is_behind || fail "it keeps up without headers: $(cat answer)"
[ "$(post)" = 503 ] && grep -q NO_AUTHORITY answer || fail "a bundle for nobody, while it is behind: $(cat answer)"
call devnet.Clear '[0]' >/dev/null
finish TERM 0

# ---- the node goes away and comes back: bundles are taken meanwhile
run
becomes 200 true
has_settled() {
    get /status >/dev/null
    grep -q '"settled":[1-9]' answer
}
await has_settled || fail "nothing settles: $(cat answer)" # a log without a batch does not know how far the old chain was
before=$(number head answer)
kill -9 "$devnet"
wait "$devnet" 2>/dev/null
becomes 503 NODE_SILENT
"$coordinator" sample --genesis genesis.json --seed 2 --events 20 --per-bundle 5 -o bundles
[ "$(post)" = 202 ] || fail "a bundle while the node is away: $(cat answer)"
until_says 'warn  coordinator: the Celestia node has not responded' log
[ "$(grep -c 'warn  coordinator: the Celestia node has not responded' log)" = 1 ] || fail "not said once: $(cat log)"

# ---- and it comes back with a chain that was begun anew, below the known head
network --blocks demand --first-blocks 1
reset='chain was reset\|was the chain reset' # the second, if it was waiting for a block of the old chain
becomes 503 "$reset"
[ "$before" -gt 60 ] || fail "the old chain was at $before"
finish TERM 0
run
becomes 503 "$reset"
finish TERM 0

# anew OPTIONS...: another devnet, and a network that begins there
anew() {
    kill -9 "$devnet"
    wait "$devnet" 2>/dev/null
    rm -rf data genesis.json
    network "$@"
    "$coordinator" init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
        >out 2>err || fail "init: $(cat err)"
}

# ---- a clock that is a day ahead of the blocks, and one that is behind them
anew --blocks every=100 --first-blocks 3 --time-step 2600
run
until_says 's ahead of the newest block' log
becomes 200 true
finish TERM 0
# No block comes while the genesis is made: it would be refused.
anew --blocks demand --first-blocks 3 --time-step 1000 --genesis-time "$(date -u -d '+1 hour' +%Y-%m-%dT%H:%M:%SZ)"
url=http://127.0.0.1:$port
while sleep 0.1; do call devnet.Produce '[1]'; done >/dev/null &
producer=$!
run
until_says 's behind the newest block' log
becomes 503 '"code":"CLOCK"'
becomes 503 'synchronize the system clock'
finish TERM 0
kill $producer
wait $producer 2>/dev/null

# ---- a disk that loses what it was given: nothing is acknowledged that a power loss may take
if [ -e "$bin/fail_sync.so" ]; then # not beside sanitizers
    anew --blocks every=100 --first-blocks 3
    "$coordinator" sample --genesis genesis.json --events 20 --per-bundle 5 -o bundles
    export FAIL_SYNC=pool.journal FAIL_SYNC_FROM=$work/failing
    LD_PRELOAD=$bin/fail_sync.so run
    becomes 200 true
    touch failing
    [ "$(post)" = 503 ] || fail "a bundle that is not durable: $(cat answer)"
    kill -9 "$pid"
    wait "$pid" 2>/dev/null
    unset FAIL_SYNC
fi

# ---- a disk that is full
anew --blocks every=100 --first-blocks 3
"$coordinator" sample --genesis genesis.json --events 20000 --per-bundle 50 -o bundles
mkfifo pipe # what is said needs no room there
cat pipe >said &
said=pipe run --idle 300
becomes 200 true
prlimit --pid "$pid" --fsize=1 # no file of it grows any more
code=$(post)
[ "$code" = 202 ] && fail "acknowledged without room"
wait $pid
got=$?
pid=
[ $got = 2 ] || fail "a full disk: exit $got ($(tail -3 said))"
until_says 'error coordinator: ' said
begun=$(prlimit --fsize=1 timeout "$patience" "$coordinator" --genesis genesis.json --key key --data data --da "$da" \
    --token-file token.write 2>&1) # it ends before it says that it runs
[[ $? = 2 && $begun = *"MiB of free space"* && $begun != *'"pid"'* ]] || fail "begun on a full disk: $begun"
run
becomes 200 true
[ "$(post)" = 202 ] || fail "after there was room again: $(head -c 300 answer)"
finish TERM 0
exit $failed
