#!/bin/bash
# The validators, faucet and ticket of `dsdn dev`: a newcomer joins, gets tokens, adds a node and delegates, and a proposal passes.
# usage: test_dev_economy.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
trap 'dsdn dev stop >/dev/null; clean_up ${node:-}' EXIT
cd "$work" || exit 1
unset DSDN_HOME
export HOME=$work LANG=C DSDN_DEV=$work/dev DSDN_PORTS=$port_range DSDN_BLOCK_MS=200 DSDN_PLAYGROUND=0

prints() { "${@:2}" >out 2>err && file_has "$1" out || { nap 1 && false; }; } # TEXT COMMAND...
has_bond() { prints '"balance"' dsdn balance --key node/key --json && (($(text balance out) >= 10000000000)); }
govern() { dsdn dev shell -- dsdn-validator "$@"; }

# ---- a network without validators stays as it is
ends 0 env DSDN_ECONOMY=0 dsdn dev start
ends 0 dsdn dev stop
ends 0 dsdn dev start
says "has no validators" err
ends 0 dsdn dev clean
[ ! -e dev ] || fail "clean left $(ls -A dev)"

ends 0 env DSDN_PARAMETERS="vote_ms=3600000 duty_ms=5000 uptime_min_bps=0 price_stale_ms=3600000" dsdn dev start --json
[ $failed = 0 ] || exit 1
ticket=$(text ticket out)

# ---- the faucet, by the coordinator's ticket and by that of a node
ends 0 dsdn init --join "$ticket"
ends 0 dsdn faucet 20000
refuses 1 EXCEEDS_LIMIT dsdn faucet 200001
address=127.0.0.1:$(free_port)
dsdn-node --join "$ticket" --data node --peers "$address" --address "$address" --capacity 1 --mdns off --port-mapping off >node.log 2>&1 &
node=$!
until_says "node adopt" node.log
code=$(<node/adoption.code)
ends 0 dsdn node adopt "$code" --dry-run
prints 20000 dsdn balance || fail "a dry run has left $(cat out)"
ends 0 dsdn node adopt "$code" --yes
ends 0 dsdn node adopt "$code" --watch-bond --yes
says "go to its own account" out
await has_bond || fail "the node has $(cat out err)"
await fetch -f "http://$address/ready" >ready || fail "the new node reports $(fetch "http://$address/ready")"
ends 0 dsdn init --home second --join "$(dsdn peers invite --data node)"
: >second/genesis.json # it is fetched again
ends 0 dsdn faucet --home second

# ---- the wallet
ends 0 dsdn delegate validator-2 500 --yes
await prints '1 NUSA = $0.05' dsdn balance --long || fail "there is no price: $(cat out err)"
ends 0 dsdn pay "$(dsdn address --home second)" 2usd --yes
says "40 NUSA" err
await prints ,reward, dsdn delegations history --csv || fail "the delegation earns nothing: $(cat out err)"

# ---- an urgent proposal passes with the last vote, and the validators execute it
ends 0 govern propose pause tariff 2d --yes
# Once an epoch has counted the delegation, validator 2 and any other have over two thirds, and a later vote would be refused.
for n in 1 3 2; do ends 0 govern vote 1 yes --yes --key "$DSDN_DEV/validator-$n/key"; done
await prints '"status":"executed"' govern proposals 1 --json || fail "the proposal is $(cat out err)"

ends 0 dsdn dev clean
[ ! -e dev ] || fail "clean left $(ls -A dev)"
exit $failed
