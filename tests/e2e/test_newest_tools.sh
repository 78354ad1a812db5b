#!/bin/bash
# The tests that depend on what restic and npm print, once more with their newest releases (`scripts/packages newest`).
# usage: test_newest_tools.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
newest=${XDG_CACHE_HOME:-$HOME/.cache}/dsdn/newest
PATH=$newest/restic/bin:$newest/npm/node_modules/.bin:$PATH

at_least() { printf '%s\n' "$2" "$3" | sort -VC || fail "$1 has the version '$3', and not $2 or later"; } # TOOL LEAST FOUND
passes() { # COMMAND...
    env -u DSDN_VERDICT "$@"
    case $? in 0) has_passed=1 ;; 77) ;; *) fail "$* fails with the newest tools" ;; esac
}

if can_run "the newest restic" "$newest/restic/bin/restic"; then
    at_least restic 0.18.1 "$(restic version | cut -d' ' -f2)"
    for name in backup_restic backup_paths_restic; do passes bash "$tests_folder/e2e/test_$name.sh" "$1"; done
fi
if can_run "the newest npm" "$newest/npm/node_modules/.bin/npm"; then
    at_least npm 12 "$(npm --version 2>/dev/null)"
    passes "$1/test_project_layers"
fi
[[ $failed != 0 || -n ${has_passed:-} ]] || skip "no test could run with the newest tools"
exit "$failed"
