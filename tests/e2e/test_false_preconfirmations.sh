#!/bin/bash
# A sequencer reorders, drops, inserts and misreports transactions, openly and under every excuse.  dsdn-replay, the verifier in Node and its page
# report each of these preconfirmations as broken or lapsed, accuse no other, and call none kept without proof.  Then a real sequencer breaks one.
# Usage: test_false_preconfirmations.sh BIN; DSDN_SEED chooses the transactions and the victims.
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
dist=$(realpath -m "$bin/../verifier/dist") seed=${DSDN_SEED:-1}
echo "seed $seed"
wasm_module "$notes/notes.c" 1
false_sequencer v1.wasm "$seed" >deeds || fail "the sequencer"

pick() { jq -c "select($2) | .preconfirmation" deeds >"$1.json" && [ -s "$1.json" ] || fail "no deed is $2"; } # NAME CONDITION
holds() { jq -e "$@" out >/dev/null || fail "not ${*: -1}: $(jq -c '.preconfirmations | del(.items[3:])' out)"; }
audit() { # STATUS NAME SOURCE OPTION...
    ends "$1" dsdn-replay --verify "${@:3}" --genesis genesis.json --preconfirmation "$2.json" --allow-rejected --json
}
all_are() { holds --arg result "$1" --arg reason "$2" 'all(.preconfirmations.items[]; .result == $result and (.reason | contains($reason)))'; }
results() { jq -c '[.ok, .valid, .preconfirmations, .misconduct]' out; }

# ---- every lie in every guise
pick all true
audit 3 all days
test_schema replay <out || fail "not as the schema says"
jq -r 'if .guise == "stranger" then "not_checked"
    elif .guise == "not_yet_posted" then "pending"
    elif .guise == "never_posted" or .guise == "at_the_deadline" then "lapsed"
    elif .touched then (if .guise == "plain" or .guise == "newer_origin" then "broken" else "lapsed" end)
    elif .guise == "newer_origin" then "not_checked"
    else "kept" end' deeds >expected
labelled() { jq -r '"\(.lie) \(.guise)"' deeds | paste - "$1"; }
diff <(labelled expected) <(labelled <(jq -r '.preconfirmations.items[].result' out)) || fail "wrong results"
[ "$(jq -r 'select(.touched) | "\(.lie) \(.guise)"' deeds | sort -u | wc -l)" = 28 ] || fail "not each of four lies was told in seven guises"
holds '.valid and (.ok | not) and .misconduct.total == 8 and all(.misconduct.cases[]; .kind == "broken_preconfirmation")'
holds '([.preconfirmations.items[].misconduct | values] | unique) == ([.misconduct.cases[].id] | sort)'
results >native
jq -r '.misconduct.cases[].id' out >known.txt

# The evidence alone gives the same cases, also without Celestia's proofs.
jq '.misconduct.cases[].evidence.preconfirmation' out >evidence.json
ends 0 dsdn-replay export days -o bare.dsdn
audit 3 evidence bare.dsdn --require authorised
diff known.txt <(jq -r '.misconduct.cases[].id' out) || fail "other IDs"
audit 6 evidence days --known known.txt
holds '.misconduct.known == 8 and (.verdict | startswith("BROKEN: "))'

# ---- each status
pick kept '.guise == "plain" and .lie == "honest" and all(.preconfirmation.outcomes[]; . == 0)'
pick rejected '.guise == "plain" and .lie == "honest" and any(.preconfirmation.outcomes[]; . != 0)'
pick lapsed '.guise == "other_key" and .touched'
pick pending '.guise == "not_yet_posted"'
pick missing '.guise == "never_posted"'
pick doubtful '.guise == "newer_origin" and .lie == "honest"'
ends 0 dsdn-replay --verify days --genesis genesis.json --preconfirmation kept.json --json
holds 'all(.preconfirmations.items[]; has("rejection") | not)'
ends 6 dsdn-replay --verify days --genesis genesis.json --preconfirmation rejected.json --json
all_are rejected NO_NOTE
holds '.valid and .misconduct.total == 0 and (.verdict | startswith("REJECTED: "))'
audit 0 rejected days
holds 'all(.preconfirmations.items[]; .result == "kept" and .rejection == "NO_NOTE")'
refuses 1 "requires --preconfirmation" dsdn-replay --verify days --allow-rejected
audit 6 lapsed days
holds '.valid and .misconduct.total == 0 and (.verdict | startswith("LAPSED: "))'
audit 2 pending days
holds '.valid and (.verdict | startswith("PENDING: "))'
jq -s . kept.json pending.json lapsed.json >array.json
audit 6 array days
ends 3 dsdn-replay --verify days --genesis genesis.json --preconfirmation all.json --allow-rejected --events-out events
says "preconfirmed: $(grep -c broken expected) broken, $(grep -c lapsed expected) lapsed"
says "ID $(head -1 known.txt)"
[ "$(grep -c broken_preconfirmation events)" = 8 ] || fail "the events lack cases"

