#!/bin/bash
# `dsdn-replay shard`: the merge reports what a plain --verify does, in all three modes, for good and for faulty logs; bad
# results are named; and real engines run the plans.
# usage: test_shard.sh DIRECTORY with the programs, archive_cut and test_schema
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs parallel sshd slurmd
tests=$(realpath "$(dirname "$0")")
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
pids=()
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1
export TMPDIR=$work
unset DA_AUTH_TOKEN

shard() { ends "$1" dsdn-replay shard "${@:2}"; } # STATUS ARGUMENTS...
plan() {                                          # DIR ARGUMENTS...: sets $pin
    rm -rf "$1" && shard 0 plan -o "$@"
    pin=--expect-plan=$(sed -n 's/^plan: *//p' out)
}
run_all() {                                       # DIR OPTION...
    local task tasks
    tasks=$(grep -o '"first"' "$1/plan" | wc -l)
    for ((task = 0; task < tasks; task++)); do dsdn-replay shard run "$1" $task -j 1 "${@:2}" 2>>tasks.log; done
}
comparable() { # FILE: a report without its measurements and without what only a merge says
    sed -E 's/"(seconds|events_per_second|peak_rss_bytes|apply_cpu_seconds)":[0-9.]+,//g; s/"shards":\{[^}]*\},//
            s/; the workers are trusted to have run this program//; s/ The result has reservations, which the full verdict names\.//
            s/"pins":\[[^]]*\],//' "$1" # a plan always pins a header
}
plain() { # STATUS ARGUMENTS...: the report that `merges` expects
    network=()
    [[ $2 = celestia:* ]] || network=(--genesis "$(genesis_of "$2")") # a plan by heights has the genesis that it was given
    ends "$1" dsdn-replay --verify --json "${@:2}" "${network[@]}"
    status=$1 expected=$(comparable out)
}
merges() { # DIR OPTION...
    shard "$status" merge --json "$@" "${network[@]}"
    [ "$(comparable out)" = "$expected" ] || fail "line ${BASH_LINENO[*]}: merge $*: $(cat out), not $expected"
}
sharded() { plan p "$@" && run_all p && merges p; } # ARGUMENTS of plan
repeats() {                                         # TASKS WHY DIR OPTION...
    shard 6 merge --json "${@:3}"
    says "\"repeat\":[$1]"
    says "$2" err
}
checkpoints() { # LOG DIR SEQUENCE...
    local at
    mkdir "$2"
    for at in "${@:3}"; do succeeds dsdn-replay checkpoint create "$1" --at "seq:$at" -o "$2/$at"; done
}

log=$work/log.dsdn
succeeds dsdn-replay generate --seed 1 --events 600 --events-per-batch 50 --protocol 3.0.0 -o "$log"
checkpoints "$log" points 3 7

# ---- engines, in the background ----
odd="$work/it's \$(SOURCE) \`touch oops\` \"a\" plan"
plan ssh "$log" --shards 3 --checkpoints points
plan "$odd" "$log" --shards 3
isolated=(unshare --net --mount --pid --uts --fork --kill-child --mount-proc)
engines=
if "${isolated[@]}" true 2>/dev/null; then
    mkdir engines
    (cd engines && exec "${isolated[@]}" bash "$tests/shard_engines.sh" "$work/ssh" "$odd" 3) >engines.log 2>&1 &
    engines=$! pids+=($!)
else
    skip_part "GNU parallel and Slurm" "sshd and slurmd need root"
fi

# ---- a valid log ----
plain 0 "$log"
for shards in 1 1000; do sharded "$log" --shards $shards; done
sharded "$log" --shards 2 --checkpoints points
says '"mode":"checkpoints","tasks":2'
says "the workers are trusted to have run this program"
test_schema replay <out || fail "not as the schema says"
shard 6 merge p
says "pass its --genesis" err
shard 3 merge p --expect-root "$(printf %064d 1)"

# ---- bad results ----
plan other "$log" --shards 4
other=$pin
plan p "$log" --shards 6
run_all other
run_all p
cp -r p good
rm p/0.result
cp other/1.result p/
cp p/3.result p/2.result
flip p/4.result 200
truncate -s -20 p/5.result
repeats 0,1,2,4,5 "repeat tasks 0, 1, 2, 4, 5" p
for why in "0: it has no result" "1: the result is of another plan" "2: the result is of another task" "4: the checksum"; do says "task $why" err; done
run_all p &
run_all p
wait $!
merges p
diff -r p good || fail "tasks that ran twice at once wrote other results"
shard 0 run p 3
says "already has a result" err
shard 1 run p 6

