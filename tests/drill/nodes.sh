# shellcheck shell=bash disable=SC2154,SC2016
# nodes.sh: events of storage nodes.

set_up() {
    open_small_network
    add_nodes node1 node2 node3
    upload first
    upload second
}

chunks_of() { at "$1" 'find /var/lib/dsdn-node/chunks/ -type f -size +100k ! -path "*/bad/*" -exec sha256sum {} + | sort'; }
has_chunks() { [ -n "$2" ] && [ "$(chunks_of "$1")" = "$2" ] || fail "$1 lacks chunks, although the runbook says resolved"; }

event_a_disk_is_lost() {
    local before
    before=$(chunks_of node1)
    must node1 'rm -r /var/lib/dsdn-node/chunks'
    alerts DsdnDisk node1.node
    play 1 node1
    play 2 node1
    play 4 node1
    has_chunks node1 "$before"
    resolved node1.node

    before=$(chunks_of node2) # and the disk of a whole data directory
    play 1 node2
    must node2 'cd /var/lib/private; cp dsdn-node/key ~/key.backup; umount dsdn-node; mount -t tmpfs -o size=8G new dsdn-node'
    play 3 node2 TICKET="$ticket"
    play 4 node2
    has_chunks node2 "$before"
    resolved node2.node
}

event_data_is_damaged() {
    local before file
    before=$(chunks_of node3)
    while read -r _ file; do must node3 "head -c 190000 /dev/zero | dd of=$file bs=4k seek=1 conv=notrunc"; done <<<"$before"
    alerts DsdnChunksLost node3.node
    play 1 node3
    resolved node3.node
    has_chunks node3 "$before"
}

event_a_disk_is_full() {
    must node1 'cd /var/lib/private; mount -o remount,size=$(($(du -sm dsdn-node | cut -f1) + 8))M dsdn-node
                ! cat /dev/zero >dsdn-node/other'
    pay
    alerts DsdnDiskFillsUp node1.node
    alerts DsdnDiskFull node1.node
    consult 1 node1 100% SERVICE=dsdn-node
    must node1 'cd /var/lib/private; rm dsdn-node/other; mount -o remount,size=8G dsdn-node'
    resolved node1.node
}

event_replicas_are_unavailable() {
    must node3 'systemctl stop dsdn-node'
    alerts DsdnReplicasUnavailable co.coordinator
    alerts DsdnRepairStalls co.coordinator
    consult 1 laptop "${ip[node3]}"
    must node3 'systemctl start dsdn-node'
    resolved co.coordinator
}

# Machines share the kernel's clock.  So libfaketime shifts the node's, and a script stands in for timedatectl.
event_the_clock_is_wrong() {
    local library=(/usr/lib/*/faketime/libfaketimeMT.so.1)
    must node2 'echo +2h >/etc/faketimerc; mount -t tmpfs bin /usr/local/bin; cd /usr/local/bin
                echo "[ \"\$*\" = \"set-ntp true\" ] && echo +0 >/etc/faketimerc" >timedatectl; chmod +x timedatectl'
    configure node2 node "LD_PRELOAD=${library[0]}" FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1
    alerts DsdnClock node2.node
    play 1 node2
    resolved node2.node
    configure node2 node LD_PRELOAD=
}

event_the_sandbox_is_unavailable() {
    configure node1 node DSDN_NODE_COMPUTE=1 DSDN_NODE_COMPUTE_LINUX=1
    alerts DsdnNoSandbox node1.node
    play 1 node1
    resolved node1.node
}

event_a_node_is_not_active() {
    new_node node4
    alerts DsdnNotActive node4.node
    consult 1 node4 "dsdn node adopt $(adoption_code node4)"
    play 2 laptop CODE="$(adoption_code node4)"
    resolved node4.node
}

event_a_second_node() {
    must node3 "printf '%s\n' DSDN_JOIN=$ticket 'DSDN_NODE_PEERS=*:45832' >/etc/dsdn/node2.env; systemctl enable --now dsdn-node@2"
    await at node3 'test -s /var/lib/dsdn-node2/adoption.code' || fail "the second node has no code"
    must node3 'systemctl disable --now dsdn-node@2'
}
