#!/bin/bash
# The examples that are quick, and `dsdn init --template`.  scripts/examples runs all examples.
# Usage: test_examples.sh BIN
# examples: static-site storage-only
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
root=$(realpath "$(dirname "$0")/../..") bin=$(realpath "$1")
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1
dsdn() { "$bin/dsdn" --home "$work/home" "$@"; }

for name in web-app service ai-inference classifier data-pipeline render storage-only ledger ledger-rust; do
    dsdn init --template $name --json >out || fail "$name: $(cat out)"
    jq -e --arg name $name '.details.folder == $name and (.details.files | length > 2)' out >/dev/null || fail "$name: $(cat out)"
    diff -r -x run.sh -x Cargo.lock -x target "$root/examples/$name" $name || fail "the template $name is not its example"
done
[ ! -e home ] || fail "a template made a home"

mkdir -p taken/public
echo mine >taken/public/index.html
! dsdn init --template web-app taken 2>out || fail "a file was replaced"
says "taken/public/index.html exists"
[ "$(find taken -type f -exec cat {} +)" = mine ] || fail "a refused template wrote files"
! dsdn init --template web 2>out || fail "the prefix of a name was taken"
says "choose one of: web-app"

# A ledger's secrets stay out of Git, also if the folder has a .gitignore already.
for name in ledger:build ledger-rust:target; do
    output=${name#*:} name=${name%:*}
    mkdir "own-$name" && printf mine >"own-$name/.gitignore"
    ends 0 dsdn init --template "$name" "own-$name"
    [ "$(head -n 1 "own-$name/.gitignore")" = mine ] || fail "$name replaced a .gitignore"
    mkdir "again-$name" && cp "own-$name/.gitignore" "again-$name"
    ends 0 dsdn init --template "$name" "again-$name"
    cmp {own,again}-"$name"/.gitignore || fail "$name added its lines twice"
    can_run "what Git ignores" git || continue
    for project in "$name" "own-$name"; do
        succeeds git init -q "$project"
        before=$(git -C "$project" status --porcelain -uall)
        (cd "$project" && mkdir data audited "$output" &&
            touch {sequencer,approver,host-reading}.key token{,.read,.write} api.token {data,audited,"$output"}/file v1.wasm sequencer.log)
        [ "$(git -C "$project" status --porcelain -uall)" = "$before" ] || fail "Git would add: $(git -C "$project" status --porcelain)"
        [[ $before == *stories/resale/story.txt* ]] || fail "Git ignores the story of $project"
    done
done

DSDN_PORTS=$port_range TMPDIR=$work "$root/scripts/examples" --bin "$bin" static-site storage-only || failed=1
exit $failed
