#!/bin/bash
# A network goes from protocol 2.0.0 to the newest, from Bootstrap to Full mode, and by vote to the next minor version.
#
# That version is not real, and votes need 4.0.0.  So the founders decide the first upgrade, and the second uses the programs in next/,
# which are the same except that they know it (tests/tools/next_release.c).  The programs of this release play the old ones.
# It also runs the commands of "Activate a protocol version" in docs/guide/upgrade.md.
# usage: test_governance.sh DIRECTORY with the programs
set -u
bin=$(realpath "$1")
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
# shellcheck source=tests/e2e/manual.sh
. "$tests_folder/e2e/manual.sh"

major=$(newest_major)
newest=$major.0.0 next=$major.1.0 NEWEST=$((major << 32)) NEXT=$((major << 32 | 1 << 16)) TOKEN=100000000
profile="" block_ms=250 stakes=(500000 50000 50000 50000 50000)
validator_options=(--audit file --poll 250)
add_account ann 10
add_account ben 10
add_account owner 100000
add_key grantee cat
start_devnet
write_genesis 5 --founder "${key[ann]}" --founder "${key[ben]}" --founder "${key[cat]}" \
    --parameter unbonding_ms=2000 --parameter validator_epoch_ms=2000 --parameter attest_every=5 --parameter "$no_missed_challenges"
succeeds old_genesis 2 genesis.json
start_coordinator
for name in "${validators[@]}"; do start_validator "$name"; done

gov() { # NAME COMMAND ARGUMENT...
    local signs=(--yes)
    [ "$2" != proposals ] && [ -z "${unconfirmed:-}" ] || signs=()
    dsdn-validator "${@:2}" "${signs[@]}" --genesis genesis.json --da "$url" --token-file token.read --coordinator "$http" --data "$1" --key "$1.key"
}
gov_refuses() { # CODE NAME COMMAND ARGUMENT...
    ! gov "${@:2}" >out 2>err </dev/null || fail "accepted: ${*:2}"
    says "$1" err
}
log_rejects() { # CODE NUMBER: a user submits the event of this proposal, without any check
    ! send owner "$(gov v1 proposals "$2" --json | jq -c .action)" >out 2>err || fail "the log accepts the event of proposal $2"
    says "$1" err
}
status_is() { # NUMBER PATTERN
    gov v1 proposals "$1" --json >proposal 2>err && [[ $(text status proposal) =~ ^($2)$ ]] || { nap 0.7 && false; }
}
reaches() { # NUMBER PATTERN
    await status_is "$1" "$2" || { fail "proposal $1 does not become $2: $(cat proposal err)" && exit 1; }
}
parameter_is() { row_is parameter ".key == \"$1\" and .value == \"$2\""; }

# Runs a command of the chapter on a machine that has joined the network.  VERSION is $next, and v5 proposes.
reader() { # COMMAND
    local command=${1/ VERSION/ $next}
    [[ $command != *" decide "* && $command != *" propose "* ]] || command+=" --yes"
    DSDN_HOME=home DSDN_VALIDATOR_KEY=v5.key ends 0 typed "unset DSDN_UNSAFE; ${command:-false}"
}
overview() { reader "$(block guide/upgrade "Activate a protocol version" bash)"; }

# The founders name a height in advance, which a slow machine can miss.
decide() { # KIND ARGUMENT...
    local delay
    for delay in 2 4 8 16 32 64; do gov ann decide "$@" --with ben.key --delay "${delay}s" >out 2>err && return; done
    fail "decide $*: $(cat err)"
    exit 1
}

# Proposes, has the voters vote yes, and sets $number.  It starts again if a slow machine misses the end of the vote.
carry() { # PROPOSER 'VOTER...' KIND ARGUMENT...
    local voter voting missed
    for _ in 1 2 3 4; do
        gov "$1" propose "${@:3}" --json >proposal 2>plan || { fail "propose ${*:3}: $(cat plan)" && exit 1; }
        number=$(number number proposal) voting=() missed=""
        for voter in $2; do
            gov "$voter" vote "$number" yes >"$voter.vote" 2>&1 &
            voting+=($!)
        done
        for voter in "${voting[@]}"; do wait "$voter" || missed=yes; done
        [ -n "$missed" ] || return 0
        reaches "$number" 'locked|passed|rejected|no_quorum'
        status_is "$number" 'rejected|no_quorum' || return 0
    done
    fail "no vote on ${*:3} succeeds: $(cat ./*.vote)"
    exit 1
}

