#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network
needs python3 command -v python3
needs erofs-utils command -v mkfs.erofs

cd "$OLDPWD" || exit # where the user's files are
python3 -Bu "$example/demo.py" "$@"
