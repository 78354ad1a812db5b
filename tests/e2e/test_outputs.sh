#!/bin/bash
# Output files: when a write, sync or rename fails, the command fails and leaves no incomplete file.  Unusable paths are refused at
# the start, `-o -` is standard output, and a state directory does not hide that the node has another chain.
# usage: test_outputs.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
PATH=$bin:$PATH
work=$(in_memory)
devnet=
trap 'chmod -R u+w "$work"; clean_up $devnet' EXIT
cd "$work" || exit 1
mkdir o tmp
export HOME=$work TMPDIR=$work/tmp DSDN_LANGUAGE=EN

empty() { rm -rf o && mkdir o; }
nothing_left() { # WHAT
    [ -z "$(ls -A o)" ] || fail "$1 left $(ls -A o)"
}
# survives COMMAND...: it writes o/file.
survives() {
    local size limit nth
    empty
    ends 0 "$@"
    size=$(stat -c %s o/file) || return
    for limit in 0 $((size - size / 8 - 1)); do # a second result may be a little shorter: it holds times
        empty
        ! limited "$limit" "$@" || fail "status 0 with room for $limit of $size bytes: $*"
        [ -s err ] || fail "no message after a failed write: $*"
        [ "$2" = record ] || nothing_left "a failed write of $*" # that one keeps its .partial for --resume
        [ ! -e o/file ] || fail "a failed write gave the file its name: $*"
    done
    [ -e "$bin/fail_output.so" ] || return 0
    for ((nth = 1; ; nth++)); do
        empty
        rm -f mark
        LD_PRELOAD=$bin/fail_output.so FAIL_NTH=$nth FAIL_MARK=$work/mark "$@" >out 2>err </dev/null && [ -e mark ] &&
            fail "status 0 although sync or rename $nth failed: $*"
        [ -e mark ] || break
        [ ! -e o/file ] || [ "$(stat -c %s o/file)" -ge $((size - size / 8)) ] || fail "an incomplete file after failure $nth: $*"
        rm -f o/file # only the directory's sync failed
        nothing_left "failure $nth of $*"
        [ "$2" != record ] || break
    done
    [ "$nth" -gt 2 ] || [ "$2" = record ] || fail "the file and its directory are not both synced: $*"
}

start_devnet() { # OPTION...
    rm -f devnet.out
    dsdn-devnet --listen "127.0.0.1:$port" --skip-auth "$@" >devnet.out 2>devnet.err &
    devnet=$!
    wait_line devnet.out
}
port=$(free_port)
da="celestia:http://127.0.0.1:$port?namespace=$(printf '%038d' 0)6473646e2d6f75747075"
start_devnet --blocks submit --first-blocks 3 --home chain --time-step 100 --genesis-time "$(date -u -d '-60 seconds' +%FT%TZ)"
init=(dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1)
succeeds "${init[@]}" -o genesis.json
cp -r chain backup
succeeds dsdn-replay generate --seed 1 --events 300 --events-per-batch 30 -o log.dsdn
succeeds dsdn-replay checkpoint create log.dsdn --at tip -o tip.checkpoint
node=$(dsdn-replay query log.dsdn --table node --format ndjson | sed -n '1s/.*"id":"\([0-9a-f]*\)".*/\1/p')
echo "{\"type\":\"Transfer\",\"payload\":{\"to\":\"$node\",\"amount\":{\"asset\":0,\"units\":\"1\"},\"memo_hash\":null,\"max_fee\":{\"asset\":0,\"units\":\"0\"}}}" >event.json

# ---- every way in which an output is written ----
survives dsdn-replay generate --seed 1 --events 100 -o o/file
survives dsdn-replay export log.dsdn -o o/file
survives dsdn-replay checkpoint create log.dsdn --at tip -o o/file
survives dsdn-replay prove log.dsdn --table node --key "$node" -o o/file
survives dsdn-replay report log.dsdn --require authorised -o o/file
survives dsdn-replay why log.dsdn --table node --key "$node" -o o/file
survives dsdn-replay query log.dsdn --table head --format json -o o/file
for format in csv ndjson; do survives dsdn-replay inspect log.dsdn --where 'index < 2' --format $format -o o/file; done
survives dsdn-replay inspect log.dsdn --format sqlite -o o/file
survives "${init[@]}" -o o/file
survives dsdn-coordinator sample --genesis genesis.json --events 5 -o o/file
survives dsdn key o/file
survives dsdn sign event.json --genesis genesis.json --key key -o o/file
survives dsdn draft event.json --genesis genesis.json --author "$node" -o o/file
for command in "generate --seed 1 --events 100" "export log.dsdn"; do # a log directory
    empty
    # shellcheck disable=SC2086
    ! limited 2000 dsdn-replay $command -o o/dir/ || fail "status 0 after a failed write: $command"
    nothing_left "$command"
done

