#!/bin/bash
# Each SDK is installed outside the source tree and runs the same tour on one network: an encrypted upload, a workload with progress,
# a cancelled call, and an error in both languages.  The Node, Go and Rust packages then run their tests of every operation.
# The network, the installation and the examples at the end are those of docs/guide/sdks.md.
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

succeeds install_library "$bin/.." "$work/prefix"
if [ -n "${DSDN_SDK_GIT:-}" ]; then
    repository=$work/dsdn.git
    succeeds git clone --bare --single-branch "$source_dir" "$repository"
fi
commands=$(block guide/sdks "Use an SDK" bash)
commands=${commands//\/path\/to\/dsdn/$source_dir}
commands=${commands/$'\ndsdn dev shell\n'/$'\neval "$(dsdn dev shell -- bash -c "export -p")"\n'}
mkdir tmp
DSDN_ECONOMY=0 TMPDIR=$work/tmp succeeds typed "$commands"$'\n''test "$DSDN_HOME" -ef "$DSDN_DEV/user"'
succeeds cp tmp/*/count.wasm .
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

# example HEADING LANGUAGE PATTERN: saves the section's example, and runs it with its output in ./printed.  The file's name and the
# command, which matches PATTERN, are quoted in that section, or in the section $named_in.
example() {
    local file command
    file=$(quoted guide/sdks "${named_in:-$1}" '^[a-z/]+[.](py|mjs|go|rs|c)$') && command=$(quoted guide/sdks "${named_in:-$1}" "$3") || return
    block guide/sdks "$1" "$2" >"$file" || return
    [ "$2" != c ] || from_chapter C || return
    timeout $((5 * patience)) bash -c "$command" >printed
}
prints_as() { diff <(block guide/sdks "$1" text) printed; } # HEADING

examples_python() {
    local named_in="Store data"
    example "Store data" python '^python' && prints_as "Store data" || return
    example "Handle errors" python '^python' && prints_as "Handle errors" || return
    example "Run a program" python '^python' || return
    # A fast workload passes through some stages unseen.
    block guide/sdks "Run a program" text >shown && sed -i '${/^$/d}' printed || return
    ! grep -vxFf shown printed && diff <(tail -n 2 shown) <(tail -n 2 printed)
}
examples_node() { example Node js '^node ' && prints_as Node; }
examples_go() { example Go go '^go ' && prints_as Node; }
examples_rust() { { flock 9 && example Rust rust '^cargo '; } 9>"$tool_cache/cargo.lock" && prints_as Node; }
examples_c() { example C c '^[.]/' && jq -es 'length == 2 and (.[1] | .bucket == "notes" and .copied == 1 and .bytes == 5)' printed; }

try() { # LANGUAGE, in its folder and with a key of its own
    local programs=(tour)
    [[ $1 = c || $1 = python ]] || programs+=(operations)
    "install_$1" "${programs[@]}" || return
    [ "$1" != node ] || { check_symbols && check_browser_entry; } || return
    timeout $((5 * patience)) ./tour ../count.wasm >output || return
    diff "$sdks/tour/expected.txt" output || return
    cp ../count.wasm . && mkdir site && echo '<p>page' >site/index.html
    [ ! -e operations ] || timeout $((5 * patience)) ./operations || return
    "examples_$1"
}

declare -A job
for language in ${languages:-rust go node python c}; do
    lacking=$(missing "$language")
    [ -z "$lacking" ] || { skipped "$language" "needs $lacking"; continue; }
    mkdir "$language" && mkdir -m 700 "$language/home"
    cp network/user/{genesis.json,network} "$language/home"
    succeeds dsdn pay --yes --home network/user "$(dsdn key "$language/home/key")" 10000
    (cd "$language" && DSDN_HOME=$PWD/home try "$language") >"$language.log" 2>&1 &
    job[$language]=$!
done
for language in "${!job[@]}"; do
    if wait "${job[$language]}"; then echo "[       OK ] $language"; else fail "$language: $(tail -n 40 "$language.log")"; fi
done
succeeds from_chapter "End the practice"
[ ! -e network/genesis.json ] || fail "the practice's network is not removed"
exit $failed
