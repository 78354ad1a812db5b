#!/bin/bash
# A developer with an installed tree and an empty home: `dsdn dev`, the templates and the playground.
# usage: test_dev.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
tests=$(realpath "$(dirname "$0")/..")
build=$(dirname "$(realpath "$1")")
work=$(in_memory)
trap '"$work/usr/bin/dsdn" dev stop >/dev/null; clean_up ${stranger:-}' EXIT
cd "$work" || exit 1

succeeds cmake --install "$build" --prefix "$work/usr" --component programs
unset DSDN_S3 DSDN_DEV DSDN_HOME
export HOME=$work/home PATH=$work/usr/bin:$PATH LANG=C DSDN_PORTS=$port_range DSDN_BLOCK_MS=100
dev=$HOME/.dsdn-dev
mkdir "$HOME"

holds() { jq -e "$1" out >/dev/null || fail "not $1: $(head -c 600 out)"; }
processes() { grep -lsaFf <(echo "$dev/") /proc/[0-9]*/cmdline; }
no_process() { [ -z "$(processes)" ]; }

# ---- before there is a network
refuses 2 "dsdn dev start" dsdn dev status
refuses 2 "dsdn dev start" dsdn dev shell -- true
refuses 2 "is not empty" env DSDN_DEV="$work/usr" dsdn dev start
ends 0 env DSDN_DEV="$work/usr" dsdn dev clean
[ -e usr/bin/dsdn ] || { fail "clean removed a directory that is not a network"; exit 1; }

# ---- start; settings for another network have no effect
ends 0 env DSDN_JOIN=127.0.0.1:1 DSDN_NODE_LISTEN=nonsense dsdn dev start
says "now use it"
[ $failed = 0 ] || exit 1
cat "$dev"/*.pid >pids
ends 0 dsdn dev start --json
holds '.details.is_default and (.details.processes | length >= 8 and all(.running))'
cat "$dev"/*.pid | cmp -s - pids || fail "a second start replaced processes"
ss -Hltunp | grep -wFf <(sed 's/^/pid=/' pids) | awk '{ print $5 }' >addresses
[ "$(wc -l <addresses)" -ge 8 ] && ! grep -v '^127\.0\.0\.1:' addresses || fail "listening at $(xargs <addresses)"

# ---- which network a command uses
ends 0 dsdn balance
says "using the development network" err
[ ! -e "$HOME/.dsdn" ] || fail "$HOME/.dsdn was created"

mkdir "$HOME/.dsdn"
echo DSDN_COORDINATOR_URL=http://127.0.0.1:1 | tee .env >"$HOME/.dsdn/network"
! dsdn balance >out 2>&1 && ! grep development out || fail "a home that has joined a network was passed over"
ends 0 env DSDN_DA=http://127.0.0.1:1 dsdn dev shell -- dsdn balance
# shellcheck disable=SC2016
ends 0 dsdn dev shell -- sh -c 'curl -sf --noproxy "*" --aws-sigv4 "aws:amz:$AWS_REGION:s3" -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
    -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$AWS_ENDPOINT_URL/"'
says ListAllMyBucketsResult
ends 9 dsdn dev shell -- sh -c 'exit 9'
[ "$(ls -A "$HOME/.dsdn")" = network ] || fail "the user's home has changed: $(ls -A "$HOME/.dsdn")"
rm -r "$HOME/.dsdn" .env

ends 0 dsdn dev logs --json
holds '.details.lines | any(.process == "node-1")'

# ---- a crash; another program then gets a process ID and a port of the network
kill -9 "$(<"$dev/coordinator.pid")"
is_degraded() { ! dsdn dev status >out 2>err; }
await is_degraded
says "some processes are not running" err
dsdn-devnet --listen "127.0.0.1:$(<"$dev/coordinator.port")" --blocks demand >stranger.out 2>&1 &
stranger=$!
wait_line stranger.out
echo $stranger >"$dev/coordinator.pid"
ends 0 dsdn dev stop
no_process || fail "left after stop: $(processes)"
kill -0 $stranger || fail "stop killed another program"
refuses 2 "needs port $(<"$dev/coordinator.port")" dsdn dev start
no_process || fail "left after a failed start: $(processes)"
ends 0 dsdn dev clean
[ -z "$(find "$HOME" -name '*dsdn*')" ] || fail "left after clean: $(ls -A "$HOME")"
exit $failed
