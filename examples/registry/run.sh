#!/bin/bash
# Lives through the registry's year 2026 on a local chain, with a clock that jumps.  BLOCKS is the size of the import.
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
faketime=(/usr/lib/*/faketime/libfaketimeMT.so.1)
needs "Rust with its WebAssembly target" test -d "$(rustc --print target-libdir --target wasm32-unknown-unknown)"
needs "the Python package" python3 -c 'import dsdn.ledger'
needs faketime test -e "${faketime[0]}"
needs "a scratch database in PGDATABASE" psql -c '' "${PGDATABASE:-service=none}"
blocks=${BLOCKS:-2000}

# ---- the rules, and those of the summer
build() { cargo build --quiet --release --target-dir target && cp target/wasm32-unknown-unknown/release/rules.wasm "$1"; }
rm dsdn-ledger && cp -rL "$example/dsdn-ledger" . && rm -f Cargo.lock
build rules-1.wasm
dsdn-replay fixture check stories --catalogue rules-1.wasm
patch --quiet -p0 <rules-2.patch
build rules-2.wasm

# ---- the clock, the chain, and what the later steps share
set_clock() { today=$(date -ud "$1" +%F) && printf '%+d\n' $(($(date -ud "$today 09:00" +%s) - $(LD_PRELOAD='' date +%s))) >clock.new && mv clock.new clock; }
set_clock 2026-01-05
export LD_PRELOAD=${faketime[0]} FAKETIME_TIMESTAMP_FILE=$PWD/clock FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1
export FAKETIME_FORCE_MONOTONIC_FIX=0 DSDN_HOME=$PWD/home XDG_CACHE_HOME=$PWD/cache
await() { local end=$((SECONDS + 120)); until "$@" &>/dev/null; do ((SECONDS < end)) || { tail ./*.log; echo "gave up on: $*"; exit 1; }; sleep 0.1; done; }
start() { # NAME COMMAND...: sets `url` to where it listens
    : >"$1.out"
    "${@:2}" --listen 127.0.0.1:0 >"$1.out" 2>>"$1.log" &
    await test -s "$1.out"
    url=$(head -1 "$1.out" | jq -r ".url // .listening")
}
start devnet dsdn-devnet --blocks every=200 --first-blocks 3 --token-file token
da="celestia:$url?namespace=$(printf %038d 0)72656769737472793031"
host=(dsdn-coordinator --genesis genesis.json --da "$da" --api-token-file api.token --poll 50)
sequencer() {
    start sequencer "${host[@]}" --key sequencer.key --reading-key host-reading.key --token-file token.write --data data --idle 500 "$@"
    ledger=$url sequencer=$!
    await curl -sf "$ledger/ready"
}
get() { curl -sf -H "Authorization: Bearer $(<api.token)" "$ledger/$1"; }
shows() { get "$1" | jq -e "$2"; }
send() { dsdn send - --changes --key "$1.key" --coordinator "$ledger" --api-token-file api.token <<<"{\"type\": \"$2\", \"payload\": $3}"; }
go_to() { # DATE: in steps, because a header of Celestia is trusted for only a week
    while [[ $today < $1 ]]; do
        set_clock "$(printf '%s\n' "$(date -ud "$today + 6 days" +%F)" "$1" | sort | head -1)"
        await shows "row/head?key=0" ".row.time_ms | tonumber >= $(date -ud "$today" +%s000)"
    done
}

# ---- January: a private ledger, whose founder is the regulator, and the import
for name in regulator issuer ann ben auditor; do declare "$name=$(dsdn key $name.key)"; done
# shellcheck disable=SC2154 # declared above
dsdn-coordinator init --private --catalogue rules-1.wasm --network registry --founder "$regulator" --key sequencer.key \
    --da "$da" --token-file token.read -o genesis.json
sequencer
# shellcheck disable=SC2154
send regulator OfficerSet "{\"key\": \"$issuer\", \"role\": \"issuer\"}"
# shellcheck disable=SC2154
printf 'id,key\n1,%s\n2,%s\n' "$ann" "$ben" >accounts.csv
{ # Each block has 100 MWh of Ann's.  Every other one expires with the year.
    echo first,to,quantity,facility,source,vintage,expires
    seq 0 $((blocks - 1)) | awk '{ printf "%d,1,100,%d,wind,202512,%d-12-31T23:00:00Z\n", 100 * $1 + 1, $1 % 900, 2027 - $1 % 2 }'
} >blocks.csv
python3 load.py "$ledger" | expect "had 0 already"
python3 load.py "$ledger" | expect "had $(((blocks + 999) / 1000)) already"
send regulator ImportClosed "{\"blocks\": $blocks}"

# ---- spring: a transaction returns the serial number that the rules have assigned
go_to 2026-02-27
send ann Transferred '{"first": 1, "quantity": 5, "to": 2}'
go_to 2026-03-10
send issuer Issued "{\"to\": 2, \"quantity\": 7, \"facility\": 1, \"source\": \"solar\", \"vintage\": 202602, \"expires\": $(date -ud 2027-03-01 +%s000)}" |
    expect $((100 * blocks + 1))
send ann Transferred '{"first": 201, "quantity": 30, "to": 2}'
send ann Transferred '{"first": 401, "quantity": 12, "to": 2}'

# ---- summer: new rules need the regulator's approval, and then a week's notice
go_to 2026-06-01
kill $sequencer && wait $sequencer
sequencer --catalogue rules-2.wasm --upgrade
go_to 2026-06-10
shows schema '.rules == 1'
dsdn approve rules-2.wasm --key regulator.key --coordinator "$ledger" --api-token-file api.token --yes
go_to 2026-06-16
shows schema '.rules == 1'
go_to 2026-06-18
await shows 'row/block?key=1' '.row.country == "DK"'

# ---- autumn: Ben retires certificates for a customer, whose name stays in the registry's own files
go_to 2026-10-01
beneficiary=$(python3 -c 'import json; from dsdn.ledger import conceal
concealed = conceal("Müller GmbH")
json.dump(concealed.opening, open("opening.json", "w"))
print(concealed.hash)')
send ben Retired "{\"first\": 201, \"quantity\": 10, \"beneficiary\": \"$beneficiary\"}"

# ---- the audit of the year.  Its key shows nothing after 2 January.
dsdn reading-key reading.key --until 2027-01-02 -o 2026.key
verify() { dsdn-replay --verify "$ledger" --genesis genesis.json "$@"; }
audit() { verify "$@" 2>&1 && echo "status 0" || echo "status $?"; }
go_to 2027-01-01
await verify --to 2026-12-31 --reading-key 2026.key --trust-approver "$regulator" # until the new year's first batch is final
go_to 2027-01-05
audit --to 2026-12-31 | expect "status 6"
audit --to 2026-12-31 --reading-key 2026.key | expect "status 6"
audit --to 2026-12-31 --reading-key 2026.key --trust-approver "$regulator" --require canonical | expect "status 0"
audit --to 2027-01-03 --reading-key 2026.key --trust-approver "$regulator" | expect "status 6"

# ---- Ann checks her balance.  Half of her blocks have expired.
header=$(dsdn-replay doctor "$da" --genesis genesis.json --token-file token.read --reading-key host-reading.key 2>&1 | grep -Eo -m1 '[0-9]+:[0-9a-f]{64}' || true)
start auditor "${host[@]}" --read-only --key auditor.key --reading-key host-reading.key --token-file token.read --data auditor \
    --trust-approver "$regulator" --history-from "$ledger" --trusted-header "$header"
await curl -sf "$url/ready"
genesis=$(get ledger | jq -r .genesis)
# shellcheck disable=SC2154
python3 holder.py fetch "$url" "$genesis" "$auditor" 1 >answer.json
python3 holder.py check "$genesis" "$auditor" 1 <answer.json | expect "account 1 has $((100 * (blocks - blocks / 2) - 47)) MWh"
await dsdn-replay answer answer.json "$ledger" --genesis genesis.json --reading-key host-reading.key

# ---- What did Ann transfer in March?
dsdn-mirror --to "dbname=$PGDATABASE" --schema registry --genesis genesis.json --ledger "$ledger" --reading-key host-reading.key --data mirror --once
LD_PRELOAD='' psql -XAt -c "SELECT 'in March: ' || string_agg(amount || ' MWh to ' || to_key, ', ' ORDER BY time, amount DESC)
    FROM registry.dsdn_movements WHERE from_key = '1' AND time >= '2026-03-01 UTC' AND time < '2026-04-01 UTC'" |
    expect "in March: 30 MWh to 2, 12 MWh to 2"
