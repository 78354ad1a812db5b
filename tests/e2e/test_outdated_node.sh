#!/bin/bash
# An update of the Celestia node: it is named as outdated, a committee enters fallback by command, and a coordinator that starts without
# any DA layer serves stale reads.
# usage: test_outdated_node.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator, dsdn-replay and dsdn-devnet
# shellcheck disable=SC2317 # await calls functions
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
export PATH=$bin:$PATH DSDN_HOME=$work/user
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

after_failure() {
    tail -n 6 ./*.err
    exit 1
}
launch() { # NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
stop() {
    kill "${pid[$1]}"
    wait "${pid[$1]}"
    unset "pid[$1]"
}

primary=127.0.0.1:$(free_port)
url=http://$primary
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6f6c646572"
devnet() { launch devnet dsdn-devnet --listen "$primary" --home chain --blocks every=200 --first-blocks 3 --validators 1 --skip-auth --token-file token; }
devnet
members=() validators=() http=() witness=()
for m in 1 2 3; do
    members+=(--member "$(dsdn key "$m.key")@127.0.0.1:$(free_port)")
    validators+=(--validator "$(dsdn key "$m.key")")
    http[m]=$(free_port) witness[m]=127.0.0.1:$(free_port)
done
quorum=quorum:${witness[1]},${witness[2]},${witness[3]}
for m in 1 2 3; do
    dsdn-coordinator ceremony --key "$m.key" --share "$m.share" -o "$m.json" --threshold 2 "${members[@]}" >/dev/null 2>>ceremony.err &
    pid[c$m]=$!
done
for m in 1 2 3; do wait "${pid[c$m]}" || fail "the members made no key"; done
succeeds dsdn-coordinator init --network update --da "$da" --committee 1.json "${validators[@]}" -o genesis.json
coordinator() {
    launch "c$1" dsdn-coordinator serve --genesis genesis.json --key "$1.key" --share "$1.share" --committee "$1.json" --data "c$1" --da "$da" \
        --token-file token.write --poll 50 --idle 1000 --port "${http[$1]}" --fallback "$quorum" --health-check-interval-ms 100
}
for m in 1 2 3; do
    launch "v$m" dsdn-validator --genesis genesis.json --da "$url" --key "$m.key" --data "v$m" --poll 50 --listen "${witness[m]}" \
        --http 127.0.0.1:0 --others "$quorum"
done
for m in 1 2 3; do coordinator $m; done
on() { DSDN_COORDINATOR_URL=http://127.0.0.1:${http[$1]} dsdn-coordinator "${@:2}" >out 2>err; }
has() { curl -sim "$patience" "http://127.0.0.1:${http[1]}$1" >answer && file_has "$2" answer; }
shows() { await has "$@" || fail "$1 lacks $2: $(head -c 900 answer)"; }
is_past() { has /nodes '"next"' && [ "$(number next answer)" -gt "$1" ]; }
grows() {
    shows /nodes '"next"'
    await is_past $(($(number next answer) + 2)) || fail "the log stands still"
}
grows

# ---- the committee enters fallback, and the log goes on while the node is away
await on 1 fallback enter || fail "a member cannot enter: $(cat err)"
until_says "submitted to the log" c1.err
grows
for m in 2 3; do await on $m fallback enter || fail "a member cannot enter: $(cat err)"; done
shows /fallback/status '"markers":{"state":"open"'
stop devnet
grows
devnet
for m in 1 2 3; do on $m fallback leave || fail "a member cannot leave: $(cat err)"; done
shows /fallback/status '"markers":{"state":"closed"'
grows
! file_has stale answer || fail "a current answer is marked as stale"
for name in c2 c3 v1 v2 v3; do stop $name; done

# ---- the node refuses the headers of a new app version
call devnet.Fault '[{"kind":"error","method":"header.*","text":"header has version 10, this node supports up to version 9"}]' >answer
shows /ready "the Celestia node is outdated"
says "update celestia-node" answer

# ---- a start without any DA layer
shows /nodes '"next"'
before=$(number next answer)
stop c1
stop devnet
coordinator 1
shows /nodes '"stale":true'
says "x-dsdn-stale: " answer
[ "$(number next answer)" = "$before" ] || fail "not the state before batch $before: $(cat answer)"
on 1 node list || fail "no list: $(cat err)"
says "may be out of date" err
shows /fallback/pending CATCHING_UP
curl -s -d x "http://127.0.0.1:${http[1]}/bundles" >answer
says CATCHING_UP answer

exit "$failed"
