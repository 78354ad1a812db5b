#!/bin/bash
# backup_paths.sh with restic, which the timer must find as the user did.
# usage: test_backup_paths_restic.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs restic
engine=(--with restic)
# shellcheck source=tests/e2e/backup_paths.sh
. "$(dirname "$0")/backup_paths.sh"
