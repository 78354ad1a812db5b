#!/bin/bash
# Where reads have a price, a run and a deployment pay the holders of large layers.  At the free rate of these nodes, neither would end in time.
# usage: test_layer_reads.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
needs skopeo umoci
price=20000000 size=$((260 << 20))
start_image_journey "$1" DSDN_NODE_FREE_MBIT=1 \
    DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges network_price=$price contract_hour_ms=3600000"

charged() {
    local file
    for file in "$dev"/node-*/http; do fetch "$(<"$file")/metrics"; done |
        awk '$1 == "dsdn_reads_charged_bytes_total" { sum += $2 } END { printf "%.0f\n", sum }'
}
paid=0 # the bytes that all payments would buy
count_payment() { paid=$(awk -v sum="$paid" -v price=$price '/tokens for downloads/ { sum += $2 * 1e8 / price * 2 ^ 30 } END { printf "%.0f", sum }' err); }
is_covered() { [ "$(charged)" -le "$paid" ]; }

mkdir app archive tree
cp base/usr/bin/node tree
echo hello | tee tree/main.js >tree/server.js
echo '[{"Config": "config.json", "RepoTags": ["app:1"], "Layers": ["layer.tar"]}]' >archive/manifest.json
write_image() { # SCRIPT
    head -c $size /dev/urandom >tree/table
    tar -C tree -cf archive/layer.tar .
    jq -n --arg script "$1" --arg layer "sha256:$(sha256sum <archive/layer.tar | cut -c1-64)" '{
        architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: [$layer]}, config: {Cmd: ["/node", $script]}}' >archive/config.json
    tar -C archive -cf app/image.tar manifest.json config.json layer.tar
}
# Each chunk has one copy, so at least one of a run's two nodes has to fetch it.
run() { ends 0 dsdn run --public docker-archive:app/image.tar --fast --copies 1 && says hello && count_payment; }

write_image main.js
run
says "nodes can download the layers at full speed" err
# Some leaves come at the free rate while the payment is on its way.
[ "$(charged)" -ge $((size / 2)) ] || fail "only $(charged) bytes were served on the submitter's credit"
is_covered || fail "$(charged) bytes were served, and $paid paid for"

# Each run draws two of the four nodes, so at most two later runs fetch the layer.  Of two runs in a row that do not, the first replaces
# what was read, and the second finds the credit unused.
cached=0
for _ in {1..6}; do
    served=$(charged) before=$paid
    run
    cached=$(($(charged) == served ? cached + 1 : 0))
    [ $cached -lt 2 ] || break
done
[ $cached = 2 ] || fail "nodes fetch the layer again and again"
[ "$paid" = "$before" ] || fail "an unused credit was paid again: $paid bytes after $before"

write_image server.js
printf '%s\n' 'type: service' 'image: docker-archive:image.tar' 'memory: 64M' >app/dsdn.yaml
ends 0 dsdn deploy app --yes
count_payment
says "nodes can download the layers at full speed" err
is_covered || fail "$(charged) bytes were served, and $paid paid for"

# The total that it showed is higher, by that limit, than the total of the same service with small layers.
tokens_after() { sed -n "s/.*$1 \([0-9.]*\) tokens.*/\1/p" err; }
total=$(tokens_after "this takes up to") limit=$(tokens_after "paying up to")
size=1 write_image server.js
mv app small
ends 0 dsdn deploy small --yes
small=$(tokens_after "this takes up to")
awk -v total="$total" -v small="$small" -v limit="$limit" 'BEGIN { exit !(small > 0 && (total - small - limit) ^ 2 < (limit / 10) ^ 2) }' ||
    fail "the total was $total with a limit of $limit for the layers, and $small without"
exit "$failed"
