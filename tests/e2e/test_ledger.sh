#!/bin/bash
# With nothing but an installation: a native ledger on dsdn-devnet, with crashes, wrong
# modules, an upgrade, the explorer and a mirror.
# Usage: test_ledger.sh BIN
# examples: ledger
set -u
ulimit -c 0
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
here=$(realpath "$(dirname "$0")") build=$(dirname "$(realpath "$1")") work=$(mktemp -d)
declare -A pid
# shellcheck source=tests/e2e/postgres.sh
. "$here/postgres.sh"
trap 'postgres_stop; clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
succeeds cmake --install "$build" --prefix "$work/usr"
export PATH=$work/usr/bin:$PATH PKG_CONFIG_PATH=$work/usr/lib/pkgconfig HOME=$work

ends 0 dsdn init --template ledger
[ "$(cat ledger/*.c ledger/*.def | wc -l)" -lt 100 ] || fail "the template has 100 lines or more"

cp -r "$here/library" .
module() { # NAME [FLAG...]
    # shellcheck disable=SC2046
    succeeds cc -O2 -shared -fPIC -fno-strict-aliasing -Ilibrary $(pkg-config --cflags dsdn) "${@:2}" library/library.c -o "$1.so"
}
module v1
module v2 -DRULES=2
module outcome -DOTHER_OUTCOME
module fields -DOTHER_FIELDS
module fine -DFINE=6
module twice -DRULES=2 -DRENEWAL_TYPE=0x1F01
refuses 6 "need different types" dsdn-replay library/story --catalogue twice.so
ends 3 dsdn-replay bisect library/story --catalogue v1.so --catalogue fine.so --json
jq -e '.what == "rows" and .seq == 2 and (.verdict | contains("the deadline overdue"))' out >/dev/null || fail "bisect: $(cat out)"

# ---- publishing
dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --token-file token >devnet 2>devnet.log &
pid[devnet]=$!
wait_line devnet
url=$(text url devnet) port=$(free_port)
da="celestia:$url?namespace=$(printf %038d 0)6c696272617279303031" coordinator=http://127.0.0.1:$port
DA_AUTH_TOKEN=$(cat token.write)
export DA_AUTH_TOKEN
ends 0 dsdn-coordinator init --public --catalogue v1.so --network library --key sequencer.key --da "$da" --parameter attest_every=3 -o genesis.json
# As release 0.2.0 wrote it, without a record of its rules.  test_ledger_identity.sh has the other kind.
sed -Ei 's/("profile": ?"[0-9a-f]{34})[0-9a-f]*/\1/' genesis.json
jq '.payload.version_patch = 0' genesis.json >edited && mv edited genesis.json
sequencer=(dsdn-coordinator --genesis genesis.json --key sequencer.key --da "$da" --listen "127.0.0.1:$port" --poll 50)
start() {
    "${sequencer[@]}" --data data "$@" >started 2>>sequencer.log &
    pid[sequencer]=$!
    await fetch -f "$coordinator/ledger" >/dev/null || fail "the sequencer does not start: $(tail -3 sequencer.log)"
}
crash() { kill -9 "${pid[sequencer]}"; wait "${pid[sequencer]}"; } 2>/dev/null
event() { echo "{\"type\":\"$1\",\"payload\":{\"title\":\"$2\"}}"; }
send() { event "$1" "$2" | dsdn send - --catalogue v2.so --timeout "$patience" "${@:3}"; }
has_rows() { [ "$(dsdn-replay query data --require authorised --catalogue v2.so --table "$1" --format csv -q 2>/dev/null | wc -l)" -gt "$2" ]; }

refuses 6 "pass its module with --catalogue" "${sequencer[@]}" --data data
refuses 1 "cannot have a peer network" "${sequencer[@]}" --data data --catalogue v1.so --peers 127.0.0.1:0

# What was accepted is published after a crash.
start --catalogue v1.so --delay 3600000 --idle 3600000
reader=$(dsdn key reader.key)
event BookLent Ulysses >event.json
ends 0 dsdn sign event.json --catalogue v1.so --genesis genesis.json --key reader.key -o bundle
succeeds curl -sf --data-binary @bundle "$coordinator/bundles"
crash
cp v1.so running.so
start --catalogue running.so --delay 20 --idle 300
cp fields.so running.so
await has_rows loan 1 || fail "an accepted transaction was lost"

ends 0 dsdn init "$coordinator" --da "$url"
senders=()
for title in A B C D E F; do
    send BookLent $title >sent.$title 2>&1 &
    senders+=($!)
done
for sender in "${senders[@]}"; do wait "$sender" || fail "commands with one key: $(cat sent.*)"; done
ends 3 send BookLent ""
says "a book needs a title" err
ends 3 send LoanRenewed A
says TYPE_DISABLED err
ends 3 send BookLent Ulysses --json
rejected=$(jq -r .details.sequence out) transaction=$(jq -r .details.transaction out)
await has_rows attestation 3 || fail "no roots are declared"

