#!/bin/bash
# The native, C-to-WebAssembly and Rust builds of one ledger (market/) give the same outcomes, rows and movements on 100,000 random
# events with an upgrade: straight, across restarts from checkpoints, and in the browser verifier.  DSDN_SEED selects other events.
# Usage: test_ledger_builds.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/rust_ledger.sh
. "$(dirname "$0")/rust_ledger.sh"
needs wasi
bin=$(realpath "$1") work=$(mktemp -d) seed=${DSDN_SEED:-1} builds=(native c)
[ -n "$rust" ] && builds+=(rust) || skip_part "the Rust build" "needs Rust's target wasm32-unknown-unknown"
export PATH=$bin:$PATH HOME=$work
trap clean_up EXIT
cd "$work" || exit 1
echo "seed $seed"
stops=(77 199 200 201 400) # batch 200 publishes rules 2, and 400 is the last

replay() { # ARGUMENT...: on the log of $build, whose rules only the native one needs to be told
    local module=()
    [ "$build" != native ] || module=(--catalogue native-2.so)
    dsdn-replay "$@" "$build.dsdn" "${module[@]}" --jobs 1 --quiet 2>err || fail "$build: dsdn-replay $*: $(cat err)" >&2
}
# A transaction's ID depends on the genesis, and so on the module.
without_ids() { sed -E 's/,"transaction_id":[^,}]*//; s/,[0-9a-f]{64}(,[^,]*,[^,]*,[^,]*,[^,]*,[^,]*)$/,\1/'; }
outcomes() { replay inspect --where 'type != "RulesPublished"' --format ndjson "$@" | without_ids; }
same() { cmp -s "$1" "$2" || fail "$1 and $2 differ: $(diff "$1" "$2" | head -c 1000)"; }

play_with_restarts() {
    local from=() stop table
    for stop in "${stops[@]}"; do
        outcomes "${from[@]}" --to "seq:$stop" >>"$build.restarted"
        replay checkpoint create "${from[@]}" --at "seq:$stop" -o "$build.$stop" >/dev/null
        from=(--from "checkpoint:$build.$stop")
        for table in purse offer grand_total badge deadline; do
            replay query "${from[@]}" --at "seq:$stop" --table $table --format ndjson >>"$build.rows"
        done
    done
}

for build in "${builds[@]}"; do
    first=$("$tests_folder/e2e/market/build" "$bin" "$build" 1) && second=$("$tests_folder/e2e/market/build" "$bin" "$build" 2) || exit 1
    succeeds ledger_log "$build.dsdn" "$seed" 100000 8 "$first" "$second"
    succeeds ledger_log "short-$build.dsdn" "$seed" 5000 8 "$first" "$second"
    given=()
    [ "$build" != native ] || given=(--catalogue native-2.so)
    acknowledge dsdn-replay --verify "short-$build.dsdn" --require authorised "${given[@]}"
    replay --verify --json --require authorised --rules rules.txt >"$build.report"
    jq '{events, rejected, invariants, root: .roles.market}' "$build.report" >"$build.summary"
    outcomes >"$build.outcomes"
    replay statement --require authorised --rules rules.txt --account "$(head -1 "$build.outcomes" | jq -r .author)" --format csv | without_ids >"$build.statement"
    # The last cell names the build's own module, file and root.
    says "expect-root $(jq -r .root "$build.report")" "$build.statement"
    sed -i '$s/; rules 2, module .*//' "$build.statement"
    play_with_restarts
    same "$build.outcomes" "$build.restarted"
    ends 0 dsdn-replay checkpoint info "$build.400"
    says "$(jq -r .root "$build.report")"
    for part in summary outcomes rows statement; do same "native.$part" "$build.$part"; done
    [ $failed = 0 ] || exit 1
done

# The events reach every rule.
[ "$(grep -vc '"Atomic"' native.outcomes)" = 100000 ] || fail "there are not 100,000 events"
for type in Minted Paid Offered Bought Withdrawn Cheered Vouched; do
    [ "$(grep -c "\"$type\".*\"OK\"" native.outcomes)" -gt 200 ] || fail "few events $type succeed"
done
for word in CONFLICT BAD_SIGNATURE NOT_AUTHORISED LIMIT DISABLED NO_EFFECT TOO_POOR NO_OFFER UNDONE supply movements; do says $word native.summary; done
says '"rank":1' native.rows
says offer.deposit native.statement
ends 0 dsdn-replay fixture fuzz --catalogue c-1.wasm --catalogue c-2.wasm --seed "$seed" --events 10000
says 'migration to rules 2'

dist=$bin/../verifier/dist
can_run "the browser verifier" node "$dist/verifier.wasm" || exit $failed
untimed() { jq 'del(.seconds, .events_per_second, .peak_rss_bytes, .apply_cpu_seconds)'; }
succeeds archive_cut short-c.dsdn short-forged.dsdn 0 0 2
succeeds ledger_log short-mixed.dsdn "$seed" 5000 8 c-1.wasm "${builds[-1]}-2.wasm"
for log in "${builds[@]}" mixed forged; do
    dsdn-replay --verify "short-$log.dsdn" --require authorised --rules rules.txt --json 2>err | untimed >"$log.expected"
    node "$tests_folder/tools/verify_in_node.mjs" "$dist" "short-$log.dsdn" rules.txt | untimed >"$log.browser"
    same "$log.expected" "$log.browser"
done
for log in "${builds[@]:1}" mixed; do says '"ok": true' "$log.browser"; done
says '"SIGNATURE"' forged.browser
says '"CATALOGUE"' native.browser
ends 0 dsdn-replay capsule short-c.dsdn --require authorised --rules rules.txt -o c.html
refuses 1 "needs --catalogue" dsdn-replay capsule short-native.dsdn -o native.html
exit $failed
