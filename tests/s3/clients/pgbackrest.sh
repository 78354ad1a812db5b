# shellcheck shell=bash
# These rows are only in the archived WAL.
psql -c 'INSERT INTO orders SELECT generate_series(100001, 100500)'
pgbackrest --stanza=main check
pg_ctl stop
good=$(quiet_moment)

pgbackrest --stanza=main stop
pgbackrest --stanza=main stanza-delete
pgbackrest --stanza=main start
try_to_destroy postgres
rm -r data
refused backup.info pgbackrest --stanza=main restore
forget_local_data

dsdn bucket restore postgres --at "$good" --delete
pgbackrest --stanza=main restore
pg_ctl start --timeout 600 -o '-c hot_standby=off'
until psql -Atc 'SELECT count(*) FROM orders' >rows; do pg_ctl status; sleep 1; done
[ "$(<rows)" = 100500 ]
