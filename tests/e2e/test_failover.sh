#!/bin/bash
# Some kills of a network across outages of its primary: tests/e2e/kill-failover in short.
# usage: test_failover.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator, dsdn-replay and dsdn-devnet
# The seed kills the primary twice and every other process once.
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
DSDN_SEED=${DSDN_SEED:-4235} DSDN_BIN=$1 "$(dirname "$0")/../../tests/e2e/kill-failover" 8
