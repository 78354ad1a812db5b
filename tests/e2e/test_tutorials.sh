#!/bin/bash
# Follows the README and every page of docs/tutorial/ as a reader would.  The ```sh blocks of a page run in one shell, in a folder that looks like a
# built source tree, and every command must succeed.  Each line of a ```text block must occur in the output of the block before it.
# Usage: test_tutorials.sh BIN [PAGE...]
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/scheduler.sh
. "$(dirname "$0")/scheduler.sh"
root=$(realpath "$(dirname "$0")/../..")
export DSDN_BIN DSDN_DEV DSDN_PORTS=$port_range DSDN_BLOCK_MS=100
DSDN_BIN=$(realpath "$1")
pages=("${@:2}")
[ $# -gt 1 ] || pages=("$root/README.md" "$root"/docs/tutorial/*.md)
work=$(in_memory)
DSDN_DEV=$work/dev
trap '"$root/scripts/dev-run.sh" stop; clean_up' EXIT
private_scheduler "$work/cron"

# extract PAGE DIR: prints a script whose nth block writes to DIR/out.N, and writes the expected lines to DIR/expected.N.
extract() {
    # shellcheck disable=SC2016
    echo 'trap "kill \$(jobs -pr) 2>/dev/null || true" EXIT'
    awk -v dir="$2" '
        kind == "" && /^```/ { kind = substr($0, 4) "."; if (kind == "sh.") { n++; print "{" }; next }
        /^```$/ { if (kind == "sh.") print "} >" dir "/out." n " 2>&1"; kind = ""; next }
        kind == "sh." { print }
        kind == "text." && NF && $0 != "..." { print > (dir "/expected." n) }' "$1"
}

for page in "${pages[@]}"; do
    name=$(basename "$page" .md)
    if [ "$name" = phantom ] && [ ! -x "$DSDN_BIN/dsdn-wallet" ]; then
        echo "[  SKIPPED ] the tutorial of Phantom: it is not built"
        continue
    fi
    [ "$name" != build-a-ledger ] || [ $# -gt 1 ] || continue # test_ledger_tutorial.sh runs it with an installation
    if [ "$name" = back-up-a-server ] && ! command -v restic >/dev/null; then
        echo "[  SKIPPED ] the tutorial of backups: needs restic"
        continue
    fi
    dir=$work/$name
    mkdir -p "$dir/tree/build/release" "$dir/home" "$dir/tmp"
    ln -s "$DSDN_BIN" "$dir/tree/build/release/bin"
    ln -s release "$dir/tree/build/quick"
    ln -s "$root/README.md" "$root/scripts" "$root/docs" "$dir/tree/"
    cp -r "$root/replay-fixtures" "$dir/tree/"
    extract "$page" "$dir" >"$dir/commands"
    grep -qx "{" "$dir/commands" || fail "$name has no commands"
    if (cd "$dir/tree" && HOME=$dir/home TMPDIR=$dir/tmp LANG=C timeout $((4 * patience)) bash -e -o pipefail "$dir/commands" </dev/null); then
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
