# shellcheck shell=bash
diff -r photos restored
[ "$(stat -c %Y photos/cat.jpg)" = "$(stat -c %Y restored/cat.jpg)" ]
longer_checks
export RCLONE_RETRIES=1 RCLONE_LOW_LEVEL_RETRIES=1

# A new time alone is set by a copy onto itself.
touch -d '2020-02-02 02:02:02' photos/film.mp4
echo more >>photos/cat.jpg
rm photos/empty
mkdir photos/many
for i in $(seq 1100); do echo "$i" >"photos/many/$i"; done
rclone sync photos/ dsdn:albums/2026
rclone copyto photos/film.mp4 dsdn:albums/parts --s3-upload-cutoff 5M
rclone rcat dsdn:albums/piped <photos/film.mp4
rclone moveto dsdn:albums/parts dsdn:moved/film.mp4 --s3-copy-cutoff 7M
curl -fsS "$(rclone link dsdn:albums/piped --expire 10m)" | cmp - photos/film.mp4

forget_local_data
rclone check --download photos/ dsdn:albums/2026
rclone cat dsdn:moved/film.mp4 | cmp - photos/film.mp4
rclone sync dsdn:albums/2026 restored/ --fast-list --multi-thread-cutoff 5M
diff -r photos restored

# dsdn and rclone read each other's times.
dsdn sync dsdn://albums/2026 by-dsdn/
diff -r photos by-dsdn
[ "$(stat -c %Y photos/film.mp4)" = "$(stat -c %Y by-dsdn/film.mp4)" ]
dsdn sync photos/ dsdn://albums/by-dsdn
rclone check photos/ dsdn:albums/by-dsdn
rclone sync photos/ dsdn:albums/by-dsdn --dry-run 2>&1 | tee changes
[[ $(<changes) != *Skipped* ]]
rclone purge dsdn:moved

# The remote that `dsdn s3 key add` suggests works with a key for one prefix.
eval "$(dsdn s3 key add narrow --bucket albums --prefix ana/ --endpoint "$AWS_ENDPOINT_URL" | sed '/rclone config/s/^#//')"
rclone copyto photos/cat.jpg dsdn:albums/ana/cat.jpg
rclone sync "photos/a b+c" dsdn:albums/ana/
rclone check "photos/a b+c" dsdn:albums/ana/
refused AccessDenied rclone ls dsdn:albums/2026/