# Prints the first batch of a log with this protocol version.
first_batch_of() { # VERSION LOG
    local low=0 high middle
    high=$(dsdn-replay query "$2" --require authorised --table head --format ndjson --quiet | jq -r '.sequence | tonumber - 1')
    while ((low < high)); do
        middle=$(((low + high) / 2))
        if dsdn-replay query "$2" --require authorised --at "seq:$middle" --table head --format ndjson --quiet | grep -q "\"version\":\"$1\""; then
            high=$middle
        else
            low=$((middle + 1))
        fi
    done
    echo "$low"
}

# ---- 2.0.0: a lease ----
succeeds as owner rent pay 5

# ---- the founders activate the newest version, which moves no tokens ----
gov_refuses "need protocol 4.0.0" v1 propose text --title "too early"
gov_refuses "2 founders must agree" ann decide upgrade "$newest" --delay 1h
gov_refuses NOT_AUTHORISED v1 decide upgrade "$newest" --delay 1h
unconfirmed=1 gov_refuses "Add --yes to sign" ann decide upgrade "$newest" --delay 1h --with ben.key
gov_refuses "named twice" ann decide upgrade "$newest" --delay 1h --with ben.key --approver "${key[ben]}" -o draft.json
gov_refuses "needs -o FILE" ann decide upgrade "$newest" --delay 1h --approver "${key[ben]}"
gov_refuses "is not a founder's" ann decide upgrade "$newest" --delay 1h --approver "${key[owner]}" -o draft.json
succeeds gov ann decide upgrade "$newest" --delay 1h --approver "${key[ben]}" -o draft.json
says "${key[ben]}" draft.json
mkdir founders && cp ann.key founders/1.key && cp ben.key founders/2.key && cp cat.key founders/3.key
schedule=$(block guide/upgrade "Upgrade as the founders" bash)
reader "$schedule"
overview
says 2.0.0 <(head -n 1 out)
says "protocol becomes $newest"
reader "$(quoted guide/upgrade "Upgrade as the founders" ' decide ') --key ${schedule#* --key }"
overview
! grep "protocol becomes" out || fail "the upgrade is not withdrawn"
decide upgrade "$newest"
await row_is head ".version == \"$NEWEST\"" || fail "$newest is not activated"
reader "$(quoted guide/upgrade "Upgrade as the founders" '^dsdn-validator [a-z]+$')"
names_newest() { [[ $(head -n 1 out) = *"$newest"* ]] || { overview && false; }; }
await names_newest || fail "the first line does not name $newest: $(cat out)"
batch=$(first_batch_of $NEWEST coordinator/log)
for at in $((batch - 1)) "$batch"; do
    for table in account stake supply; do dsdn-replay query coordinator/log --require authorised --at "seq:$at" --table $table --format ndjson --quiet; done >"money.$at"
done
says '"held":' "money.$batch"
diff "money.$((batch - 1))" "money.$batch" || fail "the upgrade moved tokens"

# ---- Bootstrap mode: votes are advice ----
began=$SECONDS
decide parameter lock_ms 1s
vote_ms=$((8000 + 3000 * (SECONDS - began))) # long enough for this machine, even if its load rises
decide parameter vote_ms $vote_ms
decide parameter duty_ms 3s
await parameter_is vote_ms $vote_ms && await parameter_is duty_ms 3000 || fail "the founders' changes do not take effect"

succeeds gov ann decide upgrade "$next" --delay 7d --with ben.key
reader "$(quoted guide/upgrade "Upgrade by vote" ' propose ')"
says "Action     cancel the upgrade to protocol $next"
succeeds gov ann decide cancel-upgrade "$next" --with ben.key

carry v1 v1 parameter batch_gas 50000000
advice=$number
says "advice to the founders" plan
says "deposit       1000 NUSA" plan
printf 'first line\r\n\033[2Jsecond line\n' >description
succeeds gov v2 propose text --title $'a \033]0;title\a' --description-file description
unwanted=$((advice + 1))
gov v2 proposals $unwanted >out
says "  | ?[2Jsecond line"
gov v2 proposals >>out
! grep -q $'\033' out || fail "a user's text reaches the terminal"
# The founders sign one by one.  On a slow machine the vote may end first, which forfeits the deposit too.
if gov ann veto $unwanted spam --approver "${key[ben]}" -o draft.json 2>err; then
    succeeds dsdn approve --yes draft.json --key ben.key -o draft.json
    succeeds dsdn sign draft.json --key ann.key -o bundle
    succeeds curl -sf --data-binary @bundle "$http/bundles"
fi
reaches $unwanted 'vetoed|no_quorum'
reaches "$advice" passed
log_rejects NOT_AUTHORISED "$advice"
succeeds gov ann execute "$advice" --with ben.key
await parameter_is batch_gas 50000000 || fail "batch_gas does not change"