worker=$(dsdn key worker.key) stranger=$(dsdn key stranger.key)
repeats 0,1,2,3 "not signed by a key of --workers" other "$other" --workers "$worker"
run_all other "$other" --worker-key worker.key
merges other "$other" --workers "$stranger,$worker"
shard 1 merge other --workers "$worker"
shard 1 run other 2 --worker-key worker.key
shard 6 merge other "$pin" --workers "$worker" # somebody has replaced the plan, and the workers have signed its results
says "the plan is not the one" err
shard 6 run other 2 "$pin"
shard 0 run other 2 "$other" --worker-key stranger.key
repeats 2 "not signed by a key" other "$other" --workers "$worker"
sed -i "s/$stranger/$worker/" other/2.result
repeats 2 "the signature does not verify" other "$other" --workers "$worker"

# ---- interrupted tasks continue ----
mkfifo -m 600 slow.key
for option in --quiet --checkpoints=points; do
    plan p "$log" --shards 2 $option
    dsdn-replay shard run p 1 "$pin" --worker-key slow.key 2>err &
    # The signal arrives before the first batch, and takes effect after it.  Opening the pipe blocks if the worker has failed.
    timeout "$patience" sh -c "exec >slow.key && kill -TERM $! && cat worker.key"
    wait $!
    [ $? = 5 ] || fail "not interrupted: $(cat err)"
    repeats 0,1 "task 1: it has not finished" p
    shard 0 run p 1 "$pin" --worker-key worker.key
    says "resuming with" err
    shard 0 run p 0
    merges p
done

# ---- a wrong checkpoint is not a wrong log ----
succeeds dsdn-replay generate --seed 1 --events 600 --events-per-batch 49 --protocol 3.0.0 -o rival.dsdn
cp -r points doubtful
plan p "$log" --shards 3 --checkpoints doubtful
for harm in "dsdn-replay checkpoint create rival.dsdn --at seq:7 --force -o doubtful/7" "cp points/3 doubtful/7" "truncate -s -1 doubtful/7" "rm doubtful/7"; do
    $harm >/dev/null
    run_all p
    repeats 2 "the checkpoint after batch 7 is wrong, not the log" p
    says '"findings":[]'
done
cp points/7 doubtful/
repeats 2 "repeat task 2 with --force" p
run_all p
merges p
flip p/2.state 300
repeats 2 "2.state is not the file that the task wrote" p
ln -sf /dev/zero p/2.state
repeats 2 "2.state is missing or is not a regular file" p

# ---- faults at and between the borders ----
for sequence in 0 3 4 6 11; do
    rm -f bad.dsdn
    archive_cut "$log" bad.dsdn 0 0 $sequence
    plain 3 "$work/bad.dsdn"
    sharded bad.dsdn --shards 3
    sharded bad.dsdn --shards 3 --checkpoints points
done
# Workers that read a good copy do not vouch for a bad one.
run_all p --source "$log"
merges p
plan p bad.dsdn --shards 3
run_all p --source "$log"
repeats 2 "it read other batches than the source has now" p
cp "$log" damaged.dsdn
flip damaged.dsdn $(($(stat -c %s "$log") / 2))
plain 4 "$work/damaged.dsdn"
sharded damaged.dsdn --shards 2
sharded damaged.dsdn --shards 2 --checkpoints points

