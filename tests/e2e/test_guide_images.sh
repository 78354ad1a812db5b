#!/bin/bash
# The chapters of the guide that run scripts and deploy a server, with the sections that test_tutorials.sh leaves out.
# Usage: test_guide_images.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs namespaces mkfs.erofs fsck.erofs apt-get
guide=$(realpath "$tests_folder/../docs/guide")
DSDN_IMAGES=1 DSDN_BLOCK_MS=200 bash "$tests_folder/e2e/test_tutorials.sh" "$1" "$guide/run.md" "$guide/deploy.md" || fail "the chapters failed"
exit $failed
