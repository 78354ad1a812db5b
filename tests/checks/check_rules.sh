#!/bin/bash
# Checks docs/rules/ against the reducers:
#   - each event has exactly one section, in the page of its folder, and docs/reference/events.md links to it;
#   - each deadline has exactly one section, with its kind;
#   - every outcome and code is mentioned, and the tables of checks name no others;
#   - the lists of events by kind of transaction, duty, gas and protocol version are complete and right.
#
#   tests/checks/check_rules.sh [SOURCE_DIR]
set -uo pipefail
export LC_ALL=C
cd "${1:-$(dirname "$0")/../..}" || exit 2
failed=0

# same WHAT EXPECTED FOUND: compares two lists of lines, in any order.  A repeated line counts twice.
same() {
    local difference
    difference=$(diff <(sort <<<"$2") <(sort <<<"$3") | sed -n 's/^</  missing:/p; s/^>/  not expected:/p')
    [[ -n $2 && -z $difference ]] && return
    printf '%s:\n%s\n' "$1" "${difference:-  the source declares none}"
    failed=1
}

events=$(awk -F', *' '/^EVENT\(/ { split(FILENAME, path, "/"); print (path[1] == "log" ? "system" : path[2]) ".md#" $4 }' \
    log/events.def roles/*/events.def)
same "Sections of events in docs/rules/" "$events" "$(cd docs/rules && awk '
    /^##? / { in_events = $0 == "## Events" }
    /^#+ [A-Z][a-z]+[A-Z][A-Za-z0-9]+$/ || in_events && /^### / { print FILENAME "#" $2 }' ./*.md | sed 's|^\./||')"
same "Links of docs/reference/events.md" "${events,,}" \
    "$(sed -n 's|^\[Checks and effects\](\.\./rules/\(.*\))\.$|\1|p' docs/reference/events.md)"

same "Sections of deadlines in docs/rules/" "$(awk -F'[(,] *' '/^DEADLINE\(/ { print $3, $2 }' roles/*/deadlines.def)" \
    "$(awk -F'[ ,]' '/^#/ { name = $2 } /^Kind [0-9A-Fx]+, (on|by) / { print name, $2 }' docs/rules/*.md)"

# check_reference keeps this page equal to the programs' tables.
outcomes=$(awk '/^\| [0-9]+ \| [A-Z_]+ \|/ { print $4 }' docs/reference/outcomes.md | sort -u)
same "Outcomes and codes in docs/rules/" "$outcomes" "$({
    grep -ohwF "$outcomes" docs/rules/*.md
    awk -F'|' '!/^\|/ { checks = 0 } checks { print $2 } /^\| Rejected with/ { checks = 1 }' docs/rules/*.md | grep -owE '[A-Z_]{4,}'
} | sort -u)"

# declared PATTERN: prints "VALUE EVENT" for the first match in each event of the network.  The value follows the pattern.
declared() {
    awk -F', *' -v pattern="$1" '/^EVENT\(/ && FILENAME !~ /neutral/ { name = $4 }
        name && match($0, pattern) { value = substr($0, RSTART + RLENGTH); sub(/[,)].*/, "", value); print value, name; name = "" }
        /^END_EVENT/ { name = "" }' roles/*/events.def
}

# listed PAGE HEADER: prints "LABEL EVENT" for the table "| HEADER | Events |" of a page.
listed() {
    awk -F' *[|] *' -v header="| $2 | Events |" '!/^\|/ { inside = 0 } $0 == header { inside = 1; next }
        inside { gsub(/,|\.0\.0/, "", $2); for (i = split($3, names, ", "); i; i--) if (names[i] !~ /[ -]/) print toupper($2), names[i] }' \
        "docs/rules/$1"
}

same "Duties in docs/rules/gas.md" "$(declared 'DUTY[(]')" "$(listed gas.md Kind)"
same "Gas in docs/rules/gas.md" "$(declared 'GAS[(]')" "$(listed gas.md Base)"
same "Versions in docs/rules/earlier.md" "$(declared 'DSDN_PROTOCOL[(]' | grep -v '^1 ')" "$(listed earlier.md Since)"
same "Kinds of transaction in docs/rules/README.md" "$(declared DSDN_AUTHOR_ | grep -v '^SIGNED ')" \
    "$(listed README.md Transaction | sed "/^NEITHER /d; s/^THE SEQUENCER'S ONLY/AUTHORITY/")"

exit $failed
