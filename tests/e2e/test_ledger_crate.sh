#!/bin/bash
# The Rust crate for ledgers: mistakes at run time are undone and named, and wrong declarations do not compile.
# Usage: test_ledger_crate.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/rust_ledger.sh
. "$(dirname "$0")/rust_ledger.sh"
[ -n "$rust" ] || skip "needs Rust's target wasm32-unknown-unknown"
bin=$(realpath "$1") work=$(mktemp -d)
export PATH=$bin:$PATH HOME=$work
trap clean_up EXIT
cd "$work" || exit 1
cp -r "$tests_folder/e2e/mistakes" .
rust_module rules.wasm <mistakes/mistakes.rs || exit 1
replay() { dsdn-replay "$@" --catalogue rules.wasm; }

ends 0 replay fixture record mistakes
ends 0 replay query mistakes --table cell --format ndjson
[ "$(jq -sc 'map([.type, .value])' out)" = '[[1,1],[1,3]]' ] || fail "the rows: $(cat out)"
says 0123456789abcdefabcdef00
ends 0 replay --verify mistakes --roles sheet
says "the largest has 3"

explains() { # EVENT TEXT...
    local text
    ends 0 replay why mistakes --event "0.0.$1"
    for text in "${@:2}"; do says "$text"; done
}
explains 1 rules::attempt "attempt to add with overflow" src/lib.rs:
explains 2 rules::attempt "two lines"
explains 3 "two loops over all()"
explains 4 "the time overflows"
explains 5 "not a value of Trial"
explains 7 rules::attempt

sed -i s/corners/large_cell/ mistakes/story.txt
ends 3 dsdn-replay --verify mistakes --catalogue rules.wasm
says "the largest has 1234"

# The manual's job in pieces reaches every row, where a single deadline runs out of fuel.
# shellcheck disable=SC2016 # Markdown's fences
sed -n '/^```rust/,/^```$/{/```/!p}' "$tests_folder/../docs/how-to/process-all-rows.md" >savings.rs
mkdir savings
{
    printf '%s\n' "title Interest" "why Every account earns it." "catalogue savings" "keys ann"
    for id in $(seq 0 4000); do
        ((id % 100)) || printf 'batch\nbundle author=ann nonce=%s\n' $((id / 100 + 1))
        echo "event Deposited {\"id\": $id, \"amount\": 10000}"
    done
    printf 'batch time=+24h\nbatch time=+24h\n'
} >savings/story.txt
succeeds rust_module rules.wasm <savings.rs
ends 0 replay query savings --table account --format ndjson
[ "$(grep -c '"points":"10201"' out)" = 4001 ] || fail "the interest of two days: $(tail -3 out)"
succeeds rust_module whole.wasm < <(sed 's/usize = 200/usize = 5000/' savings.rs)
refuses 3 "ran out of fuel" dsdn-replay fixture record savings --catalogue whole.wasm

mkdir "another folder"
(cd "another folder" && rust_module rules.wasm <../savings.rs && cmp rules.wasm ../rules.wasm) || fail "the module depends on its folder"

does_not_compile() { # EDIT MESSAGE
    ! sed "$1" mistakes/mistakes.rs | rust_module wrong.wasm 2>out || fail "it compiles after $1"
    says "$2"
}
does_not_compile 's/Tick => tick//' ListedInLedger
does_not_compile 's/bool, at: i64);/bool, at: u64);/' "mismatched types"
does_not_compile 's/Tick = 0x1E01 {}/Tick = 0x1E01 { text: Text<73> }/; /Tick {}/d' "at most 72 bytes"
does_not_compile 's/ABCDEF/ABCDEG/' "not a hex digit"
exit $failed
