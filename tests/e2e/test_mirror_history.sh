#!/bin/bash
# The mirror's history of a ledger is that of the SQLite export, and is complete or absent: from an archive, after upgrades and a kill,
# and from the URL of a growing private ledger.
# Usage: test_mirror_history.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/rust_ledger.sh
. "$(dirname "$0")/rust_ledger.sh"
# shellcheck source=tests/e2e/manual.sh
. "$(dirname "$0")/manual.sh"
needs postgres python3 curl jq
[ -n "$rust" ] || skip "needs Rust's target wasm32-unknown-unknown"
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
# shellcheck source=tests/e2e/postgres.sh
. "$root/tests/e2e/postgres.sh"
trap 'postgres_stop; clean_up "${pid[@]}"' EXIT
certificates=$root/tests/e2e/certificates names="wind=0 solar=1"
export PGTZ=Asia/Tokyo

gives() { [ "$(sql "$2" 2>&1)" = "$1" ]; }
is() { gives "$@" || fail "$2 gives $(sql "$2" 2>&1), not $1"; }
becomes() { await gives "$@" || is "$@"; }
once() { ends 0 dsdn-mirror --once --listen 127.0.0.1:0 "$@"; }
follow() {
    : >line
    dsdn-mirror --listen 127.0.0.1:0 --poll 50 "$@" >line 2>mirror.log &
    pid[mirror]=$!
    wait_line line
}
reports() { fetch "$(text listening line)/$1" >page && file_has "$2" page; }
exported() { same_history "$1" "$names" "${@:2}" || fail "the history of $1 is not that of $2"; }

for rules in 1 2 3; do
    sed -E "/\/\/ rules [$((rules + 1))-9]$/d; s/rules: 3/rules: $rules/" "$certificates/certificates.rs" | rust_module "v$rules.wasm" || fail "rules $rules"
done
postgres_init -c fsync=off -c autovacuum=off || exit 1
mkdir story && cp "$certificates/story.txt" story
all=(all.dsdn --catalogue v2.wasm) # a story does not record its rules
ends 0 dsdn-replay export story --catalogue v2.wasm -o all.dsdn
ends 0 dsdn-replay export "${all[@]}" --to seq:1 -o part.dsdn

# ---- every cause of a movement, in a log that grows
once --log part.dsdn --catalogue v2.wasm
once --log "${all[@]}"
exported dsdn "${all[@]}"
is "Issued Transferred expiry migration Retired" "SELECT string_agg(cause, ' ' ORDER BY id) FROM (SELECT cause, min(id) id FROM dsdn.dsdn_movements GROUP BY 1) c"
is "3|0" "SELECT count(*), count(id) FROM dsdn.dsdn_events LEFT JOIN dsdn.dsdn_movements USING (seq, bundle, event)
          WHERE type = 'Transferred' AND outcome <> 'OK'"