# ---- standard output ----
same_as() { # FILE ARGUMENT...
    dsdn-replay "${@:2}" -o - 2>err | cmp -s - "$1" || fail "other bytes on standard output: ${*:2}: $(cat err)"
    ! dsdn-replay "${@:2}" -o - 2>err >/dev/full || fail "status 0 although standard output is full: ${*:2}"
}
same_as log.dsdn export log.dsdn
same_as log.dsdn generate --seed 1 --events 300 --events-per-batch 30
same_as tip.checkpoint checkpoint create log.dsdn --at tip
ends 0 dsdn-replay log.dsdn --root-every 1 --events-out -
says '"kind":"root"'
ends 0 "${init[@]}" -o -
mv out piped.json
ends 0 dsdn-coordinator sample --genesis piped.json --events 1 -o -
ends 0 dsdn-node init --data node --genesis genesis.json --zone a --address 127.0.0.1:1 --capacity 1 -o -
says '"registration":"-"' err
mv out registration
[ ! -e ./- ] || fail "a file named - was made"
[ -z "$(ls -A tmp)" ] || fail "temporary files are left: $(ls -A tmp)"

# ---- mistakes are found at the start, and named ----
refuses 2 "cannot write --state runs/today" dsdn-replay --verify log.dsdn --state runs/today/
refuses 2 "--state log.dsdn is not a directory" dsdn-replay --verify log.dsdn --state log.dsdn
refuses 2 "directory does not exist" dsdn-replay report nowhere.dsdn -o runs/report.html
refuses 2 "write celestia:http://127.0.0.1:$port" dsdn-replay --verify "http://127.0.0.1:$port"
refuses 2 "celestia:URL" dsdn-replay --verify mainnet
sed 's/Transfer/Tranfer/' event.json >bad.json
ends 4 dsdn sign bad.json --genesis genesis.json --key key
says '"Tranfer"; did you mean Transfer?' err
sed 's/^{/{"memo":1,/' event.json >bad.json
ends 4 dsdn sign bad.json --genesis genesis.json --key key
says 'unknown key "memo"' err

# ---- the report on an archive does not claim that nothing was left out ----
if can_run "the report in a browser" chromium; then
    succeeds dsdn-replay report log.dsdn --genesis "$(genesis_of log.dsdn)" -o report.html
    mkdir browser
    TMPDIR=$work/browser timeout "$patience" chromium --headless --no-sandbox --disable-gpu --disable-background-networking \
        --host-resolver-rules='MAP * ~NOTFOUND' --no-proxy-server \
        --user-data-dir=browser --dump-dom "file://$work/report.html" >shown 2>err
    grep -q '<span>[^<]*Not proven at assurance level [^<]*authorised[^<]*left out' shown || fail "the report does not state its limits: $(tail -3 err)"
    says '>No fault was found in what was checked.<' shown
fi

# ---- a user who may only read a log directory ----
succeeds dsdn-replay export log.dsdn -o dir/
succeeds dsdn-replay checkpoint import tip.checkpoint dir --expect-root "$(dsdn-replay log.dsdn | sed -n 's/^root: *//p')"
dsdn-replay checkpoint list dir >listed
chmod -R a-w dir
reader=()
[ "$(id -u)" != 0 ] || reader=(setpriv --inh-caps=-all --bounding-set=-all) # root without the right to ignore permissions
ends 0 "${reader[@]}" dsdn-replay checkpoint list dir
says " verified"
cmp -s out listed || fail "a reader gets another list: $(cat out err)"

# ---- a node that fell behind the state directory, or whose chain was reset ----
url=http://127.0.0.1:$port
: >token.admin
call devnet.Produce '[40]' >produced
succeeds dsdn-coordinator sample --genesis genesis.json --events 5 -o bundles
succeeds dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --poll 20 --delay 20 --bundles bundles --once
succeeds dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --poll 20 --delay 20 --bundles registration --once
[ "$(dsdn-replay inspect data/log --require authorised --where 'type == NodeRegistered' --format ndjson | grep -c '"type"')" = 1 ] ||
    fail "standard output of dsdn-node init is not a registration"
call devnet.Produce '[40]' >produced
survives dsdn-replay record "$da" --genesis genesis.json -o o/file
verify=(dsdn-replay --verify "$da" --genesis genesis.json --state state)
ends 0 "${verify[@]}"
user=(--home user --da "$url" --coordinator "http://127.0.0.1:$(free_port)")
succeeds dsdn init --genesis genesis.json "${user[@]}"
ends 0 dsdn nonce "${user[@]}" --timeout "$patience"
[ -n "$(ls -A user/follow/heights)" ] || fail "no height is cached"
first=$(tr -d ' ' <genesis.json | text da_start /dev/stdin)
kill -KILL $devnet && wait $devnet 2>/dev/null
start_devnet --blocks demand --first-blocks $((first + 1)) --seed other
ends 3 "${verify[@]}"
ends 0 dsdn nonce "${user[@]}" # while the new chain is shorter than the cached heights, it looks like a node that is behind
says "no recent block" err
call devnet.Produce '[200]' >produced
refuses 3 "trusted chain" dsdn nonce "${user[@]}" --timeout 6
kill -KILL $devnet && wait $devnet 2>/dev/null
start_devnet --blocks demand --home backup
refuses 6 "is behind" "${verify[@]}"
exit $failed
