#!/bin/bash
# On the harsh network, a program that knows nothing of /data keeps its files through new secrets, new versions and the loss of its node.
# No command discards a file unasked.  It runs in emulated microVMs, since the sandbox of a public network needs a cgroup.
# usage: test_journey_kept.sh DIRECTORY with the programs
set -u
export XDG_CACHE_HOME=${XDG_CACHE_HOME:-$HOME/.cache} # for the base
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
# shellcheck source=tests/harsh/network.sh
. "$(dirname "$0")/../harsh/network.sh" "$1"
needs namespaces mkfs.erofs fsck.erofs apt-get qemu-system-x86_64

open_network
add_user alice 20000
publisher=$(dsdn key alice/key)
for name in n{1..4}; do # a standby needs another operator
    add_user "$name-operator" 7000
    DSDN_HOME=$work/$name-operator add_nodes "$name"
done
export DSDN_HOME=$work/alice
must dsdn image publish python machine-512
for name in n{1..4}; do # they can compute only once they store a machine
    stop "$name"
    start_node "$name" --compute 1 --compute-images --compute-isolation emulation --offer-price 0.05 --offer-images --image-publisher "$publisher"
done
all_offer() { sleep 2 && [ "$(dsdn market book --home n1-operator 2>err | grep -c 'offer  *images')" = 4 ]; }
await all_offer || give_up "not all nodes offer to run images"
export DSDN_IMAGE_PUBLISHER=$publisher

mkdir app
touch app/main.py # selects the base
cat >app/main.sh <<'END'
[ -e settings.ini ] || echo "$TOKEN" >settings.ini
exec sleep infinity
END
configure() { printf '%s\n' 'type: service' 'command: sh main.sh' 'port: none' 'memory: 128M' 'visibility: public' 'probe_seconds: 10' "$@" >app/dsdn.yaml; }
inside() { must dsdn exec app -- sh -c "$1"; }
holds() { # FILE TEXT
    inside "cat $1"
    [ "$(<out)" = "$2" ] || give_up "$1 holds '$(<out)', not '$2'"
}
tells() { file_has "$1" out || file_has "$1" err || give_up "no '$1' in: $(cat out err)"; }
refuses() { # STATUS TEXT ARGUMENT...
    dsdn "${@:3}" >out 2>err </dev/null
    [ $? = "$1" ] || give_up "dsdn ${*:3} does not exit with $1: $(<err)"
    tells "$2"
}
status_is() { dsdn service status app --json >out 2>err && jq -e ".details | $1" out >/dev/null; }
destroy_the() { # ROLE
    local name
    await status_is "any(.nodes[]; (.copied_ms // 0 | tonumber) > $(date +%s%3N))" || give_up "the standby is behind: $(<out)"
    for name in n{1..4}; do
        [[ $(fetch "$(http_of "$name")/status") = *"\"role\":\"$1\""* ]] && destroy "$name" && return
    done
    give_up "no node is $1"
}

echo "== a new secret"
configure
echo shipped >app/notes.json
must dsdn secret set app TOKEN=first-token
must dsdn deploy app --yes --on any # the network recommends nobody
inside 'mkdir uploads; echo photo >uploads/1.jpg; echo written >notes.json; echo rows >/tmp/app.db; echo 7 >app.pid'
must dsdn service status app
tells ": /app/notes.json, /app/settings.ini, /app/uploads/1.jpg, /tmp/app.db"
tells "/app/app.pid"
must dsdn secret set app TOKEN=second-token
tells "may go on using it: /app/settings.ini;"
inside 'test ! -e app.pid'

echo "== discarding"
refuses 1 "add --yes" service discard app
refuses 2 "keeps no file at /app/upload;" service discard app notes.json upload
must dsdn service discard app settings.ini
holds settings.ini second-token
holds notes.json written

echo "== a file that both have changed"
echo second >app/notes.json
refuses 6 "have changed /app/notes.json" deploy app --yes
must dsdn deploy app --yes --force
holds notes.json written
echo third >app/notes.json
refuses 6 "have changed /app/notes.json" deploy app --yes
must dsdn service discard app notes.json --no-restart
configure 'keep: [uploads]'
must dsdn deploy app --yes
holds notes.json third

echo "== the active node is lost"
inside 'echo later >uploads/2.jpg'
destroy_the serving
await status_is '.state == "serving"' || give_up "the standby does not take over"
holds uploads/2.jpg later

echo "== a file that is not kept prevents every restart, but no renewal"
inside 'echo order >orders.csv'
refuses 1 "would discard /app/orders.csv" secret set app TOKEN=third-token
refuses 1 "would discard /app/orders.csv" service stop app
must dsdn secret set app TOKEN=third-token --force
must dsdn service renew
tells "would discard /app/orders.csv"
await status_is 'any(.nodes[]; .role == "standby") and .written.lost.files == 1' || give_up "no new standby: $(<out)"
refuses 1 "would discard /app/orders.csv" service renew app
holds orders.csv order

echo "== keeping it succeeds although the new code fails"
configure 'keep: auto'
echo 'exit 1' >app/main.sh
refuses 6 "did not come up" deploy app --yes
must dsdn service renew app
tells "that copies about"
holds orders.csv order
holds uploads/1.jpg photo
holds /tmp/app.db rows
inside 'printenv TOKEN'
tells third-token
exit "$failed"
