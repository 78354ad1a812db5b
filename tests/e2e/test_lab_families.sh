#!/bin/bash
# Hosts with only IPv4, only IPv6 and both join with one ticket, and a user with only IPv4 stores a file on a node with only IPv6.
# usage: test_lab_families.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs /proc/sys/net/ipv6
hosts four six both user
co6=$("$lab" ipv6 co) && six=$("$lab" ipv6 six only) && "$lab" ipv6 both >/dev/null || fail "cannot add the IPv6 addresses"
start_devnet --blocks every=300
make_genesis --parameter ring_wait_ms=0
start_coordinator
becomes_ready co
ends 0 dsdn peers invite --data co --json
[ "$(jq -c .details.addresses out)" = "[\"${ip[co]}:45831\",\"[$co6]:45831\"]" ] || fail "the ticket has $(jq -c .details.addresses out)"
ticket=$(text ticket out)

start six dsdn-node --data six --join "$ticket" --capacity 1
for name in four both; do start_node $name --join "$ticket" --capacity 1; done
becomes_ready four both
until_says "direct at [$six]:45831, and for IPv4 through " six.log
[ "$(metric four reach_relays)" = 0 ] || fail "a node with an open IPv4 port has relays"

invites_to_ipv6() { dsdn peers invite --data four --json >out 2>err && file_has '"[2a' out; }
await invites_to_ipv6 || fail "a node with only IPv4 names no peer's IPv6 address: $(cat out err)"

head -c 300000 /dev/urandom >file
succeeds on user dsdn init --join "$ticket"
succeeds on user timeout "$patience" dsdn upload file
has_all_copies() { on user dsdn status file >out 2>&1 && file_has "3 of 3 copies" out; }
await has_all_copies || fail "not three copies: $(cat out)"
stop four both
reads() { on user dsdn get file -o copy >out 2>&1; }
await reads && cmp file copy || fail "the user cannot read from the node with only IPv6: $(cat out)"
no_bans
