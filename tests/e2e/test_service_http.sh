#!/bin/bash
# HTTP to a Node.js service, through the gateway and through `dsdn open`: headers, large bodies, server-sent events and WebSockets.
# Usage: test_service_http.sh DIRECTORY
here=$(realpath "$(dirname "$0")")
# shellcheck source=tests/e2e/images.sh
. "$here/images.sh"
start_image_network "$1" DSDN_ECONOMY=1
trap 'stop_image_network ${server:-} ${listener:-}' EXIT

get() { curl -s --max-time "$patience" "${@:2}" "$site$1" >out; }
shows() { get "$1" && file_has "$2" out; }

check_websocket() {
    python3 - "$site" "$patience" <<'END' || fail "the WebSocket at $site"
import socket, sys, threading, urllib.parse
url, data = urllib.parse.urlsplit(sys.argv[1]), open('large', 'rb').read()
connection = socket.create_connection(('127.0.0.1', url.port), int(sys.argv[2]))
connection.sendall(f'GET / HTTP/1.1\r\nHost: {url.netloc}\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n\r\n'.encode())
reader = connection.makefile('rb')
assert b' 101 ' in reader.readline()
while reader.readline().strip():
    pass
threading.Thread(target=connection.sendall, args=[data]).start()
assert reader.read(len(data)) == data
END
}

check_service() {
    [ "$failed" = 0 ] || exit 1
    await shows "" hello || fail "$site: $(<out)"
    get api/headers -X DELETE -H 'Authorization: Bearer key' -H 'X-Forwarded-For: 192.0.2.1' -4
    holds '.method == "DELETE" and .authorization == "Bearer key" and .["x-forwarded-for"] == "127.0.0.1"'
    get login -L -b /dev/null -D headers
    holds '.cookie | split("; ") | sort == ["a=1", "b=2"]'
    ! file_has Domain headers || fail "a cookie for other sites: $(<headers)"

    get hash -T - <large
    says "$(sha256sum large | cut -c1-64)"
    get echo -T large
    cmp -s out large || fail "the echo differs: $(wc -c <out) bytes"
    get refuse -T large
    says "too much"

    : >events
    curl -sN "${site}events" >events &
    listener=$!
    until_says "data: first" events
    get announce
    until_says "data: next" events
    kill $listener
    await shows announce "0 listeners" || fail "the service did not see its listener leave"
    check_websocket

    get crash -d once
    holds '.code == "NO_RESPONSE"'
    await shows "" hello || fail "after a crash: $(<out)"
}

head -c 30M /dev/urandom >large
mkdir app
cp "$here/service_http_server.js" app/server.js
echo '{"name": "app", "scripts": {"start": "node server.js"}}' >app/package.json

ends 0 dsdn deploy app --name shown --public --yes --json
site=$(jq -r '[.. | .url? | strings][0]' out)
check_service
curl -s "http://127.0.0.1:${site##*:}metrics" >out
says "_services_websockets 0"

ends 0 dsdn deploy app --name hidden --yes
dsdn open hidden --json >opened 2>open.err &
server=$!
wait_line opened
site=$(text url opened)
check_service
get "" -H 'Host: localhost'
holds '.code == "PRIVATE"'
kill $server
wait $server || fail "open: $(<open.err)"
