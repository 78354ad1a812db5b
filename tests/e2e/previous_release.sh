# shellcheck shell=bash
# previous_release.sh: builds the programs of an earlier release from git, and keeps them.
#
#     use_release VERSION [PROGRAM...]    sets $old to a folder with these programs, or by default with all that a network needs
#     $previous_release                   the newest release whose commit is in the changelog
#
# The programs are kept in the compiler cache's directory, because CI keeps that between runs.  The build uses today's preset and that
# cache, so it compiles only the files that have changed since the release.  Tests take turns, so that nothing is built twice.

root=$(realpath "${tests_folder:?}/..")
# shellcheck source=scripts/toolchains
. "$root/scripts/toolchains"

released() { # prints the version and the commit of each release, newest first
    sed -nE 's/^## ([0-9.]+) .*commit ([0-9a-f]+)\)$/\1 \2/p' "$root/CHANGELOG.md"
}
# shellcheck disable=SC2034
read -r previous_release _ < <(released)
network_programs=(dsdn dsdn-{replay,coordinator,devnet,ingress,node,s3,validator})

has_programs() { # PROGRAM...: they are in $old, and run on this system
    local program
    for program; do "$old/$program" --version &>/dev/null || return; done
}

# The tree stays until all programs are built, so that a later test adds only what it needs, and a stopped build continues.
build_release() { # COMMIT PROGRAM...
    local tree=$old.tree file
    if [ ! -e "$tree/unpacked" ]; then
        rm -rf "$tree" && mkdir "$tree" && git -C "$root" archive "$1" | tar -x -C "$tree" || return
        [ -n "${DSDN_WERROR:-}" ] || sed -i 's/"DSDN_WERROR": "ON"/"DSDN_WERROR": "OFF"/' "$tree/CMakePresets.json"
        # An older release has few files in common with today's, so the cache cannot help, and -O1 compiles them faster.
        [ "$previous_release $1" = "$(released | head -1)" ] ||
            sed -i 's/"-O2"/"-O1"/; s/"DSDN_WERROR": "ON"/"DSDN_WERROR": "OFF"/' "$tree/CMakePresets.json"
        touch "$tree/unpacked"
    fi
    CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$("$root/scripts/jobs" build)} "$tree/scripts/build" quick "${@:2}" || return
    mkdir -p "$old" || return
    for file in "$tree"/build/quick/bin/*; do # another test may be running the file that is replaced
        [[ ! -f $file || $file -ef $old/${file##*/} ]] || ln -f "$file" "$old/" || return
    done
    ! has_programs "${network_programs[@]}" || rm -rf "$tree"
    has_programs "${@:2}"
}

use_release() {
    local version=$1 programs=("${@:2}") commit cache=$tool_cache lock
    [ $# -gt 1 ] || programs=("${network_programs[@]}")
    commit=$(released | awk -v version="$version" '$1 == version { print $2; exit }')
    [ -n "$commit" ] || { fail "the changelog names no commit of release $version"; exit 1; }
    ! is_available ccache || cache=$(ccache --get-config cache_dir)
    old=$cache/dsdn-releases/$commit
    is_available wasi || old+=-without-verifier # such a dsdn-replay lacks `capsule`

    mkdir -p "${old%/*}" && exec {lock}>"$old.lock" && flock "$lock" || { fail "cannot lock $old.lock"; exit 1; }
    if ! has_programs "${programs[@]}"; then
        git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null ||
            skip "needs the history back to release $version, commit $commit, which this checkout lacks"
        # A tree that was kept may have been configured with other packages.
        build_release "$commit" "${programs[@]}" || { rm -rf "$old.tree" && build_release "$commit" "${programs[@]}"; } ||
            { fail "release $version cannot be built; it may need the system of its time, such as Debian 12"; exit 1; }
    fi
    exec {lock}>&-
}
