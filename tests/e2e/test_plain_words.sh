#!/bin/bash
# A verdict names its network, chain and period, and its summary says no more than was checked.
# usage: test_plain_words.sh DIRECTORY with dsdn-replay
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3
bin=$(realpath "$1") work=$(mktemp -d)
trap clean_up EXIT
cd "$work" || exit 1
PATH=$bin:$PATH python3 "$tests_folder/e2e/plain_words.py" || fail "the words"
