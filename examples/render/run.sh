#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network
needs "povray, povray-includes, erofs-utils, skopeo and umoci" type povray mkfs.erofs skopeo umoci

bash make-image.sh
dsdn run oci:image:povray --public --fast --nodes 1 --dir scene -o picture.png -- +W160 +H120
head -c 4 picture.png | tail -c 3 | expect PNG
