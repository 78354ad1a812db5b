#!/bin/bash
# The second half of every story can be extracted, and minimized as a whole and for its last event.
# usage: test_incident_sweep.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
replay=$(realpath "$1")/dsdn-replay
root=$(realpath "$(dirname "$0")/../..")
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1

for story in "$root"/replay-fixtures/*/; do
    name=$(basename "$story")
    batches=$(sed -n 's/^end after \([0-9]*\) batches.*/\1/p' "$story/expect.txt")
    [ "$batches" -gt 0 ] || continue
    ends 0 "$replay" fixture extract "$story" --from "seq:$((batches / 2))" -o "$name/whole"
    says "$(grep 'state root' "$story/expect.txt")" "$name/whole/expect.txt"
    ends 0 "$replay" fixture minimize "$name/whole" -o "$name/all"
    tac "$name/whole/story.txt" | awk '$1 != "outcome" || !seen++' | tac >last
    mv last "$name/whole/story.txt"
    ends 0 "$replay" fixture minimize "$name/whole"
    ends 0 "$replay" fixture check "$name"
    rm -rf "$name"
done
exit $failed
