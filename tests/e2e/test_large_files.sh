#!/bin/bash
# Files with chunks above 64 MiB, through real nodes and a gateway.
# usage: test_large_files.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(mktemp -d)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
DSDN_S3=0 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts bring_ms=600000" "$run" start >out 2>err || { cat err; exit 1; }
gateway=http://127.0.0.1:$(<network/gateway.port)
head -c 140000001 /dev/urandom >disk
tail -c +69000001 disk | head -c 3000000 >part

reads() { # NAME
    dsdn get "$1" -o - 2>err | cmp - disk || fail "$1 came back with other bytes: $(<err)"
    dsdn get "$1" -o - --from 69000000 --bytes 3000000 2>err | cmp - part || fail "a range of $1 differs: $(<err)"
}
serves() { # OBJECT
    curl -sS "$gateway/object/$1" | cmp - disk || fail "the gateway sent other bytes"
    curl -sS -r 69000000-71999999 "$gateway/object/$1" | cmp - part || fail "the gateway sent another range"
}
files_of() { find network/node-* -path '*/objects/*' -name "*${1:8}" -size +60M; }

ends 0 dsdn estimate disk
says "in 3 chunks" # this bring_ms allows 128 MiB

# From a pipe, for a second reader.  Then each holder loses a different leaf.
reader=$(dsdn --home network/operator address --json | jq -r .details.public_key)
owner=$(dsdn address --json | jq -r .details.public_key)
dsdn put - --name piped --reader "$reader" < <(cat disk) >out 2>err || fail "the upload failed: $(<err)"
says "a sample of each node's copy" err
holders=0
for file in $(files_of "$(sed -n 2p out)"); do flip "$file" $((++holders * 1000000)); done
[ $holders = 3 ] || fail "$holders nodes have the first chunk"
# A node mends a leaf only once it has noticed the loss.  So two of these holders must outlive the others.
survivors=$(files_of "$(sed -n 2p out)" | tail -2)
reads piped
dsdn --home network/operator get piped --owner "$owner" -o - | cmp - disk || fail "the reader got other bytes"

# A holder that has lost a part of its copy keeps the upload from succeeding.
ends 0 dsdn put disk --public --copies 1
object=$(head -1 out) file=$(files_of "$(sed -n 3p out)")
serves "$object"
dd if=/dev/zero of="$file" bs=1M seek=10 count=20 conv=notrunc status=none
refuses 6 "Keep the original" dsdn upload disk --public --copies 1

# An interleaved stripe, whose upload is interrupted.
dsdn upload disk --name coded --public --erasure 2+2 >out 2>first &
until_says "pieces, waiting" first
kill -9 $!
ends 0 dsdn upload disk --name coded --public --erasure 2+2
read -r object _ <out
reads coded
killed=0
for n in 1 2 3 4; do [[ $survivors = *network/node-$n/* ]] || { "$run" kill $n && killed=$((killed + 1)); }; done
[ $killed = 2 ] || fail "$killed nodes were killed"
reads coded
serves "$object"
reads piped

[ $failed = 0 ] && echo "all good"
exit $failed
