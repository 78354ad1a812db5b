#!/bin/bash
# Back ends in JavaScript, Python and Bash pay while they, the sequencer and the standby are killed, the standby takes over, and Celestia
# fails.  Every stored transaction gets an answer, and the final audit agrees with each.
# Usage: test_ledger_exactly_once.sh BIN; DSDN_SEED=n chooses another order of the faults
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc python3 node
payers=$(realpath "$(dirname "$0")/payers")
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
echo "seed ${DSDN_SEED:=1}"

module 1
catalogue=v1.so
start_devnet --blocks every=150 --first-blocks 3
found_ledger
common=(--delay 100 --poll 50 --idle 500)
for name in javascript python shared; do common+=(--priority-key "$(new_key $name)"); done

# ---- the hosts.  Each new standby has a new key, and the address of the host that was lost.
sequencer=a standby=h1 epoch=0
declare -A options=([a]="--standby $(new_key h1)" [h1]='')
# shellcheck disable=SC2086
run_host() { start "$1" "${common[@]}" ${options[$1]}; }
await_standby() { until_answers $standby ledger "\"standby\":\"$(dsdn key $standby.key)\""; }
take_over() { # from a sequencer that is down
    local next=h$((++epoch + 1))
    address[$next]=${address[$sequencer]} options[$next]='' options[$standby]="--take-over $epoch --standby $(new_key $next)"
    sequencer=$standby standby=$next
    stop $sequencer
    run_host $sequencer
    run_host $standby
    await_standby
}
run_host a
run_host h1
await_standby
urls=("${address[a]}" "${address[h1]}")

run_payer() { # LANGUAGE PART
    local program=(python3 "$payers/payer.py")
    [ "$1" = python ] || program=(node --experimental-global-webcrypto "$payers/payer.mjs") # Node 18 needs the option
    "${program[@]}" "$2" "${urls[@]}" >>"$1.log" 2>&1 &
    pid[$1]=$!
}

# ---- a takeover keeps the order of the calls, although more than a window of nonces is in flight
call devnet.Fault '[{"kind":"status","method":"blob.Submit","value":503}]' >/dev/null
for name in javascript python; do run_payer $name in-order; done
until_answers a metrics 'dsdn_bundles_total{answer="ACCEPTED"} 300'
stop a -KILL
touch lost
call devnet.Clear '[0]' >/dev/null
take_over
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
cause() { # FAULT
    case $1 in
    payers) for name in javascript python; do stop $name -KILL; run_payer $name stored; done ;;
    sequencer) stop $sequencer -KILL; run_host $sequencer ;;
    standby) stop $standby -KILL; run_host $standby ;;
    takeover) stop $sequencer -KILL; take_over ;;
    everything) for name in javascript python $sequencer; do stop $name -KILL; done; take_over; run_payer javascript stored; run_payer python stored ;;
    refusals) outage '{"kind":"status","value":503}' ;;
    broken-submissions) outage '{"kind":"drop","method":"blob.Submit"}' ;;
    esac
}
applied() { grep -c '"applied"' "$1.journal"; }
has_applied() { is_ours "${pid[$1]}" || fail "$1 has ended"; (($(applied "$1") > $2)); }

touch {javascript,python}.journal
for name in javascript python; do run_payer $name stored; done
faults=$(python3 -c 'import random, sys
random.seed(sys.argv[1])
for fault in random.sample(sys.argv[2:], len(sys.argv) - 2): print(fault, random.randrange(300) / 1000, sep=":")' "$DSDN_SEED" \
    payers payers sequencer sequencer standby takeover takeover everything refusals broken-submissions)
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
done
touch enough
for name in javascript python; do wait "${pid[$name]}" || fail "$name"; done

# ---- the audit
until_answers $sequencer metrics 'ability="serve_history"} 1'
ends 0 dsdn-replay --verify "${address[$sequencer]}" --catalogue v1.so --require canonical
ends 0 dsdn-replay inspect "$da" --genesis genesis.json --token-file token.read --catalogue v1.so --format ndjson
mv out audit.ndjson
timeout $((3 * patience)) python3 "$payers/judge.py" "$shell_payments" "${address[$sequencer]}" "${address[$standby]}" || fail "the audit disagrees"
exit $failed
