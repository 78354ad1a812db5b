# shellcheck shell=bash
# shellcheck disable=SC2154 # the script that sources this sets some of its variables
# postgres.sh: a PostgreSQL server of a test's own, in a folder below $work, on a socket there.  After cli.sh.
#
#     postgres_init [OPTION...]  makes an empty database `dsdn` and starts the server, with these options
#     postgres_start             after a kill
#     postgres_stop              before $work goes: its children write until they are told
#     sql STATEMENTS             prints columns separated by |
#
# PGHOST, PGUSER and PGDATABASE are set, so that every client finds it.

postgres_bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -1)
postgres_home=$work/pg

# The server refuses to run as root.
as_postgres() {
    if [ "$(id -u)" = 0 ]; then exec setpriv --reuid=postgres --regid=postgres --clear-groups "$@"; else exec "$@"; fi
}

postgres_ready() { "$postgres_bin/pg_isready" -q -t 1; }

postgres_start() {
    # After a kill its last children may still hold what they shared: then it ends at once, and is started again.
    local try
    for try in $(seq 200); do
        (cd "$postgres_home" && as_postgres "$postgres_bin/postgres" -D "$postgres_home/data" -k "$postgres_home" -c listen_addresses= \
            -c shared_buffers=32MB -c max_wal_size=4GB -c autovacuum_naptime=10 "$@") >>"$postgres_home/log" 2>&1 &
        pid[postgres]=$!
        until postgres_ready; do
            kill -0 "${pid[postgres]}" 2>/dev/null || continue 2
            sleep 0.05
        done
        return 0
    done
    fail "PostgreSQL does not start after $try times: $(tail -3 "$postgres_home/log")"
    return 1
}

postgres_stop() {
    [ -n "${pid[postgres]:-}" ] || return 0
    kill -QUIT "${pid[postgres]}"
    wait "${pid[postgres]}"
    unset "pid[postgres]"
} 2>/dev/null

postgres_init() {
    export PGHOST=$postgres_home PGUSER=tester PGDATABASE=dsdn
    mkdir "$postgres_home"
    chmod 711 "$work"
    [ "$(id -u)" != 0 ] || chown postgres: "$postgres_home"
    (cd "$postgres_home" && as_postgres "$postgres_bin/initdb" -D data -A trust -U tester -E UTF8 --locale=C --no-sync) >"$work/initdb" 2>&1 ||
        fail "initdb: $(tail -3 "$work/initdb")"
    postgres_start "$@" && "$postgres_bin/createdb" dsdn
}

sql() { "$postgres_bin/psql" -XAtq -v ON_ERROR_STOP=1 -c "$*"; }

# same_tables LOG [SCHEMA]: every table has the rows that `dsdn-replay query` has, value by value; false, with those
# that do not, when not.
same_tables() {
    local schema=${2:-dsdn} at table columns names
    at=$(sql "SELECT sequence - 1 FROM $schema.position") && [ -n "$at" ] || return 1
    # Each value as CSV has it: numbers in place of names, hex digits, and the guard against formulas.
    sql "SELECT relname, string_agg(CASE
            WHEN EXISTS (SELECT FROM $schema.choice c WHERE c.table = relname AND c.column = attname)
                THEN format('(SELECT number::text FROM $schema.choice c WHERE c.table = %L AND c.column = %L AND c.name = t.%I)', relname, attname, attname)
            WHEN atttypid = 'bytea'::regtype THEN format('encode(%I, ''hex'')', attname)
            WHEN atttypid = 'bytea[]'::regtype
                THEN format('(SELECT ''['' || coalesce(string_agg(''\"'' || encode(x, ''hex'') || ''\"'', '',''), '''') || '']'' FROM unnest(%I) x)', attname)
            WHEN atttypid = 'text'::regtype THEN format('CASE WHEN %I ~ ''^[=+@''''-]'' THEN '''''''' ELSE '''' END || %I', attname, attname)
            ELSE format('%I::text', attname) END || format(' AS %I', attname), ', ' ORDER BY attnum)
        FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
        WHERE relnamespace = '$schema'::regnamespace AND relkind = 'r' AND attnum > 0 AND NOT attisdropped
              AND relname NOT IN ('position', 'batch', 'event', 'choice') AND relname !~ '^dsdn_(events|movements)' GROUP BY relname" >"$work/tables" || return 1
    [ "$(wc -l <"$work/tables")" -gt 25 ] || { echo "only some tables: $(cut -d'|' -f1 "$work/tables")"; return 1; }
    echo "BEGIN;" >"$work/compare.sql"
    while IFS='|' read -r table columns; do
        dsdn-replay query "$1" --require authorised --at "seq:$at" --table "$table" --format csv --quiet >"$work/rows.$table" </dev/null || return 1
        names=$(head -1 "$work/rows.$table" | tr -d '\r' | sed 's/[^,]*/"&"/g')
        cat >>"$work/compare.sql" <<END
CREATE TEMP TABLE want (${names//,/ text,} text) ON COMMIT DROP;
\\copy want FROM '$work/rows.$table' CSV HEADER
CREATE TEMP VIEW have AS SELECT $names FROM (SELECT $columns FROM $schema."$table" t) h;
SELECT '$table', count(*) || ' rows differ' FROM ((TABLE have EXCEPT ALL TABLE want) UNION ALL (TABLE want EXCEPT ALL TABLE have)) d HAVING count(*) > 0;
DROP VIEW have; DROP TABLE want;
END
    done <"$work/tables"
    "$postgres_bin/psql" -XAtq -v ON_ERROR_STOP=1 -f "$work/compare.sql" >"$work/differ" 2>&1 && [ ! -s "$work/differ" ] && return
    head -5 "$work/differ"
    return 1
}

# same_history SCHEMA NAMES SOURCE [OPTION...]: the history is that of the source's SQLite export.  NAMES: "wind=0 solar=1".
same_history() {
    rm -f "$work/history.sqlite"
    dsdn-replay export "${@:3}" --format sqlite -o "$work/history.sqlite" >"$work/exported" 2>&1 || [ $? = 6 ] || { cat "$work/exported"; return 1; }
    # shellcheck disable=SC2086
    PSQL=$postgres_bin/psql python3 "$tests_folder/e2e/same_history.py" "$work/history.sqlite" "$1" $2
}
