#!/bin/bash
# Under the newest protocol, the stories accept every event, reach every outcome and code, and fire every deadline.  The exceptions
# are exactly those of a list, each with a reason.
# usage: check_story_coverage.sh DSDN_REPLAY STORIES LIST
set -u -o pipefail
report=$("$1" fixture coverage --newest "$2") || exit 1
grep -q '^catalogue dsdn, ' <<<"$report" || { echo "the report has no totals: $report"; exit 1; }

# A line of an unknown form stays as it is, and so counts as a gap.
gaps=$(sed -E -e '/^(catalogue dsdn,|event never rejected:) /d' -e 's/^(\w+) never \w+: +/\1 /' <<<"$report" | sort)
listed=$(awk '!/^#/ && NF { print $1, $2 }' "$3" | sort) || exit 1
problems=$(
    awk -v list="$3" '!/^#/ && NF && NF < 5 { print list " gives no reason for the " $1 " " $2 }' "$3"
    comm -23 <(echo "$gaps") <(echo "$listed") | sed -n 's/^./no story covers this under the newest protocol: &/p'
    comm -13 <(echo "$gaps") <(echo "$listed") | sed -n 's/^./this is covered or no longer exists, so remove it from the list: &/p'
)
[ -z "$problems" ] || { echo "$problems"; exit 1; }
tail -n 1 <<<"$report"
