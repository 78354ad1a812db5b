#!/bin/bash
# `bucket verify` on real nodes: the report, readers and strangers, damage in one and in all copies, the budget, and the samples of the
# other checks.
# usage: test_fixity.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=200 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
# A GiB costs 10.24 tokens, so a MiB costs 0.0106 with the fees.
export DSDN_OPERATORS=5 DSDN_NODE_FREE_MBIT=1000 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts network_price=1024000000"
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
after_failure() { exit 1; }
"$run" start >started 2>err || { cat err; exit 1; }

is() { jq -e ".details | $1" out >/dev/null || fail "not $1 in $(cat out err)"; }
passes() { dsdn "$@" >out 2>err; }
store() { # BUCKET BYTES: one file, in the folder of that name.  `copies` gets the nodes' large files
    mkdir "$1" && head -c "$2" /dev/urandom >"$1/scan"
    find dev/node-*/chunks/objects -type f >before
    ends 0 dsdn sync "$1" "dsdn://$1"
    mapfile -t copies < <(find dev/node-*/chunks/objects -type f -size +1024k | grep -vFxf before | sort)
}
spoil() { # FILE LEAF...
    chmod u+w "$1"
    for leaf in "${@:2}"; do dd if=/dev/urandom of="$1" bs=4096 seek=$((leaf * 64)) count=1 conv=notrunc status=none; done
}
node_of() { dsdn key "${1%%/chunks/*}/key"; }
intact_files() { sha256sum dev/node-*/chunks/objects/*/"$1" 2>/dev/null | awk -v name="$1" '$1 == name { print $2 }'; } # CHUNK
is_mended() { # The network may rebuild a copy on another node first.
    local cnt chunk
    while read -r cnt chunk; do
        [ "$(intact_files "$chunk" | wc -l)" -ge "$cnt" ] || return 1
    done < <(printf '%s\n' "${copies[@]##*/}" | sort | uniq -c)
}

# ---- the report ----
mkdir -p names/sub
for name in plain - 'back\slash' $'two\nlines' $'\e[31mred' '=1+1' $'not\xffutf8' sub/empty; do echo "$name" >"names/$name"; done
: >names/sub/empty
ln -s /nowhere names/link
ends 0 dsdn sync names dsdn://names
ends 0 dsdn bucket verify names --read-data --dry-run
says "price:       about 0.0"
! file_has "intact" out || fail "a dry run reads the copies"
refuses 1 "not a folder" dsdn bucket verify names --read-data -o started
refuses 1 "go with --read-data" dsdn bucket verify names -o reports
ends 0 dsdn bucket verify names --read-data -o reports --json
is '.finished and (.sampled | not) and .files_read == 9 and .copies.intact > 0 and .copies.intact % 3 == 0'
report=$(text report out) checksums=$(text checksums out)
[[ $report = reports/names-20??????T??????Z.json && $(stat -c %a "$report" "$checksums") = $'600\n600' ]] || fail "the report is $(ls -l reports)"
(cd names && sha256sum --strict --quiet -c "../$checksums" </dev/null) || fail "sha256sum does not confirm $(<"$checksums")"
[ "$(wc -l <"$checksums")" = 8 ] || fail "not 8 checksums: $(<"$checksums")"
jq -e --arg hash "$(sha256sum <names/plain | head -c 64)" '.passed and .whole_bucket and (.files | length) == 9 and
    any(.files[]; .name == "plain" and .sha256 == $hash) and all(.copies[]; .result == "intact")' "$report" >/dev/null || fail "$(<"$report")"
! file_has $'\e' "$report" || fail "the report has an escape"
ends 0 dsdn bucket verify names/plain --read-data --json
[ "$(<"$(text checksums out)")" = "$(cd names && sha256sum plain)" ] || fail "the checksum of one file"

# ---- a reader has only the commits since the sharing, and a stranger only the copies ----
for key in auditor stranger; do ends 0 dsdn key $key; done
ends 0 dsdn bucket snapshot create names early
ends 0 dsdn share dsdn://names "$(dsdn key auditor)"
link=$(<out)
for n in 1 2; do echo $n >"names/later-$n" && ends 0 dsdn sync names dsdn://names; done
ends 0 dsdn bucket verify "$link" --key auditor --json
is '.sampled and .commits == 3 and .snapshots == 0 and .generation > 3'
ends 0 dsdn bucket verify "$link" --read-data --key auditor --json
is '.files_read == 11'
refuses 2 "not shared with your key then" dsdn bucket verify "$link" --at early --key auditor
refuses 2 "not shared" dsdn bucket verify "$link" --key stranger
refuses 2 "not shared" dsdn bucket verify "$link" names --key stranger
ends 0 dsdn bucket verify "$link" --read-data --key stranger --json
says "only its copies are checked"
is '.copies.intact > 0 and .checksums == null'
jq -e '.passed and (.files_read | not) and .bucket == null and .files == null' "$(text report out)" >/dev/null || fail "the stranger's report"
ends 0 dsdn bucket delete names --force
refuses 2 "was deleted, or is no longer shared" dsdn bucket verify "$link" --read-data --key auditor

