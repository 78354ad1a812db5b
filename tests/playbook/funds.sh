# shellcheck shell=bash disable=SC2154
# An endpoint fails, and a later run shares out more TIA through the other.

stop endpoint9090
moved() { at v1 'journalctl -u dsdn-celestia | grep -q "endpoint 11.0.0.1:9091"'; }
await moved || fail "the first validator keeps its dead endpoint"
faucet "$funded" 500000000
play celestia
[ "$(grep -c ' on mocha-5 has \(200\|199\.9\)' out)" = 5 ] || fail "the accounts are not level: $(grep ' has ' out)"
start_endpoint mocha-5 9090
