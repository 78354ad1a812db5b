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
ends 0 replay --verify mistakes --require authorised --roles sheet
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
explains 5 NOT_IN_ENUMERATION "no value of its enumeration"
explains 7 rules::attempt

sed -i s/corners/large_cell/ mistakes/story.txt
ends 3 dsdn-replay --verify mistakes --catalogue rules.wasm
says "the largest has 1234"

# The manual's job in pieces reaches every row, where a single deadline runs out of fuel.
# shellcheck disable=SC2016 # Markdown's fences
sed -n '/^```rust/,/^```$/{/```/!p}' "$tests_folder/../docs/reference/ledger-jobs.md" >savings.rs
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

# ---- the template with the manual's administrator, who alone issues tickets
# shellcheck disable=SC2016 # Markdown's fences
{
    sed 's/tables: \[Ticket/&, Administrator/; s/^fn issue.*/& require_administrator(c)?;/
        /^ledger!/,/^}/s/^}/genesis: begin inserts { Administrator: 1 }, }/' "$rust_template/src/lib.rs"
    sed -n '/^## An administrator/,/^```$/p' "$tests_folder/../docs/reference/ledgers-in-rust.md" | sed '1,/^```rust/d; $d'
} >office.rs
mkdir office
cat >office/story.txt <<'END'
title Only the administrator issues tickets
why   Otherwise anybody could.
catalogue tickets
keys bank ann
parameter attest_every 7
account ann 5
quorum ann
founders 1 of bank
pending expiry for ticket {"state": "valid"}
batch
  bundle author=ann nonce=1
    event TicketIssued gives=NOT_AUTHORISED {"seat": 7, "valid_s": 60}
  bundle author=bank nonce=1
    event TicketIssued {"seat": 7, "valid_s": 60}
batch time=+1h
expect ticket 7 {"state": "expired"}
END
succeeds rust_module rules.wasm <office.rs
ends 0 replay fixture record office
! file_has warning err || fail "a warning: $(cat err)"
ends 0 replay query office --table administrator --format ndjson
bank=$(jq -r .key out)

dsdn-devnet --listen 127.0.0.1:0 --blocks every=50 --first-blocks 3 --skip-auth >devnet.out 2>devnet.log &
pids=($!)
trap 'clean_up "${pids[@]}"' EXIT
wait_line devnet.out
da=(--da "celestia:$(text url devnet.out)?namespace=$(printf %038d 0)6f666669636530303031")
init=(dsdn-coordinator init --public --network office --key sequencer.key "${da[@]}" -o genesis.json)
founder=$(dsdn key founder.key)
refuses 6 "exactly one founder" "${init[@]}" --catalogue rules.wasm
[ ! -e genesis.json ] || fail "a genesis that its rules refuse was written"
succeeds rust_module plain.wasm <"$rust_template/src/lib.rs"
refuses 1 "no genesis function" "${init[@]}" --catalogue plain.wasm --founder "$founder" --approver "$(dsdn key other.key)"
rm approver.key # of the first attempt, which had no founder
ends 0 "${init[@]}" --catalogue rules.wasm --founder "$founder"

# The founder is also the approver.
succeeds rust_module next.wasm < <(sed 's/rules: 1,/rules: 2,/' office.rs)
sequencer=http://127.0.0.1:$(free_port)
dsdn-coordinator --catalogue next.wasm --upgrade --genesis genesis.json --key sequencer.key --data data "${da[@]}" \
    --listen "${sequencer#http://}" --delay 20 --poll 30 >sequencer.log 2>&1 &
pids+=($!)
until_says "ready at" sequencer.log
[ ! -e approver.key ] || fail "a ledger with a founder has got another approver"
approver_key=founder.key approve next.wasm "$sequencer"
echo '{"type": "TicketIssued", "payload": {"seat": 7, "valid_s": 3600}}' >issue.json
refuses 3 NOT_AUTHORISED dsdn send issue.json --coordinator "$sequencer" --key sequencer.key
ends 0 dsdn send issue.json --coordinator "$sequencer" --key founder.key
acknowledge dsdn-replay --verify "$sequencer" --genesis genesis.json
ends 0 dsdn-replay --verify "$sequencer" --genesis genesis.json --rules rules.txt
says "rules 2"

for use in "founder()/Address::from_hex(\"$bank\")" "Administrator::get(c.author).is_some()/c.author.0 == { const B: Address = Address::from_hex(\"$bank\"); B.0 }"; do
    succeeds rust_module fixed.wasm < <(sed "s/$use/" office.rs)
    ends 0 dsdn-replay fixture check office --catalogue fixed.wasm
    says "the story's key \$bank" err
done

# ---- a rule that forgets a deadline, but only for some input
succeeds rust_module rules.wasm < <(sed 's/^    Expiry { seat: e.seat }.*/if e.valid_s > 0 { & }/' office.rs)
ends 0 replay fixture check office
ends 3 replay fixture fuzz office --seed 1 --events 200000 -o found
ends 3 replay fixture check found
cat out err >said
says "has no pending deadline expiry" said
sed -i '/^pending/d' office/story.txt
ends 0 replay fixture fuzz office --seed 1 --events 2000

# ---- an unknown value of an enumeration neither stops the fuzzer, nor hides an overflow in the same event
cat >totals.rs <<'END'
#![no_std]
use dsdn_ledger::*;
ledger! { name: totals, rules: 1, strict_since: 1, tables: [Total], events: [Issued => issue], }
enumeration! { Source { Wind, Solar } }
table! { Total = 0x1E01 { key { source: Source } columns { issued: u64 } } }
event! { Issued = 0x1E01 { source: Source, quantity: u64 } inserts { Total: 1 } }
fn issue(_: &Context, e: Issued) -> Outcome {
    let total = Total::get_or_new(e.source);
    Total { issued: total.issued.saturating_add(e.quantity), ..total }.put();
    Ok(())
}
END
succeeds rust_module rules.wasm <totals.rs
ends 0 replay fixture fuzz --seed 1 --events 2000
succeeds rust_module rules.wasm < <(sed 's/.saturating_add/ + /' totals.rs)
ends 3 replay fixture fuzz --seed 1 --events 20000
cat out err >said
says overflow said

does_not_compile() { # EDIT MESSAGE
    ! sed "$1" mistakes/mistakes.rs | rust_module wrong.wasm 2>out || fail "it compiles after $1"
    says "$2"
}
does_not_compile 's/Tick => tick//' ListedInLedger
does_not_compile 's/bool, at: i64);/bool, at: u64);/' "mismatched types"
does_not_compile 's/Tick = 0x1E01 {}/Tick = 0x1E01 { text: Text<73> }/; /Tick {}/d' "at most 72 bytes"
does_not_compile 's/ABCDEF/ABCDEG/' "not a hex digit"
exit $failed
