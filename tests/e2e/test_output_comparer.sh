#!/bin/bash
# The comparison of test_previous_output.sh finds each kind of change that can break a script, and accepts harmless ones and listed ones.
# Both sides are today's dsdn-replay.  The last argument of each line names the change that a wrapper makes on the new side.
# usage: test_output_comparer.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3 jq
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
trap clean_up EXIT
cd "$work" && mkdir inputs || exit 1
dsdn-replay generate --seed 1 --events 20 -o inputs/log.dsdn || { fail "dsdn-replay does not run"; exit 1; }

cat >old-program <<'END'
#!/bin/bash
case $1 in
completion) dsdn-replay "$@" | grep -E -- '-a (query|statement|export|snapshot) ' ;; # few commands, to be quick
help) exec dsdn-replay "$@" ;;
*) exec dsdn-replay "${@:1:$#-1}" ;;
esac
END
cat >new-program <<'END'
#!/bin/bash
set -o pipefail
old() { "${0%/*}/old-program" "${words[@]}"; }
sql() { old && python3 -c 'import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])' "${words[-1]}.db" "$1"; }
words=("$@")
case ${words[-1]} in
fish) old && echo '__fish_use_subcommand -a novel' ;;
status) old; exit 6 ;;
silence) old >/dev/null ;;
error-name) old 2> >(sed s/NOT_FOUND/MISSING/ >errors); wait $!; cat errors >&2; exit 2 ;;
member-removed) old | jq -c 'del(.root)' ;;
member-renamed) old | jq -c '.count = .events | del(.events)' ;;
member-retyped) old | jq -c '.events |= tostring' ;;
member-number) old | jq -c '.ok = 1' ;;
member-value) old | jq -c '.valid |= not' ;;
member-nested) old | jq -c '.invariants[1].holds |= not' ;;
measure-retyped) old | jq -c '.seconds |= tostring' ;;
element-added) old | jq -c '.warnings += ["more"]' ;;
not-json) old | cut -c2- ;;
row-removed) old | sed '$d' ;;
column-added) old | sed -E 's/\r?$/,more/' ;;
column-moved) old | sed -E 's/^([^,]*),([^,]*),/\2,\1,/' ;;
cell-value) old | sed 's/closing_balance/closing/' ;;
line-after) old && echo 'root: 427' ;;
line-before) echo 'a note' && old ;;
line-changed) old | sed 's/^events: .*/events: 21/' ;;
line-removed) old | sed '/^root:/d' ;;
last-reworded) old | sed '$s/$/ today/' ;;
sql-column) sql 'ALTER TABLE movements ADD COLUMN more' ;;
sql-value) sql 'UPDATE verdict SET events = 0' ;;
sql-table) sql 'DROP TABLE founder' ;;
file-bytes) old && echo >>copy.dsdn ;;
file-missing) old && rm lost.dsdn ;;
harmless-member) old | jq -Sc '.more = 1 | .invariants[0].more = 1 | .seconds += 1' ;;
harmless-line) old | sed '2i a note' ;;
harmless-table) sql 'CREATE TABLE more(a)' ;;
*) old ;;
esac
END
chmod +x old-program new-program

