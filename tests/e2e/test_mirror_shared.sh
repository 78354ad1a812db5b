#!/bin/bash
# dsdn-mirror in a database that it shares: other applications' tables, additions to its own, locks, a pooler, a failover.
# usage: test_mirror_shared.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs postgres pgbouncer
bin=$(realpath "$1")
export PATH=$bin:$PATH:/usr/sbin
work=$(in_memory)
declare -A pid=()
trap 'stop standby QUIT; postgres_stop; clean_up "${pid[@]}"' EXIT
# shellcheck source=tests/e2e/postgres.sh
. "$(dirname "$0")/postgres.sh"
cd "$work" || exit 1

stop() { # NAME SIGNAL
    [ -n "${pid[$1]:-}" ] || return 0
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    local got=$?
    unset "pid[$1]"
    return $got
}
once=(dsdn-mirror --log log.dsdn --once --events --listen 127.0.0.1:0)
mirror() { # ARGUMENTS...: in the background
    : >line
    dsdn-mirror --log grows --events --listen 127.0.0.1:0 --poll 50 "$@" >line 2>said </dev/null &
    pid[mirror]=$!
    wait_line line
}
ready() { fetch "$(text listening line)/ready"; }
ready_has() { [[ $(ready) = *"$1"* ]]; }
reports() { await ready_has "$1" || fail "no \"$1\" in /ready: $(ready)"; }
gives() { [ "$(sql "$2" 2>&1)" = "$1" ]; }
is() { gives "$@" || fail "$2 gives $(sql "$2" 2>&1), not $1"; }
becomes() { await gives "$@" || is "$@"; }
hold() { # STATEMENT: in a transaction that stays open until `release`
    PGAPPNAME=holder "$postgres_bin/psql" -XAtq -c BEGIN -c "$1" -c "SELECT pg_sleep(1000)" >/dev/null 2>&1 &
    pid[holder]=$!
    becomes 1 "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
}
release() {
    sql "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'holder'" >/dev/null
    wait "${pid[holder]}"
    unset "pid[holder]"
}

postgres_init -c autovacuum=off || exit 1 # the mirror's ALTER TABLE waits only briefly for a lock
succeeds dsdn-replay generate --seed 1 --events 1000 --events-per-batch 50 -o log.dsdn

# ---- names that others have taken: nothing is created or changed ----
n=0
while IFS='|' read -r name definition; do
    n=$((n + 1))
    sql "CREATE SCHEMA s$n; SET search_path = s$n; $definition"
    refuses 1 "s$n.$name exists and was not created by dsdn-mirror" "${once[@]}" --schema "s$n"
    says "--schema" err
    is "" "SELECT to_regclass('s$n.choice')"
done <<'END'
event|CREATE TABLE event (sequence bigint PRIMARY KEY); INSERT INTO event VALUES (1), (2)
zone|CREATE TABLE zone (name text PRIMARY KEY)
position|CREATE TABLE position (x float, y float)
node|CREATE VIEW node AS SELECT 1
batch|CREATE SEQUENCE batch
END
is 2 "SELECT count(*) FROM s1.event"
sql "CREATE TABLE public.orders AS SELECT 7; CREATE FUNCTION public.at(numeric) RETURNS int LANGUAGE sql AS 'SELECT 7'"
succeeds "${once[@]}" --schema public
is "7|7" "SELECT *, public.at(0) FROM public.orders"
sql "CREATE SCHEMA copies; CREATE TABLE copies.node (LIKE public.node INCLUDING ALL)"
refuses 1 "copies.node exists and was not created" "${once[@]}" --schema copies

# ---- its own tables, from another version, without comments, with the user's additions ----
succeeds "${once[@]}"
sql "UPDATE dsdn.position SET made = ''; COMMENT ON TABLE dsdn.position IS NULL; COMMENT ON TABLE dsdn.node IS NULL;
     ALTER TABLE dsdn.node ADD note text DEFAULT 'kept'; ALTER TABLE dsdn.position ADD seen timestamptz NOT NULL DEFAULT now();
     ALTER TABLE dsdn.batch ADD id int GENERATED ALWAYS AS IDENTITY; ALTER TABLE dsdn.event ADD note text;
     CREATE INDEX ON dsdn.event (author); UPDATE dsdn.node SET note = 'mine', label = 'wrong'; DROP TABLE dsdn.replica"
succeeds "${once[@]}"
is "mine|0" "SELECT max(note), count(*) FILTER (WHERE label = 'wrong') FROM dsdn.node"
is t "SELECT count(*) = (SELECT count(*) FROM public.replica) AND count(*) > 0 FROM dsdn.replica"
sql 'COMMENT ON TABLE dsdn.lease IS NULL; ALTER TABLE dsdn.lease DROP generation, DROP declared, DROP review_ms, DROP arrears_end_ms,
     DROP notice_ms, DROP objects, DROP deposits, DROP payer, DROP "limit", DROP drawn, DROP drawn_ms, DROP fixed_for, DROP locked'
