#!/bin/bash
# Puts this machine's POV-Ray and its libraries into the container image ./image.  It needs no registry and no root.
set -euo pipefail
povray=$(type -P povray) && [ -d /usr/share/povray-3.7/include ] ||
    { echo "install the Debian packages povray and povray-includes" >&2; exit 1; }
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"

mapfile -t libraries < <(ldd "$povray" | grep -o '/[^ ]*')
cp -rL --parents "$povray" "${libraries[@]}" /usr/share/povray-3.7/include /usr/share/doc/povray/copyright "$root"
library_path=$(dirname "${libraries[@]}" | sort -u | paste -sd:) # a newer compiler keeps its libraries in a folder of its own

rm -rf image
umoci init --layout image
umoci new --image image:povray
umoci insert --rootless --image image:povray "$root" /
# The folder of `--dir` appears as /in, and the picture goes to standard output as PNG.
umoci config --image image:povray --config.workingdir /tmp --config.env "LD_LIBRARY_PATH=$library_path" --config.entrypoint "$povray" \
    --config.entrypoint=+L/usr/share/povray-3.7/include --config.entrypoint=+L/in --config.entrypoint=+I/in/main.pov \
    --config.entrypoint=+O- --config.entrypoint=+FN --config.entrypoint=-D --config.entrypoint=-V
