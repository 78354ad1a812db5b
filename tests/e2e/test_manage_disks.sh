#!/bin/bash
# Follows the sections on disks of docs/guide/node.md and docs/reference/node-disks.md on hosts of scripts/lab.  Disks are tmpfs mounts.
# usage: test_manage_disks.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs rsync jq
pages=("$tests"/../docs/{guide/node,reference/node-disks}.md)
export LANG=C TICKET CODE ZONE PERCENT TARGET NODE ADDRESS
trap 'umount -ql node1/node/chunks; clean_up "${pids[@]}"' EXIT

at() { env -C "$work/$1" HOME="$work/$1" "$lab" on "$@"; } # HOST COMMAND...
launch() { # NAME HOST COMMAND...
    : >"$1.log"
    env -C "$work/$2" HOME="$work/$2" "$lab" on "${@:2}" >>"$1.log" 2>&1 </dev/null &
    pids[$1]=$!
}
code_in() { await test -s "$1/adoption.code" && cat "$1/adoption.code"; }

# These hosts have no systemd, so the service's paths and its start become those of a node that is run by hand.
by_hand() {
    sed 's|/var/lib/dsdn-node|node|; s|/etc/dsdn/||; s|systemctl start dsdn-node|dsdn-node run --data node --env-file node.env \&|'
}

follow() { # HEADING HOST [LINES]: runs that section's commands, with HOST in place of node1
    local step host command steps
    mapfile -t steps < <(sed -n "/^#* $1\$/,/^#/p" "${pages[@]}" | grep -E '^[a-z0-9]+\$ ' | by_hand | sed -n "${3:-}p")
    ((${#steps[@]})) || fail "no commands under \"$1\""
    for step in "${steps[@]}"; do
        host=${step%%\$*} command=${step#*\$ }
        host=${host/node1/$2}
        [[ $command != *adopt* ]] || CODE=$(code_in "$2/disk2")
        case $command in
        *disk2*' &') launch second "$host" bash -c "exec ${command% &}" ;;
        *' &') launch "$host" "$host" bash -c "exec ${command% &}" ;;
        rsync* | *status) await at "$host" bash -c "$command" >out 2>err || fail "$step: $(cat out err)" ;;
        *) ends 0 at "$host" timeout $((4 * patience)) bash -c "$(confirmed "$command")" ;;
        esac
        [[ $command != *" wait "* && $command != *" shed "* ]] || says resolved out
    done
    passed "$1 ($2)"
}

view_has() { # JQ-FILTER
    at laptop dsdn network status --json >view 2>err
    jq -e ".details | def node(\$host): .nodes[] | select(.label == \$host); $1" view >/dev/null
}
view_shows() { await view_has "$1" || fail "not $1: $(cat view err)"; }

files_are_whole() {
    local name
    rm -rf laptop/back* && ends 0 at laptop dsdn sync dsdn://folder back
    diff -r -x '.dsdn*' laptop/folder laptop/back || fail "the folder has changed"
    for name in coded copied; do
        ends 0 at laptop dsdn get $name -o back.$name
        cmp laptop/$name laptop/back.$name || fail "$name has changed"
    done
}

# ---- a network with three nodes ----

hosts node1 node2 node3 newhost laptop
mkdir -p node1/node/chunks node2 node3 newhost attic laptop/folder
: >node1/node.env
echo DSDN_JOIN=outdated | tee node{2,3}/node.env >/dev/null
mount -t tmpfs -o size=5g disk node1/node/chunks || skip "cannot mount a tmpfs"
start_devnet --blocks every=300
make_genesis --profile mainnet --no-recovery --unsafe --account "$(at laptop dsdn keys make 2>/dev/null)=rest" --parameter ring_wait_ms=0
start_coordinator
becomes_ready co
TICKET=$(dsdn peers invite --data co 2>/dev/null)
launch node1 node1 dsdn-node --join "$TICKET" --label node1
for n in node2 node3; do launch $n $n dsdn-node --join "$TICKET" --label $n --capacity 1; done
ends 0 at laptop dsdn init --join "$TICKET"
until_says 'dsdn node adopt' node1.log
says ', 2 GiB; not registered' node1.log # half of the store's disk

