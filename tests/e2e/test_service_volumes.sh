#!/bin/bash
# A container image's volume is filled from the first image, and outlives a new secret and a new image.
# usage: test_service_volumes.sh DIRECTORY with the programs
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
needs skopeo umoci
start_image_journey "$1"

deploy() { # VERSION: writes an image as `docker save` does, and deploys it
    printf %s "$1" | tee tree/server.js >tree/var/lib/app/seed
    tar -C tree -cf archive/layer.tar .
    jq -n --arg layer "sha256:$(sha256sum <archive/layer.tar | cut -c1-64)" '{
        architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: [$layer]},
        config: {Cmd: ["/node", "server.js"], Volumes: {"/var/lib/app": {}}, Healthcheck: {Test: ["CMD", "true"]}}}' >archive/config.json
    tar -C archive -cf app/image.tar manifest.json config.json layer.tar
    ends 0 dsdn deploy app --yes
}
is_kept() {
    ends 0 dsdn exec app -- /command cat /var/lib/app/seed cat /var/lib/app/row cat /server.js
    says "v1 row $1"
}

mkdir -p app archive tree/var/lib/app
cp base/usr/bin/node tree
succeeds cc -static -s -D_GNU_SOURCE -o tree/command "$tests_folder/vm/command.c"
echo '[{"Config": "config.json", "RepoTags": ["app:1"], "Layers": ["layer.tar"]}]' >archive/manifest.json
printf '%s\n' 'type: service' 'image: docker-archive:image.tar' 'memory: 64M' 'priority: low' >app/dsdn.yaml
deploy v1
says "/var/lib/app is kept in /data/volumes/var/lib/app" err
says "Healthcheck is not run" err
ends 0 dsdn exec app -- /command open /var/lib/app/row write ' row '
ends 0 dsdn secret set app GREETING=hello
is_kept v1
deploy v2
is_kept v2
