# shellcheck shell=bash
diff -r photos by-rclone
diff -r photos by-restic/photos

# A second night changes a file, and restic prunes the first.
cp photos/cat.jpg first-cat.jpg
echo more >>photos/cat.jpg
rclone sync photos/ dsdn:vault/photos
restic backup photos/
restic forget --keep-last 1 --prune
good=$(quiet_moment)
url=$(dsdn s3 presign vault/restic/config --endpoint "$AWS_ENDPOINT_URL")
until curl -fsS "$url" -D headers -o /dev/null && grep 'x-dsdn-sealed: true' headers; do sleep 1; done
try_to_destroy vault
refused 'config' restic snapshots --no-cache
forget_local_data

rclone lsf --s3-versions dsdn:vault/photos --include '/cat-v*' | sort >cats
rclone cat --s3-versions "dsdn:vault/photos/$(head -1 cats)" | cmp - first-cat.jpg
rclone cat --s3-versions "dsdn:vault/photos/$(tail -1 cats)" | cmp - photos/cat.jpg
rclone copy --s3-version-at "$good" dsdn:vault/photos again/
diff -r photos again

# Nor can a key with the admin right remove them.
(
    # shellcheck source=/dev/null
    . "$DSDN_DEV/s3.env"
    refused COMPLIANCE rclone delete --s3-versions --retries 1 dsdn:vault
)

dsdn bucket restore vault --at "$good" --delete
restic check --read-data --no-cache
restic restore latest --target latest/ --no-cache
diff -r photos latest/photos
rclone check --download photos/ dsdn:vault/photos
