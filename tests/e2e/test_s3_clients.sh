#!/bin/bash
# Follows docs/guide/s3.md and docs/reference/s3-clients.md for the clients that scripts/packages installs.
# tests/s3/run-clients has the full checks.
# usage: test_s3_clients.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs node rclone restic s3cmd
export TMPDIR=$DSDN_SCRATCH
DSDN_BIN=$1 DSDN_PORTS=$port_range "$(dirname "$0")/../../tests/s3/run-clients" --quick javascript rclone restic s3cmd
