#!/bin/bash
# Back ends in JavaScript, Python and Bash pay while they and the hosts are killed, lose power, pause or are partitioned, the standby takes
# over, the rules are upgraded, transactions are forced, and Celestia fails.  Every stored transaction gets one answer, every
# preconfirmation is kept, and the final audit agrees with each and accuses nobody.
# Usage: test_ledger_exactly_once.sh BIN; DSDN_SEED=n chooses another order of the faults
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc jq python3 node
payers=$(realpath "$(dirname "$0")/payers")
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
echo "seed ${DSDN_SEED:=1}"

module 1
module 2
catalogue=v1.so
start_devnet --blocks every=150 --first-blocks 3
found_ledger
common=(--delay 100 --poll 50 --idle 500)
for name in javascript python shared; do common+=(--priority-key "$(new_key $name)"); done

# ---- the hosts.  Each new standby has a new key, and the addresses of the host that was lost.  Links go through proxies.
sequencer=a standby=h1 epoch=0
declare -A options=([a]="--standby $(new_key h1)" [h1]='') links
for name in a h1; do
    links[$name]=127.0.0.1:$(free_port)
    python3 "$root/tests/support/tcp_proxy.py" "tcp://${links[$name]}" 0 >"$name.proxy" 2>>proxy.log &
    pid[proxy-$name]=$!
    await test -s "$name.proxy" || fail "no proxy"
done
links=([a]="--standby-listen ${links[a]} --standby-address 127.0.0.1:$(<h1.proxy)"
    [h1]="--standby-listen ${links[h1]} --standby-address 127.0.0.1:$(<a.proxy)")
cut_link() { kill -STOP "${pid[proxy-a]}" "${pid[proxy-h1]}"; }
mend_link() { kill -CONT "${pid[proxy-a]}" "${pid[proxy-h1]}"; }

