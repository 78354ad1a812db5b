#!/bin/bash
# The commands of packaging/containers, on hosts with the containers' addresses: each passes the image's health check, the local
# network stores a file and serves it, and a node starts again on its data.
# usage: test_lab_containers.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
files=$tests/../packaging/containers
check=$(sed -n 's/^HEALTHCHECK .* CMD //p' "$files/Containerfile")
default_url=$(sed -n 's/^ENV HEALTH_URL=//p' "$files/Containerfile")

setting() { # SERVICE SED_PATTERN
    awk -v service="  $1:" '/^  [a-z]/ { inside = $0 == service } inside' "$files"/{network,node}.yaml | sed -n "s/$2/\1/p"
}
launch() { # SERVICE: in the directory of its volume, with its command split into words as Compose does
    local volume words
    volume=$work/$(setting "$1" '.*volumes: \["\(.*\):.*')
    mkdir -p "$volume"
    mapfile -t words < <(setting "$1" '^ *command: \(.*\)' | xargs printf '%s\n')
    start "$1" env -C "$volume" HOME="$volume" "${words[@]}"
}
runs() { launch "$1" && wait "${pids[$1]}" || fail "$1 fails: $(tail -3 "$1.log")"; }
is_healthy() {
    local url
    url=$(setting "$1" '.*HEALTH_URL: "\(.*\)".*')
    HEALTH_URL=${url:-$default_url} on "$1" sh -c "$check" 2>err || { nap 0.3 && false; }
}
becomes_healthy() { for name; do await is_healthy "$name" || fail "$name is not healthy: $(cat err) $(tail -3 "$name.log")"; done; }

for name in devnet genesis coordinator node-a node-b node-c gateway client; do
    ip[$name]=$(setting $name '.*ipv4_address: \([0-9.]*\).*')
    "$lab" host "$name=${ip[$name]}" || fail "cannot add $name"
done
launch devnet
runs genesis
runs genesis # as at every later start
launch coordinator
becomes_healthy coordinator
for name in node-a node-b node-c gateway; do launch $name; done
runs client
becomes_healthy node-a node-b node-c gateway
echo hello >notes.txt
ends 0 on client env HOME="$work/client" dsdn upload notes.txt --public --timeout "$patience" --json
object=$(text id out)
await fetch -f "http://${ip[gateway]}:45850/object/$object" >copy && cmp notes.txt copy || fail "the gateway does not serve the file: $(cat copy)"

stop node-a
launch node-a
"$lab" host node=172.30.45.50 || fail "cannot add a host"
DSDN_JOIN=${ip[coordinator]} launch node
becomes_healthy node-a node
