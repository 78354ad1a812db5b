# shellcheck shell=bash
# Sourced by each run.sh.  It continues in a temporary copy of the example, so that the source tree stays clean.
set -euo pipefail
example=$(realpath "$(dirname "$0")")
scratch=$(mktemp -d)
trap 'jobs -p | xargs -r kill; rm -rf "$scratch"' EXIT
cp -r "$example" "$scratch"
cd "$scratch/${example##*/}"

# needs WHAT COMMAND...: exits with 77, which means "skipped", unless the command succeeds.
needs() {
    "${@:2}" >/dev/null 2>&1 || { echo "this example needs $1" >&2; exit 77; }
}

# expect TEXT: passes standard input on, and fails unless it contains the text.
expect() {
    local output
    output=$(cat)
    printf '%s\n' "$output"
    [[ $output == *"$1"* ]] || { echo "expected: $1" >&2; return 1; }
}

# Examples publish data and spend tokens, so they do not run on whatever network you have joined.
on_development_network() {
    [[ ${DSDN_HOME:-} == "${DSDN_DEV:-none}"/* ]] || { echo "run it with: dsdn dev shell -- $0" >&2; exit 1; }
}