# What only the state shows: a false root declared for an earlier task's batch, and failover certificates.
succeeds dsdn-replay export "$tests/../../replay-fixtures/checkpoint-declared" -o declared/
checkpoints declared declared-points 0 1
plain 3 "$work/declared"
says "differs from the one that the sequencer declared"
sharded declared --shards 1
sharded declared --shards 3 --checkpoints declared-points
# Without the false declarations about batch 2, every task passes and only the merge can find the lie.
mkdir earlier && grep -v SEQUENCE_AHEAD "$tests/../../replay-fixtures/checkpoint-declared/story.txt" >earlier/story.txt
: >earlier/expect.txt # it keeps the protocol of that story, whose checkpoints are used below
succeeds dsdn-replay fixture bless earlier
succeeds dsdn-replay export earlier --to seq:2 -o earlier.dsdn
plain 3 "$work/earlier.dsdn"
sharded earlier.dsdn --shards 3 --checkpoints declared-points
! file_has '"faulty":true' p/2.result || fail "the task found a fault by itself"
succeeds dsdn-replay export "$tests/../../replay-fixtures/upgrade-roots-declared" -o upgraded.dsdn
succeeds dsdn-replay --verify upgraded.dsdn --require authorised --keep-checkpoints upgraded-points
plain 0 "$work/upgraded.dsdn" --require authorised
[ "$(number attestations out)" -gt 0 ] || fail "no root is declared"
plan p upgraded.dsdn --require authorised --shards 9 --checkpoints upgraded-points && run_all p && merges p --require authorised
succeeds dsdn-replay export "$tests/../../replay-fixtures/takeover" -o takeover.dsdn
checkpoints takeover.dsdn takeover-points 0
for case in 6:uncertified 3:miscertified; do
    archive_cut takeover.dsdn "${case#*:}" "${case#*:}"
    plain "${case%:*}" "$work/${case#*:}"
    sharded "${case#*:}" --shards 2
    sharded "${case#*:}" --shards 2 --checkpoints takeover-points
done

# ---- by heights ----
devnet() { # NAME OPTION...: sets $url
    dsdn-devnet --listen 127.0.0.1:0 --time-step 100 --genesis-time "$began" "${@:2}" >"$1.out" 2>"$1.err" &
    pids+=($!)
    wait_line "$1.out"
    url=$(text url "$1.out")
}
began=$(date -u -d "-60 seconds" +%FT%TZ)
devnet node --blocks submit --first-blocks 3 --token-file token --home chain
node=$url da=celestia:$url
DA_AUTH_TOKEN=$(<token.read) && export DA_AUTH_TOKEN
succeeds dsdn-coordinator init --network test --key key --da "$da?namespace=$(printf %038d 0)6473646e2d7465737432" --chain-id devnet-1 -o genesis.json
for seed in 1 2 3; do
    succeeds dsdn-coordinator sample --genesis genesis.json --seed $seed --events 100 --per-bundle 50 -o bundles
    succeeds dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 20 --delay 20 \
        --idle 60000 --bundles bundles --once --quiet
    call devnet.Produce '[12]' >/dev/null
done
plain 0 "$da" --genesis genesis.json
says '"assurance":"canonical"'
first_ms=$(($(date -d "$began" +%s) * 1000 + 2000)) # within the chain, and before the time of any batch
ends 0 dsdn-replay record "$da" --genesis genesis.json --to "time:$first_ms" -o dated.dsdn
ends 0 dsdn-replay --verify dated.dsdn --genesis genesis.json --to seq:0 # the first later batch
header_ms() { date -d "$(call header.GetByHeight "[$1]" | jq -r .result.header.time)" +%s%3N; }
plan p "$da" --genesis genesis.json --shards 1 --to "time:$first_ms"
says "may not be final" err
last=$(sed -n 's/^heights:.*\.\.//p' out)
(($(header_ms $((last - 1))) <= first_ms && first_ms < $(header_ms "$last"))) || fail "the plan does not end with the first height after --to: $(cat out)"
refuses 6 "before --to" dsdn-replay shard plan "$da" --genesis genesis.json --shards 2 --to 9999-01-01 -o never
refuses 1 "is for an archive or a log directory" dsdn-replay shard plan "$url/days" --checkpoints . --shards 2 -o never
refuses 6 "starts after --to" dsdn-replay shard plan "$da" --genesis genesis.json --shards 2 --to 1999-01-01 -o never
for shards in 1 7; do sharded "$da" --genesis genesis.json --shards $shards; done
nowhere "the token is in the plan" -Fe "$DA_AUTH_TOKEN" -- p
merges p --source celestia:http://127.0.0.1:"$(free_port)" # the merge needs no node
merges p --state kept && merges p --state kept
[ "$(ls kept)" = merge ] || fail "the merge does not keep its log apart: $(ls kept)"
flip p/3.heights 20
repeats 3 "3.heights is not the file that the task wrote" p

