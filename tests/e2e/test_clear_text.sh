#!/bin/bash
# No program sends its token over http:// to another host unless that is accepted, and then each warns once.  The other host is a
# second address of the loopback interface in a network namespace; the test is skipped where it cannot create one.
# usage: test_clear_text.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
if [ "${2:-}" != inside ]; then
    needs ip namespaces
    exec unshare -Urn bash "$0" "$(realpath "$1")" inside
fi
ip link set lo up && ip addr add 192.0.2.1/32 dev lo || exit 1
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
work=$(mktemp -d) example=$(realpath "$(dirname "$0")/../../examples/celestia-network")
remote_pid='' local_pid='' pid=''
trap 'clean_up $pid $remote_pid $local_pid' EXIT
cd "$work" || exit 1
export PATH=$1:$PATH HOME=$work
unset DA_AUTH_TOKEN
export DA_ALLOW_PLAIN_HTTP=1

# Two nodes of one chain.
devnet=(dsdn-devnet --blocks submit --first-blocks 3 --time-step 100 --genesis-time "$(date -u -d "-10 seconds" +%FT%TZ)")
"${devnet[@]}" --listen 192.0.2.1:0 --token-file token >remote.out 2>remote.err &
remote_pid=$!
"${devnet[@]}" --listen 127.0.0.1:0 --token-file same-token >local.out 2>local.err &
local_pid=$!
wait_line remote.out
wait_line local.out
remote=$(text url remote.out) near=$(text url local.out)
warning="the token is sent in clear text to $remote,"

warned_once() { # warned_once PROGRAM
    [ "$(cat out err | grep -cF "$warning")" = 1 ] || fail "$1 does not warn exactly once: $(head -c 600 err)"
}
is_refused() { # is_refused COMMAND...: without the variable
    DA_ALLOW_PLAIN_HTTP='' refuses 1 "the token would go to $remote unencrypted" timeout "$patience" "$@" </dev/null
}
command_warns() { # command_warns COMMAND...: whatever its exit status
    [ "$1" = dsdn ] || is_refused "$@" # a home is checked when it is set up
    timeout "$patience" "$@" >out 2>err </dev/null
    warned_once "$*"
}
daemon_warns() { # daemon_warns COMMAND...
    is_refused "$@"
    : >err
    "$@" >out 2>err </dev/null &
    pid=$!
    await file_has "$warning" err
    kill -9 $pid
    wait $pid 2>/dev/null
    pid=
    warned_once "$1"
    [ $failed = 0 ] || exit 1 # the next daemon would be waited for as long
}

command_warns dsdn-coordinator init --network test --key key --chain-id devnet-1 --token-file token.read -o genesis.json \
    --da "celestia:$remote?namespace=$(printf '%038d' 0)6473646e2d7465737432"
network=(--genesis genesis.json --token-file token.read)
command_warns dsdn-replay --verify "celestia:$remote" "${network[@]}"
command_warns dsdn-replay --verify "celestia:$near" "${network[@]}" --witness "$remote#token-file=token.read"
is_refused dsdn-replay doctor "celestia:$remote" "${network[@]}"
ends 6 dsdn-replay doctor "celestia:$remote" "${network[@]}"
says "$warning"
ends 6 dsdn-replay doctor "celestia:$near" "${network[@]}" --witness "$remote#token-file=token.read"
says "$warning"
command_warns dsdn-replay record "celestia:$remote" "${network[@]}" -o log.dsdn
DA_ALLOW_PLAIN_HTTP='' refuses 6 "would go to $remote" dsdn-replay --verify "$example/log.dsdn" --genesis "$example/genesis.json" \
    --witness "$remote#token-file=token.read"
is_refused dsdn init --home home "${network[@]}" --da "$remote" --coordinator http://127.0.0.1:1
ends 0 dsdn init --home home "${network[@]}" --da "$remote" --coordinator http://127.0.0.1:1
DA_ALLOW_PLAIN_HTTP='' command_warns dsdn balance --home home
command_warns dsdn-validator takeover "${network[@]}" --da "$remote" --data takeover --others quorum:127.0.0.1:1 --authority "$(printf '%064d' 0)"

ends 0 dsdn-node init --data node --genesis genesis.json --zone a --address 127.0.0.1:45840 --capacity 1
# The default ports are among those that the system gives to connections, so one of them may be taken.
daemon_warns dsdn-node run --data node --da "$remote" --token-file token.read --listen 127.0.0.1:0 --http 127.0.0.1:0
daemon_warns dsdn-ingress "${network[@]}" --da "$remote" --listen 127.0.0.1:0
daemon_warns dsdn-validator "${network[@]}" --da "$remote" --key key --listen 127.0.0.1:0 --http 127.0.0.1:0
daemon_warns dsdn-mirror "${network[@]}" --da "$remote" --listen 127.0.0.1:0 --to "host=$work" # its database is down
daemon_warns dsdn-coordinator --genesis genesis.json --key key --data data --token-file token.write --da "celestia:$remote"
exit $failed
