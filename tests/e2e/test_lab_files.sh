#!/bin/bash
# Four nodes and a user on hosts of their own get nothing but --join.  A public file crosses the router unreadably, and outlives two nodes.
# usage: test_lab_files.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
hosts a b c d user gateway
export DSDN_NETWORKS=$work/networks

join() { # HOST WORD: the data directory is HOST/node
    mkdir "$1"
    start "$1" env -C "$1" dsdn-node --join "$2"
}
is_ready() { on "$1" curl -sf -o /dev/null -m "$patience" http://127.0.0.1:45831/ready; }
invite() { ends 0 dsdn peers invite --data "$1/node" && ticket=$(<out); }
capture() { # COMMAND...: runs it as the user
    ends 0 python3 "$tests/e2e/capture.py" "$marker" v-user,v-a,v-b,v-c,v-d "$lab" on user "$@"
    [ "$(number packets out)" -gt 0 ] || fail "the capture is empty"
}

start_devnet --blocks every=300
make_genesis --parameter "$no_missed_challenges" --parameter attest_every=2
start_coordinator --poll 100
network_file networks seeds.lab
"$lab" name seeds.lab co
join a lab
join b "${ip[co]}"
join c b.lab
until_says "registered at" a.log
invite a
join d "$ticket"
for name in a b c d; do until_says "registered at ${ip[$name]}:45831" $name.log; done
becomes_ready a b c d
invite d
ends 0 on user dsdn init --join "$ticket"
passed "four nodes and a user have joined"

# Every packet of the file has the marker, and the random bytes in between cannot be compressed.
marker=this-is-the-public-file
python3 -c 'import os, sys; sys.stdout.buffer.write(b"".join(sys.argv[1].encode() + os.urandom(500) for _ in range(600)))' $marker >file
capture dsdn upload file --public --timeout "$patience"
[ "$(number matches out)" = 0 ] || fail "the upload can be read: $(cat out)"
object=$(grep -oE '^[0-9a-f]{64} file$' err) object=${object% *}
capture dsdn get file -o copy --timeout "$patience"
[ "$(number matches out)" = 0 ] || fail "the download can be read: $(cat out)"
cmp file copy || fail "the file comes back changed"
passed "upload and download"

# The same capture does see the file when a gateway serves it over plain HTTP.
start_gateway gateway --join "$ticket"
await curl -s --fail-with-body -m "$patience" -o copy "http://${ip[gateway]}:8080/object/$object" || fail "the gateway: $(head -c 300 copy)"
capture curl -sf -m "$patience" -o copy "http://${ip[gateway]}:8080/object/$object"
[ "$(number matches out)" -ge 500 ] || fail "the capture misses plain HTTP: $(cat out)"
same_root co {a,b,c,d}/node gateway
passed "plain HTTP is visible"

# Two nodes that hold the file die: one process is killed, and one host loses power.
mapfile -t holders < <(grep -rl $marker {d,a,b,c}/node/chunks | cut -d/ -f1 | uniq)
[ ${#holders[@]} = 3 ] || fail "the file is on: ${holders[*]}"
stop "${holders[@]:0:2}"
"$lab" cut "${holders[0]}" "co,user,gateway,${holders[1]},${holders[2]}"
rm copy
ends 0 on user dsdn get file -o copy --timeout "$patience"
cmp file copy || fail "the file comes back changed after two deaths"
for name in a b c d; do [ -z "${pids[$name]:-}" ] || same_root co $name/node; done
no_bans
passed "download after two deaths"
