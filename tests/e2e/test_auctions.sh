#!/usr/bin/env bash
# test_auctions.sh BIN [full]: workers bid for matrix products, one of them through OpenCL.  One alters an entry, is refuted three times
# and banned, and its tasks go to others.  Validators run challenged Linux programs again, and a vote ends in each of its four ways.
# It has 4 workers and 12 products, or with `full` 10 and 1,000.
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"

honest=3 tasks=12 slots=8
[ "${2:-}" != full ] || honest=9 tasks=1000 slots=16
die() { fail "$@"; tail -n 4 ./*.log; exit 1; }
count() { rows "$1" 2>/dev/null | jq -s "map(select($2)) | length"; } # TABLE JQ_CONDITION
none() { [ "$(count "$@")" = 0 ] || { nap 0.5 && false; }; }
task_is() { row_is workload ".workload == \"${task[$1]}\" and ($2)"; }

# ---- the network ----
workers=(liar)
for ((i = 1; i <= honest; i++)); do workers+=("w$i"); done
add_account buyer 10000
for name in "${workers[@]}"; do
    add_account "$name-operator" 2000
    install -d -m 700 "$name"
    key[$name]=$(dsdn key "$name/key")
    init_options+=(--account "${key[$name]}=200")
done
block_ms=250 coordinator_options=(--delay 100 --idle 1000)
start_devnet
write_genesis 2 --parameter ring_wait_ms=0 --parameter work_min=1000000 --parameter bid_ms=5000 --parameter challenge_ms=20000 \
    --parameter task_vote_ms=20000 --parameter answer_ms=3600000
start_coordinator
start_validator v1 --rerun-memory 64
start_validator v2 --rerun-memory 0

start_worker() { # NAME PROGRAM OPTION...
    launch "$1" "$2" run --data "$1" --da "$url" --token-file token.read --coordinator "$http" --poll 200 \
        --listen "127.0.0.1:${port[$1]}" --http 127.0.0.1:0 "${@:3}"
}
for name in "${workers[@]}"; do
    port[$name]=$(free_port)
    succeeds send "$name-operator" '[{"type":"StakeDeposited","payload":{"staker":"'"${key[$name-operator]}"'","beneficiary":"'"${key[$name]}"'",
        "role":1,"amount":{"asset":0,"units":"100000000000"},"proof":null}}]'
    succeeds dsdn-node init --data "$name" --genesis genesis.json --zone "$name" --address "127.0.0.1:${port[$name]}" --capacity 1 \
        --operator-key "$name-operator.key" --nonce 2 --coordinator "$http" --post
done
honest_options=(--compute "$slots" --bid 400 --watch 1)
start_worker liar node_liar --compute 3 --bid 100
start_worker w1 node_liar --compute 4 --compute-linux --bid 100 --bid-linux # until it has run the Linux programs
start_worker w2 dsdn-node --compute 1 --bid 250 --matrix-kernel opencl
for name in "${workers[@]:3}"; do start_worker "$name" dsdn-node "${honest_options[@]}"; done
for name in "${workers[@]}"; do await file_has "is registered to run" "$name.log" || die "$name does not become a worker"; done

# ---- four Linux programs are challenged; node_liar lies about an input that begins with "lie" ----
declare -A task=()
votes=(wrong right tie silence)
printf '#include <stdio.h>\nint main(void) { return printf("%%d\\n", getchar()) < 0; }\n' >tool.c
cc -O1 -static -s -o tool tool.c || die "compiling"
echo lie >wrong.in
for way in right tie silence; do echo "$way" >"$way.in"; done
if file_has "cannot sandbox" w1.log; then
    echo "[  SKIPPED ] auctions_votes: this machine cannot sandbox programs"
    votes=()
fi
challenge() { # WAY: a task fails if no bid comes in time, and is then submitted again
    local memory=64
    [ "$1" != silence ] || memory=128
    for _ in 1 2 3 4 5; do
        task[$1]=$(as buyer run tool --input "$1.in" --auction --fee 1 --memory $memory --seconds 60 --no-wait -q) || return 1
        await task_is "$1" '.state >= 2' || return 1
        task_is "$1" '.state == 2' && break
    done
    echo "${task[$1]}" >"$1.id"
    as buyer market challenge "${task[$1]}" --yes >/dev/null || return 1
    [ "$1" != tie ] || send v2 '[{"type":"DisputeVoteCast","payload":{"workload":"'"${task[$1]}"'","wrong":1}}]' >/dev/null
}
for way in "${votes[@]}"; do
    challenge "$way" &
    pid[$way]=$!
done
for way in "${votes[@]}"; do
    wait "${pid[$way]}" || die "the task for the vote '$way' is not challenged: $(rows workload)"
    unset "pid[$way]"
    task[$way]=$(<"$way.id")
done
if [ ${#votes[@]} != 0 ]; then
    until_says "${task[wrong]:0:16}: voting that the result is wrong" v1.log
    until_says "${task[right]:0:16}: voting that the result is right" v1.log
    until_says "${task[tie]:0:16}: voting that the result is right" v1.log
    until_says "${task[silence]:0:16}: abstaining: it asks for more memory" v1.log
    until_says "${task[right]:0:16}: abstaining" v2.log
    says "not bidding: the task needs a kind of program" w2.log
fi
stop w1
start_worker w1 dsdn-node "${honest_options[@]}"

# ---- matrix products, as many at a time as there are slots ----
matrix() { awk -v seed="$1" 'BEGIN { srand(seed); for (i = 0; i < 4096; i++) printf "%d%s", int(rand() * 255) - 127, i % 64 == 63 ? "\n" : " " }'; }
wave=$(((honest - 1) * slots))
matrix 1 >a.txt
matrix 2 >b.txt
lied=".kind == 4 and .node == \"${key[liar]}\""
delivered=".kind == 4 and .state == 2 and .node != \"${key[liar]}\""
is_banned() { row_is node ".id == \"${key[liar]}\" and .status == 3"; }
is_complete() {
    is_banned && row_is workload "$delivered and .tries > 0" && row_is workload "$delivered and .node == \"${key[w2]}\""
}
for ((round = 0; missing = tasks - $(count workload "$delivered"), round < tasks; round++)); do
    [ "$missing" -gt 0 ] || ! is_complete || break
    mapfile -t factors < <(yes b.txt | head -n $((missing < 12 ? 12 : missing < wave ? missing : wave)))
    as buyer multiply a.txt "${factors[@]}" --auction --fee 0.1 --no-wait -q >>ids || die "dsdn multiply"
    await none workload ".kind == 4 and (.state < 2 or ($lied and .state == 2))" || die "products are left: $(rows workload | jq -c 'select(.state < 2)')"
done
is_complete || die "the liar is not banned, its tasks did not go to others, or the OpenCL worker won nothing: $(rows node)"
[ "$(count workload "$delivered")" -ge $tasks ] || fail "too few products"
if grep -q "OpenCL is not installed\|OpenCL found no device" w2.log; then
    echo "[  SKIPPED ] auctions_opencl: OpenCL is not installed (scripts/packages test)"
elif grep "opencl kernel failed" w2.log; then
    fail "OpenCL was not used"
fi
id=$(rows workload | jq -rs "map(select($delivered and .tries > 0))[0].workload")
succeeds as buyer result "$id" -o c.txt
succeeds dsdn multiply a.txt b.txt --local -o expected.txt
cmp -s c.txt expected.txt || fail "the product differs"

# ---- every result becomes final, its bond returns, and its receipt is paid ----
await none auction true || die "auctions are left: $(rows auction)"
await none receipt '.kind == 2 and .state < 3' || die "receipts are not paid: $(rows receipt | jq -c 'select(.state < 3)')"
row_is receipt ".workload == \"$id\" and (.reward == \"4000000\" or .reward == \"2500000\")" || fail "the worker is not paid its bid: $(rows receipt)"
none receipt ".node == \"${key[liar]}\" and .kind == 2" || fail "the liar is paid"
if [ ${#votes[@]} != 0 ]; then
    task_is wrong '.state == 3' || fail "the wrong result stands"
    for way in right tie silence; do row_is receipt ".workload == \"${task[$way]}\"" || fail "the worker is not paid after the vote '$way'"; done
    # Only the challenge of the right result costs 5 of its bond of 100 tokens.
    paid=$(rows receipt | jq -s 'map(select(.kind == 2).reward | tonumber) | add')
    spent=$(rows account | jq "select(.account == \"${key[buyer]}\") | 10000 - ((.balance | tonumber) + $paid) / 1e8 | floor")
    [ "$spent" = 5 ] || fail "the challenges cost $spent tokens"
fi
finish
