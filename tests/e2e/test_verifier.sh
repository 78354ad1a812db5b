#!/bin/bash
# The browser verifier gives the verdicts of dsdn-replay (in Node), and its page and capsules work (in Chromium).
# usage: test_verifier.sh DIRECTORY with the programs, verdicts and archive_cut.  PICTURES names a folder for screenshots.
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1") tests=$(realpath "$(dirname "$0")/..")
dist=$(realpath -m "$bin/../verifier/dist")
export PATH=$bin:$PATH
work=$(in_memory)
pids=()
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work TMPDIR=$work

needs node "$dist/verifier.html"

# ---- logs
generate() { succeeds dsdn-replay generate --seed 7 --protocol 4.0.0 --events-per-batch 50 "$@"; }
generate --events 200 -o format-2.dsdn
generate --events 400 -o long.dsdn
succeeds dsdn-replay export format-2.dsdn --from seq:2 -o range.dsdn
succeeds archive_cut format-2.dsdn forged.dsdn 0 0 2
bench_file 100 >bench.bin
succeeds dsdn-replay import bench.bin -o neutral.dsdn
node=$(dsdn-replay query format-2.dsdn --table node --format ndjson | jq -rs '.[0].id')
succeeds dsdn-replay prove format-2.dsdn --table node --key "$node" -o row.proof
for liars in 1 2; do
    mkdir wrong-$liars
    {
        printf '%s\n' 'title Wrong roots' 'why Some of four validators sign one.' 'protocol 6.0.0' 'level 1' 'keys v1 v2 v3 v4' 'hashes wrong' \
            'validators v1 v2 v3 v4' batch batch
        for v in $(seq $liars); do printf '  bundle author=v%s nonce=1\n    event CheckpointDeclared {"sequence": 0, "root": "%%wrong"}\n' "$v"; done
        echo batch
    } >wrong-$liars/story.txt
    succeeds dsdn-replay export wrong-$liars -o wrong-$liars.dsdn
done

# ---- threads
node "$tests/browser/verifier_arithmetic.js" "$dist/.." || fail "the arithmetic of the vector back ends"
succeeds dsdn-replay generate --seed 7 --protocol 7.0.0 --events 10000 --events-per-batch 200 -o busy.dsdn
succeeds archive_cut busy.dsdn busy-forged.dsdn 0 0 40
echo 'process.on("worker", () => console.error("a thread has started"));' >threads.cjs
unmeasured() { jq 'del(.seconds, .events_per_second, .peak_rss_bytes, .apply_cpu_seconds)' out; }
for case in 0:busy.dsdn 3:busy-forged.dsdn; do
    audit=("${case#*:}" --require authorised --json)
    ends "${case%:*}" dsdn-replay --verify "${audit[@]}"
    unmeasured >native.json
    for jobs in 1 2 16; do
        ends "${case%:*}" node --require ./threads.cjs "$dist/verify.js" "${audit[@]}" --jobs $jobs
        diff native.json <(unmeasured) || fail "$jobs threads give another report of $case"
        threads=$(grep -c 'a thread has started' err)
        ((jobs == 1 ? threads == 1 : threads >= jobs)) || fail "--jobs $jobs has started $threads threads"
    done
done
ends 3 node --wasm-max-mem-pages=30000 "$dist/verify.js" "${audit[@]}"
says "so the audit uses one thread" err
diff native.json <(unmeasured) || fail "the report differs without shared memory"
refuses 1 "expects a number from 1 to 64" node "$dist/verify.js" busy.dsdn --jobs 65

# ---- capsules
capsule=(dsdn-replay capsule --require authorised)
refuses 7 MISCONDUCT "${capsule[@]}" wrong-1.dsdn -o wrong-1.html
refuses 3 ROOT "${capsule[@]}" wrong-2.dsdn -o wrong-2.html
ends 7 dsdn-replay --verify wrong-1.dsdn --require authorised --json
jq -r '.misconduct.cases[].id' out >known.txt
succeeds "${capsule[@]}" wrong-1.dsdn --known known.txt -o known.html
succeeds "${capsule[@]}" <(cat long.dsdn) -o long.html
succeeds "${capsule[@]}" "$tests/released/recorded.dsdn" -o recorded.html
refuses 3 SIGNATURE "${capsule[@]}" forged.dsdn -o forged.html
refuses 4 FORMAT "${capsule[@]}" row.proof -o proof.html
refuses 2 EXISTS "${capsule[@]}" long.dsdn -o long.html
refuses 1 'requires -o' "${capsule[@]}" long.dsdn
truncate -s 257M large.dsdn
refuses 1 'at most 256 MiB' "${capsule[@]}" large.dsdn -o large.html
[ ! -e large.html ] || fail "a refused capsule was written"

# ---- public files, from a network whose name is markup
start() { # NAME COMMAND...
    [ $failed = 0 ] || exit 1
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pids+=($!)
    wait_line "$1.out"
}
start devnet dsdn-devnet --listen 127.0.0.1:0 --blocks every=200 --first-blocks 3 --token-file token
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d766572692d"
succeeds dsdn-coordinator init --network '</script><img>' --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
start coordinator dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 100 --delay 50 \
    --listen "127.0.0.1:$(free_port)"
until_says "ready at height" coordinator.err
DSDN_COORDINATOR_URL=$(text listening coordinator.out)
export DSDN_COORDINATOR_URL DSDN_DA=$url DSDN_GENESIS=$work/genesis.json DSDN_TOKEN_FILE=$work/token.write
for zone in a b c; do
    port=$(free_port)
    succeeds dsdn-node init --data $zone --zone $zone --address "127.0.0.1:$port" --capacity 1 --post
    start $zone dsdn-node run --data $zone --listen "127.0.0.1:$port" --http 127.0.0.1:0 --poll 100
done
start gate dsdn-ingress --data gate --listen 127.0.0.1:0 --poll 100
text listening gate.out >gateway
for name in a b c gate; do until_says "ready at height" $name.err; done

echo '<h1>hello</h1>' >grüße.html
head -c 1100000 /dev/urandom >large.bin
succeeds dsdn init --genesis genesis.json
upload() { # FILE TYPE [OPTION...]
    local object
    ends 0 timeout "$patience" dsdn upload --public "$1" ${2:+--type "$2"} "${@:3}"
    read -r object _ <out
    echo "$object $1 $2" >>objects
    await curl -sfI -o /dev/null "$(<gateway)/object/$object" || fail "the gateway does not have $1"
}
upload grüße.html ''
upload large.bin application/x-test --erasure 2+1
kill -STOP "${pids[0]}" # no more blocks: an idle network takes less processor time
unset DSDN_GENESIS
succeeds "${capsule[@]}" data --to seq:1 -o markup.html

ends 3 node --wasm-max-mem-pages=200 "$tests/tools/verify_in_node.mjs" "$dist" format-2.dsdn
says '"NOT CHECKED: NO_MEMORY'
node "$tests/browser/verifier_logs.js" "$dist" "$bin" || fail "the verifier in Node"
if can_run "the pages" browser; then
    export LC_ALL=C.UTF-8 # Chromium needs it to open a file whose name is not ASCII
    node "$tests/browser/verifier_pages.js" "$dist" || fail "the pages in Chromium"
fi
exit $failed
