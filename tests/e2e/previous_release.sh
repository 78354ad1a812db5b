# shellcheck shell=bash
# previous_release.sh: sets $old to a folder with the programs of release $version.  They are built once, and kept.  Without $version, it is
# the newest release whose commit is in the changelog.

root=${tests_folder:?}/..
# shellcheck source=scripts/toolchains
. "$root/scripts/toolchains"
read -r version commit < <(sed -nE 's/^## ('"${version:-[0-9.]+}"') .*commit ([0-9a-f]+)\)$/\1 \2/p' "$root/CHANGELOG.md") ||
    fail "the changelog names no commit of a release"
old=$tool_cache/releases/$commit

if ! "$old/dsdn" --version 2>/dev/null; then
    git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null ||
        skip "needs the history back to release $version, commit $commit, which this checkout lacks"
    mkdir -p "${old%/*}" && tree=$(mktemp -d "$old.XXXXXX") || fail "cannot write to ${old%/*}"
    trap 'rm -rf "$tree"' EXIT
    git -C "$root" archive "$commit" | tar -x -C "$tree"
    [ -n "${DSDN_WERROR:-}" ] || sed -i 's/"DSDN_WERROR": "ON"/"DSDN_WERROR": "OFF"/' "$tree/CMakePresets.json"
    export CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$("$root/scripts/jobs" build)}
    "$tree/scripts/build" quick dsdn dsdn-{replay,coordinator,devnet,ingress,node,s3,validator} ||
        fail "release $version cannot be built; it may need the system of its time, such as Debian 12"
    rm -rf "$old" && mv "$tree/build/quick/bin" "$old"
    rm -rf "$tree"
fi
