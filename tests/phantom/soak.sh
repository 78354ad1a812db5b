#!/bin/bash
# Two shards on twelve hosts, with payments, while things fail and nobody helps.  It takes about eight minutes, and is not in the suite.
# Each node is started again when it ends, as a service manager would do.
# usage: soak.sh DIRECTORY with the programs [FAULT...]; the faults are the functions fault_NAME
# shellcheck source=tests/phantom/logs.sh
. "$(dirname "$0")/logs.sh"
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/../e2e/lab.sh"
patience=180
faults=("${@:2}")
[ $# -gt 1 ] || faults=(kills away partition loss full_disk torn for_good late restart_all)
seats=(n{1..10})
nodes=(first "${seats[@]}")
pause=25 # seconds; an epoch takes about 12

after_failure() {
    report
    exit 1
}
say() { echo "${SECONDS}s: $*"; }

supervise() { # HOST OPTION...: the file HOST.off keeps the node down
    while :; do
        [ -e "$1.off" ] || on "$1" dsdn-dag-node run "$1" --http "$("$lab" address "$1"):$http_port" --address "$1.lab" --witness-ms 400 \
            --checkpoint-every 50 "${@:2}" >"$1.out" 2>>"$1.log" </dev/null || echo "ended with status $?" >>"$1.log"
        sleep 2
    done 2>/dev/null
}
run() { # HOST OPTION...
    supervise "$@" &
    pids[$1]=$!
    until_says http:// "$1.out"
    ip[$1]=$("$lab" address "$1")
}
crash() { # HOST...
    local name
    for name; do [ ! -s "$name/pid" ] || kill -9 "$(<"$name/pid")"; done 2>/dev/null
}
take_down() { # HOST...
    touch "${@/%/.off}"
    crash "$@"
}

# position HOST SHARD KEY: prints a member of that shard in /status.
position() {
    local pattern="\\{\"shard\":$2,[^}]*\"$3\":\"?([^\",}]*)"
    [[ $(patience=5 get "$1" /status) =~ $pattern ]] && echo "${BASH_REMATCH[1]}"
}
reaches() { [ "$(position "$1" "$2" certified || echo 0)" -ge "$3" ]; } # HOST SHARD SEQUENCE
is_seated() { [ "$(position "$1" "$2" seated)" = true ]; }             # HOST SHARD
seated_in() {                                                          # SHARD: prints a host of its committee
    local name
    for name in "${nodes[@]}"; do is_seated "$name" "$1" && echo "$name" && return; done
    echo n1
}
rows() { get first "/shards/$1/tables/$2" | jq -r ".rows | $3"; } # SHARD TABLE FILTER

report() {
    local name
    for name in "${nodes[@]}"; do
        echo "$name: $(patience=5 get "$name" /status | jq -c '[.peers, (.shards[] | [.epoch, .sequence, .certified, .seated])]')" \
            "$(grep -hs RssAnon "/proc/$(cat "$name/pid" 2>/dev/null)/status" | tr -d ' \t'), disk $(du -sk "$name" | cut -f1) KiB, $(wc -l <"$name.log") lines"
    done
}

# recovers: both shards go on, and every node that runs has caught up with the hub.
recovers() {
    local began=$SECONDS shard goal name
    for shard in 1 0; do
        await reaches first $shard 1 && goal=$(($(position first $shard certified) + 5))
        await reaches first $shard "$goal" || fail "shard $shard has stopped"
    done
    for name in "${nodes[@]}"; do await reaches "$name" 0 "$goal" || fail "$name does not catch up: $(tail -n 4 "$name.log")"; done
    say "recovered in $((SECONDS - began)) s, in epoch $(position first 0 epoch)"
}

fault_kills() {
    local i
    for i in {1..15}; do
        crash "${seats[RANDOM % ${#seats[@]}]}"
        sleep "2.$i"
    done
}
fault_away() { # for longer than vertices are kept
    local name
    name=$(seated_in 1)
    take_down "$name"
    sleep $((pause * 3))
    rm "$name.off"
}
fault_partition() {
    "$lab" cut first,n1,n2,n3,n4,n5 n6,n7,n8,n9,n10
    sleep $((pause * 2))
    "$lab" heal
}
fault_loss() { # narrow links delay, and a tenth of the packets is lost
    local name
    for name in n1 n2 n3; do "$lab" limit $name 1; done
    nft 'add table ip loss; add chain ip loss forward { type filter hook forward priority 0; }; add rule ip loss forward numgen random mod 10 0 drop' ||
        fail "cannot drop packets"
    sleep $((pause * 2))
    nft delete table ip loss
    for name in n1 n2 n3; do "$lab" limit $name 1000; done
}
fault_full_disk() {
    cat /dev/zero >n5/ballast 2>/dev/null
    sleep $pause
    rm n5/ballast
}
fault_torn() {
    local name files
    name=$(seated_in 0)
    take_down "$name"
    sleep 1
    files=("$name"/shards/0/checkpoints/*.checkpoint)
    truncate -s -100 "${files[-1]}"
    files=("$name"/shards/0/segments/*)
    head -c 100 /dev/urandom >>"${files[-1]}"
    rm "$name.off"
}
fault_for_good() {
    local name
    name=$(seated_in 0)
    take_down "$name"
    read -ra nodes <<<"$(printf '%s\n' "${nodes[@]}" | grep -vx "$name" | xargs)"
    sleep $((pause * 2))
}
fault_late() {
    ends 0 dsdn-dag-node init late --genesis first/genesis.json
    run late --join first.lab
    nodes+=(late)
}
fault_restart_all() {
    crash "${nodes[@]}"
    sleep 3
}

# pay WALLET FIRST: pays distinct amounts to both shards in turn, and notes those that were acknowledged.
pay() {
    local value
    for ((value = $2; ; value++)); do
        [ ! -e paid_enough ] || return 0
        if dsdn-wallet pay "${bob[value % 2]}" "0.0$value" --wallet "$1" --timeout 20 >/dev/null 2>>"$1.log"; then echo "$value" >>acknowledged; fi
        sleep 2
    done
}

"$lab" host "${nodes[@]}" late || fail "cannot add the hosts"
mkdir n5 && mount -t tmpfs -o size=64m small n5
trap 'umount -l n5; clean_up "${pids[@]}"' EXIT
ends 0 dsdn-dag-node init first --note soak --set pow=1,shards=2,seats=4,hub_seats=4,epoch_anchors=30,activation_epochs=0,cooldown_epochs=1,$(
)link_anchors=4,attest_links=4,maturity=5,bond=100000000,unbonding_anchors=100,claim_anchors=200,key_epochs=4
run first
export DSDN_PHANTOM_NODE=http://${ip[first]}:$http_port
for name in alice bob carol; do ends 0 dsdn-wallet init --wallet $name; done
bob=("$(dsdn-wallet address --wallet bob)" "$(dsdn-wallet address --wallet bob --shard 1)")
ends 0 dsdn-miner --node "$DSDN_PHANTOM_NODE" --address "$(dsdn-wallet address --wallet carol)" --count 1
for name in "${seats[@]}"; do
    ends 0 dsdn-dag-node init "$name" --genesis first/genesis.json
    run "$name" --join first.lab --light
    ends 0 dsdn-wallet bond "$name" --wallet carol --operator "${name#n}" --timeout $patience
done
await reaches first 1 5 || fail "the second shard does not open"
ends 0 dsdn-wallet pay "$(dsdn-wallet address --wallet alice --shard 1)" 50 --wallet carol --timeout $patience
pay alice 1000000 &
pids[alice]=$!
pay carol 2000000 &
pids[carol]=$!
recovers
report

for fault in "${faults[@]}"; do
    say "$fault"
    "fault_$fault"
    recovers
done

touch paid_enough
wait "${pids[alice]}" "${pids[carol]}"
all_arrived() {
    { rows 0 output '.[].value' && rows 1 output '.[].value'; } | grep -x '[12]00....' | sort >arrived
    [ -z "$(sort acknowledged | comm -23 - arrived)" ]
}
await all_arrived || fail "these payments did not arrive: $(sort acknowledged | comm -23 - arrived | xargs)"
[ -z "$(uniq -d arrived)" ] || fail "these payments arrived twice: $(uniq -d arrived | xargs)"
say "$(wc -l <acknowledged) payments were acknowledged, and $(wc -l <arrived) arrived"
[ "$(rows 0 seat 'map(select(.bond == "100000000")) | length')" = ${#seats[@]} ] || fail "a seat was slashed"
! grep 'equivocated\|invalid event\|banned' ./*.log || fail "an honest seat was accused"
report
cut -d' ' -f2- ./*.log | sed 's/[0-9]\+/N/g' | sort | uniq -c | sort -rn | head -n 20

take_down "${nodes[@]:1}"
sleep 2
take_down first
for log in {n*,late}/shards/*; do
    [ -d "$log/segments" ] || continue
    verify_from_start "$log"
    ends 0 dsdn-replay "first/shards/${log##*/}" --to "seq:$(number last_seq out)" --expect-root "$(text root out)"
done
say "all logs verify"
exit "$failed"
