#!/bin/bash
# Scripts that loop, fork, fill their disk, exhaust their memory or are random: each ends with a clear result and costs at most its
# limit, the nodes go on serving storage, and none is punished.  Except for the loop, each stops by itself if its limit fails.
# usage: test_run_limits.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
needs qemu-system-x86_64
start_image_network "$1"

echo 'while True: pass' >loop.py
cat >fork.py <<'END'
import os
for _ in range(400):
    os.posix_spawnp("sleep", ["sleep", "60"], {})
END
cat >disk.py <<'END'
with open("/tmp/filler", "wb") as file:
    for _ in range(200): file.write(bytes(1 << 20))
END
cat >memory.py <<'END'
import time
blocks = [b"x" * (1 << 20) for _ in range(200)]
time.sleep(20)
END
head -c 300000 /dev/urandom >kept
ends 0 dsdn upload kept --copies 4
standing() { dsdn-replay query "$dev/coordinator/log" --require authorised --table node --format ndjson --quiet | jq -sc 'map([.status, .cause, .cooldown_until])'; }
before=$(standing)

is_billed() { dsdn status "$1" --json >out && jq -e .details.cost out >/dev/null || { nap 1 && false; }; }

ends_with() { # TEXT SCRIPT OPTION...
    local id most
    ends 0 dsdn run --public "${@:2}" --no-wait
    id=$(<out)
    most=$(sed -n 's/^at most \([0-9]*\)\.\([0-9]*\) tokens for the run.*/\1\2/p' err)
    [ -n "$id" ] || exit 1
    ends 0 dsdn verify kept
    ends 6 dsdn result "$id"
    says "$1" err
    await is_billed "$id" || { fail "$2 has no receipt"; return; }
    holds '.details | .state == "failed" and .attempts == 0 and (.nodes | length) == 2 and (.cost | tonumber) <= '$((10#$most))
}

ends_with "used up its 300000000 instructions (--seconds 3)" loop.py --seconds 3
holds '.details.instructions == 300000000'
ends_with "the limit was --seconds 2" loop.py --fast --seconds 2
for mode in --exact --fast; do
    ends_with "too many processes" fork.py $mode
    ends_with "filled its disk" disk.py $mode --memory 64
    ends_with "ran out of memory; raise --memory" memory.py $mode --memory 64
done

echo 'print(len(b"x" * (700 << 20)))' >large.py
ends 0 dsdn run --public large.py --memory 2048
says 734003200

echo 'import os; print(os.urandom(16).hex())' >dice.py
ends 3 dsdn run --public dice.py --fast
for text in "results differ" "was not repeated" "--nodes 1"; do says "$text" err; done
ends 0 dsdn run --public dice.py --fast --nodes 1
ends 0 dsdn run --public dice.py --nodes 3
[[ $before = *,*,*,* && $(standing) = "$before" ]] || fail "the nodes' standing changed from $before to $(standing)"
ends 0 dsdn get kept -o copy
cmp -s kept copy || fail "the stored file differs"
