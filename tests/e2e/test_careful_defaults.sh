#!/bin/bash
# What a command does not do unless it is asked: discard the changes of others, store an empty stream, or keep the files of a workload.
# usage: test_careful_defaults.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wat2wasm
bin=$(realpath "$1")
tests=$(realpath "$(dirname "$0")/..")
run=$tests/../scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
DSDN_NODE_COMPUTE=1 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts challenge_ms=1000" \
    "$run" start >out 2>err || { cat err; exit 1; }
mkdir -m 700 other && cp "$DSDN_HOME"/{key,network,genesis.json} other/

# ---- a mirror ----
mkdir site && echo right >site/page && echo wrong >page && echo stray >stray
ends 0 dsdn sync site dsdn://site --delete
ends 0 dsdn upload --home other page stray dsdn://site/
refuses 6 "would not be a mirror" dsdn sync site dsdn://site --delete --dry-run
refuses 6 "2 of the files; sync the other way to get them, or use --force" dsdn sync site dsdn://site --delete
ends 0 dsdn sync site dsdn://site --delete --keep-others
says "another writer has added" err
DSDN_KEEP_OTHERS=1 ends 0 dsdn sync site dsdn://site --delete
ends 6 dsdn sync site dsdn://site --delete --json
says "is not a mirror"
says '"name":"stray"'
ends 0 dsdn sync site dsdn://site
ends 0 dsdn sync site dsdn://site --delete --force
ends 0 dsdn sync site dsdn://site --delete
mkdir copy && cp page stray copy/
ends 0 dsdn sync dsdn://site copy --delete
succeeds diff -r -x .dsdn-conflicts site copy

# ---- an empty stream ----
refuses 2 --allow-empty dsdn upload - dsdn://site/page
ends 0 dsdn upload - dsdn://site/page --allow-empty --dry-run
DSDN_ALLOW_EMPTY=1 ends 0 dsdn upload - dsdn://site/page
ends 0 dsdn get dsdn://site/page -o -
[ ! -s out ] || fail "the key has content: $(<out)"
ends 0 dsdn upload --home other page dsdn://site/
ends 0 dsdn upload site dsdn://site --allow-empty
says "not uploaded" err

# ---- the initializers of modules ----
cat >bare.wat <<'END'
(module (global (mut i32) (i32.const 0))
  (func (export "_initialize") (global.set 0 (i32.const 17)))
  (func (export "dsdn_run") (result i32) (global.get 0)))
END
cat >constructed.wat <<'END'
(module (import "wasi_snapshot_preview1" "proc_exit" (func (param i32)))
  (memory (export "memory") 1) (global (mut i32) (i32.const 0))
  (func (export "__wasm_call_ctors") (global.set 0 (i32.const 17)))
  (func (export "_start") (call 0 (global.get 0))))
END
for module in bare constructed; do
    succeeds wat2wasm $module.wat -o $module.wasm
    refuses 6 "returned 17" dsdn run --local $module.wasm
done
echo '(module (func (export "dsdn_run") (result i32) (i32.const 0)))' >bare.wat
succeeds wat2wasm bare.wat -o bare.wasm

# ---- the files of a workload; test_client_workloads lets the days pass ----
ends 0 dsdn run --public bare.wasm --input stray
says "stay for 7 days after the result; with --days N" err
ends 0 dsdn rent renew
mkdir again
ends 0 dsdn get bare.wasm -o again/
ends 0 dsdn get stray -o again/ --home other
for file in bare.wasm stray; do succeeds cmp $file again/$file; done
ends 0 dsdn run --local again/bare.wasm --input again/stray
ends 0 dsdn status stray
says copies
ends 0 dsdn verify stray
refuses 6 "less than --min-days" dsdn verify stray --min-days 20
ends 0 dsdn share stray
ends 0 dsdn get "$(<out)" -o -
says stray
ends 0 dsdn list
! file_has stray out || fail "the list has a file of a workload"
ends 0 dsdn run --public bare.wasm --input page --days 30
ends 0 dsdn list
says page
ends 0 dsdn delete stray
refuses 2 "neither an object nor the name" dsdn get stray -o -

# ---- the template ----
ends 0 dsdn init --template ai-inference chat
says "model:" chat/dsdn.yaml
ends 0 dsdn init --template classifier ai-inference
succeeds ls ai-inference/{main.c,model.h,input,train/samples.txt}
exit $failed
