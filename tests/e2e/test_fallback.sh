#!/bin/bash
# A network without its primary: the quorum certifies batches, readers go on, everybody may be killed, and the primary gets all of it
# when it is back.  A log read from the primary alone ends with the same root.
# usage: test_fallback.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator, dsdn-replay, dsdn-devnet and archive_cut
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

stop() { # NAME SIGNAL
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}

# ---- the network: three validators and an emergency store, none of which has to be there from the beginning
primary=$(free_port)
devnet() {
    rm -f devnet.out
    dsdn-devnet --listen "127.0.0.1:$primary" --home home --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>>devnet.err &
    pid[devnet]=$!
    wait_line devnet.out
}
devnet
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6661696c2d"
members=()
for name in a b c store; do
    key=$(dsdn key "$name.key") || fail "no key"
    [ $name = store ] && members+=(--emergency "$key") || members+=(--validator "$key")
done
# The store starts during the outage, and validators do not certify what is final.  So nothing may become final before the outage.
window=150
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    "${members[@]}" --parameter fork_window=$window
sed -i '/"authority_timeout_ms"/,/60000/s/"60000"/"2000"/' genesis.json
grep -A1 '"authority_timeout_ms"' genesis.json | grep -q '"2000"' || fail "another form of parameters: $(grep -A2 authority_timeout genesis.json)"
declare -A port=()
for name in a b c store; do port[$name]=$(free_port) port[http.$name]=$(free_port); done
layers="quorum:127.0.0.1:${port[a]},127.0.0.1:${port[b]},127.0.0.1:${port[c]} emergency:http://127.0.0.1:${port[http.store]}/witness"
validator() { # NAME
    rm -f "line.$1" # that of an earlier life has another address
    dsdn-validator --genesis genesis.json --da "$url" --token-file token.read --key "$1.key" --data "$1" --poll 50 -v \
        --listen "127.0.0.1:${port[$1]}" --http "127.0.0.1:${port[http.$1]}" --others "$layers" >"line.$1" 2>>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
}
coordinator() {
    rm -f line
    dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 50 --delay 50 \
        --idle 1000 --listen 127.0.0.1:0 --fallback "$layers" --warning-latency-ms 500 --fallback-trigger-secs 2 \
        --health-check-interval-ms 100 -v >line 2>>log.coordinator </dev/null &
    pid[coordinator]=$!
    wait_line line
    coordinator=$(text listening line)
}
for name in a b c; do validator $name; done
coordinator

# publish SEED: 40 events more are accepted, and come into the log.
status() { fetch "$coordinator/status" >status; }
applied() { status && [ "$(number events status)" -ge "$1" ]; }
events=0
publish() {
    dsdn-coordinator sample --genesis genesis.json --events 40 --seed "$1" -o bundles >/dev/null 2>&1 || fail "no sample"
    await curl -sf -m "$patience" -o answer --data-binary @bundles "$coordinator/bundles" || fail "the coordinator does not accept a transaction"
    status
    events=$((events + 40))
    await applied $events || fail "$(number events status) events of $events are in the log: $(head -c 1500 status)"
}
publish 1

# ---- the primary goes; one validator is killed, and the coordinator; batches go on
read_by() { # NAME...: who is far behind the primary when it goes can judge no batch
    local name
    call devnet.Info '[]' >info
    for name; do
        fetch -f "http://127.0.0.1:${port[http.$name]}/status" >"status.$name" &&
            [ "$(number height "status.$name")" -ge $(($(number head info) - 5)) ] || return 1
    done
}
await read_by a b c || fail "validators do not read: $(cat status.a status.b status.c)"
stop devnet KILL
until_says "batches go to the quorum" log.coordinator
publish 2
stop b KILL
publish 3
stop coordinator KILL
coordinator
publish 4
validator b
caught_up() { # NAME BATCHES
    fetch -f "http://127.0.0.1:${port[http.$1]}/status" >"status.$1" && [ "$(number next "status.$1")" -ge "$2" ]
}
status
await caught_up b "$(number next status)" || fail "a validator that was killed stays behind: $(cat status.b)"
validator store
await caught_up store "$(number next status)" || fail "the emergency store stays behind: $(cat status.store)"

# ---- who has nothing else reads the log from them
for layer in $layers; do
    ends 0 dsdn-replay --verify "$layer" --genesis genesis.json --require authorised --json
    [ "$(number events out)" -ge 160 ] || fail "$layer has $(number events out) events"
done

# ---- a storage node and a coordinator with empty data directories reach the same root
succeeds dsdn key other.key
succeeds dsdn-node init --data empty.node --genesis genesis.json --zone a --address 127.0.0.1:1 --capacity 1
dsdn-node run --data empty.node --genesis genesis.json --da "$url" --token-file token.read --poll 50 --fallback "$layers" \
    --listen 127.0.0.1:0 --http 127.0.0.1:0 >/dev/null 2>log.empty.node </dev/null &
pid[empty.node]=$!
dsdn-coordinator --genesis genesis.json --key other.key --data empty.coordinator --da "$da" --token-file token.read --poll 50 \
    --listen 127.0.0.1:0 --fallback "$layers" --warning-latency-ms 500 --fallback-trigger-secs 2 --health-check-interval-ms 100 \
    >/dev/null 2>log.empty.coordinator </dev/null &
pid[empty.coordinator]=$!
next=$(number batches out) root=$(text root out)
has_all() { dsdn-replay "$1/log" --to "seq:$((next - 1))" --json >out 2>err; }
for name in empty.node empty.coordinator; do
    await has_all $name || fail "$name does not rebuild the log: $(cat err) $(tail -3 log.$name)"
    [ "$(text root out)" = "$root" ] || fail "$name has another root"
    stop $name KILL
done

