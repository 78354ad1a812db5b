#!/bin/bash
# Runs rolling-upgrade from the previous release.
# usage: test_rolling_upgrade.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
after_failure() { exit 1; }
"$1/dsdn" --version || fail "the new programs do not run"
# shellcheck source=tests/e2e/previous_release.sh
. "$tests_folder/e2e/previous_release.sh"
use_previous_release
"$tests_folder/e2e/rolling-upgrade" "$old" "$1"
