# shellcheck shell=bash
# The server that the page backs up.  It has only a socket in this folder.
PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -1):$PATH
export PGDATA=$PWD/data PGHOST=$PWD PGDATABASE=postgres PGBACKREST_CONFIG=$PWD/pgbackrest.conf PGBACKREST_PG1_SOCKET_PATH=$PWD
export PGBACKREST_{LOCK,LOG,SPOOL}_PATH="$PWD" PGBACKREST_REPO1_STORAGE_CA_FILE=$DSDN_TLS_CERT PGBACKREST_START_FAST=y
AWS_ENDPOINT_URL=${AWS_ENDPOINT_URL/127.0.0.1/localhost}
initdb --auth trust --no-sync
printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$PWD'" 'fsync = off' >>data/postgresql.conf
trap 'pg_ctl stop --mode immediate || true' EXIT
pg_ctl start
psql -c 'CREATE TABLE orders AS SELECT n FROM generate_series(1, 100000) n'
