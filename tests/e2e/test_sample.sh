#!/bin/bash
# Sampling audits and cosignatures, on a generated archive and on the log of a running coordinator.
# usage: test_sample.sh DIRECTORY with the programs and test_schema
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
devnet='' coordinator='' keeper=''
trap 'clean_up $keeper $coordinator $devnet' EXIT
cd "$work" || exit 1
export HOME=$work

fits() { test_schema "$1" <out || fail "not a $1: $(head -c 900 out)"; }

# ---- one full run keeps the checkpoints and signs its result ----
succeeds dsdn-replay generate --seed 1 --events 16200 --events-per-batch 2 --families node,system -o log.dsdn
genesis=$(genesis_of log.dsdn)
auditor=$(dsdn key auditor.key)
ends 0 dsdn-replay cosign log.dsdn --genesis "$genesis" --key auditor.key -o - --keep-checkpoints all --to seq:8000
says 'valid: batches 0 to 8000' err
grep -qxE "dsdn-cosignature-1 [0-9a-f]{64} 8000 [0-9a-f]{64} authorised $auditor [0-9a-f]{128}" out || fail "not one cosignature: $(cat out)"
mv out signed

# ---- a laptop has only the newest checkpoint, and is told which others it needs ----
mkdir few
cp all/000000008000.checkpoint few
sample=(dsdn-replay --verify log.dsdn --genesis "$genesis" --checkpoints few)
ends 6 "${sample[@]}" --sample 3
says '(system randomness)'
! file_has probability out || fail "a bound without the checkpoints: $(cat out)"
read -ra again < <(sed -n 's/^repeat with://p' out)
sed -n 's|^needs: *few/|all/|p' out | xargs cp -t few
ends 0 "${sample[@]}" --sample 3 "${again[@]}"
says 'sampled: no fault in 3 of the 9 ranges in batches 0 to 8000'
grep -q '; this concerns the network "[^"]*" from 20.* (UTC)$' out || fail "the verdict lacks its subject: $(tail -1 out)"

# ---- a sample reads only its ranges ----
sample=(dsdn-replay --verify log.dsdn --genesis "$genesis" --checkpoints all)
read_bytes=$("${sample[@]}" --sample 1 --seed 6 --json >out && sed -n 's/^rchar: //p' /proc/$BASHPID/io)
fits sample
says '"drawn":[{"from":7001,"to":8000,"result":"passed"}]'
[ "$read_bytes" -lt "$(stat -c %s log.dsdn)" ] || fail "a sample read $read_bytes bytes, more than the archive has"
ends 1 "${sample[@]}" --sample 1 --confidence 0.9 --json
fits sample
refuses 1 "--sample" dsdn-replay cosign log.dsdn --key auditor.key -o partial --sample 1

refuses 1 'give only one' "${sample[@]}" --sample 1 --confidence 0.9
refuses 1 'only for --seed-from' "${sample[@]}" --sample 1 --trusted-header node
refuses 1 'did you mean --verify?' dsdn-replay verify log.dsdn
refuses 1 'must come before its options' dsdn-replay --json cosign log.dsdn

# ---- cosign replaces none of its inputs ----
for input in auditor.key log.dsdn; do
    refuses 1 "would replace $input" dsdn-replay cosign log.dsdn --key auditor.key -o "./$input" --force
done
ends 0 dsdn-replay cosign log.dsdn --genesis "$genesis" --key auditor.key -o early --to seq:3
says "early: signed the state after batch 3 with the key $auditor" err

# ---- a cosigned checkpoint ----
printf 'threshold 1\r\nassurance authorised\r\nkey %s\r\n' "$auditor" >auditors
trust=(--cosigners auditors --cosignatures signed)
refuses 1 'only once' dsdn-replay checkpoint info all/000000008000.checkpoint "${trust[@]}" --cosignatures early
succeeds dsdn-replay export log.dsdn --from seq:7990 -o tail.dsdn
ends 6 dsdn-replay --verify tail.dsdn --genesis "$genesis" --from checkpoint:all/000000008000.checkpoint
ends 0 dsdn-replay --verify tail.dsdn --genesis "$genesis" --from checkpoint:all/000000008000.checkpoint "${trust[@]}" --json
fits replay
says '"cosigners":{"seq":8000,"listed":1,"threshold":1,"assurance":"authorised","agree":1,"disagree":0}'
refuses 6 'starts at the genesis' dsdn-replay cosign tail.dsdn --key auditor.key -o partial
refuses 6 'add --from seq:7990' dsdn-replay --verify tail.dsdn --genesis "$genesis" --checkpoints all --sample 1
[ ! -e partial ] || fail "a partial run was signed"
ends 0 dsdn-replay checkpoint info all/000000008000.checkpoint "${trust[@]}"
refuses 6 'one cosignature is for batch 8000' dsdn-replay checkpoint info all/000000007000.checkpoint "${trust[@]}"

# ---- a real network declares its roots, and a follower beside it keeps their checkpoints ----
dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --skip-auth >devnet.out 2>devnet.err &
devnet=$!
wait_line devnet.out
node=celestia:$(text url devnet.out)
succeeds dsdn-coordinator init --network test --key key --chain-id devnet-1 --parameter attest_every=3 -o genesis.json \
    --da "$node?namespace=$(printf '%038d' 0)6473646e2d73616d706c"
dsdn-coordinator --genesis genesis.json --key key --data data --da "$node" --poll 20 --delay 20 --idle 100 --listen 127.0.0.1:0 \
    >line 2>log.coordinator </dev/null &
coordinator=$!
wait_line line
await test -e data/log/genesis.bin || fail "no log: $(tail -3 log.coordinator)"
dsdn-replay --verify data --require authorised --follow --keep-checkpoints kept >/dev/null 2>log.keeper &
keeper=$!
await dsdn-replay --verify data --require authorised --checkpoints kept --confidence 1 --from seq:4 >out 2>err || fail "no sample: $(cat out log.keeper)"
ends 0 dsdn-replay --verify data --require authorised --checkpoints kept --sample 2 --genesis genesis.json --seed-from "$node" --json
fits sample
url=${node#celestia:}
: >token.admin
header=$(header_hash "$(number seed_height out)")
[ "$(text seed_header out)" = "${header,,}" ] || fail "the seed is not from the node's header $header: $(cat out)"
[ "$(text seed out)" = $((0x${header:0:16} >> 1 & 0x7fffffffffffffff)) ] || fail "the seed does not follow from $header: $(cat out)"
refuses 6 'no node of --witness can be asked' dsdn-replay --verify data --require authorised --checkpoints kept --sample 2 --genesis genesis.json --seed-from "$node" \
    --witness "http://127.0.0.1:$(free_port)" --timeout 5

ends 0 dsdn-replay cosign "$node" --genesis genesis.json --to seq:3 --key auditor.key -o signed --force
says ' canonical ' signed
succeeds dsdn-replay export data --to seq:6 -o copy/
refuses 6 'below the threshold' dsdn-replay checkpoint import kept/000000000006.checkpoint copy "${trust[@]}"
ends 0 dsdn-replay checkpoint import kept/000000000003.checkpoint copy "${trust[@]}"
ends 0 dsdn-replay checkpoint list copy
grep -qE '^3 +[0-9a-f]{64} verified ' out && [ "$(wc -l <out)" = 1 ] || fail "not imported as verified: $(cat out)"
exit $failed
