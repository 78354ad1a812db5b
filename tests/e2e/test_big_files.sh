#!/bin/bash
# Memory does not grow with the file: what tests/e2e/big-files measures, with files that are larger than its bound.
# usage: test_big_files.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator, dsdn-devnet and dsdn-ingress
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
trap 'rm -rf "$work"' EXIT
DSDN_BIN=$bin DSDN_BIG=$work/big "$(dirname "$0")/../../tests/e2e/big-files" 900M 20M >"$work/out" 2>&1 || fail "$(cat "$work/out")"
exit $failed
