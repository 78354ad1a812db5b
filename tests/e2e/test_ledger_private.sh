#!/bin/bash
# A private ledger's keys: `init`, `dsdn reading-key`, what its hosts refuse, and a recovery from its day files.
# The simulator has the faults and the end of a key.
# Usage: test_ledger_private.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc clang wasm-ld jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"

module 1
catalogue=v1.so
start_devnet --age 8d --time-step 600000 --first-blocks 3 --blocks submit --keep-for 49h
pass_time() { call devnet.CatchUp "[$(($1 * 86400))]" >/dev/null; } # DAYS_AGO
pass_time 6

# ---- the choice
init=(dsdn-coordinator init --network notes --key a.key --da "$da" --token-file token.read)
refuses 1 "either \`init --private\`" "${init[@]}" --catalogue v1.so -o genesis.json
refuses 1 "either \`init --private\`" "${init[@]}" --catalogue v1.so -o genesis.json --private --public
refuses 1 "--catalogue" "${init[@]}" -o genesis.json --private
refuses 1 "either \`init --private\`" dsdn-coordinator serve --catalogue v1.so --data served --da "$da" --token-file token.write
touch taken.json
refuses 2 "never overwritten" "${init[@]}" --catalogue v1.so -o taken.json --private
for left in reading.key host-reading.key approver.key api.token; do [ ! -e $left ] || fail "a failed init has left $left"; done
ends 0 "${init[@]}" --catalogue v1.so -o genesis.json --private --parameter attest_every=2 --parameter fork_window=2
says "move it off this host" err
[ "$(stat -c %a reading.key host-reading.key api.token | sort -u)" = 600 ] || fail "others can read a secret"
cp reading.key master.key
refuses 2 "another ledger" "${init[@]}" --catalogue v1.so -o second.json --private
cmp reading.key master.key || fail "init has replaced a master key"
mkdir other
ends 0 dsdn-coordinator init --network other --key other/key --da "$da" --token-file token.read --catalogue v1.so -o other/genesis.json --private
ends 0 "${init[@]}" --catalogue v1.so -o public.json --public

# ---- deriving
ends 0 dsdn reading-key host-reading.key --json
first=$(jq -r .details.from out)
after() { date -u -d "$first + $1 days" +%F; }
[ "$(jq -r .details.until out)" = "$(after 400)" ] || fail "the host's key does not last 400 days"
ends 0 dsdn reading-key reading.key --until "$(after 30)" -o short.key
ends 0 dsdn reading-key host-reading.key --until "$(after 30)" -o same.key
cmp short.key same.key || fail "two keys give different ones for the same day"
ends 0 dsdn reading-key reading.key --until "$(after 408)" -o long.key
refuses 1 "ends on $(after 30)" dsdn reading-key short.key --until "$(after 31)" -o later.key
refuses 1 "begins on $first" dsdn reading-key short.key --until 2020-01-01 -o earlier.key
refuses 1 "--until" dsdn reading-key short.key --until "${first}T12:00" -o noon.key
refuses 1 "needs both" dsdn reading-key short.key --until "$first"
refuses 2 "reading.key" dsdn reading-key short.key --until "$first" -o reading.key
refuses 1 "not a reading key" dsdn reading-key a.key
sed "s/$(after 30)/$(after 31)/" short.key >edited.key
refuses 1 "dates were edited" dsdn reading-key edited.key

# ---- what a host refuses
host=(dsdn-coordinator --catalogue v1.so --key a.key --data a --da "$da" --token-file token.write --api-token-file api.token)
refuses 6 "pass its key with --reading-key" "${host[@]}" --genesis genesis.json
refuses 6 "another ledger" "${host[@]}" --genesis genesis.json --reading-key other/host-reading.key
refuses 1 "at most 400 days" "${host[@]}" --genesis genesis.json --reading-key reading.key
refuses 1 "at most 400 days" "${host[@]}" --genesis genesis.json --reading-key long.key
refuses 1 "is public" "${host[@]}" --genesis public.json --reading-key short.key
chmod 644 same.key
refuses 1 "chmod 600" "${host[@]}" --genesis genesis.json --reading-key same.key
jq --arg key "$(new_key quorum)" '.payload += {quorum_members: [$key], quorum_threshold_pct: 67}' genesis.json >quorum.json
refuses 4 "has no quorum" "${host[@]}" --genesis quorum.json --reading-key short.key

