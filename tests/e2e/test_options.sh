#!/bin/bash
# Options change what the programs do, or draw a warning: scheduler statistics and weights, the quorum threshold, parallel
# reconciliation, and settings from an environment file.
# usage: test_options.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work

stop() { # NAME
    kill -KILL "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}
serve() { # OPTION...
    rm -f line
    dsdn-coordinator serve --port 0 "$@" >line 2>>log.coordinator </dev/null &
    pid[coordinator]=$!
    wait_line line
    DSDN_COORDINATOR_URL=$(text listening line)
    export DSDN_COORDINATOR_URL
    await dsdn-coordinator node list >out 2>err || fail "the coordinator does not start: $(tail -3 log.coordinator)"
}
get() { fetch "$DSDN_COORDINATOR_URL$1" >answer; }
post() { # STATUS PATH BODY [CURL-OPTION...]
    local code
    code=$(curl -s -m "$patience" -o answer -w '%{http_code}' --data-binary "$3" "${@:4}" "$DSDN_COORDINATOR_URL$2")
    [ "$code" = "$1" ] || fail "POST $2 ${3:0:100}: $code, not $1: $(cat answer)"
}
chooses() { # NODE CORES GB
    ends 0 dsdn-coordinator schedule --id job --cpu "$2" --mem "$3" --disk 1
    says "\"node\": \"$1\""
}

# ---- the scheduler ----
serve --mock-da --data mock
for node in cores memory; do succeeds dsdn-coordinator node register --id $node --zone $node --addr 127.0.0.1:50051; done
admitted() { get /nodes && [ "$(number active answer)" = 2 ]; } # by a batch after that of the registration
await admitted || fail "the nodes are not admitted: $(cat answer)"
ends 0 dsdn-coordinator schedule --id job --cpu 16 --mem 64 --disk 1
ends 3 dsdn-coordinator schedule --id job --cpu 17 --mem 64 --disk 1
ends 3 dsdn-coordinator schedule --id job --cpu 16 --mem 65 --disk 1
post 202 /node/cores/stats '{"cpu_free":32,"ram_free_mb":4096,"gpu_free":1,"latency_ms":80,"io_pressure":0.75,"rack":"r7"}'
chooses cores 1 1 # the only one with a report
post 202 /node/memory/stats '{"cpu_free":2,"ram_free_mb":131072,"latency_ms":5,"io_pressure":0.1}'
chooses cores 32 4
chooses memory 2 128
ends 3 dsdn-coordinator schedule --id job --cpu 3 --mem 5 --disk 1
chooses memory 1 1
for step in 'cores "w_cpu":10' 'memory "w_ram":100' 'cores "w_gpu":20000' 'memory "w_latency":100000' 'cores "w_latency":1' \
    'memory "w_io":100000'; do
    post 200 /scheduler/config "{${step#* }}"
    chooses "${step%% *}" 1 1
done
post 400 /scheduler/config '{"w_io":0,"w_disk":1}'
says w_disk answer
post 400 /scheduler/config '{"w_io":-1}'
post 400 /node/cores/stats '{"cpu_free":"many"}'
says cpu_free answer
post 400 /node/cores/stats "{\"note\":\"$(printf '%03000d' 0)\"}"
post 202 /node/cores/stats '{}' # a heartbeat alone keeps the report
stop coordinator
serve --mock-da --data mock
get /node/cores/stats
says '"stats":{"cpu_free":32,"ram_free_mb":4096,"gpu_free":1,"latency_ms":80,"io_pressure":0.75,"rack":"r7"}' answer
post 200 /scheduler/config '{}'
says '"w_cpu":10.0,"w_ram":100.0,"w_gpu":20000.0,"w_latency":1.0,"w_io":100000.0' answer

# ---- options that have no effect where they are given ----
refuses 1 "--zone has no effect without \`register\`" dsdn-coordinator node list --zone cores
refuses 1 "--events is not an option" dsdn-coordinator estimate --events 5
refuses 1 "--rf has no effect without \`placement\`" dsdn-coordinator object register --hash abc --size 1 --rf 2
ends 0 dsdn-coordinator object register --hash abc --size 1
ends 0 dsdn-coordinator object placement abc --rf 2
[ ! -s err ] || fail "a complaint about an option that is used: $(cat err)"
refuses 1 "--da has no effect with \`--log\`" dsdn-mirror --to "host=$work" --log missing --da http://127.0.0.1:1 --listen 127.0.0.1:0
stop coordinator
refuses 1 "--withdraw has no effect without \`NODE\`" env -u DSDN_COORDINATOR_URL dsdn stake --withdraw
refuses 1 "--output has no effect without \`RECEIPT\`" env -u DSDN_COORDINATOR_URL dsdn claim -o draft
echo text >single.txt
without_network() { env -u DSDN_COORDINATOR_URL dsdn "$@" >out 2>err </dev/null; }
while read -r option command; do
    # shellcheck disable=SC2086 # several words
    refuses 1 "$option has no effect" env -u DSDN_COORDINATOR_URL dsdn $command "$option" 1
done <<END
--space get name
--space rm name
--space upload single.txt
--prefix s3 key remove ana
--gas-price rent
--output claim bundle
END
DSDN_SPACE=1 without_network get name
! grep -q "no effect" err || fail "a variable that other commands use is refused: $(cat err)"
without_network get dsdn://photos/a --space 1
! grep -q "no effect" err || fail "a complaint about the space of a bucket: $(cat err)"
without_network s3 key add ana --prefix a
! grep -q "no effect" err || fail "a complaint about the prefix of a new key: $(cat err)"
refuses 1 "--from needs a daemon" env -u DSDN_COORDINATOR_URL dsdn watch --home home --from 1
refuses 1 "must be followed by a number" dsdn stake abcdef01 --withdraw
! grep -q "no effect" err || fail "a complaint about an option that is used: $(cat err)"

# ---- a ceremony finds out at once that it could not save its result ----
ceremony=(dsdn-coordinator ceremony --key one.key)
for name in one two three; do ceremony+=(--member "$(dsdn key $name.key)@127.0.0.1:$(free_port)"); done
refuses 2 "cannot write --share missing/share" "${ceremony[@]}" --share missing/share -o committee.json
refuses 2 "cannot write --output missing/committee.json" "${ceremony[@]}" --share share -o missing/committee.json

# ---- a member whose disk fills up after it has saved its share is told how to recover, and the others succeed ----
mkdir full
others=()
for name in two three; do
    dsdn-coordinator ceremony --key $name.key "${ceremony[@]:4}" --share $name.share -o $name.json >/dev/null 2>$name.err &
    others+=($!)
done
! limited 600 "${ceremony[@]}" --share full/share -o full/committee.json || fail "status 0 without a committee file"
says "if another member has full/committee.json" err
[ "$(ls -A full)" = share ] || fail "a failed ceremony left: $(ls -A full)"
for other in "${others[@]}"; do wait "$other" || fail "another member fails: $(cat two.err three.err)"; done

# ---- a network with three validators ----
primary=$(free_port)
devnet() {
    rm -f devnet.out
    dsdn-devnet --listen "127.0.0.1:$primary" --home home --blocks every=100 --first-blocks 3 --token-file token "$@" \
        >devnet.out 2>>devnet.err &
    pid[devnet]=$!
    wait_line devnet.out
}
devnet
url=$(text url devnet.out)
namespace=$(printf '%038d' 0)6473646e2d6f7074696f
init=(dsdn-coordinator init --network test --key key --da "celestia:$url?namespace=$namespace" --chain-id devnet-1 --token-file token.read)
for name in a b c; do init+=(--validator "$(dsdn key $name.key)"); done
succeeds "${init[@]}" --quorum-threshold 90 -o strict.json
says '"quorum_threshold_pct": 90' strict.json
succeeds "${init[@]}" -o genesis.json
declare -A http=()
validators=
for name in a b c; do
    port=$(free_port) http[$name]=$(free_port) validators+=,127.0.0.1:$port
    dsdn-validator --genesis genesis.json --da "$url" --token-file token.read --key $name.key --data $name --poll 50 \
        --listen "127.0.0.1:$port" --http "127.0.0.1:${http[$name]}" >line.$name 2>log.$name </dev/null &
    pid[$name]=$!
    wait_line line.$name
done
real=(--genesis genesis.json --key key --data data --da-network local --da-rpc-url "$url" --da-namespace "$namespace" --token-file token.write)
echo DA_RETRY_COUNT=often >retry.env
refuses 1 DA_RETRY_COUNT dsdn-coordinator serve "${real[@]}" --port 0 --env-file retry.env
echo DSDN_CA_FILE=nowhere.pem >ca.env
for daemon in "dsdn-node run" dsdn-validator dsdn-ingress dsdn-mirror dsdn-s3; do
    # shellcheck disable=SC2086
    refuses 1 nowhere.pem $daemon --env-file ca.env
done
serve "${real[@]}" --enable-fallback --fallback-da-type quorum --quorum-validators "${validators#,}" --quorum-threshold 100 \
    --reconcile-batch-size 1 --reconcile-parallel --warning-latency-ms 1500 --fallback-trigger-secs 3 --health-check-interval-ms 100
post 403 /scheduler/config '{"w_cpu":2}' -H 'X-Forwarded-For: 192.0.2.1'
post 200 /scheduler/config '{"w_cpu":2}'

# ---- the log needs two of three signatures, and this coordinator waits for all ----
validator_at() { # NAME KEY LEAST
    fetch -f "http://127.0.0.1:${http[$1]}/status" >"status.$1" && [ "$(number "$2" "status.$1")" -ge "$3" ]
}
applied() { get /status && [ "$(number events answer)" -ge "$1" ]; }
publish() { # SEED
    succeeds dsdn-coordinator sample --genesis genesis.json --events 1 --seed "$1" -o bundles
    post 202 /bundles @bundles
}
call devnet.Info '[]' >info
for name in a b c; do await validator_at $name height "$(number head info)" || fail "validator $name does not read"; done
stop devnet
until_says "batches go to the quorum" log.coordinator
kill -STOP "${pid[c]}"
validator_at a signed 0
signed=$(number signed status.a)
publish 1
await validator_at a signed $((signed + 1)) && await validator_at b signed $((signed + 1)) || fail "no signatures: $(cat status.a status.b)"
nap 0.5
! applied 1 || fail "two of three signatures were enough at --quorum-threshold 100"
kill -CONT "${pid[c]}"
for seed in 1 2 3 4 5; do
    [ $seed = 1 ] || publish $seed
    await applied $seed || fail "batch $seed is not certified: $(head -c 900 answer)"
done

# ---- several submissions are open at once; the first is refused, so later batches land before it ----
devnet --fault kind=error,method=blob.Submit,times=1
until_says "to Celestia in parallel" log.coordinator
reconciled() { get /fallback/status && [ "$(number pending answer)" = 0 ]; }
await reconciled || fail "batches stay pending: $(tail -5 log.coordinator)"
ends 0 dsdn-replay --verify "celestia:$url" --token-file token.read --genesis genesis.json --json
[ "$(number events out)" -ge 5 ] || fail "the primary has $(number events out) of 5 events"
exit $failed