# ---- Transition mode, and by vote Full mode ----
succeeds gov ann decide mode transition --with ben.key
gov_refuses PROPOSAL_NEEDED ann decide mode full --with ben.key
carry v1 v1 mode full
reaches "$number" passed
log_rejects NOT_AUTHORISED "$number"
succeeds gov ann execute "$number" --with ben.key
gov v1 proposals >out
says "Governance is in full mode"

# ---- Full mode: the running validators execute what has passed ----
gov_refuses "checksum" v2 propose treasury dsdn1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq 50 --title grant
gov_refuses "is a secret key" v2 propose treasury "$(cat v1.key)" 50 --title grant
gov_refuses "not a public key" v2 propose treasury "02$(printf '%062d' 0)" 50 --title grant
carry v2 v1 treasury "${key[grantee]}" 50 --title "a grant" --vest 4s --cliff 1s
grant=$number
carry v3 v1 parameter unbonding_ms 1h
reaches "$number" executed
log_rejects PROPOSAL_NEEDED "$number"
reaches "$grant" executed
row_is account ".account == \"${key[grantee]}\" and .vest_total == \"$((50 * TOKEN))\" and .vest_len_s == \"4\"" || fail "the grant: $(rows account)"
await as grantee pay --yes "${key[owner]}" 49 >out 2>err || fail "the grant does not vest: $(cat err)"

await parameter_is unbonding_ms 3600000 || fail "unbonding_ms does not change"
carry v4 v1 parameter slash_first_bps 600
slash=$number
says "time lock of 60 minutes" plan
epoch=$(gov v1 proposals --json | jq -r '.epoch | tonumber + 1800')
ends 0 gov v1 propose upgrade "$next" --epoch "$epoch" --dry-run
says "expected at $(date -ud "@$((2 * epoch))" '+%F %T')" err
reader "$(block guide/upgrade "Upgrade by vote" bash)" # nobody votes on it
says "Action     upgrade to protocol $next"
carry v1 "v1 v2 v3 v4 v5" upgrade "$next" --delay "$((vote_ms + 5000))ms"
upgrade=$number
reaches "$slash" locked
gov_refuses PROPOSAL_LOCKED v4 execute "$slash"
log_rejects PROPOSAL_LOCKED "$slash"
succeeds gov v1 vote "$slash" veto
reaches "$slash" vetoed
log_rejects PROPOSAL_NEEDED "$slash"

# ---- the upgrade waits until two thirds of the power know it; v5 misses it ----
reaches "$upgrade" passed
gov_refuses UPGRADE_NOT_KNOWN v1 execute "$upgrade"
old_path=$PATH
PATH=$bin/next:$PATH
for name in v4 v3 v2; do stop $name && start_validator $name; done
stop coordinator && start_coordinator
stop v1 && start_validator v1
reaches "$upgrade" executed
await row_is head ".version == \"$NEXT\"" || fail "$next is not activated"
until_says UPGRADE_REQUIRED v5.log
PATH=$old_path refuses 6 UPGRADE_REQUIRED dsdn-replay --verify coordinator/log

# The runbook: install the new release, and start it on the same data.  `finish` checks the roots that the validators report.
stop v5 2>/dev/null
start_validator v5
batch=$(first_batch_of $NEXT coordinator/log)
for name in "${validators[@]}"; do
    await row_is standing ".validator == \"${key[$name]}\" and (.sequence | tonumber) > $batch" || fail "$name reports no root of $next"
    stop "$name"
    dsdn-replay query "$name/log" --require authorised --at "seq:$batch" --table head --format ndjson --quiet >"head.$name"
    says "\"version\":\"$NEXT\"" "head.$name"
    cmp head.v1 "head.$name" || fail "$name has another batch $batch"
done

# ---- each step has one audit record ----
steps() { jq -r "select(.type == \"governance\" and .subject == \"$1\" and .action != \"voted\" and .action != \"refused\") | .action" v5/audit.jsonl | xargs; }
[ "$(steps "$grant")" = "submitted passed unlocked executed" ] || fail "audit records of the grant: $(steps "$grant")"
[ "$(steps "$slash")" = "submitted passed vetoed" ] || fail "audit records of the vetoed proposal: $(steps "$slash")"
ends 0 dsdn-replay audit v5/audit.jsonl v5/log --require authorised
head -n -3 v5/audit.jsonl >cut.jsonl
ends 3 dsdn-replay audit cut.jsonl v5/log --require authorised --json
says '"finding":"cut_off"'

# ---- the same log with a higher deposit ----
ends 0 dsdn-replay whatif v5/log --require authorised --set proposal_deposit=$((20000 * TOKEN))
says "ProposalSubmitted: PRECONDITION:BALANCE_TOO_LOW, not OK"
finish
