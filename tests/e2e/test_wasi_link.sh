#!/bin/bash
# `dsdn link` and `dsdn-replay exec` with modules from a real compiler, and random programs beside V8.
# DSDN_MODULES=10000 DSDN_SEED=1 for a campaign.
# usage: test_wasi_link.sh DIRECTORY with dsdn, dsdn-replay and link-compare
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi wasm-opt
bin=$(realpath "$1")
random=$(realpath "$(dirname "$0")/../official/link.mjs")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
export LC_ALL=C DSDN_HOME=$work/home PATH=$bin:$PATH

cat >show.c <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static int divide(int by) { return 7 / by; }

static int descend(int depth)
{
    if (!depth) exit(3);
    return descend(depth - 1) + printf("not reached\n");
}

int main(int argc, char **argv)
{
    unsigned random;
    getentropy(&random, sizeof random);
    FILE *in = fopen("/in/a", "r"), *data = fopen("/data/a", "r");
    printf("%s %d %s %c%c%c %lld %u\n", argv[0], divide(argc - 1), getenv("A") ? getenv("A") : "-", getchar(),
           in ? getc(in) : '-', data ? getc(data) : '-', (long long)time(NULL), random);
    return descend(1000);
}
END
compile() { clang --target=wasm32-wasi --sysroot=/usr -Wl,--stack-first "$@"; } # with -O, wasm-opt would strip the names
succeeds compile show.c -o show.wasm
mkdir in data copy && printf 1 >text && printf 2 >in/a && printf 3 >data/a

# ---- dsdn link
ends 0 dsdn link show.wasm -o copy/show.wasm --check
hash=$(cat out)
succeeds wasm-validate copy/show.wasm
ends 0 dsdn link show.wasm -o again.wasm --check --json
[ "$(jq -r '"\(.details.program) \(.details.size)"' out)" = "$hash $(stat -c %s again.wasm)" ] || fail "link --json: $(cat out)"
ends 0 dsdn link show.wasm -o -
cmp -s out copy/show.wasm || fail "linking twice gives different modules"
ends 0 dsdn link show.wasm -o large.wasm --reserve 16 --check
[ "$(cat out)" != "$hash" ] || fail "--reserve changes nothing"
large=$(cat out)
refuses 1 "-o FILE" dsdn link show.wasm

# ---- `dsdn run` and `dsdn-replay exec` take the same options, for the program and for the linked module
options=(--input text --dir in --data data --env A=b --seed s --time 5)
ends 6 dsdn run --local copy/show.wasm "${options[@]}" --json -- x --y
grep -q '^show.wasm 3 b 123 5 [0-9]*$' <(jq -j .details.output out) || fail "exit(3) deep in a call: $(cat out)"
steps=$(jq -r .details.steps out)
ends 0 dsdn-replay exec run show.wasm "${options[@]}" -- x --y
says "returned 3 after $steps steps"
says "$hash"
mv out expected
ends 0 dsdn-replay exec run copy/show.wasm "${options[@]}" -- x --y
cmp -s out expected || fail "the linked module differs: $(diff expected out)"
ends 0 dsdn-replay exec run show.wasm --reserve 16 -- 1 2 3 4 5 6 7 8 9
says "$large"
ends 0 dsdn-replay exec step show.wasm 2000 -- x
says agrees
ends 0 dsdn-replay exec diff show.wasm again.wasm -- x
says identical
ends 0 dsdn-replay exec run show.wasm
says "division by zero"
grep -q "^trapped in  *divide$" out || fail "the function is not named: $(cat out)"

# An envelope as a node has it is not wrapped again: this one is damaged.
printf '\0DSDWASI' >envelope
ends 0 dsdn-replay exec run again.wasm --input envelope
says "was stopped"

# ---- refusals
echo 'typedef int four __attribute__((vector_size(16))); volatile four a; int main(void) { a += a; }' >simd.c
succeeds compile -msimd128 simd.c -o simd.wasm
refuses 4 -mno-simd128 dsdn link simd.wasm -o refused.wasm
refuses 4 -mno-simd128 dsdn-replay exec run simd.wasm
succeeds compile -mexec-model=reactor -Wl,--export=puts simd.c -o reactor.wasm
refuses 4 -mexec-model=command dsdn link reactor.wasm -o refused.wasm
head -c 3000 show.wasm >short.wasm
refuses 4 "bytes follow" dsdn link short.wasm -o refused.wasm
refuses 4 "not a WebAssembly binary" dsdn link show.c -o refused.wasm
echo '(module (func (export "dsdn_run") (result i32) (i32.const 0)))' | wat2wasm - -o bare.wasm
refuses 1 "needs no linking" dsdn link bare.wasm -o refused.wasm
refuses 1 "does not use WASI" dsdn-replay exec run bare.wasm -- x
[ ! -e refused.wasm ] || fail "a refused module was written"

# ---- constructors that the host is expected to run
cat >constructed.c <<'END'
static volatile int status = 10;
__attribute__((constructor)) static void construct(void) { status += 7; }
int ENTRY(void) { return status; }
END
succeeds compile -DENTRY=dsdn_run -mexec-model=reactor -Wl,--export=dsdn_run constructed.c -o bare-reactor.wasm
succeeds compile -DENTRY=dsdn_run -nostdlib -Wl,--no-entry,--export-all constructed.c -o exported.wasm
succeeds compile -DENTRY=main -Wl,--export=__wasm_call_ctors constructed.c -o command.wasm
for module in bare-reactor exported command; do
    refuses 6 "returned 17" dsdn run --local $module.wasm
    succeeds dsdn link $module.wasm -o $module-linked.wasm --check
    refuses 6 "returned 17" dsdn run --local $module-linked.wasm
done
dsdn-replay exec run bare-reactor.wasm >out 2>err
says "without a call of its _initialize" err

# ---- random programs
if can_run "random programs" node; then
    node "$random" "$bin" "${DSDN_SEED:-1}" "${DSDN_MODULES:-30}" || fail "a linked program differs from V8"
    echo "node is not installed"
fi

[ $failed = 0 ] && echo "all good"
exit $failed