# ---- damage in any one copy is reported by node, and repaired ----
store scans 6M
ends 0 dsdn bucket status scans --json
link=$(text address out)
spoil "${copies[2]}" 7
ends 6 dsdn bucket verify "$link" --read-data --key stranger --json
is "[.nodes[] | select(.damaged > 0) | .node] == [\"$(node_of "${copies[2]}")\"] and .copies.damaged == 1"
jq -e '.passed == false and any(.copies[]; .result == "damaged")' "$(text report out)" >/dev/null || fail "the report hides the damage"
await is_mended || fail "the copy is not repaired"
await passes bucket verify scans scans || fail "the check does not pass after the repair: $(cat out err)"

# ---- each copy has more damage than a fetch puts up with, and two are needed for the third ----
store films 9M
spoil "${copies[0]}" {0..23}
spoil "${copies[1]}" {0..11} {24..35}
chmod u+w "${copies[2]}" && truncate -s 3M "${copies[2]}"
ends 6 dsdn bucket verify films --read-data --json
is '.copies.damaged + .copies.missing >= 3'
await is_mended || fail "the copies are not repaired: $(tail -n 3 dev/node-*.log)"
await passes bucket verify films films || fail "the files do not come back: $(cat out err)"

# ---- a spent budget stops the check, and the next run has what this one found ----
store maps 4M
spoil "${copies[0]}" 3
damaged=$(node_of "${copies[0]}")
refuses 6 "raise --read-budget" dsdn bucket verify maps --read-data --read-budget 0.01 --json
is '(.finished | not) and .report == null and .copies.damaged == 0'
refuses 6 "raise --read-budget" dsdn bucket verify maps --read-data --read-budget 0.15 --json
is '(.finished | not) and .copies.damaged == 1 and .files_read == 0'
await is_mended || fail "the copy is not repaired"
printf 'cut short' >>"$(ls dev/user/fixity/.unfinished-*)"
await passes status dsdn://maps || fail "the log does not have the copy again"
ends 6 dsdn bucket verify maps --read-data --read-budget 0.1 --json
is ".resumed and .finished and .files_read == 1 and .bytes_to_read < 9000000 and any(.nodes[]; .node == \"$damaged\" and .damaged == 1)"
await passes bucket verify maps --read-data --read-budget 0 || fail "the next check: $(cat out err)"
says "at the nodes' free rate"
! file_has resumed out || fail "a finished check is resumed"
refuses 6 "is below one payment, of 2.5" dsdn bucket verify maps --read-data --read-budget 0.05
says "0 tokens, at the nodes' free rate"
ends 0 dsdn bucket verify maps --read-data --restart --json
is '(.resumed | not) and .bytes_to_read > 16000000'

# ---- a sample that meets damage fails, although another copy is read ----
mkdir server && echo data >server/file
meets_damage() { # COMMAND...  Which holder it asks first is not known, so another one keeps its copies at each turn
    for turn in 1 2 3 1 2 3 1 2 3; do
        find dev/node-*/chunks/objects -type f >before
        ends 0 dsdn backup server "dsdn://server-$((++backups))" --no-lock
        ends 0 dsdn "$@" "server-$backups"
        says "sample" err
        for chunk in $(find dev/node-*/chunks/objects -type f | grep -vFxf before | sed 's|.*/||' | sort | uniq -c | awk '$1 == 3 { print $2 }'); do
            intact_files "$chunk" | sed "${turn}d" | while read -r file; do spoil "$file" 0; done
        done
        dsdn "$@" "server-$backups" >out 2>err
        local status=$?
        file_has "has a damaged copy" err || continue
        [ $status = 6 ] || fail "dsdn $* meets damage, and exits with $status"
        return
    done
    fail "dsdn $* does not report the damage that it meets: $(<err)"
}
backups=0
meets_damage backup --check
meets_damage bucket verify

# ---- every piece of a stripe is damaged, each in another leaf ----
await passes bucket create coded --erasure 2+1 || fail "the bucket with a code: $(<err)"
store coded 66M
mapfile -t copies < <(find "${copies[@]}" -size +20M)
[ ${#copies[@]} = 3 ] || fail "not 3 pieces: ${copies[*]}"
for n in 0 1 2; do spoil "${copies[n]}" $((10 + n)); done
ends 6 dsdn bucket verify coded --read-data --json
is '.copies.damaged + .copies.missing >= 3'
await is_mended || fail "the pieces are not repaired: $(tail -n 3 dev/node-*.log)"
await passes bucket verify coded coded || fail "the file does not come back: $(cat out err)"

# ---- a copy that cannot be read is not counted as intact ----
ends 0 dsdn status dsdn://coded --json
holder=$(text node out)
for n in 1 2 3 4 5; do [ "$(dsdn key dev/node-$n/key)" != "$holder" ] || "$run" kill $n; done
ends 6 dsdn bucket verify coded --read-data
says "not read:"
says "69206016 bytes in 1 file from the nodes"
exit $failed
