#!/bin/bash
# Files that people type, save and open elsewhere: names, spreadsheets, editors, pipes, outputs, ends that come early.
# usage: test_files.sh PATH, the directory that holds the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
replay=$bin/dsdn-replay
[ -x "$replay" ] || exit 1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1

# run STATUS ARGUMENTS...: runs dsdn-replay, output in ./out and ./err, and compares the exit status.
run() {
    ends "$1" "$replay" "${@:2}"
}

# story DIRECTORY ZONE LABEL: a network with one node.
story() {
    mkdir -p "$1"
    cat >"$1/story.txt" <<S
title  A node
why    Names are what people write.
level  0
keys   olga node1
hashes tls
batch name=one
  bundle author=olga nonce=1
    event NodeRegistered {"node_id": "\$node1", "node_sig": "sign:node1", "operator": "\$olga", "role": 4, "node_class": null,
      "zone": "$2", "address": "127.0.0.1:1", "capacity_gb": 0, "tls_fingerprint": "%tls", "tls_not_after": "@30d",
      "binding_expiry": "@60d", "label": "$3"}
S
}

# ---- a name reads the same in every table
story named "São Paulo/1" "=1+1"
run 0 query named --table zone --format json
says '"São Paulo/1"' out
for format in json ndjson csv table; do
    run 0 query named --table node --format $format
    says "São Paulo/1" out
done
run 0 query named --table zone --key S%C3%A3o%20Paulo%2F1
says "São Paulo/1" out

# ---- CSV: a text is no formula, a number is a number
run 0 query named --table node --format csv
says ",'=1+1" out
story quoted eu-1 "-2,\\\"3\\\""
run 0 query quoted --table node --format csv
says ",\"'-2,\"\"3\"\"\"" out
run 0 query quoted --table parameter --format csv
grep -q "'" out && fail "an apostrophe where no text begins like a formula: $(grep -m1 "'" out)"

# ---- a file gets what its name promises, or a reason
run 1 query named --table node -o nodes.xlsx
says 'use .csv for a spreadsheet' err
run 2 query named --table node -o nowhere/nodes.csv
says 'the output directory does not exist (file nowhere)' err
run 2 export named -o nowhere/log.dsdn
says '(file nowhere)' err

