#!/bin/bash
# Gives every thread of the daemons some work, for ThreadSanitizer: nodes store, serve, repair and compute, the mirror writes to its
# database, and dashboards read a growing log, all while clients poll them.  Any report of any process fails the test.
# usage: test_threads.sh DIRECTORY with the programs of the preset `tsan`
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs postgres wasi
bin=$(realpath "$1")
source_dir=$(realpath "$(dirname "$0")/../..")
run=$source_dir/scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C PATH=$bin:$PATH DSDN_BIN=$bin DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_HOME=$work/network/user DSDN_NODE_COMPUTE=1
export TSAN_OPTIONS="log_path=$work/report log_exe_name=1 ${TSAN_OPTIONS:-}"
declare -A pid=()
trap '"$run" stop; postgres_stop; clean_up "${pid[@]}"' EXIT
# shellcheck source=tests/e2e/postgres.sh
. "$(dirname "$0")/postgres.sh"
cd "$work" || exit 1

start() { # start NAME COMMAND...
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
stop() { # stop NAME
    kill "${pid[$1]}" && wait "${pid[$1]}" || fail "$1 ends with status $?: $(tail -3 "$1.err")"
    unset "pid[$1]"
}
shows() { # shows URL TEXT
    fetch "$1" >response && file_has "$2" response
}
finish() {
    "$run" stop
    for report in report.*; do
        [ ! -e "$report" ] || fail "$report: $(head -n 100 "$report")"
    done
    exit $failed
}

postgres_init || exit 1
"$run" start >out 2>err || { fail "start: $(cat err)" && finish; }
coordinator=$(text listening network/coordinator.out)
gateway=$(text listening network/gateway.out)
start mirror dsdn-mirror --genesis network/genesis.json --da "$(text url network/devnet.out)" --data mirror --events --poll 100 \
    --listen 127.0.0.1:0
start mock dsdn-coordinator serve --mock-da --port 0

# ---- clients that poll all the time
polled=("$coordinator"/{dashboard/state,dashboard/money,metrics} "$(text listening mirror.out)"/{ready,metrics} "$gateway/status")
for n in 1 2; do polled+=("http://127.0.0.1:$(number http "network/node-$n.out")"/{status,metrics}); done
while nap 0.2; do
    for url in "${polled[@]}"; do fetch "$url"; done
done >/dev/null &
pid[poller]=$!

# ---- nodes: two uploads at a time, then downloads while a node fetches its replicas again.  With four copies no other node
# can take them over.
for file in one two; do
    head -c 1500000 /dev/urandom >$file
    dsdn upload $file --public --copies 4 --timeout "$patience" -q >$file.object 2>$file.err &
    pid[$file]=$!
done
for file in one two; do
    wait "${pid[$file]}" || fail "upload: $(cat $file.err)"
    unset "pid[$file]"
done
succeeds "$run" wipe 3
ends 0 dsdn get one -o back --timeout "$patience"
cmp one back || fail "the download has other bytes"
await curl -sfm "$patience" -o served "$gateway/object/$(cut -c1-64 two.object)" && cmp two served || fail "the gateway does not serve the file"
repaired() { [ "$(find network/node-3/chunks/objects -type f | wc -l)" -ge 4 ]; }
await repaired || fail "node 3 does not fetch its replicas: $(tail -3 network/node-3.log)"

succeeds clang --target=wasm32 -O2 -mbulk-memory -nostdlib -Wl,--no-entry,--stack-first,-z,stack-size=1048576 -o words.wasm \
    "$source_dir/docs/examples/guest/words.c"
echo "one two three" >input
ends 0 dsdn run --public words.wasm --input input --timeout "$patience"
says "3 words"
ends 0 dsdn delete one --timeout "$patience"

# ---- mirror and dashboards have followed
mirrored() { [ "$(sql "SELECT count(*) FROM dsdn.event WHERE type = 'ExecutionCommitted'" 2>/dev/null)" = 1 ]; }
await mirrored || fail "the mirror lacks the result: $(tail -3 mirror.err)"
await shows "$coordinator/dashboard/computing" '"state":"ended"' || fail "the dashboard lacks the result: $(head -c 600 response)"
start dashboard dsdn-replay serve network/coordinator/log --require authorised --listen 127.0.0.1:0
await shows "$(text listening dashboard.out)/dashboard/computing" '"state":"ended"' || fail "dsdn-replay serve: $(head -c 600 response)"
ends 0 dsdn-coordinator --coordinator-url "$(text listening mock.out)" node register --id a --zone z --addr 127.0.0.1:1 --capacity-gb 1
for name in mirror dashboard mock; do stop $name; done
finish
