#!/bin/bash
# backup_paths.sh with the plain engine.
# usage: test_backup_paths.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
engine=()
# shellcheck source=tests/e2e/backup_paths.sh
. "$(dirname "$0")/backup_paths.sh"
