#!/bin/bash
# A script becomes an image on a base that the network publishes.  It runs in the sandbox: on nodes, and on this machine.
# usage: test_journey_image.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
start_image_journey "$1"

mkdir files
echo "the script" >main.js
echo "the input" >input
echo "a file" >files/note
printf '%s\n' "the script" red "the input" "a file" >expected
run=(dsdn run main.js --fast --input input --dir files --env COLOR=red)

ends 0 "${run[@]}" --public -- /in/note
succeeds diff expected out
for line in "publishing the base node" "ran on node" "started /app/main.js"; do says "$line" err; done
ends 0 dsdn status "$(sed -n 's/^workload //p' err)" --json
holds '.details | .kind == "image" and .mode == "fast"'

sed -i 's/the script/its update/' main.js expected
ends 0 "${run[@]}" --local -- /in/note
succeeds diff expected out

# The image does not have the files of its node's machine, and its failure reaches the user.
refuses 6 "$work/input: No such file" "${run[@]}" --public -- "$work/input"
