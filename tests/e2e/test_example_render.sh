#!/bin/bash
# The template `render`: the commands of its README give the picture that POV-Ray makes on this machine.
# Usage: test_example_render.sh BIN
# examples: render
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
needs povray /usr/share/povray-3.7/include skopeo umoci python3
start_image_network "$1"

ends 0 dsdn init --template render
cd render || exit 1
ends 0 bash -e -c "$(awk '/^```/ { code = $0 == "```sh"; next } code && !/^sudo/' README.md | sed 's/+W640 +H480/+W160 +H120/')"
ends 0 povray +Iscene/main.pov +Oexpected.png +FN -D +W160 +H120

# The other chunks of the file say when it was made.
pixels() {
    python3 -c '
import hashlib, sys, zlib
png, at, data = open(sys.argv[1], "rb").read(), 8, b""
while at < len(png):
    size = int.from_bytes(png[at:at + 4], "big")
    data += png[at + 8:at + 8 + size] if png[at + 4:at + 8] == b"IDAT" else b""
    at += size + 12
print(len(zlib.decompress(data)), hashlib.sha256(zlib.decompress(data)).hexdigest())' "$1"
}
got=$(pixels picture.png)
[[ $got = "$((120 * (1 + 160 * 3))) "* && $got = "$(pixels expected.png)" ]] || fail "the node has rendered another picture: $got"
exit $failed
