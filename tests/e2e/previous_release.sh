# shellcheck shell=bash
# previous_release.sh: builds the programs of the previous release from git, and keeps them.
#
#     use_previous_release [PROGRAM...]    sets $old to a folder with these programs, or by default with all that a network needs
#     $previous_release                    the newest release whose commit is in the changelog
#
# The programs are kept in the compiler cache's directory, because CI keeps that between runs.  The build uses today's preset and that
# cache, so it compiles only the files that have changed since the release.  Tests take turns, so that nothing is built twice.

root=$(realpath "${tests_folder:?}/..")
# shellcheck source=scripts/toolchains
. "$root/scripts/toolchains"

read -r previous_release previous_commit < <(sed -nE 's/^## ([0-9.]+) .*commit ([0-9a-f]+)\)$/\1 \2/p' "$root/CHANGELOG.md")
network_programs=(dsdn dsdn-{replay,coordinator,devnet,ingress,node,s3,validator})

has_programs() { # PROGRAM...: they are in $old, and run on this system
    local program
    for program; do "$old/$program" --version &>/dev/null || return; done
}

# The tree stays until all programs are built, so that a later test adds only what it needs, and a stopped build continues.
build_release() { # PROGRAM...
    local tree=$old.tree file
    if [ ! -e "$tree/unpacked" ]; then
        rm -rf "$tree" && mkdir "$tree" && git -C "$root" archive "$previous_commit" | tar -x -C "$tree" || return
        [ -n "${DSDN_WERROR:-}" ] || sed -i 's/"DSDN_WERROR": "ON"/"DSDN_WERROR": "OFF"/' "$tree/CMakePresets.json"
        touch "$tree/unpacked"
    fi
    CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$("$root/scripts/jobs" build)} "$tree/scripts/build" quick "$@" || return
    mkdir -p "$old" || return
    for file in "$tree"/build/quick/bin/*; do # another test may be running the file that is replaced
        [[ ! -f $file || $file -ef $old/${file##*/} ]] || ln -f "$file" "$old/" || return
    done
    ! has_programs "${network_programs[@]}" || rm -rf "$tree"
    has_programs "$@"
}

use_previous_release() {
    local programs=("$@") cache=$tool_cache lock
    [ $# -gt 0 ] || programs=("${network_programs[@]}")
    [ -n "$previous_commit" ] || { fail "the changelog names no commit of a release"; exit 1; }
    ! is_available ccache || cache=$(ccache --get-config cache_dir)
    old=$cache/dsdn-releases/$previous_commit
    is_available wasi || old+=-without-verifier # such a dsdn-replay lacks `capsule`

    mkdir -p "${old%/*}" && exec {lock}>"$old.lock" && flock "$lock" || { fail "cannot lock $old.lock"; exit 1; }
    if ! has_programs "${programs[@]}"; then
        git -C "$root" cat-file -e "$previous_commit^{commit}" 2>/dev/null ||
            skip "needs the history back to release $previous_release, commit $previous_commit, which this checkout lacks"
        # A tree that was kept may have been configured with other packages.
        build_release "${programs[@]}" || { rm -rf "$old.tree" && build_release "${programs[@]}"; } ||
            { fail "release $previous_release cannot be built; it may need the system of its time, such as Debian 12"; exit 1; }
    fi
    exec {lock}>&-
}
