#!/bin/bash
# scripts/live-test, which is for nodes of the real networks, against dsdn-devnet: nothing is posted unless it is asked for,
# and a node that answers otherwise than expected is found out.
# usage: test_live.sh DIRECTORY with dsdn-replay, dsdn-coordinator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1") live=$(realpath "$(dirname "$0")/../../scripts/live-test")
work=$(mktemp -d)
devnet=
trap 'clean_up $devnet' EXIT
cd "$work" || exit 1
"$bin/dsdn-devnet" --listen 127.0.0.1:0 --blocks every=200 --first-blocks 40 --token-file token >line 2>err &
devnet=$!
wait_line line
url=$(text url line)
# expect STATUS TEXT ARGUMENTS...
expect() {
    local want=$1 text=$2
    shift 2
    timeout "$patience" "$live" "$url" --bin "$bin" "$@" >out 2>&1
    local got=$?
    if [ $got != "$want" ] || ! grep -q -- "$text" out || grep -qF -f token.write out; then
        fail "exit $got, not $want: $* $(cat out)"
    fi
}
expect 2 "usage" --frobnicate
expect 1 "WRONG   chain celestia" --token-file token.read --network celestia
call devnet.Info '[]' | grep -q '"sequence":0,' || fail "something was posted"
expect 0 "^ok      and read back, verified" --token-file token.write --network devnet-1 --post --bound "$patience"
says "ok      posted and seen in a verified block in"
call devnet.Fault '[{"kind":"error","method":"header.GetRangeByHeight","text":"no"}]' >/dev/null
expect 1 "WRONG   nine headers in one answer" --token-file token.read
exit $failed
