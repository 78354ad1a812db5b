#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network
needs "Node 26 and the library of the SDK (docs/guide/sdks.md#node)" npm install --offline "$(npm pack --silent "${DSDN_NODE_SDK:-$example/../../sdks/node}")"

# A bucket that takes uploads from the page.
s3() { curl -fsS -X PUT --aws-sigv4 aws:amz:us-east-1:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"; }
s3 "$AWS_ENDPOINT_URL/inbox" --data ""
s3 "$AWS_ENDPOINT_URL/inbox?cors=" --data-binary @cors.xml

mkfifo address
node server.js >address &
read -r url <address

# What the page does, without a browser.
node --input-type=module - "$url" <<'EOF' | expect /object/
import {load} from 'dsdn/browser';
import {publish} from './publish.js';
console.log(await publish(new File(['Hello\n'], 'hello.txt'), process.argv[2], await load()));
EOF

if [ -t 1 ]; then
    echo "Open $url to try the page.  Ctrl-C stops it."
    wait
fi
