#!/bin/bash
# What scripts/dev-run.sh starts is a whole network, and the user's program lives on it: files are stored on three nodes in three
# zones, two nodes are killed, the files come back, whole and in part.  That deleted files leave the disks is tested in
# tests/simulator/scenarios/disks.c.
# usage: test_network.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
patience=300 # nodes repair in their own time
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
export DSDN_PARAMETERS=$no_missed_challenges
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

after_failure() {
    tail -n 3 network/*.log
    exit 1
}

"$run" start >out 2>err || fail "start: $(cat err)"
head -c 3000000 /dev/urandom >film
printf 'a short letter' >letter
: >empty
for f in film empty; do dsdn upload $f -q >out 2>err || fail "upload $f: $(cat err)"; done
dsdn upload letter --copies 4 -q >out 2>err || fail "upload letter: $(cat err)"
dsdn status film >out || fail "status: $(cat out)"
grep -q '^3 of 3 copies, 3 zones$' out || fail "status: $(cat out)"
dsdn verify film >out 2>err || fail "verify: $(cat out err)"

# ---- what it would come to, and why it is where it is
dsdn estimate film >out 2>err || fail "estimate: $(cat err)"
grep -q '^sent  *30[0-9]* bytes in 2 chunks' out || fail "estimate: $(cat out)"
grep -q '^room .* on 4 nodes' out || fail "estimate: $(cat out)"
dsdn estimate film --copies 9 >out 2>err && fail "estimate finds nine nodes: $(cat out)"
grep -q 'only 4 nodes can take a copy' err || fail "estimate: $(cat err)"
dsdn why film >out 2>err || fail "why: $(cat err)"
[ "$(grep -c 'zone room-.*stores it' out)" = 6 ] || fail "why: $(cat out)"
sort -c -k 2,2n out || fail "why: chunks stand in no order: $(cat out)"
node=$(sed -n '1s/.*node \([0-9a-f]*\) .*/\1/p' out)
dsdn why film "$node" >out 2>err || fail "why of a node: $(cat err)"
eval "$(sed -n 's/^ *\(dsdn-replay why .*\)/\1/p' out | head -1) --format story" >story 2>err || fail "the events behind it: $(cat err)"
grep -q ReplicaAdded story || fail "the events behind it: $(cat story)"
dsdn stake --key network/operator/key >out 2>err || fail "stake: $(cat err)"
[ "$(grep -c ' 500.00000000 tokens$' out)" = 4 ] || fail "what is locked behind four nodes: $(cat out)"
dsdn status film --language id >out || fail "status in Indonesian"
grep -q '^3 dari 3 salinan, 3 zona$' out || fail "status in Indonesian: $(cat out)"

# ---- what is no file
mkdir folder && cp letter folder/
dsdn upload --dry-run folder >out 2>err || fail "a folder is refused: $(cat err)"
grep -q letter out || fail "upload of a folder: $(cat out err)"
dsdn upload <(cat letter) >out 2>err && fail "a pipe is stored: $(cat out)"

# ---- the machine is lost, and its key is not
mkdir new
(
    export DSDN_HOME=$work/home
    dsdn keys import network/user/key >out
    dsdn init --genesis network/genesis.json --da "$(text url network/devnet.out)" \
        --coordinator "$(text listening network/coordinator.out)" >out 2>err || fail "init with a key that was there: $(cat err)"
    dsdn list >first 2>err || fail "list: $(cat err)"
    dsdn list --all >all 2>err || fail "list --all: $(cat err)"
    cmp first all || fail "a new machine does not list the key's files"
    cd new || exit 1
    dsdn get film -q 2>err || fail "get by a name that came from the network: $(cat err)"
    dsdn get "$(sed -n 's/ .* letter$//p' ../all)" -q 2>err || fail "get without -o: $(cat err)"
) || exit 1
diff <(dsdn list | sort) <(sort all) || fail "list --all has other files"
for f in film letter; do cmp $f new/$f || fail "$f is another"; done

"$run" kill 1
"$run" kill 2
for f in film letter empty; do
    dsdn get $f -o back -q --force 2>err || fail "get $f: $(cat err)"
    cmp $f back || fail "$f is another"
done
dsdn get film --from 1234567 --bytes 1000 -o - -q >part 2>err || fail "a part: $(cat err)"
tail -c +1234568 film | head -c 1000 | cmp - part || fail "another part"
dsdn get letter -o back -q 2>err && fail "a file that exists is replaced"

"$run" kill 3
"$run" kill 4
timeout "$patience" dsdn get film -o none >out 2>err
got=$?
[ $got = 2 ] || fail "get without any node ends with $got: $(cat err)"
grep -q 'no node that stores it is reachable' err || fail "get without any node: $(cat err)"

for n in 1 2 3 4; do "$run" again $n; done
"$run" wipe 3 || fail "wipe"

# ---- a damaged copy is named, and healed
# The spare node may take over what node 3 had of the film, but only node 3 can restore the fourth copy of the letter.
healed() { dsdn status film >out 2>&1 && dsdn verify letter >out 2>&1 && file_has "4 of 4 copies" out; }
await healed || fail "all copies, after two nodes were killed and one was wiped: $(cat out)"
whole() { dsdn verify film >out 2>err && dsdn status film >out 2>err; }
await whole || fail "verify after a disk was wiped: $(cat out err)"
name="node-2" # alone in its zone: a copy of node 1 may be one too many since the wipe, and go
victim=$(find "network/$name/chunks/objects" -type f -size +1M | head -1)
chmod u+w "$victim"
flip "$victim" 1000000
dsdn-node scrub --now --data "network/$name" >out || fail "scrub: $(cat out)"
until_says "a local chunk was lost" "network/$name.log"
await whole || fail "verify after a byte was flipped: $(cat out err)"

# ---- each copy is damaged in another leaf
leaf=0
for copy in network/node-?/chunks/objects/*/"${victim##*/}"; do
    chmod u+w "$copy"
    flip "$copy" $((++leaf * 262144))
