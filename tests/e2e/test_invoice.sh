#!/bin/bash
# A customer's buckets and runs, as its owner, an accountant, an auditor, the forecast and the pilot's report see them.
# usage: test_invoice.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
root=$(realpath "$(dirname "$0")/../..")
run=$root/scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=150 DSDN_PORTS=$port_range DSDN_BIN=$bin DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
export PATH=$bin:$root/scripts:$PATH
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
after_failure() { exit 1; }

holds() { jq -e "$1" "${2:-out}" >/dev/null || fail "not $1: $(head -c 3000 "${2:-out}")"; }
invoice() { # FILE OPTION...
    ends 0 dsdn invoice --json "${@:2}"
    jq .details out >"$1"
    holds '.until_ms == .end_ms' "$1"
}
public='del(.final, .parts[].label, .parts[].buckets[].name)'
agree() { diff <(jq -S "$public" "$1") <(jq -S "$public" "$2") || fail "$1 and $2 differ"; }
next_second() { nap 1 && date -u +%FT%TZ; }

DSDN_NODE_COMPUTE=1 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts storage_price=66666666" "$run" start >/dev/null || exit 1
owner=$(dsdn address)
accountant=(--owner "$owner" --home dev/operator)
mkdir album notes
head -c 3M /dev/urandom >album/film
echo remember >notes/note
wat2wasm -o nothing.wasm - <<<'(module (memory (export "memory") 1) (func (export "_start")))'

# ---- buckets, a run at the tariff and one in a slot ----
succeeds dsdn sync album dsdn://album
succeeds dsdn sync notes dsdn://notes
succeeds dsdn run --public nothing.wasm
succeeds dsdn market offer 1 --price 0.5 --key dev/node-1/key --yes
ends 0 dsdn market order 1 --hours 1 --price 0.5 --yes --json
succeeds dsdn run --public nothing.wasm --contract "$(jq -r '.details.list[0].id' out)"
end=$(next_second)
period=(--from 2020-01-01 --to "$end")
invoice own "${period[@]}"
holds '[.parts[].label] | sort == ["space 0", "workloads"]' own
holds '.parts[] | select(.label == "space 0") | .buckets | (map(.name) | sort == ["album", "notes"]) and
    (max_by(.amount | tonumber) | .name == "album" and .encrypted_bytes > 3000000 and .unit == "GiB-month" and .unit_price == "66666666")' own
holds 'all(.other_lines[]; .kind != "payment") and all(.parts[] | select(.label == "workloads").other_lines[]; .kind != "joined")' own
holds '(.runs | map(.results) == [1, 1]) and .runs[1].slot == .slots[0].slot and .slots[0].unit == "slot-hour"' own
holds 'all(., .parts[]; (.lines + .other_lines | map(.balance_change | tonumber) | add) ==
    (.balances | (.closing.balance | tonumber) - (.opening.balance | tonumber)))' own

# ---- every reader gets the same ----
invoice accountant "${period[@]}" "${accountant[@]}"
agree own accountant
! grep -E 'album|notes|space 0' accountant || fail "the accountant sees private names"
last=$(date -u -d "$end -1 second" +%FT%T.999Z)
audited() { dsdn-replay invoice dev/coordinator --require authorised --from 2020-01-01 --to "$last" --json >all 2>err; }
await audited || fail "dsdn-replay has no invoice: $(<err)"
jq --arg key "$(dsdn keys)" 'select(.owner == $key)' all >auditor
public="$public | del(.address)" agree own auditor
refuses 1 "--account" dsdn-replay invoice dev/coordinator --require authorised --account "$owner,nobody"
ends 0 dsdn invoice "${period[@]}" --csv
grep -q '^[^,]*,part_storage,.*,GiB-month,0.66666666,[0-9a-f]\{32\},album,' out || fail "no row for the bucket: $(<out)"
ends 0 dsdn invoice --from 2020-01-01 --to 2999-01-01 --csv
grep -q '^[^,]*,closing,.*,not final,' out || fail "an open period has no mark: $(grep closing out)"
ends 0 dsdn invoice 2020-01 --csv
! grep "not final" out || fail "a closed period has the mark"
refuses 2 "give all 64 digits" dsdn why "$(jq -r '.runs[1].run[:16]' own)" --home dev/operator

# ---- the forecast and the pilot's report ----
forecast_agrees() {
    [ "$(dsdn rent --json 2>err | jq .details.funds.rent_per_month)" = "$(dsdn invoice --json "${accountant[@]}" 2>err | jq .details.grand_balances.rent_per_month)" ]
}
await forecast_agrees || fail "the forecast is not the invoice's: $(dsdn rent)"
for pilots in "" "--pilot=us=$(dsdn keys)" "--pilot=us=$owner"; do
    ends 6 pilot-report.py dev/coordinator --require authorised $pilots --json
    holds '[.users[]] | length == 1 and (.[0] | .workloads == 2 and .encrypted_bytes > 3000000 and .stored_bytes == .encrypted_bytes)'
done
refuses 2 "${owner}q: " pilot-report.py dev/coordinator --pilot "us=${owner}q"
refuses 2 "occurs twice" pilot-report.py dev/coordinator --pilot "us=$owner" --pilot "them=$(dsdn keys)"

# ---- a space that no longer renews ----
succeeds dsdn rent auto off
period=(--from "$end" --to "$(next_second)")
invoice next "${period[@]}"
space=$(sed -n 's/.*covers space 0 only while.*--with //p' err)
[ -n "$space" ] || fail "the owner is not warned: $(<err)"
holds ".grand_balances.opening == $(jq -c .grand_balances.closing own) and any(.parts[].other_lines[]; .kind == \"left\")" next
invoice accountant "${period[@]}" "${accountant[@]}"
agree next accountant
invoice whole "${period[@]}" --with "$space"
holds '.parts[] | select(.label == "space 0") | .balances.closing.bytes > 9000000' whole
! grep "only while" err || fail "it warns although the space is named"
exit $failed
