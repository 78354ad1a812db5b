#!/bin/bash
# WASI programs in C: the adapter's behavior and limits on this machine, then runs on a development network.
# usage: test_wasi.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator, dsdn-devnet, dsdn-ingress and dsdn-replay
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi
bin=$(realpath "$1")
root=$(realpath "$(dirname "$0")/../..")
run=$root/scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH DSDN_NODE_COMPUTE=1
export DSDN_PARAMETERS=$no_missed_challenges
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

prints() { [ "$(<out)" = "$1" ] || fail "printed \"$(head -c 600 out)\", not \"$1\""; }
same() { diff -r "$1" "$2" >differences || fail "$1 and $2 differ: $(head -c 600 differences)"; }
probe() { ends "$1" dsdn run probe.wasm --local "${@:2}"; } # STATUS ARGUMENT...

# ---- the checked-in adapter
if [[ $(clang --version) = "Debian clang version 14.0.6"* ]]; then
    succeeds "$root/scripts/wasi-adapter" adapter.wasm
    cmp -s adapter.wasm "$root/products/compute/wasi/adapter.wasm" || fail "adapter.wasm is not what its source gives; run scripts/wasi-adapter"
else
    echo "[  SKIPPED ] adapter_matches_its_source (needs Debian's clang 14.0.6)"
fi
version=$(sed -n 's/^#define DSDN_WASI_ADAPTER_VERSION \([0-9]*\)u$/\1/p' "$root/products/compute/wasi/adapter.h")
hash=$(sha256sum <"$root/products/compute/wasi/adapter.wasm")
says "| $version | \`${hash%% *}\` |" "$root/docs/formats/wasi.md"

# Linking is a separate step, because with -O clang would run wasm-opt, which removes the names of functions.
for name in count files probe; do
    succeeds clang --target=wasm32-wasi --sysroot=/usr -O1 -c -o $name.o "$root/tests/wasi/$name.c"
    succeeds clang --target=wasm32-wasi --sysroot=/usr -Wl,--stack-first,-z,stack-size=1048576 -o $name.wasm $name.o
    [ $name = probe ] || succeeds cc -o $name "$root/tests/wasi/$name.c"
done

# ---- arguments, environment, standard input and files give what they give natively
mkdir -p in/sub
echo "one two three" >text
seq 5000 >in/numbers
printf 'no newline' >"in/sub/two words"
arguments=(- in/numbers "in/sub/two words" "no such file" --missing)
count=(count.wasm --input text --dir in --env "TITLE=a = b")
TITLE="a = b" ./count "${arguments[@]}" <text >native.out 2>native.err
ends 6 dsdn run "${count[@]}" --local -- "${arguments[@]}"
same out native.out
says "$(<native.err)" err
says "the program returned 2" err
TITLE=host ends 0 dsdn run count.wasm --local
prints ""

# ---- random file operations agree with Linux, and the image of /data is canonical
mkdir native links
for seed in 1 2 3; do
    ./files native $seed 3000 >native.files
    ends 0 dsdn run files.wasm --local --data data --store-after store -- /data $seed 3000
    same out native.files
    same data native
    ends 0 dsdn run files.wasm --local --data native --store-after packed -- /data 0 0
    cmp -s -n "$(stat -c %s packed)" packed store || fail "the adapter and the client write different images for seed $seed"
done
[ "$(find data -type f -size +2 | wc -l)" -ge 5 ] || fail "too few files to compare: $(find data)"
./files links 4 6000 links >native.files
ends 0 dsdn run files.wasm --local -- /tmp 4 6000 links
same out native.files
ends 0 dsdn run files.wasm --local --dir data::/copy -- /copy 5 3000
same data native
./files native 5 3000 >native.files
same out native.files

# ---- time and random bytes; the key stream is that of RFC 8439, appendix A.1
declare -A streams
for _ in 1 2; do
    before=$(date +%s)
    probe 0 world
    read -r clock _ _ stream <out
    ((before <= ${clock%.*} && ${clock%.*} <= $(date +%s))) || fail "the clock starts at $clock, and not at $before"
    streams[$stream]=