# A transaction that crashes a reducer does so once.
send BookLent '!' >sent 2>&1 &
sender=$!
until_says "crashed in the reducer of BookLent" sequencer.log
crash
start --catalogue v1.so --delay 20 --idle 300
! wait $sender || fail "a dropped transaction was reported as applied"
says "it has crashed a reducer" sent
ends 3 send BookLent A
says CONFLICT err

# ---- pages
explores() { fetch -f "$coordinator/explorer/$1" >page && file_has "$2" page; }
await explores "transaction?id=$transaction" CONFLICT || fail "the transaction's page: $(cat page)"
explores "history?id=$reader" Ulysses || fail "the reader's history: $(cat page)"
explores "search?q=${reader:0:8}" "$reader" || fail "the search: $(cat page)"
for route in nodes economy overview "account?id=$reader"; do
    fetch "$coordinator/explorer/$route" >page
    says "no such page" page
done
for route in status metrics health network dashboard/health dashboard/tables?table=loan explorer/batches explorer/transactions; do
    fetch -f "$coordinator/$route" >page || fail "$route: $(cat page)"
done
check_openapi sequencer "$coordinator"

mirror=(dsdn-mirror --genesis genesis.json --da "$url" --listen 127.0.0.1:0 --events --once --poll 50)
if can_run "the mirror" postgres; then
    postgres_init -c fsync=off
    refuses 6 "pass its module with --catalogue" "${mirror[@]}" --data mirror
    refuses 6 "does not reach the root" "${mirror[@]}" --catalogue outcome.so --data wrong --schema wrong
    ends 0 "${mirror[@]}" --data mirror --catalogue v1.so
    [ "$(sql "SELECT string_agg(title, ' ' ORDER BY title) FROM dsdn.loan")" = "A B C D E F Ulysses" ] || fail "the mirror's loans"

    # Neither checkpoints nor rows of a wrong module outlive it.
    ends 0 "${mirror[@]}" --catalogue v1.so --data wrong --schema wrong
    [ "$(sql "SELECT count(*) FROM wrong.loan")" = 7 ] || fail "the mirror keeps the state of a wrong module"
    ends 0 dsdn-replay export library/story --catalogue v1.so -o story.dsdn
    for rules in fine v1; do
        ends 0 dsdn-mirror --log story.dsdn --schema fines --listen 127.0.0.1:0 --once --catalogue $rules.so
    done
    [ "$(sql "SELECT max(fine) FROM fines.loan")" = 5 ] || fail "the mirror keeps the rows of a wrong module"
fi

# ---- modules that would change the past, also without the data directory
crash
refuses 6 "which would fork the ledger" "${sequencer[@]}" --data data --catalogue outcome.so
refuses 6 "cannot read an event" "${sequencer[@]}" --data data --catalogue fields.so
refuses 6 "it would fork the ledger" "${sequencer[@]}" --data new-1 --catalogue outcome.so
refuses 6 "cannot read an event" "${sequencer[@]}" --data new-2 --catalogue fields.so
ends 3 dsdn-replay --verify "$da" --genesis genesis.json --catalogue outcome.so
says "check that --catalogue has the sequencer's rules"

# ---- an upgrade with a new event, table and column
start --catalogue v2.so --delay 20
until_says "take effect only with --upgrade" sequencer.log
crash
start --catalogue v2.so --delay 20 --upgrade
ends 0 send LoanRenewed A
crash
refuses 6 "ends at rules 1" "${sequencer[@]}" --data data --catalogue v1.so

acknowledge dsdn-replay --verify "$da" --genesis genesis.json --catalogue v2.so
ends 0 dsdn-replay --verify "$da" --genesis genesis.json --catalogue v2.so --require canonical --rules rules.txt
refuses 6 "ends at rules 1" dsdn-replay --verify "$da" --genesis genesis.json --catalogue v1.so
refuses 6 "pass its module" dsdn-replay --verify "$da" --genesis genesis.json
ends 0 dsdn-replay fixture extract data --require authorised --from "seq:$rejected" --to "seq:$rejected" -o incident --catalogue v2.so
ends 0 dsdn-replay fixture check incident --catalogue v2.so
if [ -n "${pid[postgres]:-}" ]; then
    refuses 6 "ends at rules 1" "${mirror[@]}" --data mirror --catalogue v1.so
    ends 0 "${mirror[@]}" --data mirror --catalogue v2.so
    [ "$(sql "SELECT title FROM dsdn.loan, dsdn.renewer WHERE renewals = 1")" = A ] || fail "the mirror lacks the new column or table"
fi
exit $failed
