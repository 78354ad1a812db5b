#!/bin/bash
# Followers replace a damaged copy of the log, and a node that cannot write says so and is passed over.
# usage: test_disk_trouble.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
DSDN_BIN=$(realpath "$1")
work=$(mktemp -d)
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
export PATH=$DSDN_BIN:$PATH HOME=$work LANG=C DSDN_BIN DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user DSDN_PORTS=$port_range DSDN_BLOCK_MS=200
export DSDN_ECONOMY=1 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts fork_window=3 duty_ms=0"
segment=segments/000000000000.seg
log=dev/user/follow/log

reports() { fetch "http://127.0.0.1:$(number http "dev/$1.out")/ready" >ready && file_has "$2" ready; } # NAME TEXT
becomes_ready() { await reports "$1" '"ready":true' || fail "$1 is not ready: $(cat ready)"; }
reads_file() { dsdn get file -o copy --force --quiet 2>err && cmp -s file copy; }
has_final_batch() { reads_file && [ "$(od -An -tu8 -j48 -N8 $log/follow 2>/dev/null || echo 0)" -gt 0 ]; }
heals_after() { # COMMAND...
    "$@"
    reads_file || fail "no file after $*: $(cat err)"
    says "is read from the network again" err
}

succeeds "$run" start
[ $failed = 0 ] || exit 1
echo content >file
ends 0 dsdn upload file

# ---- the client
await has_final_batch || fail "no batch becomes final"
heals_after flip $log/$segment 300
heals_after truncate -s -100 $log/$segment
heals_after truncate -s 0 $log/durable
heals_after flip $log/genesis.bin 20
heals_after rm $log/$segment
[ -s $log.damaged-1/$segment ] || fail "the damaged copy was not kept"
: >$log/$segment
refuses 4 "follow/log away" dsdn ls
rm -r $log.damaged-*
heals_after true

# ---- other reasons for which a log does not open
rm -r $log.damaged-*
set_format() { printf %s "$1" | dd of=$log/$segment bs=1 seek=7 conv=notrunc status=none; }
set_format 2
refuses 4 "has a newer format" dsdn ls
set_format 1
sed -i.true 's/"dev"/"other"/' dev/user/genesis.json
refuses 3 "another network" dsdn ls
mv dev/user/genesis.json{.true,}
unprivileged=()
[ $UID != 0 ] || unprivileged=(setpriv --bounding-set=-all --inh-caps=-all)
chmod 0 $log/$segment
refuses 2 "Permission denied" "${unprivileged[@]}" dsdn balance
chmod 600 $log/$segment
for limit in {5..16}; do prlimit --nofile=$limit dsdn ls --timeout 1 >out 2>&1; done
reads_file && [ ! -e $log.damaged-1 ] || fail "a healthy log was replaced: $(cat err)"

# ---- the cache of a bucket; public files have no tag that would reveal the damage
mkdir site
head -c 300000 /dev/urandom >site/data
ends 0 dsdn sync site dsdn://site --public
is_cached() { dsdn bucket flush >out 2>&1 && pack=$(find dev/user -path '*/cache/*' -size +200k | grep .); }
await is_cached || fail "the pack is not in the cache: $(cat out)"
flip "$pack" 150000
ends 0 dsdn get dsdn://site/data -o data
cmp -s data site/data || fail "the damaged cache was served"

# ---- daemons; the coordinator's log may be the only one
succeeds "$run" stop
cp dev/coordinator/log/$segment backup
truncate -s -100 dev/{coordinator,node-2,gateway,validator-1}/log/$segment
refuses 1 "coordinator/log from a backup" "$run" start
cp backup dev/coordinator/log/$segment
succeeds "$run" start
for name in node-2 gateway validator-1; do says "$name/log.damaged-1" "dev/$name.log"; done
becomes_ready node-2
becomes_ready validator-1

# ---- the identity of a chunk store is replaced only by hand
succeeds "$run" kill 2
flip dev/node-2/chunks/store.id 50
refuses 1 "remove that file and run" "$run" again 2
rm dev/node-2/chunks/store.id
find dev/node-2/chunks/objects -type f >chunks
ends 0 dsdn-node init --data dev/node-2 --genesis dev/genesis.json --zone room-b --address "127.0.0.1:$(<dev/node-2.port)" --capacity 10
succeeds xargs -a chunks stat
succeeds "$run" again 2
becomes_ready node-2

# ---- node 2, which is alone in its zone, cannot write; permissions would not stop root
mv dev/node-2/chunks/staging staging
await reports node-2 '"code":"DISK"' || fail "the node reports $(cat ready)"
says "node-2/chunks/staging" dev/node-2.log
until_says "cannot store new chunks" dev/coordinator.log
echo more >second
ends 0 timeout "$patience" dsdn upload second

# ---- an upload that needs this node names the cause, and lets other commands write
echo all >third
nodes=$(find dev/node-*/chunks -name store.id | wc -l)
dsdn upload third --copies "$nodes" >waiting 2>&1 &
upload=$!
until_says "takes no chunks: it cannot write to its disk" waiting
ends 0 timeout "$patience" dsdn pay --yes "$(dsdn key other)" 1
mv staging dev/node-2/chunks/staging
becomes_ready node-2
wait $upload || fail "the upload did not finish: $(cat waiting)"

# ---- files vanish under a running node: users are told, the loss is counted, and all come back
find dev/node-2/chunks/objects -type f -newer third >chunks
xargs -a chunks rm -f
dsdn status third >out 2>&1
file_has "$nodes of $nodes copies" out && ! xargs -a chunks stat >err 2>&1 && fail "a lost copy is counted: $(cat out)"
is_refilled() { xargs -a chunks stat >out 2>&1; }
await is_refilled || fail "the files were not fetched again"
fetch "http://127.0.0.1:$(number http dev/node-2.out)/metrics" | grep -q '^dsdn_scrub_lost_total [1-9]' || fail "the loss is not counted"
becomes_ready node-2
exit $failed
