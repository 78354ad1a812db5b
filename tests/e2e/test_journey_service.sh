#!/bin/bash
# A service is deployed and called through a gateway.  What it writes to /data survives a new version, and is saved on the network.
# usage: test_journey_service.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
start_image_journey "$1"

deploy() { # VERSION
    printf %s "$1" >notes/server.js
    ends 0 dsdn deploy notes --public --yes
}

mkdir notes
echo '{}' >notes/package.json
printf '%s\n' 'type: service' 'command: [node, server.js]' 'memory: 64M' >notes/dsdn.yaml
deploy v1
says "plus what the nodes draw" err
url=$(<out)
url=${url%/}
answers v1:
set_note remembered
answers v1:remembered

deploy v2
answers v2:remembered
ends 0 dsdn logs notes
says "started server.js"

ends 0 dsdn service stop notes
says "tokens stay with /data" err
ends 0 dsdn service download notes -o saved
says remembered saved/note
