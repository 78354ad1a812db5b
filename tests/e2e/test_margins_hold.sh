#!/bin/bash
# Takes `dsdn network status` at its word.  Each round has a mishap, then kills as many of the fittest hosts as each margin allows,
# and requires that function to go on.  The killed hosts then return, so that the next round has a network.
# DSDN_SEED chooses the order, the hosts and the moments; DSDN_MISHAPS="restore empty_account" names the rounds.
# usage: test_margins_hold.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
if [ $# = 1 ]; then
    needs namespaces python3
    exec unshare --map-root-user --mount bash "$0" "$1" inside
fi
# shellcheck source=tests/harsh/network.sh
. "$(dirname "$0")/../harsh/network.sh" "$1"
trap 'umount --lazy "$work"/v*/; clean_up "${pid[@]}"' EXIT

seed=${DSDN_SEED:-$RANDOM}
RANDOM=$seed
echo "DSDN_SEED=$seed"
hosts=(v1 v2 v3 v4) newest=4 killed=() shuffled=()
declare -A node_url=()

shuffle() { # ITEM...: sets $shuffled
    local item at
    shuffled=()
    for item; do
        at=$((RANDOM % (${#shuffled[@]} + 1)))
        shuffled=("${shuffled[@]:0:at}" "$item" "${shuffled[@]:at}")
    done
}

# ---- hosts ----

add_disk() { must mount --mkdir -t tmpfs -o size=1g,mode=700 disk "$1"; }
runs() { [ -n "${pid[$1]:-}" ] && ! has_ended "$1"; }
restart() { url=${node_url[$1]:-$url} start_host "$1" run; }
erase() { stop "$1" KILL && find "$1" -mindepth 1 -delete; }
metric() { fetch "$(http_of "$1")/metrics" | awk -v name="dsdn_$2" '$1 == name { value = $2 } END { print value + 0 }'; }
exceeds() { sleep 0.5 && (($(metric "$1" "$2") > $3)); }                # NAME METRIC NUMBER
reports() { sleep 0.5 && [[ $(fetch "$(http_of "$1")/ready") = *"$2"* ]]; } # NAME CODE

# The running hosts, those with the most abilities first.
fittest() { # NAME...
    local name
    for name; do
        ! runs "$name" || echo "$(fetch "$(http_of "$name")/metrics" | grep -c '^dsdn_host_can.* 1$') $name"
    done | sort -snr -k1,1 | cut -d' ' -f2
}

status_shows() { # CONDITION
    sleep 2
    dsdn network status --json 2>status.log | jq .details >status.json
    jq -e "$1" status.json >/dev/null
}

await_health() {
    await_ready "${hosts[@]}"
    await status_shows '.margins | [.ordering, .roots, .fallback, .history | .can_lose] == [1, 1, 1, 3]' ||
        give_up "the margins do not return: $(jq -c .margins status.json)"
}

# ---- mishaps of one host, and their repair ----

restore() {
    cp -p "$1/key" backup.key
    erase "$1"
    cp -p backup.key "$1/key"
    start_host "$1" join "$ticket" --address "$(address_of "$1")"
    await exceeds "$1" log_next 0 || give_up "$1 is not restored"
}
repair_restore() { :; }

full_disk() {
    fallocate -l $(($(df -B1 --output=avail "$1" | tail -n 1) - (8 << 20))) "$1/ballast"
    await reports "$1" DISK_FULL || give_up "$1 does not notice its full disk"
    status_shows 'any(.coordinators[]; .disk.runway_s == 0)' || give_up "status hides the full disk"
}
repair_full_disk() { rm "$1/ballast"; }

empty_account() {
    touch empty
    node_url[$1]=http://127.0.0.1:${port[account]}
    stop "$1"
    restart "$1"
    await reports "$1" POSTING || give_up "$1 does not notice its empty account"
    await status_shows 'any(.coordinators[].can; .post == false and .sign_batches)' || give_up "status hides the empty account"
}
repair_empty_account() {
    rm -f empty
    node_url=()
}

add_successor() { # LOST: sets $successor
    local at
    successor=v$((++newest))
    add_disk $successor
    add_machine $successor
    for at in "${!hosts[@]}"; do [ "${hosts[at]}" != "$1" ] || hosts[at]=$successor; done
}

start_replacement() { # LOST
    add_successor "$1"
    spawn wallet dsdn-host replace "$(address_of "$1")" "$(address_of $successor)"
    await has_invited $successor
    start_host $successor join "$(sed -n "s/^$(address_of $successor) //p" wallet.line)"
    await exceeds $successor log_next 0 || give_up "$successor does not start"
}

interrupted_command() {
    erase "$1"
    start_replacement "$1"
    sleep $((RANDOM % 40))
    stop wallet KILL 2>/dev/null
}
repair_interrupted_command() {
    must dsdn-host replace "$(address_of "$1")" "$(address_of "$successor")"
    ticket=$(sed -n 's/^ticket //p' out)
}

# The spare may have taken the seat by then, or not yet.
loss() {
    add_successor "$1"
    invite "$successor" add --spare
    await status_shows '.margins | [.ordering, .roots, .fallback, .history | .can_lose] == [1, 1, 1, 4]' ||
        give_up "the spare is miscounted: $(jq -c .margins status.json)"
    erase "$1"
    status_shows 'any(.validators[]; .jail_in_s > 0)' || fail "status does not warn of jail"
    sleep $((RANDOM % 80))
}
repair_loss() {
    local advice
    await status_shows '.advice[0].command // "" | test("^dsdn-host replace [^ -]+ [^ ]+$")' || give_up "status does not name the promotion"
    read -ra advice < <(jq -r '.advice[0].command' status.json)
    must "${advice[@]}"
    ticket=$(sed -n 's/^ticket //p' out)
}

# ---- what must go on; each gets the surviving hosts ----

margin() { jq ".margins.$1 | if .works then .can_lose else -1 end" status.json; }

check_ordering() { must dsdn pay "${key[alice]}" 1 --yes; }

reads_by_proofs() {
    rm -rf alice/follow
    must dsdn balance --home alice
    [ ! -e alice/follow ]
}

# A client that has missed a replacement may have to learn the new validators from the log, but only once.
check_roots() {
    reads_by_proofs || { ((newest > 4)) && file_has "known validators have signed" err && reads_by_proofs; } ||
        fail "a light client had to read the log: $(<err)"
}

has_backlog() { sleep 0.5 && (($(metric "$1" log_next) >= $(metric "$1" log_included) + 2)); }
switch_fallback() { DSDN_COORDINATOR_URL=$(http_of "$1") dsdn-coordinator fallback "$2" >>fallback.log 2>&1; }
enters_fallback() { switch_fallback "$1" enter || tail -n 1 fallback.log | grep -q 'is neither'; } # only members can

# Without ordering there is no batch to certify, but a host enters fallback only if a quorum responds.
check_fallback() {
    local name
    for name; do ! runs "$name" || await enters_fallback "$name" || give_up "$name cannot enter fallback"; done
    if (($(margin ordering) >= ${#killed[@]})); then
        kill -STOP "${pid[devnet]}"
        await has_backlog "$1" || fail "the log stops with Celestia"
        kill -CONT "${pid[devnet]}"
    fi
    for name; do ! runs "$name" || switch_fallback "$name" leave || give_up "$name cannot leave fallback"; done
}

check_history() {
    must dsdn peers invite --data "$1"
    HOME=$(mktemp -d -p "$work") must dsdn-replay --verify "$(grep -om1 'dsdn[a-z0-9]\{40,\}' out)" --json --require canonical --genesis "$genesis" \
        --to "seq:$(($(metric "$1" log_settled) - 1))"
    says '"first_seq":0,'
}

take_at_its_word() {
    local survivors function can_lose
    status_shows .margins || give_up "status has no margins"
    shuffle "${hosts[@]}"
    mapfile -t survivors < <(fittest "${shuffled[@]}")
    for can_lose in 0 1 2 3 4; do
        for function in ordering roots fallback history; do
            (($(margin $function) == can_lose)) || continue
            while ((${#killed[@]} < can_lose)); do
                stop "${survivors[0]}" KILL
                killed+=("${survivors[0]}")
                survivors=("${survivors[@]:1}")
            done
            echo "$SECONDS s:   $function can lose $can_lose, which leaves ${survivors[*]}"
            "check_$function" "${survivors[@]}"
        done
    done
    (($(margin history) > 0)) || fail "one mishap has taken the whole margin of the history"
}

# ---- the rounds ----

for name in "${hosts[@]}"; do add_disk "$name"; done
open_network
port[account]=$(free_port)
launch account python3 "$tests_folder/e2e/empty_account.py" "${port[account]}" "${port[devnet]}"
add_user alice 1
await_health

shuffle restore full_disk empty_account interrupted_command loss
for mishap in ${DSDN_MISHAPS:-${shuffled[*]}}; do
    shuffle "${hosts[@]}"
    victim=${shuffled[0]} other=${shuffled[1]}
    echo "$SECONDS s: $mishap of $victim"
    "$mishap" "$victim"
    ((RANDOM % 3)) || { echo "$SECONDS s: and empty_account of $other" && empty_account "$other"; }
    take_at_its_word

    repair_empty_account
    for name in "${killed[@]}"; do restart "$name"; done
    killed=()
    [ "$mishap" = full_disk ] || await_ready "${hosts[@]}"
    "repair_$mishap" "$victim"
    for name in "${hosts[@]}"; do runs "$name" || restart "$name"; done
    await_health
done
echo "$SECONDS s: repaired"
take_at_its_word
exit $failed
