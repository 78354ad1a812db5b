#!/bin/bash
# Runs Python with the packages of requirements.txt.  The first call installs them into a virtual environment in the user's cache.
set -euo pipefail
requirements=$(dirname "$0")/requirements.txt
venv=${XDG_CACHE_HOME:-$HOME/.cache}/dsdn/proofs

if ! cmp -s "$requirements" "$venv/.from" || ! "$venv/bin/python" -c 'import _wallycore' 2>/dev/null; then
    echo "installing $(cat "$requirements") into $venv"
    "python$(cat "$(dirname "$0")/.python-version")" -m venv --clear "$venv"
    "$venv/bin/pip" install --quiet --disable-pip-version-check --only-binary :all: -r "$requirements"
    cp "$requirements" "$venv/.from"
fi >&2
exec "$venv/bin/python" -B "$@"
