#!/bin/bash
# Linux programs as workloads, on a network with real processes (docs/reference/workloads.md#linux-programs): two nodes of different operators come to the same,
# whatever the program does, also when they are killed in the middle of it; they are paid for what it took; and a node on a machine that
# cannot isolate programs says so.
# usage: test_programs.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator, dsdn-devnet, dsdn-ingress and dsdn-replay
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
export DSDN_NODE_COMPUTE=1 DSDN_NODE_COMPUTE_LINUX=1 DSDN_OPERATORS=4 DSDN_PARAMETERS=$no_missed_challenges
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

after_failure() {
    for log in network/node-*.log; do tail -n 3 "$log"; done
    exit 1
}

cat >tool.c <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int main(void)
{
    char word[16] = "";
    int a = 0, b = 0;
    if (scanf("%15s %d %d", word, &a, &b) < 1) return 2;
    fprintf(stderr, "to %s\n", word);
    if (strcmp(word, "add") == 0) return printf("%d\n", a + b) < 0;
    if (strcmp(word, "wait") == 0) return sleep((unsigned)a) || puts("waited") < 0;
    if (strcmp(word, "crash") == 0) abort();
    if (strcmp(word, "need") == 0) {
        for (pid_t child; --b;)
            if ((child = fork()) <= 0) return child < 0 || pause();
        char *volatile memory = malloc((size_t)a << 20);
        return !memory;
    }
    while (strcmp(word, "fork") == 0) fork();
    while (strcmp(word, "write") == 0) puts("more and more");
    for (;;) continue;
}
END
cc -O1 -static -s -o tool tool.c || fail "compiling"
cc -O1 -o dynamic tool.c || fail "compiling"
for word in "add 20 22" "crash" "loop" "fork" "write" "wait 4"; do echo "$word" >"${word%% *}"; done

# ---- on this machine
dsdn run dynamic --local 2>err && fail "a program that is not static"
grep -q "is not static" err || fail "a program that is not static: $(cat err)"
dsdn run tool --local --input add >out 2>err
if grep -q "cannot sandbox programs" err; then
    skip "$(cat err)"