# ---- where the quorum is away, too, the emergency store vouches
for name in a b c; do stop $name KILL; done
publish 5
on_disk() { dsdn-replay data/log --json >out 2>err && [ "$(number events out)" -ge $events ]; } # /status has a batch a moment earlier
await on_disk || fail "the coordinator does not store what the emergency store certified: $(cat out err)"

# ---- it is back, and everybody was killed meanwhile: what was certified has its place, though it could not be included bare now
stop coordinator KILL
stop store KILL
ends 0 dsdn-replay data/log --json
certified=$(number batches out)
root=$(text root out)
devnet
call devnet.Produce "[70]" >produced
coordinator
until_says "batches to Celestia, at height" log.coordinator
ends 0 dsdn-replay data/log --to "seq:$((certified - 1))" --json
[ "$(text root out)" = "$root" ] || fail "other batches took the place of certified ones"
for name in a b c store; do validator $name; done

# ---- it gets what it lacks, and who reads nothing else has the same log
quiet() { status && grep -q '"ready":true' status && fetch "$coordinator/status" >status && ! grep -q 'fallback' <(tail -1 log.coordinator); }
await quiet || fail "the log does not become quiet"
publish 6
settled() { # the last events, too, may have come by the quorum
    status && [ "$(number settled status)" -gt 6 ] && [ "$(number pending status)" = 0 ]
}
await settled || fail "nothing settles: $(head -c 1500 status)"
succeeds dsdn-replay record "$da" --token-file token.read --genesis genesis.json -o primary.dsdn
ends 0 dsdn-replay --verify primary.dsdn --genesis genesis.json --json
[ "$(number events out)" -ge $events ] || fail "the primary has $(number events out) events of $events"
next=$(number batches out)
root=$(text root out)
await has_all data || fail "the coordinator stays behind the primary: $(cat err)"
[ "$(text root out)" = "$root" ] || fail "the log of the outage has another root"
for name in a b c; do
    await has_all $name || fail "validator $name stays behind the primary: $(cat err)"
    [ "$(text root out)" = "$root" ] || fail "validator $name has another root"
done

# ---- whoever has the genesis and a header of the primary can check that it got all of it
proved() { # a machine that stands still for seconds makes outages of its own, before this one and after it
    for proof in data/outages/*.dsdn; do
        [[ $proof =~ -([0-9]+)\.dsdn$ ]] && ((10#${BASH_REMATCH[1]} >= certified - 1)) && return
    done
    return 1
}
await proved || fail "no proof of the outage: $(grep fallback log.coordinator | tail -5)"
ends 6 dsdn-replay outage "$proof" --genesis genesis.json
to=$(grep -o 'trusted-header [0-9]*' err | sed 's/.* //')
header=$to:$(header_hash "$to")
ends 0 dsdn-replay outage "$proof" --genesis genesis.json --trusted-header "$header" --json
grep -q '"pending":0' out && [ "$(number quorum out)" -gt 0 ] && [ "$(number emergency out)" -gt 0 ] || fail "another proof: $(head -c 900 out)"
[ "$(number last_seq out)" -ge $((certified - 1)) ] || fail "certified batches are missing in the proof: $(head -c 900 out)"
first=$(number first_seq out)
for part in "--to seq:$(number last_seq out)" "--from seq:$first"; do # without what stands beside the outage
    # shellcheck disable=SC2086
    succeeds dsdn-replay export "$proof" -o part.dsdn --force $part
    refuses 6 "the outage is missing" dsdn-replay outage part.dsdn --genesis genesis.json --trusted-header "$header"
done
ends 3 dsdn-replay outage "$proof" --genesis genesis.json --trusted-header "$to:$(header_hash $((to - 1)))"
succeeds archive_cut "$proof" forged.dsdn 1 1 "$first" # another byte in a signature
ends 3 dsdn-replay outage forged.dsdn --genesis genesis.json --trusted-header "$header"
cp "$proof" damaged
flip damaged $(($(stat -c %s damaged) / 2))
ends 4 dsdn-replay outage damaged --genesis genesis.json --trusted-header "$header"

# ---- the authority is lost: the quorum puts another one in its place, which goes on
stop coordinator KILL
call devnet.Produce "[$((window + 1))]" >produced # its last batch, which may still wait for a block, must be final
mkdir heir
heir=$(dsdn key heir/key)
for name in a b c; do succeeds dsdn-validator agree --data $name --authority "$heir"; done
succeeds dsdn-validator takeover --genesis genesis.json --da "$url" --token-file token.write --data over --poll 50 \
    --others "${layers%% *}" --authority "$heir"
rm -r data
cp heir/key key
coordinator
events=0
grown() { status && [ "$(number events status)" -ge 241 ]; }
await grown || fail "the heir reads another log: $(head -c 1500 status)"
events=$(number events status)
publish 7

# ---- a copy of what a validator knows is not used, unless somebody says that it is none
kill -STOP "${pid[b]}" # files of different moments are damage, and no copy
cp -r b copy
kill -CONT "${pid[b]}"
refuses 6 "is a copy" dsdn-validator --genesis genesis.json --da "$url" --token-file token.read --key b.key --data copy
stop b KILL
mv copy b2
rm line.b
dsdn-validator --genesis genesis.json --da "$url" --token-file token.read --key b.key --data b2 --moved --listen 127.0.0.1:0 \
    --http 127.0.0.1:0 >line.b 2>>log.b </dev/null &
pid[b]=$!
await file_has '}' line.b || fail "a validator that was moved does not run: $(tail -n 3 log.b)"

# ---- a validator that lost what it signed does not go on
stop a KILL
rm a/signed
refuses 6 "unknown what this key has signed" dsdn-validator --genesis genesis.json --da "$url" --token-file token.read --key a.key --data a

exit $failed
