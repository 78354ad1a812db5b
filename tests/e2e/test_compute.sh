#!/bin/bash
# Workloads on a network with real processes: the examples of docs/examples/guest are compiled, run here and by nodes that nobody trusts,
# with the same bytes coming back; a node is killed in the middle of one, and it is done and billed all the same; and nodes that lie are
# challenged and lose, though both sides are killed meanwhile.
# usage: test_compute.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator, dsdn-devnet, dsdn-ingress, dsdn-replay and node_liar
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
examples=$(realpath "$(dirname "$0")/../../docs/examples/guest")
work=$(in_memory)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH DSDN_NODE_COMPUTE=1
export DSDN_PARAMETERS="$no_missed_challenges challenge_ms=600000 challenge_max_ms=600000 turn_ms=600000" # however slow this machine is
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

after_failure() {
    for log in network/node-*.log; do tail -n 3 "$log"; done
    exit 1
}
compile() { clang --target=wasm32 -O2 -mbulk-memory -nostdlib -Wl,--no-entry,--stack-first,-z,stack-size=1048576 -o "$1.wasm" "$examples/$1.c" || fail "compiling $1"; }

# ---- on this machine
compile words
compile primes
echo "one two three" >text
dsdn run words.wasm --local --input text --store-after total >out 2>err || fail "here: $(cat err)"
[ "$(cat out)" = "3 words, 3 in all" ] || fail "here: $(cat out)"
grep -q "^1 counted$" err || fail "what it logs: $(cat err)"
dsdn run words.wasm --local --steps 100 >out 2>err
[ $? = 6 ] && grep -q "used up its steps: the limit was --steps 100$" err && [ ! -s out ] || fail "too few steps: $(cat out err)"
# With the documented command a stack overflow traps; with the linker's default layout there is a warning.
cat >deep.c <<'END'
#include "dsdn.h"
static volatile int table[100] DATA;
int dsdn_run(void)
{
    volatile char local[BYTES];
    for (int i = 0; i < BYTES; i++) local[i] = 1;
    return table[local[0]];
}
END
read -ra documented < <(sed -n 's/^ *\(clang .*\) -o words.wasm .*/\1/p' "$examples/../../reference/workloads.md")
for data in '' '={1}'; do
    deep() { "$@" -I"$examples" "-DDATA=$data" -o deep.wasm deep.c || fail "compiling deep.c"; }
    deep "${documented[@]}" -DBYTES=900000
    dsdn run deep.wasm --local 2>err && [ ! -s err ] || fail "900 KB of local variables: $(cat err)"
    deep "${documented[@]}" -DBYTES=1100000
    refuses 6 "trapped" dsdn run deep.wasm --local
    for level in -O0 -O2; do
        deep clang --target=wasm32 $level -nostdlib -Wl,--no-entry -DBYTES=1000
        ends 0 dsdn run deep.wasm --local
        says "warning: the stack of this module is above its static data" err
    done
done
refuses 4 "text is not a WebAssembly module" dsdn run text --local
refuses 1 "--seconds has no effect" dsdn run words.wasm --local --seconds 5
refuses 2 "writing nodir/x" dsdn run --public words.wasm -o nodir/x # before any network is asked for
dsdn-replay exec run words.wasm --input text >out || fail "exec run"
grep -q "^returned 0 after [0-9]* steps, with 18 bytes of output$" out || fail "exec run: $(cat out)"
steps=$(sed -n 's/.* after \([0-9]*\) steps.*/\1/p' out)
for step in 0 1 $((steps / 2)) $((steps - 1)) "$steps"; do
    dsdn-replay exec step words.wasm "$step" --input text >out 2>err && grep -q "^judge *agrees$" out || fail "exec step $step: $(cat out err)"
