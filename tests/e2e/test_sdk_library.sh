#!/bin/bash
# Every operation of libdsdn-sdk on a development network: from a program that was built against the first header, and from Python.
# test_sdks.sh installs the packages and runs the tours.
# usage: test_sdk_library.sh DIRECTORY with dsdn, its daemons and released_sdk
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi
bin=$(realpath "$1")
root=$(realpath "$(dirname "$0")/../..")
work=$(in_memory)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH DSDN_NODE_COMPUTE=1
export DSDN_BLOCK_MS=100 DSDN_PARAMETERS=$no_missed_challenges
unset DSDN_SDK_LIBRARY # Python must find the library beside the dsdn in the PATH
export PYTHONPATH=$root/sdks/python PYTHONDONTWRITEBYTECODE=1
trap '"$root/scripts/dev-run.sh" stop; clean_up' EXIT
cd "$work" || exit 1

succeeds "$root/scripts/dev-run.sh" start
succeeds clang --target=wasm32-wasi --sysroot=/usr -O2 -Wl,--stack-first,-z,stack-size=1048576 -o count.wasm "$root/sdks/tour/count.c"
echo 'void gf_mul(void) { __builtin_trap(); }' >clash.c # Node exports this name, which ISA-L uses too
succeeds cc -shared -fPIC -o clash.so clash.c
mkdir site && echo hello >site/index.html

ends 0 released_sdk count.wasm site
says " works"
[ ! -s err ] || fail "the library printed: $(cat err)"

python3 "$root/tests/e2e/sdk_operations.py" || fail "the operations in Python"
succeeds python3 "$root/scripts/sdk-calls.py" 20
exit $failed
