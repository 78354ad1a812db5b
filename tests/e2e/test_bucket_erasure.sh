#!/bin/bash
# A bucket with the code 8+4 on 14 real nodes, through light clients: it pays for at most 1.7 times its data, is read while four nodes
# are dead or frozen, and is repaired after their disks are erased.  Its locked snapshot is recovered while four others are dead.
# DSDN_MIB sets its size.
# usage: test_bucket_erasure.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(mktemp -d)
size=$((${DSDN_MIB:-70} << 20))
export LC_ALL=C DSDN_BLOCK_MS=400 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/writer PATH=$bin:$PATH
export DSDN_OPERATORS=14 DSDN_S3=0 DSDN_ECONOMY=1 DSDN_PARAMETERS="$no_missed_challenges leave_ms=3600000"
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

new_home() { # NAME: with the user's key and nothing else
    install -D -m 600 network/user/key "$1/key"
    succeeds dsdn init --home "$1" --join "$(<network/ticket)"
}
pieces() { # the files of each node that are no loose packs
    find network/node-*/chunks/objects -type f -size +1024k | sort
}
is_read_by() { # NAME
    new_home "$1"
    ends 0 dsdn sync dsdn://films back --home "$1"
    says "validators" err
    diff -r folder back || fail "$1 got other bytes"
    rm -rf back
}
is_repaired() {
    [ "$(pieces | sed 's|.*/||' | sort -u)" = "$names" ] && dsdn bucket status films --json >out 2>err &&
        file_has '"packs_short_of_copies":0,' out
}

"$run" start >out 2>err || { cat err; exit 1; }
mkdir folder
head -c $size /dev/urandom >folder/film
for i in {1..20}; do head -c $((i * 999)) /dev/urandom >"folder/note-$i"; done
new_home writer

await dsdn bucket create films --erasure 8+4 >out 2>err || fail "the nodes do not join the ring: $(tail -n 1 err)"
ends 1 dsdn bucket create wide --erasure 9+4
says "15 operators" err
ends 0 dsdn sync folder dsdn://films
ends 0 dsdn bucket status --json
paid=$(number paid_bytes out)
echo "$size bytes are paid for as $paid"
((paid >= size * 15 / 10 && paid <= size * 17 / 10)) || fail "that is not 1.5 to 1.7 times as much"
ends 0 dsdn bucket status films --json
(($(number packs out) > 0 && $(number volumes out) > 0)) || fail "the scans miss something: $(<out)"

names=$(pieces | sed 's|.*/||' | sort -u)
mapfile -t holders < <(pieces | sed 's|network/node-||; s|/.*||' | uniq)
[ ${#holders[@]} -ge 12 ] || { fail "only ${#holders[@]} nodes have a piece"; exit 1; }

kill -STOP "$(<"network/node-${holders[0]}.pid")"
for n in "${holders[@]:1:3}"; do "$run" kill "$n"; done
is_read_by first-reader

for n in "${holders[@]:0:4}"; do "$run" wipe "$n" >/dev/null; done
await is_repaired || fail "the pieces are not rebuilt: $(cat out err)"
ends 0 dsdn bucket snapshot create films night --lock 1d --yes
for n in "${holders[@]:4:4}"; do "$run" kill "$n"; done
is_read_by second-reader
new_home rescuer
ends 0 dsdn bucket recover films --before now -o recovered --home rescuer
diff -r folder recovered || fail "other bytes were recovered"

[ $failed = 0 ] && echo "all good"
exit $failed
