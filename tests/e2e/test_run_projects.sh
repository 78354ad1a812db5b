#!/bin/bash
# A project with a model runs from its folder, on this machine and on nodes.  An edit of its script does not send the model again,
# `deploy` and `exec` take the same options, and a program that crashes is neither deployed nor listed as done.
# usage: test_run_projects.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
start_image_network "$1"
node=$(dsdn keys --key "$dev/node-1/key")

mkdir -p embed/input
head -c 17M /dev/urandom >embed/model.bin
echo document >embed/input/a.txt
cat >embed/main.py <<'END'
import hashlib, os, sys
print("version 1", hashlib.md5(open("model.bin", "rb").read()).hexdigest(), *sys.argv[1:], *os.listdir("/in"))
END
model=$(md5sum <embed/model.bin | cut -c 1-32)
edit() { sed -i "s/version [0-9]*/version $1/" embed/main.py; }
# Chunks are named after their content, so this counts each once, however many copies it has yet.
stored() { find "$dev"/node-*/chunks/objects -type f -printf '%f %s\n' | sort -u | awk '{ all += $2 } END { print all + 0 }'; }

sends_little() { # COMMAND...
    local before
    before=$(stored)
    ((before > 17 << 20)) || fail "the nodes have only $before bytes"
    ends 0 "$@"
    (($(stored) - before < 1000000)) || fail "$* has stored $(($(stored) - before)) bytes"
}

echo "== the audience"
refuses 1 "--private" dsdn run embed
echo 'visibility: private' >embed/dsdn.yaml
DSDN_HOME=$work/nowhere ends 0 dsdn run embed -- here
says "version 1 $model here a.txt"
says "runs on this machine" err
refuses 1 "visibility: private" dsdn run embed --public
refuses 1 "--no-wait has no effect" dsdn run embed --no-wait
[ "$(dsdn status --json 2>/dev/null | jq '.details.workloads | length')" = 0 ] || fail "a private project has been submitted"

echo "== a model is stored once"
ends 0 dsdn run embed --on "$node" --fast -- there
says "version 1 $model there a.txt"
edit 2
sends_little dsdn run embed --on "$node" --fast
says "version 2 $model a.txt"

echo "== so is a large folder of a script"
ends 6 dsdn run embed/main.py --local --fast
says "--dir embed::/app" err
before=$(stored)
refuses 1 '`dsdn run embed` runs its folder' dsdn run embed/main.py --on "$node" --fast
[ "$(stored)" = "$before" ] || fail "a script that lacks its files was uploaded"
script=(dsdn run embed/main.py --dir embed::/app --dir embed/input --on "$node" --fast)
ends 0 "${script[@]}"
says "version 2 $model a.txt"
edit 3
sends_little "${script[@]}"
says "version 3 $model a.txt"
refuses 1 "two files would have the path /app/" dsdn run embed/main.py --dir embed::/app --dir embed::/app --local --fast
echo TOKEN=1 >embed/.env
refuses 1 ".env" dsdn run embed/main.py --dir embed::/app --public --fast
rm embed/.env

echo "== deploy and exec"
head -c 17M /dev/urandom >embed/model.bin # that no layer has yet
model=$(md5sum <embed/model.bin | cut -c 1-32)
before=$(stored)
ends 0 dsdn deploy embed --on "$node" --fast -- deployed
says "version 3 $model deployed a.txt"
(($(stored) - before < 20 << 20)) || fail "deploy has stored $(($(stored) - before)) bytes for a model of 17 MiB"
edit 4
sends_little dsdn deploy embed --on "$node" --fast
says "version 4 $model a.txt"
sends_little dsdn exec embed --on "$node" --fast --no-wait -- later
ends 0 dsdn result "$(<out)"
says "version 4 $model later a.txt"
ends 0 dsdn exec embed -o answer
says "version 4 $model a.txt" answer
says "ran on this machine" err
refuses 1 "--nodes has no effect" dsdn exec embed --nodes 1
ends 0 dsdn deploy --rollback embed
ends 0 dsdn exec embed --on "$node" --fast
says "version 3 $model a.txt"

echo "== exec --each"
mkdir texts && echo x >texts/x.txt && echo y >texts/y.txt
ends 0 dsdn sync texts dsdn://texts
each=(dsdn exec embed --fast --each dsdn://texts -o dsdn://results --json)
ends 1 "${each[@]}"
says "unless you pass --private"
sends_little "${each[@]}" --on "$node" -- job
holds '.details | [.jobs, .finished] == [2, 2]'
ends 0 dsdn sync dsdn://results results
says "version 3 $model job" results/y.txt/stdout
says y.txt results/y.txt/stdout
ends 0 "${each[@]}" --on "$node" -- job
holds '.details.finished_before == 2'

echo "== a refusal publishes nothing"
mkdir reader
echo 'type: batch' >reader/dsdn.yaml
echo 'open("/data/answer", "w") # marker-51c0de' >reader/main.py
refuses 1 "the bucket texts is private" dsdn deploy reader --fast --public --dir dsdn://texts -o dsdn://results
refuses 2 "no deployment" dsdn exec reader
nowhere "a refused project was uploaded" "marker-51c0de" -- "$dev"/node-*/chunks
refuses 6 "a run has /data only with" dsdn run reader --local
refuses 2 "opening raeder" dsdn run raeder --fast --private

echo "== a crash"
mkdir crash
printf '%s\n' 'type: ai' 'visibility: public' >crash/dsdn.yaml
echo 'import sys; sys.argv[1]; print("marker-7f3a91")' >crash/main.py
ends 6 dsdn deploy crash
says IndexError err
says "nothing was uploaded" err
nowhere "a program that crashed in its trial was uploaded" "marker-7f3a91" -- "$dev"/node-*/chunks
refuses 2 "no deployment" dsdn exec crash
ends 6 dsdn deploy crash --force --json
holds '.details.outcome == "failed" and .details.workload == null'
ends 0 dsdn exec crash -- argument
says "marker-7f3a91"

has_ended() { dsdn status "$1" --json >out && jq -e '.details.state | . == "done" or . == "failed"' out >/dev/null || { nap 1 && false; }; }
for audience in --public "--on=$node"; do
    ends 0 dsdn run crash "$audience" --no-wait
    id=$(<out)
    await has_ended "$id"
    holds '.details.state == "failed" and (.details.reason | test("returned 1"))'
    rm -r "$DSDN_HOME/endings" # the list has to fetch it too
    ends 0 dsdn status
    grep -q "^$id  failed" out || fail "the crash is not listed: $(<out)"
done
ends 0 dsdn run crash --json -- argument
holds '.details.workload.state == "done"'

echo "== a module that traps in its trial"
printf '\0asm\1\0\0\0\1\5\1\x60\0\1\x7f\3\2\1\0\7\14\1\10dsdn_run\0\0\12\5\1\3\0\0\13' >trap.wasm
before=$(dsdn status --json | jq '.details.workloads | length')
ends 6 dsdn run trap.wasm --public --json
holds '.details | .workload == null and .exit_code == null and (.failure | tostring | test("trapped"))'
says "nothing was sent or paid" err
[ "$(dsdn status --json | jq '.details.workloads | length')" = "$before" ] || fail "it was submitted"
ends 6 dsdn run trap.wasm --public --force --json
holds '.details.workload.state == "failed"'

echo "== what does not run once"
mkdir site
echo page >site/index.html
echo 'type: static' >site/dsdn.yaml
refuses 1 'dsdn deploy site' dsdn run site --local
refuses 1 "--fast has no effect" dsdn deploy site --fast
exit "$failed"