# ---- running
api_token=$(cat api.token)
start_with() { start "$1" --api-token-file api.token --reading-key "${@:2}"; }
write() { # HOST NUMBER
    echo "{\"type\": \"Written\", \"payload\": {\"topic\": \"secret\", \"number\": $2, \"add\": 1}}" >event.json
    succeeds dsdn send event.json --catalogue v1.so --key user.key --coordinator "${address[$1]}" --api-token-file api.token --timeout "$patience"
}
new_key user >/dev/null
standby=$(new_key b)
start_with a short.key --standby "$standby"
write a 1
until_answers a status "\"reading_key\":{\"state\":\"ENDING\",\"until\":\"$(after 30)\""
until_answers a metrics "dsdn_ledger_reading_key_seconds 2"
says "the reading key ends on $(after 30)" a.log
stop a
start_with a host-reading.key
write a 2
until_answers a status '"reading_key":{"state":"VALID"'
! file_has "the reading key ends" a.log || fail "a renewed key still gives a warning"

# ---- an auditor, who has no token
needs_key() { # SOURCE OPTION...
    local audit=(dsdn-replay --verify --genesis genesis.json --catalogue v1.so "$@")
    DA_AUTH_TOKEN=$(cat token.read) ends 0 "${audit[@]}" --reading-key short.key
    says canonical
    DA_AUTH_TOKEN=$(cat token.read) refuses 6 "pass its key with --reading-key" "${audit[@]}"
}
needs_key "$da" --to seq:1 # before Celestia prunes; its blocks are days old, so the audit must name an end

# ---- its days are public, and have no checkpoint
has_days() { [ "$(api_token='' fetch "${address[a]}/index.txt" | wc -l)" -gt "$1" ]; }
for ago in 5 4 3 2; do
    pass_time $ago
    await has_days $((5 - ago)) || fail "no day is written"
    write a $((8 - ago))
done
pass_time 1
await has_days 4 || fail "no day is written"
stop a -KILL
compgen -G 'a/log/checkpoints/*' >/dev/null || fail "the sequencer has no checkpoint that it could publish"
! compgen -G 'a/days/*checkpoint*' || fail "a checkpoint is published"
! grep -r secret a/days || fail "the days have plain rows"

# ---- the host is lost, and Celestia has pruned.  A key that has ended reads up to its end, and begins no takeover.
cp -r a/days days-copy
rm -r a a.key
ends 0 dsdn reading-key reading.key --until "$(after 2)" -o ended.key
address[b]=http://127.0.0.1:$(free_port)
coordinate b --api-token-file api.token --reading-key ended.key --history-from days-copy --take-over 1 >b.out 2>b.log &
pid[b]=$!
until_says "the reading key ends on $(after 2), so it cannot open" b.log
until_answers b ready READING_KEY
! file_has "taking over" b.log || fail "a host has taken over after its key's end"
stop b
start_with b host-reading.key --history-from days-copy --take-over 1
until_answers b ledger '"epoch":1'
write b 7
until_answers b rows/note '"number":7'
[ "$(jq '.rows | length' page)" = 7 ] || fail "the new sequencer lacks rows: $(cat page)"
for source in "${address[b]}" b; do needs_key "$source"; done
stop b

# ---- the commands of the guide, as they are written
guide() { # NUMBER
    eval "$(awk -v n="$1" '/^```/ { code = $0 == "```sh" && ++seen == n; next } code' "$root/docs/guide/private-ledger.md")"
}
[ "$(grep -cx '```sh' "$root/docs/guide/private-ledger.md")" = 5 ] || fail "the guide has commands that this test does not run"
pass_time 0
mkdir guide && cp token.* user.key guide && cd guide && cp token.write token || exit 1
wasm_module "$notes/notes.c" 1
DA_RPC_URL=$url NS=${da#*namespace=} succeeds guide 1
catalogue='' api_token=$(cat api.token)
sequencer() { start g "$@"; }
guide 2
succeeds dsdn send ../event.json --key user.key --coordinator "${address[g]}" --api-token-file api.token --timeout "$patience"
AUDIT_END=$(after 30) succeeds guide 3
LEDGER_URL=${address[g]} await guide 4 >out 2>err || fail "the guide's audit: $(cat err)"
succeeds guide 5
stop g
mv next-reading.key host-reading.key
guide 2
echo "a private ledger's keys work"