done
[ ${#streams[@]} = 2 ] || fail "two runs have the same random bytes"
probe 0 --seed abc world
read -r clock _ _ seeded <out
((${clock%.*} >= before)) || fail "--seed also fixes the clock, at $clock"
probe 0 --time 1000 world
read -r clock _ _ stream <out
[[ $clock = 1000.000001 && $stream != "$seeded" && ! -v streams[$stream] ]] || fail "--time alone: $(cat out)"
# An envelope that release 0.5.0 has stored keeps its seed of zeros and its date.
ends 0 dsdn link probe.wasm -o linked.wasm
{ printf '\0DSDWASI\1\0\0\0\0\0\0\0\0\0\xfa\xed\x51\x72\x86\x18' && head -c 32 /dev/zero &&
    printf '\2\0\0\0\x08\0\0\0' && head -c 16 /dev/zero && printf 'p\0world\0'; } >stored
ends 0 dsdn run linked.wasm --local --input stored
stream=76b8e0ada0f13d90405d6ae55386bd28bdd219b8a08ded1aa836efcc8b770dc7da41597c5157488d7724e03fb8d84a376a43b8f41518a11cc387b669b2ee6586
prints "1767225600.000001 1767225600.000002 1767229200.000003 ${stream}9f07e7be5551387a"
probe 0 --time 1000 --seed abc world
key=$(printf abc | sha256sum)
stream=$(head -c 72 /dev/zero | openssl enc -chacha20 -K "${key%% *}" -iv "$(printf %032d 0)" | od -An -v -tx1 | tr -d ' \n')
prints "1000.000001 1000.000002 4600.000003 $stream"
[ "$seeded" = "$stream" ] || fail "the random bytes of a seed depend on the time"

# ---- standard error
probe 0 complain
printf 'one line\n\nx%s\n%s\nno ?[1mend\n' "$(printf 'é%.0s' {1..511})" "$(printf 'é%.0s' {1..89})" >expected
same err expected

# ---- what may be written
for path in /in/numbers /in/new /new; do
    probe 6 --dir in append $path x
    prints "append: Read-only file system"
done
probe 6 append /data/file x
prints "append: No such file or directory"
probe 6 --data state symlink .. /data/link
prints "symlink: Operation not permitted"

# ---- limits
probe 0 flood 16384
[ "$(stat -c %s out)" = $((16 << 20)) ] || fail "16 MiB of output"
probe 6 flood 16385
prints ""
says "was stopped: its standard output exceeds 16 MiB" err
for address in ffc00000 fffffff8 8000000; do # the first would wrap around into the reserve
    probe 6 --input text address $address
    says "was stopped: it passed an invalid address to a system call" err
done
fills() { # LEAST MOST: both rounds wrote so many KiB
    local kib rest
    read -r kib rest <out
    [ "$(uniq out)" = "$kib $rest" ] && [ "$rest" = "KiB: No space left on device" ] && [ "$kib" -ge "$1" ] && [ "$kib" -le "$2" ] ||
        fail "filling: $(cat out err)"
}
probe 0 fill /tmp/big
fills 3700 4096
says "dsdn: the space for temporary files and file names is full" err
probe 0 --reserve 16 fill /tmp/big
fills 15800 16384
probe 0 --data full fill /data/big
fills 65534 65534
says "dsdn: /data is full" err
[ "$(stat -c %s full/big)" = $((65534 << 10)) ] || fail "a full /data was not saved"
probe 0 --data full remove /data/big
[ -z "$(ls -A full)" ] || fail "the last file of /data was not removed"
probe 0 --data deep nest 64
probe 6 --data deeper nest 65
says "a path in /data has more than 64 components" err

# Ten times the files take little more than ten times the steps.
steps_of() { probe 0 --json --store-after store churn /data "$1" && says "\"output\":\"$1\\n\"" && number steps out; }
few=$(steps_of 2000) many=$(steps_of 20000)
[ "$many" -lt $((13 * few)) ] || fail "2,000 files take $few steps, and 20,000 take $many"

# ---- failures leave the folder alone
probe 0 --data state append /data/log a
probe 6 --data state crash /data/log
says "the program trapped: unreachable code, in the function crash_here" err
[ "$(<state/log)" = a ] || fail "a program that trapped changed its folder"
for _ in 1 2 3 4; do dsdn run probe.wasm --local --quiet --data shared append /data/log x >/dev/null & done
wait
[ "$(<shared/log)" = xxxx ] || fail "four runs at once on one folder left $(<shared/log)"
ln -s ../text in/link
refuses 1 "in/link is a symbolic link" dsdn run probe.wasm --local --dir in
rm in/link
refuses 1 "two files would have the path /in/numbers" dsdn run probe.wasm --local --dir in --dir in
refuses 1 "contains the working directory" dsdn run probe.wasm --local --data .
refuses 1 "--env" dsdn run probe.wasm --local --env NAME
refuses 4 "not a valid image of /data" dsdn run probe.wasm --local --store text
refuses 1 "are for WASI programs" dsdn run "$bin/vm_guest" --local -- argument

# ---- on nodes
"$run" start >log 2>&1 || { fail "the network did not start: $(tail -5 log)"; exit 1; }
all_compute() { [ "$("$run" status | grep -c "computes WebAssembly$")" = 4 ]; }
await all_compute || fail "which nodes compute: $("$run" status)"
refuses 1 "contains the secret key" dsdn run --public probe.wasm --dir network/user

ends 0 dsdn estimate probe.wasm --data state --json -- append /data/log b
cp out estimate
ends 0 dsdn run --public probe.wasm --data state --json -- append /data/log b
cp out answer
[ "$(jq .details.steps answer)" = "$(jq .details.steps_max estimate)" ] || fail "the estimate differs from the run: $(cat estimate answer)"
jq -e '.details | .memory_bytes > 5 * 1048576 and .memory_bytes < 6 * 1048576 and .read_bytes > 100 and .written_bytes > 1024' estimate >log ||
    fail "the resources of the estimate: $(cat estimate)"
[ "$(<state/log)" = ab ] || fail "/data after a run on a node: $(cat state/log)"
workload=$(jq -r .details.workload.id answer)
ends 0 dsdn result "$workload" --data again
same state again
echo precious >again/other
ends 2 dsdn result "$workload" --data again
says "again was left unchanged" err
[ -e again/other ] || fail "result --data removed a file that the workload never had"

for round in 1 2; do
    ends 6 dsdn run --public "${count[@]}" --seed same --time 5 --json -o remote.out -- "${arguments[@]}"
    same remote.out native.out
    says "$(<native.err)" err
    jq -r .details.workload.id out >id-$round
    dsdn-replay query network/coordinator/log --require authorised --table execution --format ndjson --quiet |
        jq -c --arg id "$(<id-$round)" 'select(.workload == $id) | [.output_hash, .trace_root, .instructions]' >commitment-$round
done
[ -s commitment-1 ] && ! cmp -s id-1 id-2 || fail "two workloads were expected: $(cat id-1 id-2)"
same commitment-1 commitment-2

# ---- each run on nodes has its own seed and time, and its stored files repeat it
for round in 1 2; do
    before=$(date +%s)
    ends 0 dsdn run probe.wasm --public --json -o world-$round world
    read -r clock _ _ stream <world-$round
    [[ ${clock%.*} -ge $before && ! -v streams[$stream] ]] || fail "a run on a node has an old seed or time: $(cat world-$round)"
    streams[$stream]=
done
ends 0 dsdn status "$(jq -r .details.workload.id out)" --json
succeeds dsdn get "$(jq -r .details.input out)" -o envelope
ends 0 dsdn run linked.wasm --local --input envelope
same out world-2
[ -z "$(find . -name '.dsdn-data-*')" ] || fail "a temporary folder was left behind"
exit $failed
