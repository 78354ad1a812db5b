#!/bin/bash
# On the harsh network every host is replaced twice, while Celestia prunes and no storage node exists.  Then each host alone must give a
# canonical audit from the genesis.  The clock is shifted so that a day ends early in the test, and its file is damaged at the end.
# usage: test_history_lasts.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
needs faketime
# shellcheck source=tests/harsh/network.sh
. "$(dirname "$0")/../harsh/network.sh" "$1"
library=(/usr/lib/*/faketime/libfaketimeMT.so.1)
export LD_PRELOAD=${library[0]} FAKETIME=+$((2 * 86400 - EPOCHSECONDS % 86400 - 60)) FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0

has_verified_day() { compgen -G "$1/proofs/day-*" >/dev/null; } # NAME

await_history() { # NAME
    await file_has "history for peers is complete" "$1.log" || give_up "$1 does not fetch the history"
    await has_verified_day "$1" || give_up "$1 has no verified day"
}

open_network
for name in v{1..4}; do await has_verified_day "$name" || give_up "$name has no verified day"; done

for lost in {1..8}; do
    new=v$((lost + 4))
    destroy "v$lost"
    invite "$new" replace "$(address_of "v$lost")"
    await_history "$new"
    says "continuing from the checkpoint after batch" "$new.log"
    ! file_has "cannot be continued" "$new.log" || fail "$new warns about an empty audit log"
    echo "$SECONDS s: $new has replaced v$lost"
done
hosts=(v{9..12})

day=(v9/days/*.dsdn)
truncate -s 5000 "${day[0]}"
await file_has "is damaged" v9.log || give_up "v9 does not notice its damaged day"
await has_verified_day v9 || give_up "v9 does not repair its day"

# The state to reach is final, and Celestia no longer has it.
must dsdn balance --json --level 3
read -r sequence root < <(jq -r '.audit | "\(.batch.sequence) \(.state_root)"' out)
prune_through "$(celestia_head)"
for name in "${hosts[@]}"; do
    must dsdn peers invite --data "$name"
    cp out "$name.ticket"
done

audit() { # SOURCE OPTION...
    HOME=$(mktemp -d -p "$work") must dsdn-replay --verify "$@" --json --require canonical
    says '"first_seq":0,'
}

for name in "${hosts[@]}"; do stop "$name"; done
for name in "${hosts[@]}"; do
    start_host "$name" run
    await has_read "$name" 1 || give_up "$name does not start"
    audit "$(<"$name.ticket")" --to "seq:$sequence" --expect-root "$root"
    stop "$name"
    audit "$name/days" --genesis "$genesis"
    must dsdn-replay record "$name" --genesis "$genesis" -o "$name.dsdn"
    audit "$name.dsdn" --genesis "$genesis" --to "seq:$sequence" --expect-root "$root"
done

# With --no-days a host takes its days back, as it must before it returns to release 0.3.0.
start_host v9 run --no-days
await file_has "is no longer needed" v9.log || give_up "v9 does not copy its days back"
stop v9
rm -r v9/days
must dsdn-replay record v9 --genesis "$genesis" -o without-days.dsdn
audit without-days.dsdn --genesis "$genesis" --to "seq:$sequence" --expect-root "$root"
exit $failed
