#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network
needs "the Python SDK (docs/guide/sdks.md#python)" python3 -c "import dsdn"

reader=$(dsdn key "$scratch/reader.key")
link=$(python3 share.py "$reader")
echo "$link"

# The reader has another key, and needs no tokens.
dsdn sync "$link" "$scratch/received" --key "$scratch/reader.key"
diff -r documents "$scratch/received"
echo "The reader has the same files."