liar() { cp -r chain "$1" && devnet "$1" --blocks demand --skip-auth --home "$1" "${@:2}"; } # NAME OPTION...
plan p "$da" --genesis genesis.json --shards 3
run_all p
border=$(grep -o '"end":"[0-9]*' p/plan | sed -n '2s/.*"//p')
liar forked --fault kind=fork,heights=10-1000
shard 0 run p 1 --force --source "celestia:$url"
repeats 1 "its headers are not of the chain of the trusted header" p
shard 0 run p 2 --force --source "celestia:$url" # the two results agree with each other, but not with the plan
repeats 2 "its headers are not of the chain of the trusted header" p
shard 0 run p 2 --force

# A worker that is stopped halfway continues there; one that is killed leaves nothing that counts.
liar stalled --fault "kind=latency,value=600000,method=header.GetByHeight,heights=$((border - 1))-$((border - 1))" \
    --fault kind=error,method=header.GetRangeByHeight,text=no
for signal in KILL TERM; do
    rm -f p/1.result told
    dsdn-replay shard run p 1 --source "celestia:$url" --progress always 2>told &
    pids+=($!)
    until_says reading told
    kill -$signal $!
    wait $! 2>/dev/null && fail "a stopped worker exits with status 0"
    repeats 1 "repeat task 1" p
done
shard 0 run p 1
says "resuming with" err
merges p

liar lying --fault "kind=wrong_dah,heights=$border-$border"
plain 3 "celestia:$url" --genesis genesis.json
sharded "celestia:$url" --genesis genesis.json --shards 3
repeats 2 "it reported a problem that the node does not show now" p --source "$da"
# The tasks below a faulty one must be of the trusted chain too.
lying=$url
liar foreign --fault kind=fork,heights=2-1000
shard 0 run p 0 --force --source "celestia:$url"
repeats 0 "its headers are not of the chain of the trusted header" p --source "$da"
shard 0 run p 1 --force --source "celestia:$url"
repeats 1 "its headers are not of the chain of the trusted header" p --source "$da"
# If the merge's node cannot prove their last header, they are not used.
url=$lying
call devnet.Fault "[{\"kind\":\"wrong_dah\",\"from\":$((border - 1)),\"to\":$((border - 1))}]" >/dev/null
plain 3 "celestia:$url" --genesis genesis.json
merges p

# A node that has pruned the first heights.
succeeds dsdn-replay checkpoint create "$da" --genesis genesis.json --at seq:1 -o trusted
state=$(sed -n 's/^root: *//p' log):trusted
liar pruned --keep 30
plan p "celestia:$url" --genesis genesis.json --shards 2 --trusted-header node
shard 6 run p 0
says "archival node" err
plain 0 "celestia:$url" --genesis genesis.json --trusted-state "$state"
sharded "celestia:$url" --genesis genesis.json --trusted-state "$state" --shards 3

# ---- Kubernetes, with a URL that must stay secret ----
url=$node
plan "$odd/job" "$da/secret-path" --genesis genesis.json --shards 2
nowhere "the URL's path is in the plan" secret-path -- "$odd/job"
shard 1 run "$odd/job" 0
refuses 1 'must be celestia:URL' dsdn-replay shard run "$odd/job" 0 --source "${da#celestia:}"
refuses 1 celestia: dsdn-replay shard plan "${da#celestia:}" --genesis genesis.json --shards 2 -o typo
refuses 1 'use -o DIR' dsdn-replay shard plan "$da" --genesis genesis.json --shards 2 -o -
! command -v kubernetes-validate >/dev/null || succeeds kubernetes-validate --strict "$odd/job/kubernetes.json"
succeeds python3 - "$odd/job/kubernetes.json" "$da" <<'END'
import json, re, subprocess, sys
spec = json.load(open(sys.argv[1]))['spec']
container, = spec['template']['spec']['containers']
assert spec['completionMode'] == 'Indexed' and [e['name'] for e in container['env']] == ['DA_AUTH_TOKEN', 'SOURCE']
for index in range(spec['completions']):
    env = {'JOB_COMPLETION_INDEX': str(index), 'SOURCE': sys.argv[2]}
    subprocess.run([re.sub(r'\$\$|\$\((\w+)\)', lambda m: env[m[1]] if m[1] else '$', word) for word in container['command']], check=True)
END
plain 0 "$da" --genesis genesis.json
merges "$odd/job" --source "$da"

if [ -n "$engines" ]; then
    wait "$engines" || fail "the engines: $(tail -40 engines.log)"
    plain 0 "$log"
    merges ssh
    merges "$odd"
    [ ! -e engines/oops ] || fail "a path was run as a command"
fi
[ $failed = 1 ] || echo ok
exit $failed
