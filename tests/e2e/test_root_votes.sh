#!/bin/bash
# An audit through peers compares the votes that they give to light clients: those of a real validator, and those of peers that lie.
# usage: test_root_votes.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work DSDN_NETWORKS=$work LC_ALL=C

start() { # NAME COMMAND...
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}

start devnet dsdn-devnet --listen 127.0.0.1:0 --home chain --blocks every=200 --first-blocks 3 --token-file token
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d766f746573"
validator=$(dsdn key 1.key)
succeeds dsdn key stranger.key
succeeds dsdn-coordinator init --network test --key 0.key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    --feature-level 2 --account "$validator=1000" --staked "$validator=60000" --parameter attest_every=4 --parameter fork_window=5
peers=("127.0.0.1:$(free_port)")
start coordinator dsdn-coordinator --genesis genesis.json --key 0.key --data coordinator --da "$da" --token-file token.write --poll 50 \
    --delay 50 --idle 500 --listen 127.0.0.1:0 --peers "${peers[0]}"
start validator dsdn-validator --join "${peers[0]}" --da "$url" --token-file token.read --poll 50 --key 1.key --data validator --peers 127.0.0.1:0
has_checkpoint() { complete=$(find coordinator/checkpoints -name '*.complete' | head -1) && cp "${complete%complete}checkpoint" state 2>/dev/null; }
await has_checkpoint || fail "no checkpoint is declared"
ends 0 dsdn-replay coordinator --json
genesis=$(jq -r .genesis out)

shows() { # CONDITION OPTION...: on the votes of an audit whose verdict is good
    printf '[bootstrap]\nstatic_peers = [%s]\n[network]\ngenesis = "%s"\n' "$(printf '"%s",' "${peers[@]}")" "$genesis" >lab.toml
    ends 0 dsdn-replay --verify lab --genesis "$genesis" --json --quiet "${@:2}"
    jq -e ".assurance == \"canonical\" and .misconduct.total == 0 and (.votes | $1)" out >/dev/null
}
await shows '.compared > 0 and .wrong == []' --state audit || fail "a true vote is not compared: $(jq -c .votes out)"

liar() { # MANNER AGE KEY: the age changes the root
    peers+=("127.0.0.1:$(free_port)")
    start "$1" rows_peer state "${peers[-1]}" "$1" "$2" 0 "$validator" "$3"
}
liar false 1 1.key
liar forged 2 1.key
liar branch 3 1.key
liar stranger 4 stranger.key
one_wrong=".answered >= 5 and .not_compared >= 2 and [.wrong[].signer] == [\"$validator\"]"
await shows "$one_wrong" || fail "not exactly one vote is wrong: $(jq -c .votes out)"
says "validator $validator signed a wrong state root for light clients" err
await shows "$one_wrong" --state audit || fail "a vote before the snapshot is not compared: $(jq -c .votes out)"
await shows '.answered >= 5 and .wrong == []' --to seq:1 || fail "a vote after --to is compared: $(jq -c .votes out)"

dsdn-replay --verify lab --genesis "$genesis" --follow --state watching >follow.out 2>follow.err &
pid[follow]=$!
until_says "signed a wrong state root for light clients" follow.err
has_looked_again() { [ "$(grep -c 'so far' follow.err)" -ge 2 ]; }
await has_looked_again || fail "the audit does not go on"
kill "${pid[follow]}"
wait "${pid[follow]}" || fail "a wrong vote changes the exit status"
unset 'pid[follow]'
says "compared, 1 wrong" follow.out
exit $failed
