# shellcheck shell=bash
# shellcheck disable=SC2154 # the script that sources this sets some of its variables
cmp photos/film.mp4 film.mp4
[ -n "$quick" ] || forget_local_data
node "$root/tests/s3/clients/javascript.mjs"
if command -v "${CHROMIUM:-chromium}" >/dev/null && [ -d "$root/tests/browser/node_modules/puppeteer-core" ]; then
    node "$root/tests/browser/storage.js"
fi
