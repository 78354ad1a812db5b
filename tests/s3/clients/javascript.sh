# shellcheck shell=bash
cmp photos/film.mp4 film.mp4
[ -n "$quick" ] || forget_local_data
node "$root/tests/s3/clients/javascript.mjs"
