#!/bin/bash
# On the harsh network, an owner pays for two servers.  Light clients with different keys give one date, and one answer on health.
# usage: test_money.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
# shellcheck source=tests/harsh/network.sh
. "$(dirname "$0")/../harsh/network.sh" "$1"
open_network
add_nodes n1 n2 n3
add_user owner 100

mkdir files
seq 100000 >files/orders
for server in web mail; do
    must dsdn backup enrol $server --limit 50 -o $server.ticket --home owner
    must dsdn init --home $server --join "$ticket"
    must dsdn backup --install-key $server.ticket --home $server
    must dsdn backup files --lock 30d --yes --quiet --home $server
    [ ! -s err ] || fail "a healthy night says: $(<err)"
done

# ---- one forecast ----
must dsdn rent --json --home owner
mv out forecast
jq -e '.details.funds | (.empty_ms / 1000 - now) / 86400 | . > 200 and . < 600' forecast >/dev/null || fail "the nights do not count: $(<forecast)"
for asker in "rent --home web" "balance --home mail" "balance --home owner --full"; do
    # shellcheck disable=SC2086 # several words
    must dsdn $asker --json
    jq -se 'map(.details.funds) | .[0].fees_per_day == .[1].fees_per_day and (.[0].empty_ms - .[1].empty_ms | fabs) < 86400000' \
        forecast out >/dev/null || fail "dsdn $asker differs: $(jq -c .details.funds forecast out)"
done

# ---- one survey of health, long before the log shows a loss ----
must dsdn backup --servers --json --home owner
monitor=(backup --monitor "$(jq -r '.details.servers[] | select(.name == "web").address' out)" --lock 30d --home mail)
has_copies() { # COPIES COMMAND...
    must dsdn "${@:2}" --quiet --json
    [ "$(jq .details.copies out)" = "$1" ] || fail "dsdn ${*:2} does not count $1 copies: $(<out)"
}
for copies in 3 2 1; do
    has_copies $copies status dsdn://web --home web
    has_copies $copies backup --check --home web
    has_copies $copies "${monitor[@]}"
    [ $copies = 3 ] || grep -q "only $copies of 3 copies" err out || fail "the monitor does not warn"
    dsdn bucket verify web --home web >out 2>err
    [ $? = $((copies == 3 ? 0 : 6)) ] || fail "bucket verify with $copies copies: $(cat out err)"
    destroy n$copies
done
dsdn "${monitor[@]}" >out 2>err
[ $? = 6 ] || fail "the monitor passes without a node: $(<err)"
exit $failed
