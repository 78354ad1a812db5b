#!/bin/bash
# Scenario 10: Chromium follows the head as a guest.  A node and a page reach the network only through nginx, which forwards only /p2p.
# usage: test_guests.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs nginx
root=$(realpath "$(dirname "$0")/../..")
PATH=$(realpath "$1"):$PATH:/usr/sbin
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work

start() { # NAME PROGRAM OPTION...
    "${@:2}" >"$1.line" 2>"$1.log" </dev/null &
    pid[$1]=$!
    wait_line "$1.line"
}

start devnet dsdn-devnet --listen 127.0.0.1:0 --home home --blocks every=200 --first-blocks 3 --token-file token
da="celestia:$(text url devnet.line)?namespace=$(printf '%038d' 0)6473646e2d6775657374"
ends 0 dsdn-coordinator init --network '<img src=x>' --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
genesis=$(text genesis out)
start coordinator dsdn-coordinator --data coordinator --genesis genesis.json --key key --da "$da" --token-file token.write --delay 50 --poll 50 \
    --idle 1000 --peers 127.0.0.1:0
peer=127.0.0.1:$(free_port)
start node dsdn-node --data node --join "127.0.0.1:$(number peers coordinator.line)" --peers "$peer"
until_says "registered at" node.log

# ---- nginx, configured as in the manual ----
succeeds openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout tls.key -out tls.crt
cat tls.crt tls.key >dsdn.pem
plain=127.0.0.1:$(free_port) secure=127.0.0.1:$(free_port)
{
    echo "daemon off; master_process off; pid $work/nginx.pid; events {} http { access_log $work/access.log;"
    for kind in client_body proxy fastcgi uwsgi scgi; do echo "${kind}_temp_path $work/nginx.$kind;"; done
    sed -n "/^\`\`\`nginx\$/,/^\`\`\`\$/p" "$root/docs/reference/browser-guests.md" |
        sed "/^\`/d; s/127.0.0.1:45831/$peer/; s/listen 80/listen $plain/; s/listen 443/listen $secure/; s|/etc/ssl/private|$work|"
    echo "}"
} >nginx.conf
nginx -e stderr -c "$work/nginx.conf" 2>nginx.log &
pid[nginx]=$!
await fetch "http://$plain/p2p" >out
says "/p2p is a WebSocket"
! fetch -f "http://$plain/status" >out || fail "the proxy passes on /status"

# ---- a native peer inside the WebSocket ----
mkdir far
printf '[peers]\ntransports = ["websocket"]\n' >far/dsdn.toml
start far dsdn-node --data far --join "$plain" --peers 127.0.0.1:0
until_says "registered at" far.log
kill "${pid[far]}"
wait "${pid[far]}"
unset "pid[far]"
until_says '"GET /p2p HTTP/1.1" 101' access.log

# ---- a guest ----
echo "{\"type\":\"Transfer\",\"payload\":{\"to\":\"$(printf '%064d' 5)\",\"amount\":{\"asset\":0,\"units\":\"1\"},\"max_fee\":{\"asset\":0,\"units\":\"0\"}}}" >gift.json
dsdn key stranger.key >/dev/null
ends 0 dsdn sign gift.json --genesis genesis.json --key stranger.key --nonce 1 -o bundle
if can_run "a guest in a browser" browser; then
    node "$root/tests/browser/guest.js" "ws://$peer/p2p" "wss://$secure/p2p" "$genesis" "$(dsdn key key)" bundle || fail "the guest in Chromium"
fi
exit $failed
