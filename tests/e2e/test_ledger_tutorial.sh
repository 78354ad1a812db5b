#!/bin/bash
# With nothing but an installation: the tutorial "Build a ledger", and the template's web client in Chromium.
# Usage: test_ledger_tutorial.sh BIN
# examples: ledger-rust
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/rust_ledger.sh
. "$(dirname "$0")/rust_ledger.sh"
[ -n "$rust" ] || skip "needs Rust's target wasm32-unknown-unknown"
needs node wasi
build=$(dirname "$(realpath "$1")") work=$(mktemp -d) pids=()
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1
succeeds cmake --install "$build" --prefix "$work/usr"
export PATH=$work/usr/bin:$PATH HOME=$work
succeeds bash "$tests_folder/e2e/test_tutorials.sh" usr/bin "$work/usr/share/doc/dsdn/docs/guide/ledger.md"

can_run "the web client" browser usr/share/dsdn/verifier/verifier.html || exit $failed
ends 0 dsdn init --template ledger-rust tickets
succeeds rust_module rules.wasm <tickets/src/lib.rs
# try_page KIND SED_SCRIPT [VERIFIER]: with the last commands of the project's README, on other ports and with faster blocks
try_page() {
    local devnet port api_token
    mkdir "$work/$1" && cd "$work/$1" && cp ../tickets/{index.html,server.mjs,ledger.mjs} ../rules.wasm . || exit 1
    devnet=$(free_port) port=$(free_port) PORT=$(free_port)
    export PORT
    eval "$(sed -n -e "s/:26658/:$devnet/; s/:26659/:$port/; s/every=3000/every=200/; $2" -e '/^dsdn-devnet/,/^```/{/^```/!p}' ../tickets/README.md)" >out 2>&1
    mapfile -t pids < <(jobs -p)
    # shellcheck disable=SC2034 # fetch sends it
    [ "$1" = public ] || api_token=$(grep -v '^#' api.token)
    await gives_preconfirmations || fail "the README's $1 sequencer gives no preconfirmations: $(cat out page sequencer.log)"
    until_says open server.log
    node "$tests_folder/browser/ledger_page.js" "http://127.0.0.1:$PORT" "http://127.0.0.1:$devnet" "${@:3}" || fail "the $1 ledger's pages"
    kill "${pids[@]}"
    wait
}
gives_preconfirmations() { fetch "http://127.0.0.1:$port/ledger" >page && file_has '"no_preconfirmations":null' page; }
try_page public '' "$work/usr/share/dsdn/verifier"
try_page private 's/--public/--private/; s/ >sequencer.log/ --reading-key host-reading.key --api-token-file api.token&/; s/ >server.log/ api.token&/'
exit $failed