# ---- the end comes early: what was done is kept, nothing half-written is left
run 0 generate --seed 1 --events 20000 --events-per-batch 10 -o log.dsdn
mkfifo held
run 0 log.dsdn --json
whole_root=$(jq -r .root out)
for way in {TERM,HUP}:{hashes,verify}; do
    signal=${way%:*} checks=--${way#*:}
    # The log comes through a pipe that holds less than what is written first: the run has begun when that is taken.
    "$replay" "$checks" held --state "$way" --quiet >out 2>err &
    pid=$!
    exec 3>held
    head -c 200000 log.dsdn >&3
    kill -"$signal" $pid
    tail -c +200001 log.dsdn >&3
    exec 3>&-
    wait $pid
    got=$?
    [ $got = 5 ] || fail "SIG$signal: exit $got, not 5"
    # --verify copies the whole pipe before it checks a batch.
    [ "$checks" = --verify ] || [ -n "$(ls "$way" 2>/dev/null)" ] || fail "SIG$signal: no progress is saved ($(head -c 300 err))"
    run 0 "$checks" <(cat log.dsdn) --state "$way" --resume --expect-root "$whole_root"
done

# ---- typed text: what editors, systems and pipes make of it
story plain eu-1 one
run 0 fixture record plain
for file in story.txt expect.txt; do
    sed -i 's/$/\r/' plain/$file
    printf '\xEF\xBB\xBF' | cat - plain/$file >marked && mv marked plain/$file
    run 0 fixture check plain
done
for wide in UTF-16LE UTF-16BE UTF-32LE UTF-32BE; do # the story begins with a byte-order mark
    iconv -f UTF-8 -t $wide plain/story.txt >wide && mkdir -p $wide && mv wide $wide/story.txt && cp plain/expect.txt $wide
    run 0 fixture check $wide
done

printf 'title  caf\xE9\n' >plain/story.txt
run 4 fixture check plain
says "line 1 is not valid UTF-8" err
story spaced eu-1 one
sed -i 's/^keys   olga/keys\xC2\xA0olga/' spaced/story.txt
run 4 query spaced --table node
says "line 4: unknown statement" err
says "a non-breaking space" err
story bracket eu-1 one
sed -i 's/^why .*/why    Moments in [0, 1h) count, {so they say\nparameter ban_ms 3600000/' bracket/story.txt
run 0 query bracket --table parameter --format csv
says "ban_ms,3600000" out
story comma eu-1 one,
sed -i 's/"binding_expiry": "@60d",/"binding_expiry": "@60d",,/' comma/story.txt
run 4 query comma --table node
says "line 10: NodeRegistered: column 32" err
: >empty
mkdir -p folder
run 4 log.dsdn --genesis empty
says "empty" err
run 2 log.dsdn --genesis folder
says "Is a directory" err

key=$(printf '%064d' 7)
public=$(printf '%s\n' "$key" | "$bin/dsdn" key /dev/stdin)
[ ${#public} = 64 ] || fail "a key from a pipe: $public"
printf '\xEF\xBB\xBF\t%s\t\r\n' "$key" >key && chmod 600 key
[ "$("$bin/dsdn" key key)" = "$public" ] || fail "a key with a mark, tabs and CRLF"
printf '%s\n%s\n' "$key" "$key" >keys && chmod 600 keys
"$bin/dsdn" key keys 2>err && fail "two keys in one file are one"
says "a key must be 64 hex digits, not 129 characters" err

run 0 checkpoint create log.dsdn --at seq:9 -o nine.ckp
run 0 prove log.dsdn --table parameter --key ban_ms -o one.proof
root=$("$replay" log.dsdn | sed -n 's/^root: *//p')
[ "$("$replay" --from checkpoint:<(cat nine.ckp) log.dsdn | sed -n 's/^root: *//p')" = "$root" ] || fail "a checkpoint from a pipe"
"$replay" checkpoint info <(cat nine.ckp) >out 2>err || fail "checkpoint info of a pipe: $(cat err)"
"$replay" prove --check <(cat one.proof) --root "$root" >out 2>err || fail "a proof from a pipe: $(cat err)"
run 0 prove --check one.proof --root "0x${root^^}"
run 1 prove --check one.proof --root "${root%?}"
says "--root must be 64 hex digits, not 63 characters" err

# ---- outputs: a format as the name says it, no run spoils another's, a device stays one
for file in nodes.csv nodes.json nodes.ndjson nodes.db nodes.txt; do run 0 query named --table node -o $file; done
grep -q '^id,' nodes.csv || fail "nodes.csv: $(head -c 100 nodes.csv)"
python3 -c 'import json; json.load(open("nodes.json")); json.loads(open("nodes.ndjson").read())' || fail "nodes.json or nodes.ndjson is none"
head -c 15 nodes.db | grep -q '^SQLite format 3' || fail "nodes.db is no database"
run 1 query named --table node --format sqlite -o /dev/null
run 2 query named --table node -o folder --force
says "the output is a directory" err
ln -s nodes.txt link
run 0 query named --table zone -o link --force
[ -L link ] && grep -q Paulo nodes.txt || fail "a link is replaced, not what it points at"
mkfifo reader
cat reader >received &
run 0 query named --table node --format csv -o reader --force
wait $!
cmp received nodes.csv && [ -p reader ] || fail "a pipe as output"
cat reader >received &
run 0 export log.dsdn -o reader --force
wait $!
run 0 export log.dsdn -o exported.dsdn --force
cmp received exported.dsdn && [ -p reader ] || fail "a pipe as output of export"
for output in kept.dsdn kept.csv; do
    exec 8>$output.partial
    flock 8
    case $output in
    *.csv) run 2 query named --table node -o $output ;;
    *) run 2 export log.dsdn -o $output --force ;;
    esac
    says LOCKED err
    exec 8>&-
    [ -e $output.partial ] || fail "what another run writes is removed"
done
run 0 query named --table node -o kept.csv
cmp kept.csv nodes.csv || fail "what a run left is in the way"

# ---- a span without batches is no list of none
for span in "--to time:0" "--to time:1767225" "--from seq:99999"; do
    run 6 inspect log.dsdn $span
    says "the range contains no batches" err
done

# ---- what others wrote does nothing on a terminal
story acting "\\u001b[31mred" "\\u009b2J\\u202etxt"
sed -i 's/^level .*/&\nnetwork \x1B]0;t\x07/' acting/story.txt
run 0 acting
says "network:      ?]0;t?" out
for format in table json ndjson; do
    run 0 query acting --table node --format $format
    grep -qP '\x1B|\xC2\x9B|\xE2\x80\xAE' out && fail "a table as $format acts on a terminal: $(cat -v out)"
done
if can_run "output to a terminal" script; then
    script -qec "$replay query acting --table node --format csv" typescript >out </dev/null
    says "?[31mred" out
fi
run 0 query acting --table node --format csv
says "$(printf '\x1B[31mred')" out

[ $failed = 0 ] && echo "all good"
exit $failed