change() { # NAME PLACE STATUS FORMAT TEXT ARGUMENT...: PLACE is where the difference must be found, or - for nowhere
    echo "${1%/*} ${*:3} ${1%/*}" >>lines.txt
    [ "$2" = - ] || echo "$1 | $2" >>expected
}
log=(log.dsdn --require authorised)
json=(0 json authorised --verify "${log[@]}" --json) text=(0 text authorised --verify "${log[@]}")
csv=(0 csv closing_balance statement "${log[@]}" --account treasury --format csv)
sql=(0 text authorised export "${log[@]}" --format sqlite -o)
change status status "${text[@]}"
change silence format "${json[@]}"
change error-name errors 2 text NOT_FOUND query missing.dsdn --table node
change member-removed 'member .root' "${json[@]}"
change member-renamed 'member .events' "${json[@]}"
change member-retyped 'member .events' "${json[@]}"
change member-number 'member .ok' "${json[@]}"
change member-value 'member .valid' "${json[@]}"
change member-nested 'member .invariants[].holds' "${json[@]}"
change measure-retyped 'member .seconds' "${json[@]}"
change element-added 'member .warnings' "${json[@]}"
change not-json format "${json[@]}"
change row-removed rows 0 ndjson transfer_fee query log.dsdn --view parameters --format ndjson
change column-added columns "${csv[@]}"
change column-moved columns "${csv[@]}"
change cell-value 'column reason' "${csv[@]}"
change line-after 'last line' 0 text closing_balance statement "${log[@]}" --account treasury
change line-before 'first line' "${text[@]}"
change line-changed line "${text[@]}"
change line-removed line "${text[@]}"
change last-reworded 'last line' "${text[@]}"
change sql-column/sql-column.db 'columns of movements' "${sql[@]}" sql-column.db
change sql-value/sql-value.db 'column events of verdict' "${sql[@]}" sql-value.db
change sql-table/sql-table.db table "${sql[@]}" sql-table.db
change file-bytes/copy.dsdn bytes 0 text copy.dsdn export log.dsdn -o copy.dsdn
change file-missing file 0 text lost.dsdn export log.dsdn -o lost.dsdn
change harmless-member - "${json[@]}"
change harmless-line - "${text[@]}"
change harmless-table - "${sql[@]}" harmless-table.db
echo "upgrade ${text[*]} --quiet upgraded: status" >>lines.txt
printf '%s\n' 'upgrade | status' 'dsdn-replay | command' >>expected
printf '%s\n' 'excused "snapshot list" because' 'excused "snapshot info" because' >>lines.txt

compare() { # STATUS
    rm -rf old new
    ends "$1" python3 -B "$tests_folder/previous_output/compare.py" --old old-program --new new-program --inputs inputs --work . \
        --lines lines.txt --reasons reasons.txt --release 1.2.3
}

# ---- each change is found, and the printed entries explain it
echo 'release 1.2.3' >reasons.txt
compare 1
says "copy the following to $work/reasons.txt"
sed -nE 's/^    ([^|]* \| [^|]*) \| .*/\1/p' out | sort -u | diff <(sort expected) - || fail "other differences were found: $(<out)"
grep -E '^(reason:|    )' out >>reasons.txt
compare 0

# ---- an entry explains only what it says, and must still be needed
grep -E '^(excused|last-reworded|line-changed|line-after) ' lines.txt >fewer && mv fewer lines.txt
cat >reasons.txt <<'END'
release 1.2.3
reason: It is better.
    * | last line | verdict: * => verdict: * today
    line-* | line | events: * => events: 22
END
compare 1
! file_has 'last-reworded |' out || fail "a pattern does not explain a difference"
says 'line-after | last line'
says 'line-changed | line'
says 'reasons.txt:4: nothing differs'

# ---- lines that do not do their job, and commands without a line
cat >lines.txt <<'END'
fails-alike 0 text NOT_FOUND query missing.dsdn --table node same
says-nothing 0 text closing_balance query log.dsdn --table founder same
other-format 0 json verdict --verify log.dsdn --require authorised same
excused query because
END
echo 'release 1.2.3' >reasons.txt
compare 1
says 'fails-alike: the old program must give status 0'
says 'says-nothing: the old program must give status 0 and `closing_balance`'
says 'other-format: the old program'\''s output is not in the expected format'
says 'no line runs `snapshot info`'
says '`query` is excused, but it has a line'

# ---- the list belongs to one release, and each entry to a reason
echo 'release 1.2.2' >reasons.txt
compare 1
says 'is for release 1.2.2, but the previous release is 1.2.3' err
printf '%s\n' 'release 1.2.3' '    * | status | 0 => 6' >reasons.txt
compare 1
says 'reasons.txt:2: expected `reason: TEXT`' err
exit $failed