done
# pad BYTES: words.wasm with a custom section that brings it to that size
pad() {
    local rest=$(($1 - $(stat -c %s words.wasm) - 6)) shift
    cat words.wasm
    printf '\0'
    for shift in 0 7 14 21; do printf %b "\\x$(printf %x $((rest >> shift & 127 | 128)))"; done
    head -c $((rest + 1)) /dev/zero
}
pad $((16 << 20)) >largest.wasm
pad $(((64 << 20) + 1)) >too-large.wasm
[ "$(dsdn run largest.wasm --local --input text -q)" = "3 words, 3 in all" ] || fail "a module of 16 MiB"
refuses 4 "the limit is 67108864" dsdn run too-large.wasm --local
echo "one two thre" >other
dsdn-replay exec diff words.wasm --input text >out || fail "a run differs from itself: $(cat out)"
dsdn-replay exec diff words.wasm --input text --input other >out 2>err
[ $? = 3 ] && grep -q "first differ in" err || fail "exec diff: $(cat out err)"
[ "$(cut -d: -f2- out | sort -u | wc -l)" = 2 ] || fail "exec diff does not show what differs: $(cat out)"
echo 100000000 >many
dsdn-replay exec diff primes.wasm --input many >out 2>err &
compares() { read -ra stat <"/proc/$!/stat" && [ "${stat[13]}" -ge 20 ]; } # ticks of a processor
await compares || fail "no comparison: $(cat out err)"
kill -INT $! # once: `timeout` sends two, and a second one ends it without a word
wait $!
[ $? = 5 ] && [ ! -s out ] || fail "a comparison that was stopped knows how it ends: $(cat out err)"

# ---- by nodes
"$run" start >out 2>err || fail "start: $(cat err)"
says "The dashboard is at $(text listening network/coordinator.out)/"
all_compute() { [ "$("$run" status | grep -c "computes WebAssembly$")" = 4 ]; }
await all_compute || fail "which nodes compute: $("$run" status)"
until_says "this node is registered to run WebAssembly: 1 at a time" network/node-1.log

