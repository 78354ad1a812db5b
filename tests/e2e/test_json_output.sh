#!/bin/bash
# --json and --level: every command of dsdn answers with typed fields, on one network.
# usage: test_json_output.sh DIRECTORY with the programs
# shellcheck disable=SC2016 # $names in single quotes are jq's
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi
bin=$(realpath "$1")
source_dir=$(realpath "$(dirname "$0")/../..")
run=$source_dir/scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

# answers STATUS FILTER COMMAND...: standard output is one answer, and the jq filter is true of its details.  In the filter, $a is the
# whole answer and `env` has exported variables.
answers() {
    ends "$1" "${@:3}"
    jq -es --argjson status "$1" '
        def hex: test("^[0-9a-f]{64}$");
        def units: test("^[0-9]+$");
        length == 1 and (.[0] as $a | $a | keys == ["audit", "details", "summary"] and .summary.exit_status == $status
            and .summary.ok == ($status == 0) and (.summary.error == null) == ($status == 0)
            and ([.. | numbers | select(. > 9007199254740991)] == []) and (.details | '"$2"'))' out >/dev/null ||
        fail "${*:3}: not $2: $(head -c 1500 out)"
    cat out >>all
}
detail() { jq -r ".details | $1" out; }

# ---- every command, also a future one, is documented and tested ----
dsdn help --man >options
for command in $(cut -d' ' -f1 options | uniq); do
    grep -qx "$command json" options && grep -qx "$command level" options || fail "$command lacks --json or --level"
    grep -qE "^\| (\`[a-z0-9]+\`, )*\`${command}[\` ]" "$source_dir/docs/reference/json.md" || fail "docs/reference/json.md has no row for $command"
    grep -qE "^[^#]*dsdn\"? $command( .*)? --json" "$source_dir"/tests/e2e/*.sh || fail "no test runs dsdn $command --json"
done

# ---- errors, and commands that need no network ----
answers 1 '$a.summary.error | .code == "USAGE" and (.cause | contains("--bogus")) and .message_en != .message_id and .suggestion_id != ""' dsdn ls --bogus --json
says "## USAGE" "$source_dir/$(jq -r '.summary.error.docs_link | sub("#usage$"; "")' out)"
answers 1 '$a.summary.command == null' dsdn nothing --json
answers 1 '$a.summary | .command == "balance" and (has("elapsed_ms") or (.error | has("cause")) | not)' dsdn --json balance --level 0
ends 1 dsdn key -- --json extra
[ ! -s out ] || fail "an argument was taken for --json"
answers 0 '(.public_key | hex) and .key_file == "other.key" and $a.audit == {}' dsdn key other.key --json
other=$(detail .public_key)
export other
answers 0 '.public_key == env.other and .needed == 2 and [.shares[].file] == ["s-1", "s-2", "s-3"]' dsdn keys share --key other.key -o s --json
dsdn key other.key --json >/dev/full 2>err
[ $? = 2 ] || fail "a full disk is not an error"

DSDN_NODE_COMPUTE=1 DSDN_PARAMETERS="$no_missed_challenges" "$run" start >out 2>err || { cat err; exit 1; }
operator=(--home network/operator)
coordinator=$(sed -n 's/^DSDN_COORDINATOR_URL="\(.*\)"/\1/p' "$DSDN_HOME/network")
answers 0 '(.public_key | hex) and (.genesis | hex) and .genesis_unverified and .home == "new"' dsdn init "$coordinator" --home new --json

# ---- files ----
echo "one two three" >text
answers 0 '.size == 14 and .copies == 3 and (.fee | units)' dsdn estimate text --json
answers 0 '.dry_run and .actions == [{action: "upload", id: null, name: "text", size: 14, public: false}]' dsdn upload -n text --json
answers 0 '(.actions[0].id | hex) and $a.audit.subjects[0].table == "object" and ($a.audit.transactions | length > 0)' dsdn upload text --json --level 3
id=$(detail '.actions[0].id')
export id
jq -r '.audit.commands[]' out >checks
[ "$(wc -l <checks)" = 2 ] && bash -e checks >log 2>&1 || fail "the audit's commands fail: $(cat checks log)"
answers 0 '.actions[0].public and (.chunks[0].sha256 | hex)' dsdn put text --name open --public --json
answers 0 '.entries[0] | .id == env.id and .name == "text" and .size == 14 and .state == "current"' dsdn list --json
answers 0 '.type == "file" and .copies == 3 and .replicas[0].state == "live"' dsdn status text --json
answers 0 '.passed == .challenged and .copies_verified == 3' dsdn verify text --json
answers 0 '.type == "object" and .missing == [] and (.replicas[0].node | hex)' dsdn why text --json
node=$(detail '.replicas[0].node')
export node
answers 0 ".actions[0].sha256 == \"$(sha256sum <text | cut -c1-64)\"" dsdn get text -o copy --json
cmp -s text copy || fail "get --json wrote another file"
for output in - /dev/stdout; do answers 1 '$a.summary.error.cause | contains("name a file")' dsdn get text -o $output --json; done
answers 0 '(.link | endswith(env.id)) and (.public | not) and ($a.summary.warnings[0] | contains("private"))' dsdn share text --json
answers 0 '.actions[0] | .action == "delete" and .name == "open"' dsdn delete open --json
answers 2 '$a.summary.error.code == "NOT_FOUND" and ($a.audit.batch.hash | hex)' dsdn get missing --json

# ---- the four levels as text ----
shown() { # STATUS COMMAND...: the expected standard error is on standard input; hashes, numbers and the home vary
    ends "$@"
    sed -E "s|$work/network/user|HOME|; s/[0-9a-f]{64}/HASH/g; s/^ *DA: .*height.*/DA: PLACE/; s/\((included|settled)\)/(FINALITY)/; s/\b[0-9.]*[0-9]\b/N/g" err >got
    diff - got >differences || fail "${*:2}: $(cat differences)"
}
dsdn status text >usual
levels=("" $'status: succeeded, N s\n' $'object: HASH\ngenesis: HASH\nbatch: N HASH (FINALITY)\nDA: PLACE\n' "state root: HASH
check: dsdn-replay --verify 'HOME/follow/log' --to seq:N --expect-root HASH --require authorised
check: dsdn-replay why 'HOME/follow/log' --table object --key HASH --require authorised
")
expected=
for level in 0 1 2 3; do
    expected+=${levels[level]}
    shown 0 dsdn status text --level $level < <(printf %s "$expected")
    cmp -s out usual || fail "--level $level changes standard output"
done
shown 2 dsdn keys --key none --level 0 <<'END'
dsdn: What you asked for was not found.
Check the name or path. `dsdn ls` lists your files, and `dsdn status` your deployments and workloads.
`--level N` shows the cause.
manual: docs/reference/troubleshooting.md#not_found
END
shown 2 dsdn keys --key none --level 1 --language id <<'END'
dsdn: Yang Anda minta tidak ditemukan.
Periksa nama atau path-nya. `dsdn ls` menampilkan berkas Anda, dan `dsdn status` deployment serta workload Anda.
panduan: docs/reference/troubleshooting.md#not_found
penyebab: NOT_FOUND: there is no key in none; create one with `dsdn keys make`
status: gagal, N s
END
shown 2 dsdn keys --key none <<<'dsdn: error NOT_FOUND: there is no key in none; create one with `dsdn keys make`'

# ---- buckets ----
mkdir folder && echo a >folder/a && echo b >folder/$'caf\xe9'
echo c >folder/$'caf\xef\xbf\xbde9' # takes the key of the other
answers 0 '.name == "notes" and .copies == 3 and .space == 0' dsdn bucket create notes --json
answers 6 '.buckets[0].copied == 2 and [.actions[] | select(.action == "failed").name_base64] == ["Y2Fm6Q=="]' dsdn sync folder dsdn://notes --json
ends 0 dsdn rm dsdn://notes/$'caf\xef\xbf\xbde9'
answers 0 '.actions[0].to == "b" and .buckets[0].moved == 1 and ($a.audit.transactions | length > 0)' dsdn mv dsdn://notes/a dsdn://notes/b --json --level 3
answers 0 '.entries | length == 1 and .[0].key == "b" and .[0].size == 2' dsdn ls dsdn://notes --json
answers 0 '.objects == 1 and (.rent_per_day | units)' dsdn bucket status notes --json
answers 0 '.buckets[0].name == "notes"' dsdn bucket list --json
answers 0 '.name == "notes" and (.commits[0].root | hex)' dsdn bucket history notes --json
answers 0 '.snapshot == "first"' dsdn bucket snapshot create notes first --json
answers 0 '.roots[0].cid != ""' dsdn car import "$source_dir/tests/corpus/car/good.car" dsdn://notes/car --json
answers 1 '. == {}' dsdn car export dsdn://notes/car --json
answers 0 '.name == "key" and .write and .secret_access_key != ""' dsdn s3 key add key --no-fund --json
answers 0 '.keys | length == 1 and (.[0] | has("secret_access_key") | not)' dsdn s3 key list --json
answers 0 '.method == "GET" and (.url | test("^http[^\n]*$"))' dsdn s3 presign notes/b --json

# ---- workloads ----
clang --target=wasm32 -O2 -mbulk-memory -nostdlib -Wl,--no-entry,--stack-first -o words.wasm "$source_dir/docs/examples/guest/words.c"
answers 0 '.steps_max > 0 and (.run_cost_max | units)' dsdn estimate words.wasm --json
answers 0 '.output == "3 words, 3 in all\n" and .exit_code == 0 and .succeeded' dsdn run words.wasm --local --input text --json
answers 6 '.exit_code == null and .failure.code == "INCOMPLETE"' dsdn run words.wasm --local --steps 10 --json
answers 0 '.workload.state == "done" and .workload.steps == .steps and .output_file == "counted" and [$a.audit.subjects[].table] == ["workload", (select(.workload.receipt) | "receipt")]' \
    dsdn run --public words.wasm --input text -o counted --json
workload=$(detail .workload.id)
billed() { receipt=$(dsdn status "$workload" --json | jq -er .details.receipt); } # the node may report its usage in a later batch
await billed || fail "the workload has no receipt"
answers 0 '.receipt == (.document | fromjson) and (.stage | IN("optimistic", "upgraded", "paid"))' dsdn receipt "$workload" --json
answers 0 '.output == "3 words, 3 in all\n"' dsdn result "$workload" --json
answers 0 '(.log | type) == "string" and (.workload.id | hex)' dsdn logs "$workload" --json
answers 0 '.workloads | length == 1 and .[0].program == "words.wasm"' dsdn status --json
answers 0 '.type == "workload" and (.output_hash | hex)' dsdn status "$workload" --json
answers 6 '$a.summary.error.code == "INCOMPLETE"' dsdn cancel "$workload" --json

# ---- tokens, events and nodes ----
answers 0 '.to == env.other and .amount == "150000000" and (.fee | units)' dsdn pay --yes "$other" 1.5 --json
answers 0 '.balance == "150000000"' dsdn balance --owner "$other" --json
answers 0 '(.unused | units) and .spaces[0].space == 0 and .deletion_ms > 0' dsdn rent --json
answers 0 '.nonce == "1"' dsdn nonce --owner "$other" --json
answers 0 '.type == "receipt" and (.story | length > 0)' dsdn why "$receipt" --json
for typed in "$workload" "${workload:0:8}" "${receipt:0:16}"; do answers 0 ".receipt == \"$receipt\"" dsdn why "$typed" --json; done
answers 0 '.type == "node" and .status == "active"' dsdn why "$node" --json
answers 0 '.stakes | length == 4 and (.[0].amount | units)' dsdn stake "${operator[@]}" --json
answers 0 '.nodes | length == 1 and .[0].node == env.node and (.[0].earned | units)' dsdn rewards "$node" --json
answers 0 '(.revenue.units | units) and .costs.usd == "100.000000000"' dsdn node stats "$node" --server-cost 100usd "${operator[@]}" --json
answers 0 '.claimable | type == "array"' dsdn claim "${operator[@]}" --json
answers 2 '.convicted == []' dsdn accuse missing.journal --json
answers 0 '.phase == "running" and (.members | type == "array")' dsdn committee --json
answers 2 '$a.summary.error.cause | contains("receipt verify")' dsdn receipt text --json
answers 2 'has("stage") | not' dsdn receipt verify missing.json --json
answers 0 '.node == env.node and .capacity_gb == 9' dsdn node update "$node" --capacity-gb 9 "${operator[@]}" --json
echo "{\"type\": \"NodeRetiring\", \"payload\": {\"node_id\": \"$node\", \"retiring\": 1}}" >event.json
answers 0 '.outcome == "applied" and .events == 1' dsdn send event.json "${operator[@]}" --json
cat >upgrade.json <<END
{"type": "UpgradeScheduled", "payload": {"major": 9, "minor": 0, "patch": 0, "height": "9", "migration": "$id", "approvals": ["$other"]}}
END
answers 0 '.nonce == "18446744073709551615" and (.draft | fromjson | type == "object")' \
    dsdn draft upgrade.json --genesis network/genesis.json --author "$other" --nonce 18446744073709551615 --json
detail .draft >draft.json
answers 0 '.draft_file == "draft.json" and .events == 1' dsdn approve --yes draft.json --key other.key -o draft.json --json
answers 0 '.bundle == null' dsdn sign draft.json --key other.key --json
detail .bundle_base64 | base64 -d | cmp -s - <(dsdn sign draft.json --key other.key) || fail "the encoded bundle differs"
touch new/dsdn.toml
answers 0 '.peers == []' dsdn peers list --home new --json
ends 0 timeout "$patience" dsdn watch --home "$DSDN_HOME" --count 2 --json
[ "$(jq -sc 'map(.number)' out)" = "[1,2]" ] || fail "watch: $(cat out)"

# jq keeps the last of two members that have one name.
python3 -c '
import json, sys
def unique(pairs):
    assert len(dict(pairs)) == len(pairs), pairs
for line in sys.stdin.buffer:
    json.loads(line, object_pairs_hook=unique)' <all || fail "a member is repeated"
exit $failed
