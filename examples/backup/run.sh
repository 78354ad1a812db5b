#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network
needs restic restic version

export RESTIC_REPOSITORY=s3:$AWS_ENDPOINT_URL/backup-$RANDOM RESTIC_PASSWORD=example RESTIC_CACHE_DIR=$scratch/cache
mkdir data
seq 100000 >data/numbers.txt

restic init
restic backup data

restic restore latest --target restored
diff -r data restored/data
echo "The restored files are identical."
