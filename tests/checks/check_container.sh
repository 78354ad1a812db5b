#!/bin/bash
# A sample of the default tier passes with the limits of a default container.  `tests/e2e/fresh-debian --readme container` runs it all.
# usage: check_container.sh BUILD_DIRECTORY TEST...
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/../e2e/harness.sh"
unshare --mount --pid --net --fork true 2>/dev/null || skip "needs the right to create a container"
contained() {
    unshare --net sh -c 'ip link set lo up && exec "$@"' sh env -u DSDN_SCRATCH -u DSDN_CGROUP "$tests_folder/tools/container.py" "$@"
}

contained sh -exc 'test "$(($(stat -fc "%b * %S" /dev/shm) >> 20))" = 64; test ! -e /dev/fuse; ! unshare --user true' ||
    fail "the container lacks a limit"
report=$(IFS='|' && contained ctest --test-dir "$1" --output-on-failure -j2 -R "^(${*:2})\$" 2>&1)
[ "$(grep -cE '^ *[0-9]+/[0-9]+ Test .* Passed ' <<<"$report")" = $(($# - 1)) ] || fail "not all have passed: $report"
exit $failed