done
for n in 1 2 3 4; do dsdn-node scrub --now --data "network/node-$n" >out || fail "scrub: $(cat out)"; done
is_mended() { (($(sha256sum network/node-?/chunks/objects/*/"${victim##*/}" 2>/dev/null | grep -c "^${victim##*/}") >= 3)); }
await is_mended || fail "the damaged copies do not mend each other"
await whole || fail "verify after each copy was damaged: $(cat out err)"

# ---- a node that stands still holds up nobody who reads, and is named
slow=$(cat network/node-4.pid)
kill -STOP "$slow"
dsdn get film -o back -q --force 2>err
got=$?
kill -CONT "$slow"
[ $got = 0 ] || fail "get beside a node that stands still: $(cat err)"
cmp film back || fail "film is another"

# A disk that vanished is told, and so is its return.
ready() { fetch "http://127.0.0.1:$(sed -n 's/.*"http":\([0-9]*\).*/\1/p' network/node-1.out)/ready"; }
tells() { ready | grep -q "$1"; }
await tells '"ready":true' || fail "/ready does not say that it is: $(ready)"
mv network/node-1/chunks network/node-1/away
await tells '"DISK"' || fail "/ready does not name the disk: $(ready)"
mv network/node-1/away network/node-1/chunks
await tells '"ready":true' || fail "/ready does not say that it is: $(ready)"

# A killed coordinator holds up nobody for longer than it is away: what was not handed over is handed over again.
dsdn rent pay 20000 -q >out 2>err || fail "rent: $(cat err)" # rent for over ten years is spare, so the upload pays none
await whole || fail "a repair does not end: $(cat out err)" # none can without the coordinator
"$run" kill coordinator
head -c 70000 /dev/urandom >late
: >err # an earlier command may have waited too
timeout "$patience" dsdn upload late >stored 2>err &
upload=$!
until_says "waiting for the log" err
dsdn status film >out 2>&1 || fail "status beside an upload: $(cat out)"
dsdn list | grep -q " late .*not stored yet" || fail "an upload on its way is not in the list"
until_says "waiting for the coordinator" err
"$run" again coordinator
wait $upload || fail "an upload without a coordinator: $(cat err)"
grep -q "the coordinator is available again" err || fail "what was waited for: $(cat err)"
object=$(cat stored)
[ "$(dsdn upload late -q)" = "$object" ] || fail "the same file is another object"
cp -r "$DSDN_HOME" elsewhere # the same user on another machine, who does not hear of what follows
dsdn delete late >out 2>err || fail "delete: $(cat err)"
dsdn get "${object%% *}" -o back -q --force 2>err && fail "a deleted file is given back while its copies are there"
grep -q "it was deleted" err || fail "get of a deleted file: $(cat err)"
[ "$(DSDN_HOME=elsewhere dsdn upload late -q)" = "$object" ] && fail "what was deleted from another machine counts as stored"
DSDN_HOME=elsewhere dsdn delete late >out 2>err || fail "delete from another machine: $(cat err)"
dsdn list | grep " late" && fail "a deleted file is in the list"
[ "$(dsdn upload late -q)" = "$object" ] && fail "a deleted file counts as stored"
dsdn delete late >out 2>err || fail "delete: $(cat err)"

# A DA node that is away is waited for, and named.
"$run" kill devnet
: >err
dsdn status film >out 2>err &
status=$!
until_says "waiting for the DA node" err
"$run" again devnet
wait $status || fail "status after the DA node was away: $(cat err)"

dsdn delete film >out 2>err || fail "delete: $(cat err)"
dsdn get film -o back -q --force 2>err && fail "a deleted file is there"

# ---- the other names of the program, and what they have to do with chunks and nodes
chunks() { find network/node-*/chunks/objects -type f -printf '%f\n' | sort -u; }
chunks >earlier
printf 'a note' >note
storage-cli put note -q >hashes 2>err || fail "put: $(cat err)"
held() { [ -s hashes ] && chunks | comm -13 earlier - | cmp -s - <(sort -u hashes); }
await held || fail "nodes received other chunks than $(cat hashes)"
cp hashes first
storage-cli put note -q >hashes 2>err || fail "put again: $(cat err)"
cmp first hashes || fail "the same file has other chunks"

# ---- what cannot be stored in one way can be in another, though it was begun
timeout "$patience" dsdn upload late --copies 9 >out 2>err &
until_says " of 9, waiting for a node in any zone" err # also where nobody sees a line that changes
kill $!
wait $! && fail "nine copies on four nodes"
grep -q "can take a copy now, but this upload pays for 9 copies" err || fail "no warning of too few nodes: $(cat err)"
dsdn upload late -q >out 2>err || fail "three copies, after nine were begun: $(cat err)"
dsdn-agent help node | grep -q '^usage: dsdn-agent node ' || fail "help does not know the name that it was called by"
dsdn-node init --data more --genesis network/genesis.json --zone room-d --address 127.0.0.1:1 --capacity 1 --operator "$(dsdn keys)" >out
dsdn node register --zone room-d --addr 127.0.0.1:1 --node-key more/key >out 2>err && fail "a node is registered without a stake"
grep -q "needs a stake of 500.00000000 tokens" err || fail "node register: $(cat err)"
dsdn stake --yes "$(dsdn key more/key)" 500 >out 2>err || fail "stake: $(cat err)"
dsdn-agent node register --zone room-d --addr 127.0.0.1:1 --capacity-gb 1 --node-key more/key >out 2>err || fail "node register: $(cat err)"
grep -q "^$(dsdn key more/key) is registered" out || fail "node register: $(cat out)"
dsdn node register --zone room-d --addr 127.0.0.1:1 --node-key more/key >out 2>err && fail "a node is registered twice"
dsdn node register --zone room-d --addr somewhere >out 2>err && fail "a node without a port is registered"
grep -q "HOST:PORT" err || fail "node register: $(cat err)"
exit 0
