#!/bin/bash
# The chapter "Process many files" with priced reads: all-MiniLM-L6-v2 over private documents, on one node for each job.
# usage: test_journey_batch.sh DIRECTORY with the programs.  DSDN_FULL_SIZE=1: with 1,000 documents instead of 300
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
# shellcheck source=tests/e2e/manual.sh
. "$(dirname "$0")/manual.sh"
# shellcheck source=tests/e2e/python_packages.sh
. "$(dirname "$0")/python_packages.sh"
needs mkfs.erofs
PATH=$(realpath "$1"):$PATH with_minilm || exit 1
count=300
[ -z "${DSDN_FULL_SIZE:-}" ] || count=1000
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges network_price=20000000"
step() { ends 0 typed "$(block guide/batch "$1" sh "${2:-1}")"; }
table() { dsdn-replay query "$dev/coordinator/log" --require authorised --table "$1" --format ndjson --quiet; }
declared() { table object | jq -s 'map(.size | tonumber) | add'; }

write_documents documents $count
step "Store the documents"
not_run "$(block guide/batch "Write the project" sh), whose files are in the cache"
mkdir embed && cp -r "$minilm" embed/model
step "Write the project" 2

begun=$SECONDS
step "Run it over all documents"
echo "$count documents in $((SECONDS - begun)) s: $(cat err)"
says "$count inputs in $((count / 100)) jobs; finished before: 0" err
says "all jobs are finished, and their outputs are in dsdn://vectors" err
table workload | jq -r .node | sort -u >nodes
[ "$(wc -l <nodes)" = $((count < 400 ? count / 100 : 4)) ] || fail "the jobs ran on these nodes: $(cat nodes)"
step "Run it over all documents" 2
[ "$(tail -n 1 out)" = $count ] || fail "there are $(tail -n 1 out) embeddings"

step "Repeat it"
says "$((count + 1)) inputs in $((count / 100 + 1)) jobs; finished before: $((count / 100))" err

# ---- the embeddings are the native ones, bit for bit
ends 0 dsdn sync dsdn://vectors vectors
mkdir expected all
(cd embed && sed "s|\"/in\"|\"$work/documents\"|; s|/data/|$work/expected/|" main.py | native -) || fail "the native run failed"
cp vectors/*/*.npy all
[ -s all/late.npy ] && diff -r expected all || fail "the embeddings differ from the native ones"

# ---- an edit sends neither the model nor the documents again
before=$(declared)
echo "# edited" >>embed/main.py
ends 0 dsdn run embed --fast --private --nodes 1 --seconds 600 --dir dsdn://documents/late.txt -o dsdn://vectors/edited
(($(declared) - before < 1000000)) || fail "the edit stored $(($(declared) - before)) bytes"
exit $failed