fi
[ "$(cat out err)" = "42
to add" ] || fail "here: $(cat out err)"
mkdir root && cp tool root/main
tar --format=ustar -C root -cf tool.tar .
[ "$(dsdn run tool.tar --local --input add -q)" = 42 ] || fail "an archive"
refuses 1 "--steps has no effect" dsdn run tool --local --input add --steps 5
cp tool foreign && printf '\363' | dd of=foreign bs=1 seek=18 conv=notrunc status=none # RISC-V
refuses 4 "built for another processor: this machine runs" dsdn run foreign --local
refuses 4 "nodes run only x86-64 programs" dsdn run --public foreign
if can_run "a Go program" go; then
    printf 'package main\nfunc main() { c := make(chan int); go func() { c <- 42 }(); println(<-c) }\n' >main.go
    # Compiling the runtime takes 15 s, so it is cached beside the C objects.
    cache=$(ccache --get-config cache_dir)/dsdn-go && [[ $cache = /* ]] && mkdir -p "$cache" && [ -w "$cache" ] || cache=$work/go-cache
    CGO_ENABLED=0 GOCACHE=$cache go build -gcflags='all=-N -l' -o go-tool main.go || fail "compiling Go"
    ends 0 dsdn run go-tool --local
    says 42 err
fi

# ---- by nodes
"$run" start >out 2>err || fail "start: $(cat err)"
first() { [ "$(dsdn run --public tool --input add -q 2>err)" = 42 ]; }
await first || fail "run: $(cat err; dsdn status)" # once the log knows which nodes take such programs
ends 0 dsdn estimate dynamic # it may be meant for storing
says "cannot run   the binary is not static" out
refuses 4 "is not static" dsdn estimate dynamic --input add
dsdn estimate tool >out || fail "estimate"
grep -q "^run  *at most 0.* tokens, on 2 nodes$" out && ! grep -q "^heavy" out || fail "estimate: $(cat out)"
ends 0 dsdn estimate tool --memory 4096
says "DataCenter nodes are preferred"
says "limits on offer are --memory 512"
echo "need 40 3" >need # MiB in each of 3 processes, which get equal shares of the memory
ends 0 dsdn estimate tool --input need --measure --json
jq -e '.details | .processes == 4 and .memory_mb == 320 and .seconds >= 10' out >/dev/null || fail "estimate --measure: $(cat out)"
ends 0 dsdn estimate tool --input add --measure --seconds 77
says "limits       --seconds 77 --memory 20 --processes 1"
refuses 6 "fails even with --processes 2" dsdn estimate tool --input need --measure --processes 2
refuses 1 "needs a program" dsdn estimate tool.c --measure

# order WORD OPTION...: orders it, and remembers its number.
order() {
    dsdn run --public tool --input "$1" --no-wait -q "${@:2}" >"$1.number" 2>err || fail "$1: $(cat err)"
}
status_says() { dsdn status "$(cat "$1.number")" -q >status && grep -q "$2" status; }
# ends_so WORD TEXT: what a user is told about it.
ends_so() {
    await status_says "$1" "failed on nodes" || fail "$1 has no result: $(dsdn status)"
    dsdn result "$(cat "$1.number")" -q >out 2>err
    [ $? = 6 ] && grep -q "the program $2" err && [ ! -s out ] || fail "$1: $(cat out err)"
}
order crash
order write
order loop --seconds 2
order fork --seconds 2 --processes 4
ends_so crash "was killed by signal 6"
ends_so write "was killed by signal 25"
ends_so loop "used up its time: the limit was --seconds 2"
ends_so fork "used up its time"
[ "$(dsdn logs "$(cat crash.number)" -q)" = "to crash" ] || fail "logs"

# ---- they are paid for what it took
await status_says loop "costs 0" || fail "nobody is paid: $(cat status)"
grep -q "failed on nodes [0-9a-f]*, [0-9a-f]*: [0-9]* ms of CPU time, 0 bytes of output" status || fail "status: $(cat status)"
two_paid() { # the coordinator reads the log in its own time
    paid=$(dsdn-replay query network/coordinator/log --require authorised --table receipt --format ndjson --quiet | grep -c "\"workload\":\"$(cat loop.number)\"")
    [ "$paid" = 2 ]
}
await two_paid || fail "$paid nodes are paid"

# ---- a result is confirmed by the order of the draw, as recorded before the submission
order add
await status_says add "done by nodes" || fail "add has no result: $(dsdn status)"
record=$DSDN_HOME/draws/$(<add.number)
mv "$record" order || fail "the draw was not recorded"
ends 0 dsdn result "$(<add.number)" -q
says "only the home that submitted" err
head -c 96 /dev/zero | cat - order >"$record" # three other workers come first
refuses 3 "not confirmed: the sequencer passed over at least" dsdn result "$(<add.number)" -q
says 42
status_says add "not confirmed" || fail "status: $(cat status)"
mv order "$record"
ends 0 dsdn result "$(<add.number)" -q

# ---- either of the two has the result
both=()
for id in $(sed -n 's/.*done by nodes \([0-9a-f]*\), \([0-9a-f]*\):.*/\1 \2/p' status); do
    for n in 1 2 3 4; do [[ $(dsdn key "network/node-$n/key") != "$id"* ]] || both+=("$n"); done
done
"$run" kill "${both[0]}"
[ "$(dsdn result "$(cat add.number)" -q 2>err)" = 42 ] || fail "without the first node: $(cat err)"
"$run" kill "${both[1]}"
refuses 2 "none of the 2 nodes that ran it returned the result" dsdn result "$(cat add.number)" -q
for n in "${both[@]}"; do "$run" again "$n"; done

# ---- who runs it is killed in the middle
long_one() { order wait --seconds 1800 && number=$(<wait.number); }
long_one
run_it() {
    ! compgen -G "network/node-*/work/$number/said" >/dev/null || long_one # it was done before we looked
    running=
    for n in 1 2 3 4; do
        [ ! -e "network/node-$n/work/$number/order" ] || [ -e "network/node-$n/work/$number/said" ] || running="$running $n"
    done
    [ -n "$running" ]
}
await run_it || fail "nobody runs it: $(dsdn status)"
for n in $running; do "$run" kill "$n"; done
for n in $running; do "$run" again "$n"; done
await status_says wait "done by node" || fail "no result: $(dsdn status)"
[ "$(dsdn result "$number" -q)" = waited ] || fail "another result"

# ---- a machine that cannot do it
"$run" kill 4
DSDN_NODE_COMPUTE_CGROUP=$work "$run" again 4
http=$(sed -n 's/.*"http":\([0-9]*\).*/\1/p' network/node-4.out)
unable() { fetch "http://127.0.0.1:$http/ready" | grep -q '"ISOLATION".*lacks memory.max'; }
await unable || fail "it is ready: $(curl -s "http://127.0.0.1:$http/ready")"
grep -q "cannot sandbox programs" network/node-4.log || fail "it does not say so"
