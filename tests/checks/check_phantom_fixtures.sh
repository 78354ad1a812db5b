#!/bin/bash
# Every event of Phantom is applied in some golden fixture.
# usage: check_phantom_fixtures.sh SOURCE_DIRECTORY
set -u
cd "$1" || exit 1
events=$(grep -rhoP --include=events.def '^PHANTOM_EVENT\(\w+, \w+, \K\w+' products/phantom/rules) || { echo "products/phantom/rules declares no event"; exit 1; }
failed=0
for event in $events; do
    grep -q " $event OK$" tests/phantom/fixtures/*/expect.txt || { echo "no story in tests/phantom/fixtures applies $event"; failed=1; }
done
exit $failed