mkdir synced
eval "plain_$(declare -f coordinate)"
coordinate() { SYNCED=$work/synced LD_PRELOAD=$bin/note_syncs.so plain_coordinate "$@"; }
cut_power() { # HOST...
    local name journal
    for name; do kill -STOP "${pid[$name]}"; done
    for name; do
        stop "$name" -KILL
        for journal in "$name"/*.journal; do truncate -s $(($(<"synced/$(stat -c %i "$journal")"))) "$journal" || fail "$journal was never synced"; done
    done
}

# shellcheck disable=SC2086
run_host() { start "$1" "${common[@]}" ${links[$1]} ${options[$1]} "${@:2}"; }
await_standby() { until_answers $standby ledger "\"standby\":\"$(dsdn key $standby.key)\""; }
restart_standby() { # OPTION...: it names the next standby as soon as it signs
    options[$standby]="--standby $(new_key h$((epoch + 2)))"
    ! is_ours "${pid[$standby]}" || stop $standby
    run_host $standby "$@"
}
replace_sequencer() { # which has ended
    local next=h$((++epoch + 1))
    until_answers $standby ledger "\"epoch\":$epoch,"
    address[$next]=${address[$sequencer]} links[$next]=${links[$sequencer]} options[$next]=''
    sequencer=$standby standby=$next
    run_host $standby
    await_standby
}
take_over() { # from a sequencer that is down
    restart_standby --take-over $((epoch + 1))
    replace_sequencer
}
run_host a
run_host h1
await_standby
urls=("${address[a]}" "${address[h1]}")

run_payer() { # LANGUAGE PART
    local program=(python3 "$payers/payer.py")
    [ "$1" = python ] || program=(node "$payers/payer.mjs")
    "${program[@]}" "$2" "${urls[@]}" >>"$1.log" 2>&1 &
    pid[$1]=$!
}

# ---- a takeover keeps the order of the calls, although more than a window of nonces is in flight, and the standby has none of them
cut_link
call devnet.Fault '[{"kind":"status","method":"blob.Submit","value":503}]' >/dev/null
for name in javascript python; do run_payer $name in-order; done
until_answers a metrics 'dsdn_bundles_total{answer="ACCEPTED"} 300'
stop a -KILL
touch lost
call devnet.Clear '[0]' >/dev/null
take_over
mend_link
for name in javascript python; do wait "${pid[$name]}" || fail "$name, in order"; done

# ---- the faults
shell_payments=0
run_shell() {
    echo "{\"type\": \"Written\", \"payload\": {\"topic\": \"shell\", \"number\": $shell_payments, \"add\": 1}}" >payment.json
    dsdn send payment.json --catalogue v1.so --key shared.key --coordinator "${urls[0]},${urls[1]}" --timeout "$patience" \
        --reference "payment $shell_payments" >>shell.log 2>&1 &
    pid[shell]=$!
}
outage() { # FAULT
    call devnet.Fault "[$1]" >/dev/null
    nap 1
    call devnet.Clear '[0]' >/dev/null
}
preconfirmations() { wc -l <preconfirmations.ndjson; }
has_preconfirmed() { is_ours "${pid[promised]}" || fail "promised.py has ended"; (($(preconfirmations) > $1)); }
await_preconfirmations() { await has_preconfirmed $(($(preconfirmations) + 10)) || fail "no more preconfirmations"; }
hold_back_batches() { # until the next Clear, so that there are promises in closed batches too
    await_preconfirmations
    call devnet.Fault '[{"kind":"status","method":"blob.Submit","value":503}]' >/dev/null
    nap 0.4
}
let_batches_pass() { call devnet.Clear '[0]' >/dev/null; }
pause() { kill -STOP "${pid[$1]}" && nap 1.2 && kill -CONT "${pid[$1]}"; }
has_ended() { ! is_ours "${pid[$1]}" || file_has '(zombie)' "/proc/${pid[$1]}/status"; }
await_replaced() {
    await has_ended $sequencer && file_has "this key was replaced" $sequencer.log || fail "the old sequencer does not end as replaced"
    wait "${pid[$sequencer]}"
}
forced=0
force() {
    echo "[{\"type\": \"Erased\", \"payload\": {\"topic\": \"contested\", \"number\": 0}},
           {\"type\": \"Written\", \"payload\": {\"topic\": \"forced\", \"number\": $((forced++)), \"add\": 1}}]" >forced.json
    new_key forced >/dev/null
    dsdn send forced.json --catalogue "$catalogue" --key forced.key --coordinator "${urls[0]},${urls[1]}" --direct --da "$url" \
        --token-file token.write --timeout "$patience" >>forced.log 2>&1
}

cause() { # FAULT
    case $1 in
    payers) for name in javascript python; do stop $name -KILL; run_payer $name stored; done ;;
    sequencer) hold_back_batches; cut_power $sequencer; let_batches_pass; run_host $sequencer ;;
    standby) cut_power $standby; run_host $standby ;;
    takeover) cut_link; nap 0.3; stop $sequencer -KILL; take_over; mend_link ;;
    everything)
        hold_back_batches
        cut_power $sequencer $standby
        for name in javascript python; do stop $name -KILL; done
        let_batches_pass
        take_over
        for name in javascript python; do run_payer $name stored; done
        ;;
    pauses) pause $sequencer; pause $standby ;;
    partition) cut_link; nap 1.2; mend_link ;;
    rivals) # both hosts sign, and neither hears the other
        cut_link
        restart_standby --take-over $((epoch + 1))
        mend_link
        await_replaced
        replace_sequencer
        ;;
    frozen) # the sequencer wakes up when the standby has taken over by itself
        restart_standby --take-over-after 2
        hold_back_batches
        kill -STOP "${pid[$sequencer]}"
        let_batches_pass
        until_says "taking over as" $standby.log
        kill -CONT "${pid[$sequencer]}"
        await_replaced
        replace_sequencer
        ;;
    upgrade)
        approve v2.so "${address[$sequencer]}"
        catalogue=v2.so
        restart_standby
        await_preconfirmations
        cut_power $sequencer
        run_host $sequencer --upgrade
        until_answers $standby schema Visited
        ;;
    forced) for _ in 1 2 3; do force; done ;;
    refusals) outage '{"kind":"status","value":503}' ;;
    broken-submissions) outage '{"kind":"drop","method":"blob.Submit"}' ;;
    esac
}
applied() { grep -c '"applied"' "$1.journal"; }
has_applied() { is_ours "${pid[$1]}" || fail "$1 has ended"; (($(applied "$1") > $2)); }

touch {javascript,python}.journal preconfirmations.ndjson
for name in javascript python; do run_payer $name stored; done
python3 "$payers/promised.py" stream "${urls[@]}" 2>promised.log &
pid[promised]=$!
faults=$(python3 -c 'import random, sys
random.seed(sys.argv[1])
for fault in random.sample(sys.argv[2:], len(sys.argv) - 2): print(fault, random.randrange(300) / 1000, sep=":")' "$DSDN_SEED" \
    payers payers sequencer sequencer standby takeover everything pauses partition rivals frozen upgrade forced refusals broken-submissions)
for fault in $faults; do
    echo "$fault"
    run_shell
    nap "${fault#*:}"
    ! is_ours "${pid[shell]}" || stop shell -KILL
    run_shell
    cause "${fault%:*}"
    wait "${pid[shell]}" || { run_shell; wait "${pid[shell]}"; } || fail "dsdn send" # it gives up early if no server answers at its start
    shell_payments=$((shell_payments + 1))
    for name in javascript python; do await has_applied $name "$(applied $name)" || fail "$name pays no more"; done
    await_preconfirmations
done
touch enough
for name in javascript python promised; do wait "${pid[$name]}" || fail "$name"; done
until_answers $sequencer "transaction/$(jq -rs 'max_by(.sequence).transaction' preconfirmations.ndjson)" '"state":"final"'

# ---- the audit
until_answers $sequencer metrics 'ability="serve_history"} 1'
echo "$(preconfirmations) preconfirmations"
acknowledge dsdn-replay --verify "${address[$sequencer]}" --genesis genesis.json --catalogue v2.so
ends 0 dsdn-replay --verify "${address[$sequencer]}" --genesis genesis.json --catalogue v2.so --require canonical --preconfirmation preconfirmations.ndjson --allow-rejected --rules rules.txt
ends 0 dsdn-replay inspect "$da" --genesis genesis.json --token-file token.read --catalogue v2.so --format ndjson
mv out audit.ndjson
timeout $((3 * patience)) python3 "$payers/judge.py" "$shell_payments" "$forced" "${address[$sequencer]}" "${address[$standby]}" || fail "the audit disagrees"
exit $failed
