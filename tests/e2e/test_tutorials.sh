#!/bin/bash
# Follows the README and the marked pages of docs/ as a reader would.  The ```sh blocks of a page run in one shell, in a folder that looks like a built
# source tree, and every command must succeed.  Each line of a ```text block must occur in the output of the block before it; "..." stands for what it omits.
# The mark is the first line of the page:
#   <!-- tested by test_tutorials.sh -->            the page shows one real run, so times, IDs and amounts of tokens may differ
#   <!-- tested by test_tutorials.sh, exactly -->   nothing may differ; this also holds for the README, and for a PAGE without a mark
# The pages of docs/guide/ have the programs on PATH, because their reader has installed DSDN.
# A section after the line <!-- needs images --> is left to test_guide_images.sh, which sets DSDN_IMAGES.
# Usage: test_tutorials.sh BIN [PAGE...]; with DSDN_SHOW=1 it prints the output of each block
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/scheduler.sh
. "$(dirname "$0")/scheduler.sh"
root=$(realpath "$(dirname "$0")/../..")
umask 022 # the guide shows the modes of files
export DSDN_BIN DSDN_DEV DSDN_PORTS=$port_range DSDN_BLOCK_MS=${DSDN_BLOCK_MS:-100}
export XDG_CACHE_HOME=${XDG_CACHE_HOME:-$HOME/.cache} # has the bases of images
DSDN_BIN=$(realpath "$1")
if [ -n "${DSDN_IMAGES:-}" ]; then work=$(mktemp -d); else work=$(in_memory); fi # every node keeps the layers
DSDN_DEV=$work/dev
trap '"$root/scripts/dev-run.sh" stop; clean_up' EXIT
private_scheduler "$work/cron"

# extract PAGE DIR: prints a script whose nth block writes to DIR/out.N, and writes the expected lines to DIR/expected.N.
extract() {
    # shellcheck disable=SC2016
    echo 'trap "kill \$(jobs -pr) 2>/dev/null || true" EXIT'
    awk -v dir="$2" -v images="${DSDN_IMAGES:-}" '
        $0 == "<!-- needs images -->" { marked = 1 }
        kind == "" && /^## / { skips = marked && !images; marked = 0 }
        skips { next }
        kind == "" && /^```/ { kind = substr($0, 4) "."; if (kind == "sh.") { n++; print "{" }; next }
        /^```$/ { if (kind == "sh.") print "} >" dir "/out." n " 2>&1"; kind = ""; next }
        kind == "sh." && $0 == "dsdn dev shell" { print "eval \"$(dsdn dev shell -- bash -c \"export -p\")\""; next }
        kind == "sh." { print }
        kind == "text." && NF && $0 != "..." { gsub(/^\.\.\. | \.\.\.$/, ""); print > (dir "/expected." n) }' "$1"
}

# mask FILE...: replaces what differs from run to run.
mask() {
    sed -Ei 's/[0-9]{4}-[0-9]{2}-[0-9]{2}[T ][0-9:]{8}|[0-9]{8}T[0-9]{6}|at [0-9]{2}:[0-9]{2}/TIME/g; s/\b[0-9a-f]{16,}\b/ID/g
        s/[0-9]+\.[0-9]{8}\b/AMOUNT/g' "$@"
}

masked() { [ "$(head -n 1 "$1")" = "<!-- tested by test_tutorials.sh -->" ]; }
marked() { masked "$1" || [ "$(head -n 1 "$1")" = "<!-- tested by test_tutorials.sh, exactly -->" ]; }

# named_by_a_test PAGE: whether another test script names PAGE, a path below docs/, outside a comment.
named_by_a_test() {
    grep -rqIE --exclude={'*.md','*.txt','*.[ch]',mutants,test_tutorials.sh} --exclude-dir={checks,corpus,node_modules,released} \
        "^ *[^ #].*\\b${1%.md}(\\.md|[\"',} ]|\$)" "$root/tests"
}

pages=("${@:2}")
if [ $# -eq 1 ]; then
    pages=("$root/README.md")
    while read -r name; do
        if marked "$root/docs/$name"; then
            pages+=("$root/docs/$name")
        elif [[ $name == @(guide/*|reference/phantom-wallet.md) ]] && grep -qx '```sh' "$root/docs/$name" && ! named_by_a_test "$name"; then
            fail "no test runs the commands of docs/$name: its first line is not a mark, and no other test script names it"
        fi
    done < <(find "$root/docs" -name '*.md' -not -path "$root/docs/id/*" -printf '%P\n' | sort)
fi

for page in "${pages[@]}"; do
    page=$(realpath "$page")
    name=$(basename "${page%/*}")/$(basename "$page" .md)
    if [ "$name" = reference/phantom-wallet ] && [ ! -x "$DSDN_BIN/dsdn-wallet" ]; then
        echo "[  SKIPPED ] the tutorial of Phantom: it is not built"
        continue
    fi
    if [ "$name" = guide/backup ] && ! command -v restic >/dev/null; then
        echo "[  SKIPPED ] the chapter on backups: needs restic"
        continue
    fi
    dir=$work/${name/\//-}
    mkdir -p "$dir/tree/build/quick" "$dir/home" "$dir/tmp"
    ln -s "$DSDN_BIN" "$dir/tree/build/quick/bin" # the only build that a reader of the README has
    ln -s "$root/README.md" "$root/scripts" "$root/docs" "$root/examples" "$dir/tree/"
    cp -r "$root/replay-fixtures" "$dir/tree/"
    extract "$page" "$dir" >"$dir/commands"
    grep -qx "{" "$dir/commands" || fail "$name has no commands"
    path=$PATH limit=$((4 * patience))
    [[ $name != guide/* ]] || path=$DSDN_BIN:$PATH
    [ -z "${DSDN_IMAGES:-}" ] || limit=$((20 * patience)) # it may have to build a base
    if (cd "$dir/tree" && PATH=$path HOME=$dir/home TMPDIR=$dir/tmp LANG=C timeout $limit bash -e -o pipefail "$dir/commands" </dev/null); then
        [ -z "${DSDN_SHOW:-}" ] || tail -n +1 "$dir"/out.*
        if masked "$page"; then mask "$dir"/out.* "$dir"/expected.*; fi
        for expected in "$dir"/expected.*; do
            [ -e "$expected" ] || continue
            while IFS= read -r line; do says "$line" "$dir/out.${expected##*.}"; done <"$expected"
        done
    else
        last=$(find "$dir" -maxdepth 1 -name 'out.*' | sort -V | tail -1)
        fail "$name: block ${last##*.} failed: $(tail -c 1200 "$last")"
    fi
    "$root/scripts/dev-run.sh" clean
done
exit $failed