succeeds "${once[@]}" # the table of protocol 2.0.0 has less than half of the columns
is 0 "SELECT count(payer) FROM dsdn.lease"
sql "ALTER TABLE dsdn.node ALTER note DROP DEFAULT, ALTER note SET NOT NULL"
refuses 2 "column note of dsdn.node is NOT NULL without a default" "${once[@]}"
sql "ALTER TABLE dsdn.node DROP note; ALTER TABLE dsdn.batch ALTER bytes TYPE real"
refuses 2 "column bytes of dsdn.batch is not of the type" "${once[@]}"
sql "ALTER TABLE dsdn.batch DROP bytes; ALTER TABLE dsdn.event ADD CONSTRAINT few CHECK (sequence < 3) NOT VALID"
refuses 2 'constraint "few". To do: an index, constraint or trigger that was added' "${once[@]}"
sql "ALTER TABLE dsdn.event DROP CONSTRAINT few"

# ---- a long reader: comparing all rows does not wait for it, and nobody queues behind an ALTER TABLE ----
hold "LOCK dsdn.position, dsdn.batch, dsdn.choice, dsdn.node, dsdn.replica IN ACCESS SHARE MODE"
succeeds timeout "$patience" "${once[@]}"
is "20|20" "SELECT count(*), count(bytes) FROM dsdn.batch"
release
sql "ALTER TABLE dsdn.node DROP replica_cnt"
hold "LOCK dsdn.node IN ACCESS SHARE MODE"
refuses 2 "cannot alter dsdn.node: canceling statement due to lock timeout" "${once[@]}"
release

# ---- advice for a connection that is refused ----
sql "CREATE ROLE limited LOGIN CONNECTION LIMIT 0; CREATE ROLE outsider LOGIN; REVOKE CONNECT ON DATABASE postgres FROM PUBLIC"
refuses 2 "To do: raise the connection limit" "${once[@]}" --to "user=limited"
refuses 2 "To do: name a user that exists" "${once[@]}" --to "user=absent"
refuses 2 "To do: grant the privileges" "${once[@]}" --to "user=outsider dbname=postgres"
refuses 2 "To do: create the database" "${once[@]}" --to "dbname=absent"

# ---- a lock: reported with its holder, and no obstacle to SIGTERM ----
sql "SET client_min_messages = warning; DROP SCHEMA dsdn CASCADE"
succeeds dsdn-replay export log.dsdn -o grows/ --to seq:5
mirror
reports '"ready":true'
hold "CREATE INDEX ON dsdn.batch (time_ms)"
"$bin/log_grow" log.dsdn grows || fail "log_grow"
reports "for a lock on dsdn.batch, held by process $(sql "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'") (user tester, application holder)"
says "warn  database: waiting for" said
stop mirror TERM || fail "SIGTERM: exit $? ($(tail -3 said))"
release

# ---- a pooler in transaction mode, which hands out its sessions in turn ----
cat >"$postgres_home/pooler.ini" <<END
[databases]
dsdn = host=$postgres_home user=tester connect_query='SET statement_timeout = 60000'
[pgbouncer]
unix_socket_dir = $postgres_home
listen_port = 6432
auth_type = any
pool_mode = transaction
server_round_robin = 1
END
(as_postgres pgbouncer "$postgres_home/pooler.ini") >pooler.log 2>&1 &
pid[pooler]=$!
pooled() { PGPORT=6432 "$@"; }
pooled becomes 1 "SELECT 1"
pooled hold "SELECT 1" # so that the pool has two sessions
pooled is 1 "SELECT 1"
sql "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'" >/dev/null
wait "${pid[holder]}"
unset "pid[holder]"
mirror --to port=6432
becomes 20 "SELECT sequence FROM dsdn.position"
"$bin/log_fork" grows 12 || fail "log_fork"
becomes 19 "SELECT sequence FROM dsdn.position"
for _ in 1 2 3; do # other clients find the sessions as they were
    pooled is "1min|0" "SELECT current_setting('statement_timeout'), count(*) FROM pg_class WHERE relnamespace = pg_my_temp_schema()"
done
file_has "database:" said && fail "behind the pooler: $(cat said)"
stop mirror TERM || fail "SIGTERM: exit $? ($(tail -3 said))"
stop pooler TERM

# ---- a failover to a standby that lags, while no new batch comes ----
(cd "$postgres_home" && as_postgres "$postgres_bin/pg_basebackup" -D standby -c fast -N -X fetch) || fail "pg_basebackup"
touch "$postgres_home/standby/standby.signal"
(cd "$postgres_home" && as_postgres "$postgres_bin/postgres" -D standby -k "$postgres_home" -p 5433 -c listen_addresses= \
    -c shared_buffers=16MB) >standby.log 2>&1 &
pid[standby]=$!
PGPORT=5433 becomes t "SELECT pg_is_in_recovery()"
refuses 2 "To do: this server is read-only" "${once[@]}" --to port=5433
"$bin/log_fork" grows 8 || fail "log_fork"
mirror --to "host=$postgres_home,$postgres_home port=5433,5432"
becomes 18 "SELECT sequence FROM dsdn.position"
reports '"ready":true'
postgres_stop
reports '"code":"DATABASE"'
export PGPORT=5433
is t "SELECT pg_promote()"
becomes 18 "SELECT sequence FROM dsdn.position"
same_tables grows || fail "the promoted standby does not have the state"

# ---- a table is replaced while the mirror runs ----
sql "DROP TABLE dsdn.batch; CREATE TABLE dsdn.batch (sequence bigint PRIMARY KEY); INSERT INTO dsdn.batch VALUES (100)"
until_says "dsdn.batch exists and was not created" said
is 100 "TABLE dsdn.batch"
exit $failed
