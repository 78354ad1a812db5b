#!/bin/bash
# A file that is one large chunk, with real processes: it is stored, read by range and repaired, also when each holder lacks another
# leaf, and no process takes 256 MiB.  Then a large piece of a stripe is decoded.
# DSDN_LEAVES=16383 runs the first part with the largest chunk, which needs 17 GiB of disk.
# usage: test_large_chunks.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(mktemp -d)
leaf=262144
leaves=${DSDN_LEAVES:-520}
memory_kib=262144
patience=$((patience + leaves / 20))
export LC_ALL=C DSDN_BLOCK_MS=200 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
export DSDN_CAPACITY=100 DSDN_OPERATORS=4 DSDN_S3=0
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

after_failure() {
    tail -n 8 network/node-?.log
    exit 1
}
make_file() { # NAME LEAVES: a sparse file whose leaves all differ
    python3 - "$1" "$2" $leaf <<'END'
import os, sys
name, leaves, leaf = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
with open(name, "wb") as file:
    for number in range(1, leaves + 1):
        os.pwrite(file.fileno(), os.urandom(64), number * leaf - 64)
END
}
within_memory() { # NAME KIB
    echo "$1: $(($2 / 1024)) MiB"
    [ "$2" -lt $memory_kib ] || fail "$1 took $2 KiB"
}
measured() { # COMMAND...
    succeeds python3 -c 'import resource, subprocess, sys
status = subprocess.call(sys.argv[1:])
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss, file=open("peak", "w"))
sys.exit(status)' "$@"
    within_memory "$*" "$(<peak)"
}
check_daemons() {
    local name
    for name in coordinator node-{1..4}; do
        within_memory "$name" "$(awk '/VmHWM/ { print $2 }' "/proc/$(<"network/$name.pid")/status")"
    done
}
stored() { # LEAVES COUNT: so many files have that size; sets `files`
    mapfile -t files < <(find network/node-?/chunks/objects -size $(($1 * leaf))c | sort)
    [ ${#files[@]} -ge "$2" ]
}
node_of() { # FILE
    local rest=${1#network/node-}
    echo "${rest%%/*}"
}
damage() { # FILE LEAF
    chmod u+w "$1"
    flip "$1" $(($2 * leaf))
}
mended() { # FILE LEAF
    cmp -s -n 1 "$1" /dev/zero $(($2 * leaf))
}
intact() { # FILE
    [ "$(sha256sum <"$1")" = "${1##*/}  -" ] || fail "$1 has other bytes"
}
reads_range() { # FILE OFFSET LENGTH
    measured dsdn get "$1" --from "$2" --bytes "$3" -o range --force
    cmp -n "$3" "$1" range "$2" || fail "other bytes at $2"
}
scrubs() { # FILE LEAF: its node finds and repairs the damage
    succeeds dsdn-node scrub --now --data "network/node-$(node_of "$1")"
    await mended "$@" || fail "leaf $2 of $1 stays damaged"
}

DSDN_PARAMETERS="$no_missed_challenges bring_ms=86400000" "$run" start >out 2>err || { cat err; exit 1; }

# ---- three copies ----
make_file film "$leaves"
measured dsdn upload film --public --copies 3
await stored "$leaves" 3 || fail "the file is not three copies of one chunk"
holders=("${files[@]}")
holes=(1 256 $((leaves - 1)))
for i in 0 1 2; do damage "${holders[i]}" "${holes[i]}"; done
for hole in "${holes[@]}"; do reads_range film $((hole * leaf - 100)) $((leaf + 100)); done
for i in 0 1 2; do
    scrubs "${holders[i]}" "${holes[i]}"
    ends 0 dsdn-node status --data "network/node-$(node_of "${holders[i]}")"
    says '"reports":0'
done
check_daemons

# One holder loses its disk, and is killed during the repair.  Neither of the others has the whole chunk.
damage "${holders[1]}" 300
damage "${holders[2]}" 301
first=$(node_of "${holders[0]}")
"$run" wipe "$first" >/dev/null
has_begun() {
    cmp -s -i $((200 * leaf)) -n $leaf film "network/node-$first/chunks/staging/${holders[0]##*/}" || stored "$leaves" 3
}
await has_begun || fail "the repair does not begin"
"$run" kill "$first" >/dev/null
"$run" again "$first" >/dev/null
await stored "$leaves" 3 || fail "the chunk is not repaired"
for file in "${files[@]}"; do
    [ "$file" = "${holders[1]}" ] || [ "$file" = "${holders[2]}" ] || cmp film "$file" || fail "the new copy has other bytes"
done
await dsdn verify film >out 2>err || fail "the new copy is not proved: $(cat out err)"

# ---- a stripe ----
make_file striped 516
measured dsdn upload striped --public --erasure 2+2
await stored 258 4 || fail "the file is not one stripe"
pieces=("${files[@]}")
damage "${pieces[0]}" 257
scrubs "${pieces[0]}" 257
for i in 1 2 3; do damage "${pieces[i]}" $((254 + i)); done
rm -f "${pieces[0]}" "network/node-$(node_of "${pieces[0]}")/chunks/trees/${pieces[0]##*/}"
succeeds dsdn-node scrub --now --data "network/node-$(node_of "${pieces[0]}")"
await test -e "${pieces[0]}" || fail "the piece is not decoded"
intact "${pieces[0]}"
reads_range striped $((508 * leaf)) $((8 * leaf))
check_daemons

[ $failed = 0 ] && echo "all good"
exit $failed
