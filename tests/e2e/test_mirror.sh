#!/bin/bash
# The tables of dsdn-mirror are the state, value by value, on a real PostgreSQL server: loaded, changed, rolled back; and after
# kills of the mirror, the server and the coordinator.  DSDN_KILLS=N: so many.
# usage: test_mirror.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs postgres pgrep python3
kills=${DSDN_KILLS:-6}
patience=${DSDN_PATIENCE:-120}
docs=$(realpath "$(dirname "$0")/../../docs")
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=()
trap 'postgres_stop; clean_up "${pid[@]}"' EXIT
# shellcheck source=tests/e2e/postgres.sh
. "$(dirname "$0")/postgres.sh"
cd "$work" || exit 1

ends_with() { # NAME SIGNAL
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    local got=$?
    unset "pid[$1]"
    return $got
}
mirror() { # ARGUMENTS...: in the background; its address is $at
    : >line
    dsdn-mirror --listen 127.0.0.1:0 --poll 50 "$@" >line 2>>said </dev/null &
    pid[mirror]=$!
}
reaches() { [ "$(sql "SELECT sequence FROM dsdn.position" 2>/dev/null)" = "$1" ]; }
equal() { same_tables "$@" || fail "the tables are not the state of $1 at batch $(sql "SELECT sequence FROM dsdn.position")"; }

# ---- a command line ----
refuses 1 "a password in --to" dsdn-mirror --to "host=h password=MARKER" --log x
grep -q MARKER err && fail "the password is printed"
refuses 1 "a password in --to" dsdn-mirror --to "postgres://u:MARKER@h/d" --log x
refuses 1 "is not a connection string" dsdn-mirror --to "host=h 'MARKER" --log x
grep -q MARKER err && fail "what may be a password is printed"
refuses 1 "--da is missing" dsdn-mirror

# ---- an archive ----
postgres_init -c autovacuum=off || exit 1 # the mirror's ALTER TABLE waits only briefly for a lock
# Under this protocol the log has 20 batches, and files that lack copies, which a query of the manual looks for.
succeeds dsdn-replay generate --protocol 1.0.0 --seed 1 --events 6000 --events-per-batch 300 -o log.dsdn
refuses 2 "To do: check that the server is running" env PGHOST="$work" dsdn-mirror --log log.dsdn --once --listen 127.0.0.1:0
succeeds dsdn-mirror --log log.dsdn --once --events --listen 127.0.0.1:0
equal log.dsdn
succeeds timeout "$patience" dsdn-mirror --log log.dsdn --once --events --listen 127.0.0.1:0 # nothing is left to do
root=$(sql "SELECT encode(root, 'hex') FROM dsdn.position")
succeeds dsdn-replay log.dsdn --expect-root "$root"
[ "$(sql "SELECT sum(events), sum(rejected) FROM dsdn.batch")" = "$(sql "SELECT count(*), count(*) FILTER (WHERE outcome <> 'OK') FROM dsdn.event")" ] ||
    fail "batches and events differ"
# Each event with its author and what became of it, as `inspect` has it.
dsdn-replay inspect log.dsdn --format csv --quiet | tr -d '\r' | tail -n +2 | cut -d, -f1-3,7,10-12 >events
sql "SELECT concat_ws(',', sequence, bundle, event, type, coalesce(encode(author, 'hex'), 'authority'), outcome, coalesce(code, ''))
     FROM dsdn.event ORDER BY sequence, bundle, event" >found
cmp -s events found || fail "events differ: $(diff events found | head -4)"

same_history dsdn any log.dsdn || fail "the history is not that of the export"

# The queries of the manual find something.
awk '/^```sql$/ { n++; on = 1; next } /^```$/ { on = 0 } on { print > ("query." n) }' "$docs/reference/mirror.md"
file=$(sql "SELECT encode(object, 'hex') FROM dsdn.chunk JOIN dsdn.replica USING (chunk) LIMIT 1")
for query in query.*; do
    sed -i "s/98ea[0-9a-f]*/$file/" "$query"
    "$postgres_bin/psql" -XAtq -v ON_ERROR_STOP=1 -f "$query" >found 2>&1 || fail "$query: $(cat found)"
    [ -s found ] || fail "$query finds nothing"
done
[ "$(ls query.* | wc -l)" = 5 ] || fail "not five queries"

# Another network.
succeeds dsdn-replay generate --seed 2 --events 100 -o other.dsdn
refuses 3 "holds the network of genesis" dsdn-mirror --log other.dsdn --once --listen 127.0.0.1:0
succeeds dsdn-mirror --log other.dsdn --once --listen 127.0.0.1:0 --schema 'o"ther'
# Another catalogue.
bench_file 10 >bench.bin
succeeds dsdn-replay import bench.bin -o neutral.dsdn
succeeds dsdn-mirror --log neutral.dsdn --once --listen 127.0.0.1:0 --schema neutral
[ "$(sql "SELECT count(*), sum(stake) FROM neutral.node")" = "30|10" ] || fail "a neutral log: $(sql "SELECT count(*), sum(stake) FROM neutral.node")"
# A user who may not.
sql "CREATE ROLE nobody LOGIN"
refuses 2 "To do: grant the privileges" env PGUSER=nobody dsdn-mirror --log log.dsdn --once --schema mine --listen 127.0.0.1:0
# Rows that somebody changed, and a column that an older program did not have.
sql "UPDATE dsdn.position SET made = ''; UPDATE dsdn.node SET label = 'x'; DELETE FROM dsdn.replica WHERE chunk < '\x80'; INSERT INTO dsdn.zone VALUES ('nowhere')
     ; ALTER TABLE dsdn.node DROP COLUMN replica_cnt; CREATE VIEW labels AS SELECT label FROM dsdn.node"
