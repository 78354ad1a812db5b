#!/bin/bash
# Each SDK is installed outside the source tree and runs the same tour on one network: an encrypted upload, a workload with progress,
# a cancelled call, and an error in both languages.  The Node, Go and Rust packages then run their tests of every operation.
# usage: test_sdks.sh DIRECTORY with the programs [LANGUAGE...]      DSDN_SDK_GIT=1 installs from a git URL (tests/sdks/run)
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi git
bin=$(realpath "$1")
source_dir=$(realpath "$(dirname "$0")/../..")
# shellcheck source=tests/e2e/sdks.sh
. "$source_dir/tests/e2e/sdks.sh"
languages=${*:2}
work=$(mktemp -d)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin PATH=$bin:$PATH DSDN_NODE_COMPUTE=1 DSDN_PARAMETERS=$no_missed_challenges
trap '"$source_dir/scripts/dev-run.sh" stop >/dev/null; clean_up' EXIT
cd "$work" || exit 1

succeeds clang --target=wasm32-wasi --sysroot=/usr -O2 -Wl,--strip-all,--stack-first,-z,stack-size=1048576 -o count.wasm "$sdks/tour/count.c"
succeeds install_library "$bin/.." "$work/prefix"
if [ -n "${DSDN_SDK_GIT:-}" ]; then
    repository=$work/dsdn.git
    succeeds git clone --bare --single-branch "$source_dir" "$repository"
fi
succeeds "$source_dir/scripts/dev-run.sh" start
[ $failed = 0 ] || exit 1

# Node exports its own OpenSSL, libuv, c-ares and zlib.  The loader must bind no library that the addon brings to them.
check_symbols() {
    LD_DEBUG=bindings LD_DEBUG_OUTPUT=symbols node -e 'import("dsdn")' || return
    grep -q 'binding file .*libdsdn-sdk.* to .*libcrypto' symbols.* || return
    ! grep -E "binding file .*lib(dsdn-sdk|curl|ssl|websockets).* to [^ ]*node \[0\]: .*\`(uv_|ares_|SSL_|EVP_|OPENSSL_|inflate|nghttp2_)" symbols.*
}

# A package from git has no verifier.wasm, and neither has a build without the verifier.
check_browser_entry() {
    [ -z "${repository:-}" ] && [ -e "$work/prefix/share/dsdn/verifier/verifier.wasm" ] || return 0
    node --input-type=module -e 'import {load} from "dsdn/browser"; await load()'
}

try() { # LANGUAGE, in its folder and with a key of its own
    local programs=(tour)
    [[ $1 = c || $1 = python ]] || programs+=(operations)
    "install_$1" "${programs[@]}" || return
    [ "$1" != node ] || { check_symbols && check_browser_entry; } || return
    timeout $((5 * patience)) ./tour ../count.wasm >output || return
    diff "$sdks/tour/expected.txt" output || return
    cp ../count.wasm . && mkdir site && echo '<p>page' >site/index.html
    [ ! -e operations ] || timeout $((5 * patience)) ./operations
}

declare -A job
for language in ${languages:-rust go node python c}; do
    lacking=$(missing "$language")
    [ -z "$lacking" ] || { skipped "$language" "needs $lacking"; continue; }
    mkdir "$language" && mkdir -m 700 "$language/home"
    cp network/user/{genesis.json,network} "$language/home"
    succeeds dsdn transfer --home network/user "$(dsdn key "$language/home/key")" 10000
    (cd "$language" && DSDN_HOME=$PWD/home try "$language") >"$language.log" 2>&1 &
    job[$language]=$!
done
for language in "${!job[@]}"; do
    if wait "${job[$language]}"; then echo "[       OK ] $language"; else fail "$language: $(tail -n 40 "$language.log")"; fi
done
exit $failed