is "solar wind solar wind|solar" "SELECT string_agg(payload->>'source', ' ' ORDER BY ordinal),
    (SELECT source FROM dsdn.\"certificates.position\" JOIN dsdn.dsdn_movements ON source = to_key) FROM dsdn.dsdn_events"
is "18446744073709551.615|18446744073709551615|'); DROP TABLE x; --\\" "SELECT amount, units, name FROM dsdn.dsdn_movements JOIN dsdn.account ON name = to_key
    ORDER BY amount DESC LIMIT 1"

# ---- the manual's query
march=$(block guide/run-a-ledger "Query the history in SQL" sql)
[ "$(sql "$march" | tr '|' ' ')" = "$(block guide/run-a-ledger "Query the history in SQL" text | tail -n +3 | tr -d '|' | tr -s ' ' | sed 's/^ //')" ] ||
    fail "the guide's query gives $(sql "$march")"
is 2 "SELECT count(*) FROM pg_indexes WHERE tablename = 'dsdn_movements' AND indexdef ~ '\((from|to)_key, \"time\"\)'"

# ---- a mirror of an earlier release is filled in, and a kill leaves no part of the history
once --log "${all[@]}" --schema old --events --no-history
sql "ALTER TABLE old.event ADD note text; UPDATE old.event SET note = 'mine'"
absent="SELECT to_regclass('old.dsdn_events'), to_regclass('old.dsdn_movements'), count(*) FROM old.position"
is "||1" "$absent"
PGAPPNAME=holder "$postgres_bin/psql" -XAtq -c BEGIN -c "LOCK old.account IN SHARE MODE" -c "SELECT pg_sleep(1000)" &>/dev/null &
pid[holder]=$!
becomes 1 "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
follow --log "${all[@]}" --schema old --events
becomes 1 "SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = 'old.account'::regclass" # after the history's rows
is "||1" "$absent"
reports ready '"ready":false' || fail "ready without its history: $(cat page)"
stop mirror -KILL
sql "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'holder'" >/dev/null
is "||1" "$absent"
once --log "${all[@]}" --schema old --events
exported old "${all[@]}"
is 0 "SELECT count(*) FROM old.event WHERE note IS NULL"

# ---- what is damaged or was left behind is written again; what cannot go on loses its name
for damage in "DELETE FROM old.dsdn_movements WHERE seq > 1; UPDATE old.position SET made = left(made, 64)" "DROP TABLE old.dsdn_events" \
    "ALTER TABLE old.dsdn_events DROP payload"; do
    sql "$damage"
    once --log "${all[@]}" --schema old
    exported old "${all[@]}"
done
once --log part.dsdn --catalogue v2.wasm --schema old --no-history
says "were renamed" err
is "||1" "$absent"
is 3 "SELECT count(*) FROM pg_tables WHERE schemaname = 'old' AND tablename ~ '_partial_'"
sql "CREATE SCHEMA taken; CREATE TABLE taken.dsdn_events (id int)"
refuses 1 "taken.dsdn_events exists and was not created" dsdn-mirror --log "${all[@]}" --schema taken --once --listen 127.0.0.1:0

# ---- enumerations in a list of records, also of 64 bits
if can_run "records" wasi; then
    wasm_module "$root/tests/e2e/plants/plants.c" 9
    cat >story/story.txt <<'END'
title Two readings
why   Their enumerations have names.
catalogue plants
keys ann
batch
  bundle author=ann nonce=1
    event Metered {"readings": [{"source": 1, "plant": 1, "grade": "green", "shift": "night"}, {"source": 7, "plant": 7, "grade": "2", "shift": null}]}
    event Metered {"readings": []}
END
    ends 0 dsdn-replay export story --catalogue v9.wasm -o plants.dsdn
    once --log plants.dsdn --catalogue v9.wasm --schema plants
    is '[{"grade": "green", "plant": 1, "shift": "night", "source": "solar"}, {"grade": "2", "plant": 7, "shift": null, "source": "wave power"}] []' \
        "SELECT string_agg(payload->>'readings', ' ' ORDER BY ordinal) FROM plants.dsdn_events WHERE type = 'Metered'"
fi

# ---- a private ledger that grows, by its URL and by the sequencer's --da
catalogue=v1.wasm
start_devnet --blocks every=100 --first-blocks 3
found_ledger --private
key=(--reading-key host-reading.key) private=("${key[@]}" --api-token-file api.token) api_token=$(cat api.token)
start a "${private[@]}"
ends 0 dsdn key ann.key
send() { ends 0 dsdn send event.json --key ann.key --coordinator "${address[a]}" --api-token-file api.token --timeout "$patience"; }
issue() { # UNITS
    echo "{\"type\": \"Issued\", \"payload\": {\"to\": \"bea\", \"units\": $1, \"source\": \"solar\", \"expires_s\": 0, \"tag\": \"\"}}" >event.json
    send
}
has_issued() { becomes "$2" "SELECT sum(units) FROM $1.dsdn_movements WHERE to_kind = 'account.held'"; }
ledger=(--genesis genesis.json --ledger "${address[a]}" --data mirror --schema live)
issue 10
refuses 6 --reading-key dsdn-mirror "${ledger[@]}" --listen 127.0.0.1:0
is "" "SELECT to_regnamespace('live')"
ledger+=("${key[@]}")
once "${ledger[@]}"
is 10 "SELECT sum(units) FROM live.dsdn_movements"
follow "${ledger[@]}"
await reports ready '"ready":true' || fail "not ready: $(cat page)"
reports metrics 'dsdn_tables_history 1' || fail "no history in the metrics"
issue 2
has_issued live 12
stop a
until_says "the ledger's URL" mirror.log
refuses 2 "cannot read the ledger's URL" dsdn-mirror --genesis genesis.json --ledger "${address[a]}" "${key[@]}" --data second --once --listen 127.0.0.1:0
upgrade() { # RULES
    catalogue=v$1.wasm
    start a "${private[@]}" --upgrade
    approve "$catalogue" "${address[a]}" --api-token-file api.token
    until_answers a ledger "\"protocol\":\"5.$1.0\""
}
sql "ALTER TABLE live.dsdn_events ADD seen text; UPDATE live.dsdn_events SET seen = 'yes'"
upgrade 2
echo '{"type": "Retired", "payload": {"from": "bea", "units": 5}}' >event.json
send
becomes "migration 7, Retired 5" "SELECT string_agg(cause || ' ' || units, ', ' ORDER BY id) FROM live.dsdn_movements WHERE reason = 'burn'"
is yes "SELECT min(seen) FROM live.dsdn_events" # it was not written again
sql "ALTER TABLE live.dsdn_events DROP seen"
stop a
upgrade 3 # keeps books of a column that already has points
issue 4
becomes 3 "SELECT sum(units) FROM live.dsdn_movements WHERE to_kind = 'movement.points'"
stop mirror
exported live "${address[a]}" --to "seq:$(sql "SELECT sequence - 1 FROM live.position")" --genesis genesis.json "${key[@]}"
refuses 6 --reading-key dsdn-mirror --log mirror/log --schema local --listen 127.0.0.1:0
once --log mirror/log --schema local "${key[@]}"
has_issued local 16
once --genesis genesis.json --da "$da" --token-file token.read --data direct --schema direct "${key[@]}"
has_issued direct 16
refuses 1 "the namespace of --da differs" dsdn-mirror --genesis genesis.json --da "${da%?}2" "${key[@]}" --data direct --listen 127.0.0.1:0
refuses 1 "with --ledger URL" dsdn-mirror --log "${address[a]}" --listen 127.0.0.1:0
succeeds dsdn-coordinator init --public --catalogue v1.wasm --network other --key other.key --da "$da" --token-file token.read -o other.json
refuses 3 "another ledger" dsdn-mirror --genesis other.json --ledger "${address[a]}" --data other --schema other --listen 127.0.0.1:0

# ---- the host is not trusted
first=$(jq -r .payload.da_start genesis.json)
mkdir -p copy/proofs
for file in index.txt newest.step "proofs/$first"; do curl -sf "${address[a]}/$file" -o "copy/$file"; done
port=$(free_port)
python3 -m http.server --bind 127.0.0.1 --directory copy "$port" &>copy.log &
pid[copy]=$!
await fetch -f "http://127.0.0.1:$port/index.txt" >/dev/null || fail "the copy is not served"
copy=(dsdn-mirror --genesis genesis.json --ledger "http://127.0.0.1:$port" "${key[@]}" --once --listen 127.0.0.1:0)
pinned=$((first + 9))
ends 0 "${copy[@]}" --data pinned --schema pinned --trusted-header "$pinned:$(header_hash "$pinned")"
has_issued pinned 16
refuses 3 "is not the trusted one" "${copy[@]}" --data false1 --schema false --trusted-header "$pinned:$(header_hash "$first")"
mv copy/newest.step step
refuses 2 "not that of a ledger's host" "${copy[@]}" --data false2 --schema false
mv step copy/newest.step
flip "copy/proofs/$first" $(($(grep -abo -m1 DSDE "copy/proofs/$first" | head -1 | cut -d: -f1) + 100)) # in the first batch
refuses 3 "height " "${copy[@]}" --data false3 --schema false
is "" "SELECT to_regnamespace('false')"
stop a
stop devnet

# ---- a key that has ended
mkdir earlier && cp v2.wasm ann.key earlier && cd earlier || exit 1
catalogue=v2.wasm
start_devnet --age 3d --time-step 1800000 --first-blocks 3 --blocks submit
truncate -s 2 days_ago
export LD_PRELOAD=$bin/days_ago.so
found_ledger --private
api_token=$(cat api.token)
start a "${private[@]}"
issue 1
truncate -s 0 days_ago
call devnet.CatchUp "[86400]" >/dev/null
unset LD_PRELOAD
issue 2
last=$(date -u -d '2 days ago' +%F)
ends 0 dsdn reading-key reading.key --until "$last" -o short.key
ledger=(--genesis genesis.json --ledger "${address[a]}" --schema ended --listen 127.0.0.1:0)
refuses 6 "the reading key ends on $last" dsdn-mirror "${ledger[@]}" --reading-key short.key
is 1 "SELECT sum(units) FROM ended.dsdn_movements"
ends 0 dsdn-mirror "${ledger[@]}" "${key[@]}" --once
refuses 6 "stay as they are" dsdn-mirror "${ledger[@]}" --reading-key short.key --data short
is 3 "SELECT sum(units) FROM ended.dsdn_movements"
exit $failed
