#!/bin/bash
# Today's dsdn-replay answers the command lines of tests/previous_output/lines.txt as the previous release's does, unless reasons.txt there
# says why not.
# usage: test_previous_output.sh DIRECTORY with the programs and stored_network.so.  KEEP=1 keeps what both programs wrote.
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/previous_release.sh
. "$tests_folder/e2e/previous_release.sh"
after_failure() { exit 1; }
needs python3 wat2wasm
bin=$(realpath "$1") lists=$tests_folder/previous_output stored=$tests_folder/released
"$bin/dsdn-replay" --version || fail "the new program does not run"
use_previous_release dsdn-replay

work=$(in_memory) devnet=
trap 'clean_up $devnet' EXIT
mkdir -p "$work"/inputs/stories/{ban,wrong} && cd "$work/inputs" || exit 1
[ -z "${KEEP:-}" ] || echo "the files are in $work"

# ---- the inputs, which are stored ones or are made by the previous release
make_input() { succeeds "$old/dsdn-replay" "$@"; }
cp -r "$root/examples/celestia-network" network
cp -r "$root/examples/celestia-log" first
cp network/log.dsdn damaged.dsdn && flip damaged.dsdn 300000
tar -xzf "$stored/audit-0.3.0.tar.gz" days
cp "$stored/ledger-0.4.0.dsdn" ledger.dsdn # its first rules break the books in batch 2
"$old/dsdn-replay" --verify ledger.dsdn 2>/dev/null | sed -n 's/^ *ID \([0-9a-f]*\) .*/\1/p' >known.txt
"$old/dsdn-replay" --verify ledger.dsdn 2>/dev/null | sed -n 's/.* WebAssembly \([0-9a-f]*\),.*/\1/p' >rules.txt
"$old/dsdn-replay" audit network/log.dsdn --quiet >records.jsonl
make_input generate --seed 1 --events 300 --events-per-batch 10 --protocol 1.0.0 -o protocol-1.dsdn
make_input generate --seed 1 --events 300 --events-per-batch 10 --protocol 7.0.0 -o protocol-7.dsdn
make_input generate --seed 1 --events 200 --events-per-batch 10 --protocol 7.0.0 -o shorter.dsdn
make_input generate --seed 1 --events 2200 --shape quiet -o quiet.dsdn
make_input export protocol-7.dsdn -o directory/
bench_file 10 >bench.bin
(umask 077 && printf '%064d\n' 1 >auditor.key)
cp "$lists/ban.txt" stories/ban/story.txt
sed '$s/Pending/Banned/' "$lists/ban.txt" >stories/wrong/story.txt
make_input fixture record stories/ban && mv stories/ban/expect.txt stories/wrong
for name in fibonacci seven; do succeeds wat2wasm "$tests_folder/wasm/$name.wat" -o $name.wasm; done
cp "$stored/genesis.json" devnet.json

cd "$work" && cp -r "$stored/devnet" . || exit 1
"$bin/dsdn-devnet" --listen 127.0.0.1:0 --home devnet --blocks demand --skip-auth >devnet.out 2>devnet.log &
devnet=$!
wait_line devnet.out

# Verdicts warn of old headers and blocks.  With a fixed date, the differences and their reasons stay the same from day to day.
[ -e "$bin/stored_network.so" ] || fail "there is no stored_network.so; build the target test-tools"
clock=(LD_PRELOAD="$bin/stored_network.so" STORED_SHIFT=$(($(date -d '2027-01-04 16:00 UTC' +%s) - $(date +%s))))

skipped=()
can_run capsule wasi "$bin/../verifier/dist/verifier.wasm" || skipped=(--skip capsule)
env "${clock[@]}" CELESTIA="celestia:$(text url devnet.out)" python3 -B "$lists/compare.py" \
    --old "$old/dsdn-replay" --new "$bin/dsdn-replay" --inputs inputs --work . \
    --lines "$lists/lines.txt" --reasons "$lists/reasons.txt" --release "$previous_release" "${skipped[@]}" ||
    fail "the comparison with release $previous_release has failed"
