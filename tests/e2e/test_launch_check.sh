#!/bin/bash
# scripts/launch-check against dsdn-devnet: it spends nothing before it has said the cost and got consent, runs the steps of the owner's
# page on a pilot, keeps to its estimate and its limit, and goes on with the same network later.
# usage: test_launch_check.sh DIRECTORY with the programs
set -u
: "${DSDN_PATIENCE:=600}" # a run has many steps
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs jq setpriv
bin=$(realpath "$1") launch=$(realpath "$(dirname "$0")/../../scripts/launch-check")
work=$(in_memory) devnet='' subnet=127.$((port_range / 256)).$((port_range % 256))
trap 'clean_up $devnet' EXIT
cd "$work" || exit 1
after_failure() { tail -n 5 launch-check/*.log; exit 1; }

start_chain() { # CHAIN OPTION...
    [ -z "$devnet" ] || { kill "$devnet" && wait "$devnet"; }
    rm -f line
    "$bin/dsdn-devnet" --listen 127.0.0.1:0 --blocks every=500 --first-blocks 40 --token-file token --chain-id "$@" >line 2>devnet.log &
    devnet=$!
    wait_line line
    url=$(text url line)
}
check() {
    "$launch" "$url" --token-file token.write --bin "$bin" --subnet "$subnet" --parameter ring_wait_ms=0 \
        --parameter validator_epoch_ms=1000 "$@"
}
is_refused() { # TEXT OPTION...
    ends 2 check "${@:2}"
    says "$1" err
    call devnet.Info '[]' >info
    says '"sequence":0,' info
    [ ! -e launch-check ] || fail "a refused check has left a folder"
}
balance() { call state.Balance '[]' | jq -r .result.amount; }

start_chain celestia
is_refused "Celestia's mainnet" --yes
start_chain mocha-5 --balance 1000
is_refused "too little" --yes
start_chain mocha-5
is_refused "within --limit" --yes --limit 0.001
is_refused "cannot publish" --dry-run --token-file token.read
is_refused "nothing was spent" --yes --profile none
is_refused "does not go with --inventory" --yes --inventory token.write
is_refused "give --yes"
says "TIA a day"
quoted=$(sed -n 's/^cost *about \([0-9.]*\) TIA.*/\1/p' out)

# The steps come from the page: a copy of the script, whose page has a mistake, fails there.
mkdir copy && cp "$launch" "${launch%/*}/launch-trial.sh" copy
sed 's/dsdn key /dsdn kye /' "$tests_folder/../docs/guide/pilot.md" >copy/pilot.md
launch=copy/launch-check ends 1 check --yes --once --dir mistaken --force
says 'FAILED    founder1$ dsdn kye' err

before=$(balance)
ends 0 check --yes --once
cat out
for step in "5. Serve a first user" "6. Have a stranger audit it" "8. Admit an operator"; do says "ok        $step"; done
says "is canonical through batch"
nowhere "a founder's key is with the wallet" -Ff launch-check/founder1/founder.key -- launch-check/{wallet,desk.*}
spent=$((before - $(balance)))
echo "quoted $quoted TIA, and spent $spent utia"
jq -en "$spent > 0 and $spent <= $quoted * 1e6" >/dev/null || fail "it has spent $spent utia, and quoted $quoted TIA"
nowhere "the token was printed" -Ff token.write -- out err launch-check/*.log

ends 2 check --yes --profile mainnet
says "has a network with the profile pilot" err

# Somebody else empties the account while the same network runs again.
genesis=$(<launch-check/wallet/genesis.json)
check --yes --limit 0.05 >out 2>err </dev/null &
running=$!
until_says "until Ctrl-C" out
[ "$(<launch-check/wallet/genesis.json)" = "$genesis" ] || fail "the second run has another network"
namespace=$({ head -c 19 /dev/zero && printf zzzzzzzzzz; } | base64)
for _ in $(seq 25); do
    call blob.Submit "[[{\"namespace\":\"$namespace\",\"data\":\"$(head -c 60000 /dev/zero | base64 -w0)\",\"share_version\":0}],{}]" >/dev/null
done
until_says "stopped " out
says "0.05 TIA are spent"
wait $running || fail "the check ended with status $?"
! fetch "http://$subnet.1:45832/health" || fail "a host still runs"
