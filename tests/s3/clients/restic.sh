# shellcheck shell=bash
diff -r photos restored/photos
longer_checks

# Half of the film is replaced, so that pruning must rewrite packs.
head -c 20000000 /dev/urandom | dd of=photos/film.mp4 conv=notrunc status=none
restic backup photos/
restic forget --keep-last 1 --prune --max-unused 0 | tee pruned
grep 'repacking packs' pruned

forget_local_data
restic check --read-data --no-cache
restic restore latest --target again/ --no-cache
diff -r photos again/photos

# The command that `dsdn s3 key add` suggests works with a key for one prefix.
eval "$(dsdn s3 key add host --bucket backups --prefix host/ --endpoint "$AWS_ENDPOINT_URL")"
restic -r "$RESTIC_REPOSITORY/host/" init
restic -r "$RESTIC_REPOSITORY/host/" backup photos/cat.jpg
