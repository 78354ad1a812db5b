#!/bin/bash
# A network that the programs of protocol 2.0.0 wrote serves its files, takes rent and refuses an upload.  It then moves to the newest:
# no balance or stake changes, every file can be read, and new files can be stored.
#  tests/released/network-2.0.0.tar.gz has its devnet, coordinator, three nodes and a user, with test keys.
# It also runs the commands of "Install a new release" in docs/guide/upgrade.md.
# usage: test_released_upgrade.sh DIRECTORY with the programs and stored_network.so
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/manual.sh
. "$tests_folder/e2e/manual.sh"
bin=$(realpath "$1")
stored=$(realpath "$(dirname "$0")/../released/network-2.0.0.tar.gz")
PATH=$bin:$PATH
work=$(mktemp -d)
pids=()
trap 'clean_up "${pids[@]}"' EXIT
mkdir "$work/linked" && tar -xzpf "$stored" --no-same-owner --warning=no-timestamp -C "$work/linked" || exit 1
cp -r --preserve=mode "$work/linked/." "$work" && cd "$work" || exit 1 # the archive has one copy of each chunk

stopped=1798247687
export STORED_SHIFT=$((stopped + 2 - $(date +%s))) STORED_PORTS=
for port in 23100 23101 23111 23112 23113 23121 23122 23123; do STORED_PORTS+=" $port=$(free_port)"; done
da=http://127.0.0.1:23100 coordinator=http://127.0.0.1:23101

stored() { LD_PRELOAD="$bin/stored_network.so ${LD_PRELOAD:-}" "$@"; }
launch() { # NAME COMMAND...
    LD_PRELOAD="$bin/stored_network.so ${LD_PRELOAD:-}" "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pids+=($!)
}
ready() { stored curl -sf -m "$patience" -o answer "$1/ready"; }
table() { dsdn-replay query coordinator/log --genesis genesis.json --require authorised --table "$1" --format json --quiet; }
upgraded() { table head 2>err | grep -q '"version": *"\?'$(($(newest_major) << 32)); }

cp -r coordinator/log copy
commands=$(block guide/upgrade "Install a new release" bash)
ends 0 typed "${commands/ DIR/ copy}"
says "declared roots"

start_coordinator() { # OPTION...
    launch coordinator dsdn-coordinator --genesis genesis.json --key authority.key --data coordinator --da "celestia:$da" \
        --listen 127.0.0.1:23101 --poll 50 --delay 50 --idle 500 "$@"
}
start_nodes() {
    for n in 1 2 3; do
        launch node-$n dsdn-node run --data node-$n --da $da --coordinator $coordinator --poll 50 \
            --listen 127.0.0.1:2311$n --http 127.0.0.1:2312$n
    done
    for n in 1 2 3; do await ready http://127.0.0.1:2312$n || fail "node $n: $(tail -3 node-$n.err)"; done
}
stop_all_but_devnet() {
    kill "${pids[@]:1}"
    wait "${pids[@]:1}"
    pids=("${pids[0]}")
}
read_old_files() { # FOLDER
    mkdir "$1"
    while read -r name _ sum; do
        ends 0 stored dsdn get --home user --timeout "$patience" "$name" -o "$1/$name"
        sha256sum --quiet -c <<<"$sum  $1/$name" || fail "$name has other bytes"
    done <files.tsv
}

launch devnet dsdn-devnet --listen 127.0.0.1:23100 --home devnet --blocks every=200 --skip-auth
wait_line devnet.out
start_coordinator
start_nodes
read_old_files outdated
ends 0 stored dsdn rent pay 1 --home user
refusal="this network runs protocol 2.0.0, and must upgrade to 7.0.0 or later first"
ends 1 stored dsdn upload --home user files.tsv
says "$refusal" err
# A program that does not ask first gets the same from the coordinator.
ends 0 dsdn-coordinator sample --genesis genesis.json --events 2 --per-bundle 2 -o bundle
stored curl -s -m "$patience" -o answer --data-binary @bundle $coordinator/bundles
says "$refusal" answer
stop_all_but_devnet

# The nodes start after the upgrade, because their claims would change balances.  So would the pool's last transactions.
start_coordinator
await ready $coordinator || fail "the coordinator: $(tail -3 coordinator.err)"
pool_is_empty() { stored curl -sf -m "$patience" "$coordinator/metrics" | grep -qx 'dsdn_pool_bundles 0'; }
await pool_is_empty || fail "the pool does not empty"
stop_all_but_devnet
{ table account && table stake; } >before 2>err || fail "the stored log: $(cat err)"
[ "$(grep -c '"balance"\|"amount"' before)" -ge 5 ] || fail "too few accounts and stakes: $(cat before)"
start_coordinator --upgrade
await upgraded || { fail "the newest protocol is not activated: $(tail -3 coordinator.err)"; exit 1; }
{ table account && table stake; } >after 2>err
diff before after || fail "the upgrade changed balances or stakes"
start_nodes

# The test has restarted the programs itself, so systemctl only notes what it is asked.
systemctl() { echo "$*" >>asked; }
export -f systemctl
commands=$(block guide/upgrade "Install a new release" bash 2)
service=$(quoted guide/upgrade "Install a new release" '^dsdn-')
[ -e "$tests_folder/../packaging/systemd/$service.service" ] || fail "there is no service $service"
release=$(dsdn --version | grep -oE '[0-9]+(\.[0-9]+){2}' | head -n 1)
all_are_upgraded() {
    : >asked
    SERVICE=$service DSDN_HOME=user stored typed "$commands" >out 2>err
    [ "$(grep -cE "^(coordinator|node) .* ready .* $release\b" out)" = 4 ] || { nap 1 && false; }
}
await all_are_upgraded || fail "the network's status: $(cat out err)"
says "INCOMPLETE: 1 validator is not known to be ready" err # it is not started
diff asked <(printf '%s\n' daemon-reload "restart $service") || fail "the chapter does not restart the service"
not_run systemctl

read_old_files upgraded
ends 0 stored dsdn upload --home user files.tsv
ends 0 stored dsdn get --home user --timeout "$patience" files.tsv -o again
cmp files.tsv again || fail "a file that was stored after the upgrade"
ends 0 dsdn-replay --verify coordinator/log --genesis genesis.json --require authorised
exit $failed
