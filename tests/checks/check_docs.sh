#!/bin/bash
# Checks the manual against the tree:
#   - every relative link in a Markdown file leads to a file, and its anchor to a heading;
#   - every repository path that a page mentions exists, and so does every source file that a folder's README names;
#   - every docs/ path that is mentioned outside the manual exists;
#   - every page can be reached from docs/README.md, directly or through the indexes;
#   - the guide's chapters on storage use none of the terms that only the reference needs;
#   - no page or help text claims compliance-grade evidence.
# The translations in docs/id/ have the links of their originals; `scripts/site check` checks that.
#
#   tests/checks/check_docs.sh [SOURCE_DIR]
set -uo pipefail
export LC_ALL=C
cd "${1:-$(dirname "$0")/../..}" || exit 2

folders=(adapters apps bench client cmake docs examples log net packaging products replay-fixtures roles scripts services sinks statemachine tests views)
mapfile -t pages < <(find ./*.md "${folders[@]}" -name '*.md' -not -path '*/node_modules/*' -not -path 'docs/id/*' | sed 's|^\./||' | sort)
failed=0
fail() {
    echo "$*"
    failed=1
}

# prose FILE...: prints FILE:LINE:TEXT for each line outside fenced code blocks.
prose() {
    awk 'FNR == 1 { code = 0 } /^ *```/ { code = !code; next } !code { print FILENAME ":" FNR ":" $0 }' "$@"
}

# Anchors are made from headings as GitHub makes them.
declare -A anchors listed
while read -r anchor; do anchors[$anchor]=1; done < <(prose "${pages[@]}" | awk -F: '$3 ~ /^#+ / {
    title = tolower($0); sub(/^[^#]*#+ +/, "", title); gsub(/[^a-z0-9 _-]/, "", title); gsub(/ /, "-", title); print $1 "#" title }')

# Prints PAGE LINE LINK TARGET, where TARGET is the link's path from the root of the tree.
links() {
    prose "${pages[@]}" | awk -F: '{
        for (rest = $0; match(rest, /\]\([^) ]+\)|(src|srcset)="[^"]+"/); rest = after) {
            link = substr(rest, RSTART, RLENGTH); after = substr(rest, RSTART + RLENGTH)
            gsub(/^\]\(|^[a-z]+="|[)"]$/, "", link)
            if (link ~ /^[a-z]+:/) continue
            target = $1
            if (link !~ /^#/) sub(/[^\/]*$/, "", target)
            target = target link
            while (sub(/[^\/.][^\/]*\/\.\.\//, "", target)) {}
            print $1, $2, link, target
        } }'
}
while read -r page line link target; do
    listed[$page]+=" ${target%%#*}"
    if [ ! -e "${target%%#*}" ]; then
        fail "$page:$line: the link $link leads to no file"
    elif [[ $target == *.md#* && -z ${anchors[$target]:-} ]]; then
        fail "$page:$line: the link $link leads to no heading"
    fi
done < <(links)

declare -A reached
reach() { # PAGE: and, if it is an index, all that it lists
    local next
    [ -z "${reached[$1]:-}" ] || return 0
    reached[$1]=1
    [[ $1 == docs/?(*/)README.md || $1 == docs/@(specification|internals).md ]] || return 0
    for next in ${listed[$1]:-}; do reach "$next"; done
}
reach docs/README.md
for page in "${pages[@]}"; do
    [[ $page != docs/* || -n ${reached[$page]:-} ]] ||
        fail "neither docs/README.md nor one of its indexes links to $page"
done

while IFS=: read -r file line term; do
    fail "$file:$line: a reader of this chapter should not need the term '$term'"
done < <(grep -noiwE '(single file|space|lease|pack|volume)s?|format 2' docs/guide/{store,backup,pay}.md)

# A data directory has a log/ too, so only source files count below that name.
pattern="(^|[ \`(])(($(IFS='|' && echo "${folders[*]}"))/[A-Za-z0-9_@./*-]*[A-Za-z0-9_/*])"
while IFS=: read -r page line path; do
    path=${path#[ \`(]}
    [[ $path != log/* || $path =~ \.(c|h|def)$ ]] || continue
    [[ ! $path =~ /[A-Z]{3,}(/|$) ]] || continue # a placeholder
    [[ $path != replay-fixtures/* || $page != docs/*@(fixtures|replay-test).md ]] || continue # the reader creates these
    compgen -G "$path" >/dev/null || fail "$page:$line: $path does not exist"
done < <(grep -noE "$pattern" "${pages[@]}" | grep -v '^CHANGELOG\.md:')

while IFS=: read -r page line name; do
    name=${name//\`/}
    [[ -e ${page%/*}/$name || -e $name ]] || fail "$page:$line: $name does not exist in ${page%/*}/"
done < <(find client products services sinks views -name README.md -exec grep -HnoE '`[a-z0-9_/]+\.(c|h|def)`' {} +)

# tests/released keeps files of earlier releases as they were.
while IFS=: read -r file line path; do
    [ -e "${path#?}" ] || fail "$file:$line: ${path#?} does not exist"
done < <(grep -rnoIE --exclude='*.md' --exclude-dir=released --exclude-dir=node_modules \
    '[^a-z]docs/[A-Za-z0-9_/-]+\.(md|json|[ch1])\b' "${folders[@]}" CMakeLists.txt .env.mainnet.example |
    grep -v '^adapters/celestia/verify/nmt\.h:') # cites a page of another project

while IFS=: read -r file line _; do
    fail "$file:$line: this must say that it is not compliance-grade"
done < <(grep -rniI 'compliance.grade' ./*.md docs apps views | grep -viE '\b(not|neither|no|bukan)\b[^.]*compliance.grade')

exit $failed