# ---- what cannot be done is said before anything is paid
refuses 6 "does not finish within --steps 100" dsdn estimate words.wasm --input text --steps 100
head -c 100 words.wasm >cut.wasm
refuses 4 "the module: " dsdn estimate cut.wasm
sed 's/input_read/input_reed/' words.wasm >imports.wasm
refuses 4 "imports dsdn.input_reed" dsdn estimate imports.wasm
ends 0 dsdn estimate words.wasm --nodes 2
says "there is only 1.  Use --nodes 1"
dsdn run --public words.wasm --nodes 2 2>few &
until_says "too few nodes can run it" few
kill $! 2>/dev/null
wait $!
# say TYPE PAYLOAD: the user's own event
say() { echo '{"type":"'"$1"'","payload":'"$2"'}' >event.json && dsdn send event.json -q >out 2>err || fail "$1: $(cat err)"; }
in_all() { dsdn estimate "$@" | sed -n 's/^in all *at most \([0-9.]*\) tokens.*/\1/p'; }
cp -r "$DSDN_HOME" poor && rm poor/key && poor=$(dsdn keys make --home poor) || fail "a key of somebody else"
alone=$(in_all words.wasm) all=$(in_all words.wasm --input text --store total)
say Transfer '{"to":"'"$poor"'","amount":{"asset":0,"units":"'$((10#${alone/./}))'"},"memo_hash":null,"max_fee":{"asset":0,"units":"1000000000"}}'
refuses 6 "$all tokens are needed" dsdn run --public words.wasm --input text --store total --home poor
grep -q "the balance is $alone.*account $(dsdn address --home poor)" err && [ ! -e poor/files ] || fail "enough for the module alone: $(cat err)"
ends 0 dsdn rewards --home poor
says "this key operates no node" err

dsdn estimate words.wasm --input text >out || fail "estimate"
grep -q "^steps  *$steps, measured locally$" out && grep -q "^run  *at most 0.0000.* tokens, on 1 node$" out || fail "estimate: not $steps steps: $(cat out)"
dsdn run --public words.wasm --input text --store total --store-after total-2 -q >out 2>err || fail "run: $(cat err)"
[ "$(cat out)" = "3 words, 6 in all" ] || fail "run: $(cat out)"
dsdn run words.wasm --local --input text --store total-2 -q >out
[ "$(cat out)" = "3 words, 9 in all" ] || fail "the store that came back: $(cat out)"
dsdn estimate words.wasm --input text | grep -q "^in all .* including 0.00000000 for storing" || fail "what is stored is counted again"

# ---- more commands than there are copies of the log wait their turn; none of them can end before the workload does
rows() { dsdn-replay query network/coordinator/log --require authorised --table "$1" --format ndjson --quiet; }
zero=$(printf '%064d' 0) hash=$(printf '%064d' 7)
say WorkloadSubmitted '{"workload":"'"$hash"'","kind":2,"module":"'"$(rows workload | jq -r .module)"'","input":"'"$zero"'","store":"'"$zero"'",
    "program":"'"$zero"'","input_hash":"'"$hash"'","state_root_before":"'"$hash"'","steps_max":"1","cpu":1,"memory_mb":64,"disk_gb":0,"gpu":0,
    "deadline":"'$(($(date +%s%3N) + 500000))'","max_fee":{"asset":0,"units":"1000000"},"replicas":1,"consensus":0}' # no node takes it
dsdn status >out
number=$(sed -n 's/  waiting for a node$//p' out)
tail -2 out | grep -q "^$number" && grep -q "^  ended 20.* UTC  words.wasm < text$" out || fail "the list of workloads: $(cat out)"
refuses 2 "there is no workload and no file" dsdn status "${number:1}x"
refuses 2 "does not exist or has expired" dsdn result "$hash"
refuses 6 "this one has ended" dsdn cancel "$(dsdn status | sed -n 's/  done by .*//p')"
cp -r "$DSDN_HOME" beside
waiting=()
for i in 1 2 3 4 5 6 7 8 9; do
    dsdn result "${number:0:12}" 2>"waits-$i" &
    waiting+=($!)
done
one_waits() { grep -q "waiting for one of 8 other dsdn commands" waits-*; }
await one_waits || fail "nine at a time: $(cat waits-*)"
ends 0 dsdn cancel "${number:0:12}" --home beside
says "$number  cancelled; the fee was refunded"
ends 0 dsdn cancel "$number" --home beside --json
says '"state":"cancelled"'
wait "${waiting[@]}"
[ "$(cat waits-* | grep -c "INCOMPLETE: cancelled")" = 9 ] || fail "nine at a time: $(cat waits-*)"

# ---- its node is killed in the middle of one
echo 30000000 >many # about a second of work, for each of those who run it
order() { number=$(dsdn run --public primes.wasm --input many --nodes 1 --no-wait -q 2>err) || fail "a long one: $(cat err)"; }
order
node=
runs() {
    ! compgen -G "network/node-*/work/$number/said" >/dev/null || order # it was done before we looked
    for n in 1 2 3 4; do
        [ ! -e "network/node-$n/work/$number/order" ] || [ -e "network/node-$n/work/$number/said" ] || node=$n
    done
    [ -n "$node" ]
}
await runs || fail "nobody runs it: $(dsdn status)"
"$run" kill "$node"
env -u DSDN_NODE_COMPUTE "$run" again "$node"
dsdn run --public primes.wasm --input many --steps 1000 --no-wait -q >short 2>err || fail "too few steps: $(cat err)"
dsdn result "$number" -q --timeout "$patience" >out 2>err || fail "no result: $(cat err; dsdn status)"
dsdn run primes.wasm --local --input many -q >here
cmp out here || fail "another result than here"
[ "$(dsdn logs "$number" -q)" = "1 done" ] || fail "its log: $(dsdn logs "$number")"
await all_compute || fail "a node forgot that it computes: $("$run" status)"
refuses 6 "used up its steps: the limit was --steps 1000" dsdn result "$(cat short)"
dsdn status "$(cat short)" | grep -q "reached its limit of 1000 steps" || fail "too few steps: $(dsdn status)"

# ---- who computes is paid; everybody can see for what
billed() { dsdn status "$number" -q | grep -q "costs 0.0000"; }
await billed || fail "nobody is paid: $(dsdn status)"
has_receipt() { rows receipt | grep -q '"kind":2'; } # the coordinator reads the log in its own time
await has_receipt || fail "no receipt"

# ---- the only node of a zone is away: a workload does not wait for that copy of its input, and the next run completes it
echo "one zone less" >less
"$run" kill 2
dsdn run --public words.wasm --input less --no-wait --timeout "$patience" >away 2>err || fail "without a zone: $(cat err)"
# The coordinator quarantines a node that holds up an assignment for five seconds, and a slow upload then finishes on the others.
file_has "does not respond" err || dsdn why "$(dsdn key network/node-2/key)" | grep -q "quarantined until it passes" ||
    fail "the absent node is not reported: $(cat err)"
"$run" again 2
ends 0 dsdn result "$(cat away)" --timeout "$patience"
says "3 words, 3 in all"
objects=$(rows object | wc -l)
ends 0 dsdn run --public words.wasm --input less --timeout "$patience"
[ "$(rows object | wc -l)" = "$objects" ] || fail "stored twice: $(rows object)"

ends 0 dsdn run --public words.wasm --input <(echo from a pipe too) --timeout "$patience"
says "4 words, 4 in all"

# ---- a module above 4 MiB
ends 0 dsdn run --public largest.wasm --input text --timeout "$patience"
says "3 words, 3 in all"

# ---- who deletes what he had run, and then challenges the result, loses: the node has kept it, also across a restart
echo "soon gone" >gone
dsdn run --public words.wasm --input gone >out 2>err || fail "run: $(cat err)"
number=$(sed -n 's/^workload //p' err)
mkdir objects
cp gone objects
dsdn delete gone -q >out 2>err || fail "delete: $(cat err)"
for n in 1 2 3 4; do
    [ -e "network/node-$n/work/$number/said" ] || continue
    "$run" kill $n
    "$run" again $n
done
say ChallengeOpened '{"challenge":"'"$number"'","workload":"'"$number"'","kind":1,"bond":{"asset":0,"units":"10000000000"}}'
listed() { rows game | grep -q "\"moves\":$1"; }
await listed 1 || fail "the node does not answer: $(rows game)"
say BisectionMove "$(dsdn-replay inspect network/coordinator/log --require authorised --where 'type == BisectionMove' --format ndjson --quiet | jq -c '.payload | .pick = 1')"
await listed 3 || fail "the node cannot run it again: $(rows game)" # its first list needed no run
doubted=$number

# Unless it is the executor, node 4 once computed that wrongly.  When it has a bond, it must repeat the run from its own copy of the input.
right=$(dirname network/node-?/work/"$doubted"/said) again=network/node-4/work/$doubted
if [ "$right" != "$again" ]; then
    cp -r "$right" "$again" && "$bin/node_liar" compute "$again" && ! cmp -s "$right/said" "$again/said" || fail "no wrong result was made"
fi

# ---- nodes 1 to 3 lie from now on; node 4 computes nothing, and watches them
mkdir liars
ln -s "$bin"/* liars
ln -sf "$bin/node_liar" liars/dsdn-node
watcher=$(dsdn key network/node-4/key)
for n in 1 2 3; do
    "$run" kill $n
    DSDN_BIN=$work/liars "$run" again $n
done
watch() {
    "$run" kill 4
    DSDN_NODE_COMPUTE=0 DSDN_NODE_WATCH=1 "$run" again 4
}
watch
refuses 3 "is false: the trial on this machine had another output" dsdn run words.wasm --public --input text --store-after lost
[ ! -s out ] && [ ! -e lost ] || fail "a false result was written: $(cat out)"
number=$(sed -n 's/^workload //p' err)
refuses 3 "is false" dsdn result "$number"
ends 0 dsdn status "$number"
says "false: the trial on this machine had another result"
ends 0 dsdn result "$number" --home beside # it has made no trial
[ "$(cat out)" = "2 words, 3 in all" ] || fail "nobody lied: $(cat out)"
dsdn result "$number" -q --home beside --store-after lost >out 2>err
[ $? = 3 ] && [ ! -e lost ] && grep -q "the node's store is not the one" err || fail "a store that is gone: $(cat err)"
names_liar() { liar=$(rows workload | jq -r --arg id "$number" 'select(.workload == $id and .state == 2) | .node') && [ -n "$liar" ]; }
await names_liar || fail "the coordinator has no result: $(rows workload)"
# Only now the watcher gets its bond: what is refuted has no result to ask for.
echo '{"type":"Transfer","payload":{"to":"'"$watcher"'","amount":{"asset":0,"units":"20000000000"},"memo_hash":null,"max_fee":{"asset":0,"units":"0"}}}' >bond.json
dsdn send bond.json -q >out 2>err || fail "the bond: $(cat err)"
challenged() { rows game | grep -q "\"challenger\":\"$watcher" || refuted; }
refuted() { dsdn status "$number" -q | grep -q "the fee was refunded"; }
await challenged || fail "nobody doubts it: $(dsdn status)"
watch
for n in 1 2 3; do
    [ "$(dsdn key "network/node-$n/key")" != "$liar" ] && continue
    node=$n
    "$run" kill $n
    DSDN_BIN=$work/liars "$run" again $n
done
await refuted || fail "the lie stands: $(dsdn status; rows game)"
punished() { rows stake | grep "$liar" | grep -q '"amount":"45000000000"'; }
await punished || fail "it costs the liar nothing: $(rows stake)"
dsdn why "$liar" | grep -q "its stake is 450.00000000 of 500.00000000 tokens.*dsdn stake $liar 50.0" || fail "why: $(dsdn why "$liar")"
lacks() { fetch "$(cat "network/node-$node/http")/ready" >out && grep -q "stake is 450.* 50.00000000 are missing" out; }
await lacks || fail "a node with too little stake: $(cat out)"
await cmp -s "$right/said" "$again/said" || fail "node 4 keeps its wrong result"
! rows game | grep -q "\"challenger\":\"$watcher" || fail "node 4 has challenged a right result: $(rows game)"
[ "$(rows game | grep -v "$doubted")" = "" ] || fail "a game goes on: $(rows game)"

# ---- a node of class DataCenter, whose operator has signed much before, and is elsewhere (docs/reference/node.md)
coordinator=$(text listening network/coordinator.out)
install -d -m 700 big && big=$(dsdn key big/key)
refuses 1 "needs a stake of 5000.00000000 tokens" dsdn node register --datacenter --zone hall --addr 127.0.0.1:1 --node-key big/key
ends 0 dsdn stake --yes "$big" 5000
ends 0 dsdn-node init --data big --genesis network/genesis.json --zone hall --address 127.0.0.1:1 --capacity 1 --datacenter \
    --operator "$(dsdn keys)" --nonce "$(dsdn nonce --home poor --owner "$(dsdn keys)")"
ends 0 dsdn sign big/registration --key "$DSDN_HOME/key" -o bundle
ends 0 curl -s --fail-with-body --data-binary @bundle "$coordinator/bundles"
registered() { rows node | grep "$big" | grep -q '"node_class":1'; }
await registered || fail "no node of class DataCenter: $(rows node)"

# ---- an auditor gets what the log names, runs all of it again, and finds the one lie
dsdn-replay inspect network/coordinator/log --require authorised --where 'type == ObjectDeclared' --format ndjson --quiet >declared || fail "inspect"
while read -r line; do
    object=$(sed 's/.*"object":"\([0-9a-f]*\)".*/\1/' <<<"$line")
    owner=$(sed 's/.*"owner":"\([0-9a-f]*\)".*/\1/' <<<"$line")
    dsdn get "$object" --owner "$owner" -o "objects/$object" -q 2>err </dev/null || grep -qi delete err || fail "get: $(cat err)"
done <declared
dsdn-replay --verify network/coordinator/log --require authorised --reexecute --objects objects >out 2>err
[ $? = 3 ] || fail "an auditor: $(cat out err)"
grep -q "^results: .* 1 false, 0 not run$" out && grep "^false result: workload $number, node $liar," out | grep -q output_hash || fail "an auditor: $(cat out err)"
