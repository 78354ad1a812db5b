#!/bin/bash
# The values of enumerations go by name in `dsdn send`, both clients, keys, selections and `query`, and their numbers still work.
# Usage: test_ledger_enumerations.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
plants=$root/tests/e2e/plants
wasm_module "$plants/plants.c" 1

catalogue=v1.wasm
start_devnet --blocks every=100 --first-blocks 3
found_ledger
start a
new_key user >/dev/null
listed='"wind", "solar", "wave power"'

reading() { echo "{\"type\": \"Metered\", \"payload\": {\"readings\": [$1]}}" >event.json; }
send=(dsdn send event.json --coordinator "${address[a]}" --key user.key)
reading '{"source": "Solar", "plant": 1, "grade": "green", "shift": "night"}, {"source": 7, "plant": 1, "grade": "1"}'
ends 0 "${send[@]}"
reading '{"source": "coal", "plant": 1, "grade": 1}'
"${send[@]}" >out 2>err && fail "an unknown name was sent"
says "readings[0].source: expected a whole number or one of $listed" err

gives() { # PATH FILTER JSON
    ends 0 fetch "${address[a]}/$1"
    [ "$(jq -c "$2" out)" = "$3" ] || fail "$1 gives $(cat out)"
}
gives 'row/plant?key=solar/1' '[.key, .row.source, .row.grade]' '["1/1",1,"18446744073709551615"]'
gives 'row/plant?key=1/1' .row.source 1
gives 'rows/plant?prefix=wave%2520power' '[.rows[].key]' '["7/1"]'
gives 'rows/plant?from=wind&to=SOLAR' '[.rows[].key]' '["1/1"]'
gives 'rows/plant?index=by_grade&prefix=grey/wave%20power' '[.rows[].key]' '["7/1"]'
gives schema '.tables[0].columns | map(.values)[1:]' '[null,[{"name":"grey","value":1},{"name":"green","value":"18446744073709551615"}]]'
for path in 'row/plant?key=coal/1' 'rows/plant?prefix=coal'; do
    ends 0 fetch "${address[a]}/$path"
    jq -r '.. | strings' out >said
    says "use a number or one of $listed" said
done

succeeds timeout "$patience" python3 "$plants/names.py" "${address[a]}"
if can_run "the JavaScript client" node; then
    succeeds timeout "$patience" node "$plants/names.mjs" "${address[a]}"
fi

stop a
query=(dsdn-replay query a --table plant --format ndjson)
selects() { # ROWS OPTION...
    ends 0 "${query[@]}" "${@:2}"
    [ "$(jq -sc 'map(select(.plant < 3) | [.source, .plant])' out)" = "$1" ] || fail "${*:2} gives $(cat out)"
}
selects '[[1,1]]' --key solar/1
selects '[[7,1],[7,2]]' --prefix 'wave power'
selects '[[7,1],[1,1],[7,2]]' --index by_grade
selects '[[1,1],[7,2]]' --index by_grade --prefix green
refuses 1 "it has by_grade" "${query[@]}" --index by_size
refuses 1 "$listed" "${query[@]}" --prefix coal
refuses 1 "cannot be used with --key" "${query[@]}" --prefix solar --key solar/1
exit $failed
