#!/bin/bash
# Nodes whose own names lead to 127.0.1.1 on their machines find each other.  One that has no address to publish says so.
# usage: test_lab_own_name.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
hosts one two hidden
start_devnet --blocks every=300
make_genesis
start_coordinator
becomes_ready co
ends 0 dsdn peers invite --data co --json
ticket=$(text ticket out)

for name in one two; do
    echo "127.0.1.1 $name.lab $name" >$name.hosts
    # shellcheck disable=SC2016
    start $name unshare --mount sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' $name.hosts \
        dsdn-node --data $name --http "${ip[$name]}:$http_port" --join "$ticket" --capacity 1 --address $name.lab
done
becomes_ready one two
are_linked() { dsdn peers list --data one >out 2>&1 && grep -q "^${ip[two]}[ :].* yes " out; }
await are_linked || fail "the nodes do not find each other: $(<out)"

start_node hidden --join "$ticket" --capacity 1 --peers 127.0.0.1:45831
is_hidden() { get hidden /ready >out && file_has NO_ADDRESS out; }
await is_hidden || fail "a node without an address does not say so: $(cat out hidden.log)"
ends 2 on hidden dsdn peers check --data hidden
says "no address is published"