succeeds dsdn-mirror --log log.dsdn --once --events --listen 127.0.0.1:0
equal log.dsdn

# ---- a log that grows, and is rolled back ----
sql "DROP SCHEMA dsdn CASCADE"
succeeds dsdn-replay export log.dsdn -o grows/ --to seq:5
mirror --log grows
await reaches 6 || fail "nothing comes: $(tail -3 said)"
"$bin/log_grow" log.dsdn grows || fail "log_grow"
await reaches 20 || fail "the rest does not come: $(tail -3 said)"
equal grows
"$bin/log_fork" grows 12 || fail "log_fork"
await reaches 19 || fail "the other branch does not come: $(tail -3 said)"
says "of another branch; rolling back to batch 12" said
[ "$(sql "SELECT count(*), max(sequence), sum(events) FROM dsdn.batch")" = "19|18|$(sql "SELECT event_count FROM dsdn.head")" ] || fail "batches of two branches"
equal grows
# Without a server it is not ready, says so once, and goes on when there is one again.
ready() { fetch "$(text listening line)/ready"; }
ready_is() { [[ $(ready) = *"\"ready\":$1"* ]]; }
await ready_is true || fail "not ready: $(ready)"
ends_with postgres KILL
"$bin/log_fork" grows 8 || fail "log_fork"
await ready_is 'false,"reason":{"code":"DATABASE"' || fail "ready without a server: $(ready)"
sleep 1
[ "$(grep -c "database: .*To do: " said)" = 1 ] || fail "not said once: $(tail -5 said)"
postgres_start
await ready_is true || fail "not ready: $(ready)"
reaches 18 || fail "the third branch does not come: $(tail -3 said)"
ends_with mirror TERM || fail "SIGTERM: exit $? ($(tail -3 said))"
mirror --log grows # which says nothing new
wait_line line
await ready_is true || fail "not ready where nothing is to do: $(ready)"
ends_with mirror TERM || fail "SIGTERM: exit $? ($(tail -3 said))"
# Events are asked for later.
succeeds dsdn-mirror --log grows --once --events --listen 127.0.0.1:0
[ "$(sql "SELECT count(*) FROM dsdn.event")" = "$(sql "SELECT event_count FROM dsdn.head")" ] || fail "events are missing"
equal grows
# A branch that is left takes its events along.
mirror --log grows --events
wait_line line
"$bin/log_fork" grows 6 || fail "log_fork"
await reaches 17 || fail "the fourth branch does not come: $(tail -3 said)"
[ "$(sql "SELECT count(*) FROM dsdn.event")" = "$(sql "SELECT event_count FROM dsdn.head")" ] || fail "events of two branches"
same_history dsdn any grows || fail "the history of two branches"
ends_with mirror TERM || fail "SIGTERM: exit $? ($(tail -3 said))"

# ---- killed ----
dsdn-devnet --listen 127.0.0.1:0 --blocks every=50 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
da="celestia:$(text url devnet.out)?namespace=$(printf '%038d' 0)6473646e2d6d6972726f"
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
succeeds dsdn-coordinator sample --genesis genesis.json --seed 1 --events $((20 * (kills + 1))) --per-bundle 5 -o all
split -a 4 -d -n $((kills + 1)) all part.
coordinator() {
    : >line.coordinator
    dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 20 --delay 20 --idle 300 \
        --listen 127.0.0.1:0 >line.coordinator 2>>log.coordinator </dev/null &
    pid[coordinator]=$!
}
follow() { mirror --genesis genesis.json --da "$(text url devnet.out)" --token-file token.read --data mirror; }
sql "DROP SCHEMA dsdn CASCADE"
coordinator
follow
for i in $(seq "$kills"); do
    wait_line line.coordinator
    curl -s -m 2 -o /dev/null --data-binary "@part.$(printf %04d "$i")" "$(text listening line.coordinator)/bundles"
    sleep "0.$(((i * 37) % 40 + 10))"
    case $((i % 3)) in
    0) ends_with coordinator KILL; coordinator ;;
    1) ends_with mirror KILL; follow ;;
    2) # its first process, or one that serves: then it begins anew by itself
        if [ $((i % 2)) = 0 ]; then
            ends_with postgres KILL
            postgres_start
        else
            kill -9 "$(pgrep -n -P "${pid[postgres]}")"
        fi ;;
    esac
done
wait_line line
at=$(text listening line)
wait_line line.coordinator
# What a kill kept from the log is said again; what is in it is known.
is_taken() {
    [[ $(curl -s -m 5 -o answer -w '%{http_code}' --data-binary "@$1" "$(text listening line.coordinator)/bundles") = @(202|409) ]]
}
for part in part.*; do await is_taken "$part" || fail "$part: $(cat answer)"; done
has_all() { [ "$(sql "SELECT event_count FROM dsdn.head")" = $((20 * (kills + 1))) ]; }
await has_all || fail "events are missing: $(sql "SELECT event_count FROM dsdn.head") $(tail -3 said)"
is_ready() { fetch "$at/ready" | grep -q '"ready":true'; }
await is_ready || fail "not ready: $(curl -s "$at/ready") $(tail -3 said)"
check_openapi mirror "$at"
ends_with mirror TERM || fail "SIGTERM: exit $? ($(tail -3 said))"
equal mirror/log
echo "$kills kills: $(sql "SELECT sequence, (SELECT event_count FROM dsdn.head) FROM dsdn.position") (batches|events)"
exit $failed