outside_says() { [ "$(at laptop curl -s -w '%{http_code}' "http://${ip[node1]}:45831$1" | tr -d '\n')" = "$2" ]; }
await outside_says /ready '{"ready":false,"reason":{"code":"NOT_REGISTERED"}}503' || fail "no 503 from outside"
outside_says /status 'HTTP is not served at this address.403' || fail "/status is public"
ends 0 at laptop dsdn node adopt --yes "$(code_in node1/node)" "$(code_in node2/node)" "$(code_in node3/node)"
await outside_says '/ready?t=1' '{"ready":true,"reason":null}200' || fail "no 200 from outside"
ends 0 at laptop curl --fail --head "http://${ip[co]}:45831/ready"

for name in coded copied folder/{a,b}; do head -c 1200000 /dev/urandom >laptop/$name; done
ends 0 at laptop dsdn upload coded --erasure 2+1
ends 0 at laptop dsdn upload copied
ends 0 at laptop dsdn upload folder/
follow "Replace a disk" node1
says '3 of 3 ready' out
says 'TIA, enough for' out
await at node2 dsdn network status >out 2>err || fail "without a home: $(cat out err)"
[ ! -e node2/.dsdn ] || fail "the command made a home"
(($(metric co celestia_runway_seconds) > 0 && $(metric co network_capacity_bytes) == 4 << 30)) || fail "wrong metrics"
(($(metric co network_free_bytes) < 4 << 30)) || fail "the files use no capacity"

ln -s ../co newhost/data
await at newhost dsdn network status >out 2>err || fail "beside the coordinator's directory: $(cat out err)"
rm newhost/data

# ---- a disk that is emptied under a running node ----

mapfile -t erased < <(find node2/node/chunks/objects -type f -print -delete)
((${#erased[@]})) || fail "the node had no files"
ends 0 at node2 timeout $((4 * patience)) dsdn-node wait
ends 0 ls "${erased[@]}"
passed "an emptied disk"

# ---- every disk in turn ----

ends 2 at node1 dsdn-node replace-disk
says 'stop it first' err
stop node1
view_shows '(node("node1") | .health == "silent" and .version == null and .last_contact_s != null) and .at_risk + .repairs > 0'
NODE=$(text node node1.log) ZONE=$(jq -r '.details.nodes[] | select(.label == "node1").zone' view)
ends 6 at laptop dsdn network status "$NODE"
ends 0 at laptop dsdn why "$NODE"
says silent out
umount node1/node/chunks && mount -t tmpfs -o size=5g disk node1/node/chunks
ends 2 at node1 dsdn-node run
says 'dsdn-node replace-disk' err
follow "The disk held only the chunks" node1

for n in node2 node3; do
    stop $n
    mv $n/node/key $n/key.backup && rm -r $n/node
    launch $n $n dsdn-node --join "$TICKET" --quiet
    until_says 'has a new key, but node' $n.log
    stop $n
    rm -r $n/node && mkdir $n/node
    follow "The disk held the whole directory" $n
done
files_are_whole

# ---- moving, growing and shedding ----

TARGET=$work/newhost/node/ ADDRESS=${ip[newhost]}:45831
follow "Move a node" node1 1
stop node1
follow "Move a node" node1 '2,$'

follow "Add a second disk" newhost
for n in second node2 node3; do # so that every successor is emptier, even than a node with one manifest left
    ends 0 at laptop dsdn node update "$(text node $n.log)" --capacity-gb 1000000
done
same_log() { (($(at newhost dsdn-node status | jq .log.next) >= $1)); }
await same_log "$(metric co log_next)" || fail "the node does not follow the log"
PERCENT=0
follow "Shed data" newhost
view_shows 'node("node1").used_bytes == 0 and .repairs == 0'
files_are_whole

# ---- a node behind a router, one that hangs, and neither coordinator nor Celestia ----

"$lab" home box randomises && "$lab" behind box attic desk && ln -s laptop desk || fail "cannot add the router"
launch attic attic dsdn-node --join "$TICKET" --label attic --capacity 1
ends 0 at desk dsdn node adopt --yes "$(code_in attic/node)"
until_says 'reach: relayed through' attic.log
view_shows 'node("attic").health == "ready"'
passed "behind a router"

kill -STOP "${pids[node2]}"
stop co da
view_shows '(.coordinators[0] | .health == "silent" and .runway_s == null) and node("node2").health == "silent" and node("node3").version != null'
view_shows 'node("node3").health == "not_ready"'
ends 6 at node3 dsdn network status
says 'coordinators  0 of 1 ready' out
stop node2
passed "without the coordinator"