# The deadline is the last height that counts.
deadline_of() { jq -s '.[0].by_height' "$1.json"; }
audit 0 doubtful days --to "height:$(deadline_of doubtful)"
audit 6 missing days --to "height:$(deadline_of missing)"
all_are lapsed "was not on Celestia"
audit 6 missing days --to "height:$(($(deadline_of missing) - 1))"
all_are not_checked "the audit ends before"

# ---- no source and no short cut changes a result
ends 0 dsdn-replay record days -o recording.dsdn
ends 0 dsdn-replay --verify days --genesis genesis.json --state state
for way in recording.dsdn "recording.dsdn --jobs 4" "days --jobs 4" "days --state state" "days --repeat 2" "days --from seq:1"; do
    read -ra words <<<"$way"
    audit 3 all "${words[@]}"
    results | cmp -s - native || fail "$way gives other results"
done

# ---- what cannot be checked is not kept
not_checked() { audit 6 "${@:2}" && all_are not_checked "$1"; } # REASON NAME SOURCE OPTION...
jq -c '.outcomes[0] += 1' kept.json >forged.json
not_checked "signature does not verify" forged days
not_checked "begins after" kept days --from seq:2
not_checked "ends before" kept days --to seq:0
not_checked "does not prove" kept bare.dsdn --require authorised
not_checked "does not prove" missing bare.dsdn --require authorised
audit 3 kept days --expect-root "$(printf %064d 1)"
all_are not_checked "has not shown that the log is valid"
ends 6 dsdn-replay --verify recording.dsdn --require authorised --preconfirmation kept.json --json
all_are not_checked "does not prove"

: >empty.json
head -c -2 array.json >cut.json
for name in empty.json cut.json deeds none.json; do refuses 1 "cannot read" dsdn-replay --verify days --preconfirmation $name; done
refuses 1 "requires --verify" dsdn-replay days --preconfirmation kept.json
for option in --follow --resume "--sample=1"; do refuses 1 "cannot be used" dsdn-replay --verify days --preconfirmation kept.json "$option"; done

# A certified batch displaces one that kept its preconfirmations.
mkdir quorum && cd quorum || exit 1
false_sequencer ../v1.wasm "$seed" quorum >deeds || fail "the sequencer with a quorum"
pick displaced '.guise == "rolled_back"'
pick posted '.guise == "plain"'
audit 3 displaced days
all_are broken "has no transaction"
audit 3 posted days
all_are not_checked "has a quorum"
cd .. || exit 1
not_checked "another ledger" quorum/posted days

# ---- the verifier
if can_run "Node" node "$dist/verify.js"; then
    in_node() { ends "$1" node "$dist/verify.js" days --genesis genesis.json --preconfirmation "$2.json" --json "${@:3}"; }
    in_node 3 all --allow-rejected
    results | cmp -s - native || fail "Node gives other results"
    in_node 0 kept
    in_node 6 rejected
    in_node 2 pending
    in_node 6 array
    in_node 1 cut
    ends 0 node "$tests_folder/tools/preconfirmations_in_node.mjs" "$dist"
fi
if can_run "the page" browser "$dist/verifier.html"; then
    succeeds node "$tests_folder/browser/verifier_preconfirmations.js" "$dist"
fi

# ---- a real sequencer forgets an open batch, because it is restored from an old copy
mkdir real && cd real || exit 1
start_alone() { # DELAY
    start a --preconfirm-alone --idle 3600000 --delay "$1"
    until_answers a ledger '"no_preconfirmations":null'
}
preconfirmation() { # WHEN: prints that of a new transaction, at once or when it is on Celestia
    timeout "$patience" python3 -c 'import json, sys, dsdn.ledger as l
ledger = l.connect(sys.argv[1])
sent = ledger.send(l.Key.generate(), {"type": "Written", "payload": {"topic": "a", "number": 0, "add": 1}}, wait="preconfirmed")
if sys.argv[2] == "included":
    ledger.confirm(sent.preconfirmation)
print(json.dumps(sent.preconfirmation))' "${address[a]}" "$1" || fail "no preconfirmation"
}
has_results() { # RESULTS COMMAND...
    "${@:2}" --genesis genesis.json --preconfirmation all.json --json >out 2>err
    [ "$(jq -r '[.preconfirmations.items[].result] | join(" ")' out)" = "$1" ]
}
gives() { await has_results "$@" || fail "${*:2} does not give $1: $(jq -c .preconfirmations out)"; } # a server's proofs lag behind its log
catalogue=../v1.wasm
start_devnet --blocks submit --first-blocks 3
found_ledger
start_alone 20
preconfirmation included >all.json
stop a
cp -r a old
start_alone 3600000
preconfirmation early >>all.json
gives "kept pending" dsdn-replay --verify "${address[a]}"
stop a -KILL
rm -r a && mv old a
start_alone 20
preconfirmation included >>all.json
gives "kept broken kept" dsdn-replay --verify "${address[a]}"
gives "kept broken kept" dsdn-replay --verify a
gives "kept broken kept" dsdn-replay --verify "$da" --token-file token.read
if can_run "a ledger's URL in Node" node "$dist/verify.js"; then gives "kept broken kept" node "$dist/verify.js" "${address[a]}"; fi
exit $failed
