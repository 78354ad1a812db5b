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
succeeds bash "$tests_folder/e2e/test_tutorials.sh" usr/bin "$work/usr/share/doc/dsdn/docs/tutorial/build-a-ledger.md"

can_run "the web client" browser usr/share/dsdn/verifier/verifier.html || exit $failed
ends 0 dsdn init --template ledger-rust tickets
succeeds rust_module rules.wasm <tickets/src/lib.rs
dsdn-devnet --listen 127.0.0.1:0 --blocks every=200 --token-file token >devnet 2>devnet.log &
pids+=($!)
wait_line devnet
port=$(free_port) da="celestia:$(text url devnet)?namespace=$(printf %038d 0)7469636b657473303031"
options=(--catalogue rules.wasm --key sequencer.key --da "$da" --token-file token.write)
ends 0 dsdn-coordinator init "${options[@]}" --network tickets -o genesis.json
dsdn-coordinator "${options[@]}" --genesis genesis.json --data data --listen "127.0.0.1:$port" --delay 50 --poll 100 &>sequencer.log &
pids+=($!)
until_says "ready at height" sequencer.log
sed "s/:26659/:$port/" tickets/index.html >index.html
node "$tests_folder/browser/ledger_page.js" usr/share/dsdn/verifier || fail "the pages in Chromium"
exit $failed
