#!/bin/bash
# A ledger's tokens, and a search for markers in all that a private ledger shows to outsiders.  A public ledger goes first, to show that
# the search finds them.
# Usage: test_ledger_doors.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi curl jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
marked=$root/tests/e2e/marked amount=7340912865527 catalogue=

build() { succeeds clang "@$root/sdks/ledger/c/flags.txt" -I"$root/sdks/ledger/c" -I"$root" "$marked/marked.c" -o "$@"; }
build quaggamark1.wasm -DRULES=1
build quaggamark2.wasm -DRULES=2
build quaggamark2-faulty.wasm -DRULES=2 -DFAULTY
user=$(new_key user) b=$(new_key b)

markers() { python3 "$marked/markers.py" "$@" || fail "markers.py $*"; }
finds() { # MARKERS PATH...
    local found
    found=$(markers find "$user" "${@:2}" | xargs)
    [ "$found" = "$1" ] || fail "the markers in ${*:2} are \"$found\", not \"$1\""
}

get() { read -r token <api.token && api_token=$token fetch "${address[$1]}/$2"; }
status_with() { curl -s -m "$patience" -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $1" "${address[a]}/ledger"; }
gets() { [ "$(status_with "$1")" = "$2" ]; } # TOKEN STATUS
tells() { get "$1" "$2" >page && file_has "$3" page; }
has_ended() { ! kill -0 "${pid[$1]}" 2>/dev/null; }

# This Celestia makes blocks only on request, and a host that sees none for long is stale.
produced=0
with_blocks() { # COMMAND...
    "$@" && return
    ((produced == SECONDS)) || call devnet.Produce '[2]' >/dev/null
    produced=$SECONDS
    return 1
}
until_tells() { await with_blocks tells "$@" || fail "$1/$2 has no $3: $(head -c 600 page)"; }
until_written() { await with_blocks file_has "$@" || fail "no \"$1\" in $2: $(tail -c 600 "$2")"; }

# A host's messages are appended, so that none escapes the search.
launch() { # HOST OPTION...
    address[$1]=${address[$1]:-http://127.0.0.1:$(free_port)}
    coordinate "$@" "${host_options[@]}" --idle 3600000 --verbose >>"$1.log" 2>&1 &
    pid[$1]=$!
}
serve() { launch "$@" && until_tells "$1" ledger '"stale":null'; }

pay() { echo "{\"type\": \"QuaggamarkPaid\", \"payload\": {\"holder\": \"$1\", \"amount\": \"$2\", \"is_hidden\": ${3:-false}}}" >event.json; }
# A host that has restarted looks for its last blobs in further blocks, before it posts new ones.
amid_blocks() { # COMMAND...
    "$@" &
    pid[command]=$!
    await with_blocks has_ended command && wait "${pid[command]}"
}
send() { amid_blocks dsdn send event.json --key user.key --coordinator "${address[$1]}" --api-token-file api.token "${@:2}"; }
goes_wrong() { # STATUS HOW
    echo "{\"type\": \"QuaggamarkFailed\", \"payload\": {\"how\": \"$2\"}}" >event.json
    ends "$1" send a
}

found() { # OPTION...: on a new Celestia, two days ago
    start_devnet --age 3d --time-step 600000 --first-blocks 3 --blocks submit
    call devnet.CatchUp '[172800]' >/dev/null
    succeeds dsdn-coordinator init --catalogue quaggamark1.wasm --network marked --key a.key --da "$da" --token-file token.read -o genesis.json \
        --parameter attest_every=2 --parameter fork_window=2 --parameter origin_lag_max=600 "$@"
}

# It breaks the invariant and the books, is rejected, panics, and has a deadline fail.  Then its day is published.
plant() {
    pay narwhalmark $amount
    ends 0 send a --changes
    says "quaggamark_purse narwhalmark: {"
    says "\"quaggamark_cash\": \"$amount\""
    pay narwhalmark $amount true
    ends 0 send a --json
    [ "$(jq -r '.details.changes[].row.quaggamark_cash' out)" = $((2 * amount)) ] || fail "the changed rows: $(cat out)"
    goes_wrong 3 rejection
    goes_wrong 3 panic
    goes_wrong 0 deadline
    pay other 1
    ends 0 send a
    [ "$(wc -l <out)" = 1 ] || fail "rows are printed for a script that has not asked: $(cat out)"
    for alert in 'breach{of="books"} 1' 'breach{of="invariants"} 1' 'rule_failed 1'; do until_tells a metrics "dsdn_ledger_$alert"; done
    yesterday=$(date -ud yesterday +%F)
    call devnet.CatchUp '[0]' >/dev/null
    until_tells a index.txt "$yesterday"
    until_tells a ready '"ready":true'
}

# ---- tokens on a public ledger
found --public
host_options=(--api-token-file api.token)
address[a]=http://127.0.0.1:$(free_port)
(umask 077 && echo 'guess-me' >api.token)
(coordinate a "${host_options[@]}") >out 2>err
[ $? = 1 ] && file_has "line 1 has a token of under 16" err && ! file_has guess-me err || fail "a short token: $(cat err)"
printf '%s\n' the-token-of-the-back-end '# the next one is withdrawn' the-token-of-a-former-reader >api.token
serve a
plant

markers outside "${address[a]}" any >outside
markers blobs "$url"
finds "holder amount author" blobs
finds "rules holder amount author" a/days/*.dsdn
finds "rules holder" genesis.json
finds "rules holder amount author" outside
finds "rules holder amount" a.log
[ ! -e a/withheld.log ] || fail "a public ledger withholds messages"

# The body is not asked for.
curl -sS -m "$patience" -v -H 'Expect: 100-continue' --expect100-timeout "$patience" --data-binary @blobs "${address[a]}/transactions" >out 2>err
says UNAUTHORIZED
! file_has "100 Continue" err || fail "the server asks for a body before the token"

# ---- a withdrawn token loses its stream, and a file without tokens lets nobody in
curl -sN -H "Authorization: Bearer the-token-of-a-former-reader" "${address[a]}/changes" >stream &
pid[stream]=$!
until_says ": state" stream
echo the-token-of-the-back-end >api.token
await has_ended stream || fail "the stream of a withdrawn token goes on"
gets the-token-of-a-former-reader 401 && gets the-token-of-the-back-end 200 || fail "the changed tokens"
: >api.token
await gets the-token-of-the-back-end 401 || fail "the last token cannot be withdrawn"
echo the-token-of-the-back-end >api.token
await gets the-token-of-the-back-end 200 || fail "a corrected file is not read"

# ---- dsdn send
unsent() { refuses "$1" "$2" dsdn send event.json --key user.key --coordinator "${@:3}"; }
dead=("http://127.0.0.1:$(free_port)" "http://127.0.0.1:$(free_port)")
echo the-token-of-a-former-reader >former.token
unsent 1 "needs a token; pass it with --api-token-file" "${address[a]}"
unsent 1 "${address[a]} does not accept the token" "${dead[0]},${address[a]}" --api-token-file former.token
unsent 2 "${dead[0]}: no connection; no coordinator answers at ${dead[1]}" "${dead[0]},${dead[1]}" --timeout 1
# This address is the machine's own too, but does not count as such.
exposed="http://0.0.0.0:${address[a]##*:}"
unsent 1 "the token would go to $exposed unencrypted" "$exposed" --api-token-file api.token
ends 0 dsdn send event.json --key user.key --coordinator "$exposed" --api-token-file api.token --allow-plain-http
stop a
stop devnet
rm -rf a a.log blobs* api.token genesis.json devnet.out ./*approver.key

# ---- a private ledger
found --private
(coordinate a --reading-key host-reading.key) >>a.log 2>&1
[ $? = 1 ] && file_has "need --api-token-file" a.log || fail "a private host without tokens: $(cat a.log)"
host_options=(--api-token-file api.token --reading-key host-reading.key)
(coordinate a "${host_options[@]}" --feed "tcp://127.0.0.1:$(free_port)") >>a.log 2>&1
[ $? = 1 ] && file_has "cannot have --feed" a.log || fail "a private host with a feed: $(cat a.log)"
link=127.0.0.1:$(free_port)
serve a --standby "$b" --standby-address "$link"
serve b --standby-listen "$link"
plant
new_key auditor >/dev/null
address[auditor]=http://127.0.0.1:$(free_port)
dsdn-coordinator --read-only --key auditor.key --genesis genesis.json --data auditor --da "$da" --token-file token.read --poll 30 \
    --listen "${address[auditor]#http://}" "${host_options[@]}" --verbose >auditor.log 2>&1 &
pid[auditor]=$!
until_tells auditor ready BREACH

shows_nothing() { # HOST...: those that run
    local host
    markers blobs "$url"
    for host; do
        markers outside "${address[$host]}" none
        for route in metrics status ready; do get "$host" $route || fail "$host/$route"; done
    done >outside
    finds "" blobs outside genesis.json ./*/days a.log b.log auditor.log
}
shows_nothing a b auditor
markers inside "${address[a]}" >inside
finds "rules holder balance" inside
finds "rules holder amount" a/withheld.log
for text in "the books do not balance" "the rows break an invariant" "a deadline or a migration has failed" "the rule of an event failed"; do
    says "$text (the details are private, and are in withheld.log" a.log
done

# ---- a rollback.  Only a quorum can roll the log back, and a private ledger has none.  But what was preconfirmed is undone if it
# misses Celestia, and a host can be restored to an older state.
stop a
cp -a a backup
serve a --standby-address "$link"
pay narwhalmark2 1
ends 0 send a
until_tells a ledger '"no_preconfirmations":null'
call devnet.Fault '[{"kind":"status","method":"blob.Submit","value":503}]' >/dev/null
succeeds python3 -c 'import sys, dsdn.ledger as l
ledger = l.connect(sys.argv[1], token=open("api.token").read().strip())
event = {"type": "QuaggamarkPaid", "payload": {"holder": "undone", "amount": 1, "is_hidden": False}}
open("undone.tx", "wb").write(ledger.prepare(l.Key.from_seed(open("user.key").read()), event).bytes)' "${address[a]}"
curl -sS -m "$patience" -H "Authorization: Bearer $(cat api.token)" --data-binary @undone.tx "${address[a]}/transactions?wait=preconfirmed" >out
says '"state":"preconfirmed"'
stop a -KILL
stop b
call devnet.Produce '[601]' >/dev/null
call devnet.Clear '[0]' >/dev/null

# ---- a takeover, after which the restored host is the standby
rm -r a && mv backup a
launch b --take-over 1 --standby "$(jq -r .payload.coordinator genesis.json)"
until_tells b ledger '"epoch":1'
pay narwhalmark2 1
ends 0 send b
serve a
until_tells a ready STANDBY
tells b 'row/quaggamark_purse?key=undone' '"row":null' || fail "the preconfirmed row was not undone: $(cat page)"
shows_nothing a b auditor

# ---- upgrades: one whose migration fails, before and after its approval, and one that takes effect
approve() { ends 0 amid_blocks dsdn approve "$1" --waive-notice --key approver.key --coordinator "${address[b]}" --api-token-file api.token; }
stop b
serve b --upgrade --catalogue quaggamark2-faulty.wasm
until_written "the upgrade would fail even with consent: the module was refused" b.log
says "a migration fails" b/withheld.log
approve quaggamark2-faulty.wasm
until_written "The old rules stay in force" b.log
shows_nothing b
stop b
serve b --upgrade --catalogue quaggamark2.wasm
approve quaggamark2.wasm
for host in a b; do until_tells $host schema '"rules":2'; done
pay narwhalmark2 1
ends 0 send b
shows_nothing a b auditor

# ---- the error that ends a host
stop a
(coordinate a "${host_options[@]}" --catalogue quaggamark2-faulty.wasm) >>a.log 2>&1
[ $? = 6 ] && tail -1 a.log | grep -q "module.*withheld.log" || fail "a host with another module: $(tail -3 a.log)"
finds "" a.log

# ---- forced inclusion publishes the transaction, and nothing else
direct=(dsdn send event.json --key user.key --direct --da "$url" --token-file token.write)
with_server=(--coordinator "${address[b]}" --api-token-file api.token)
pay narwhalmark $amount
refuses 1 "--accept-publication" "${direct[@]}" "${with_server[@]}"
refuses 1 "--accept-publication" "${direct[@]}" --genesis genesis.json --reading-key reading.key
refuses 6 "--reading-key" "${direct[@]}" --genesis genesis.json --accept-publication
markers blobs "$url"
finds "" blobs
ends 0 amid_blocks "${direct[@]}" --accept-publication "${with_server[@]}"
ends 0 amid_blocks "${direct[@]}" --accept-publication --genesis genesis.json --reading-key reading.key
blind=(--genesis genesis.json --catalogue quaggamark2.wasm --accept-publication)
refuses 1 "next nonce is unknown" "${direct[@]}" "${blind[@]}"
next=$(($(get b "nonce/$user" | jq .nonce) + 1))
draft=(dsdn draft event.json --genesis genesis.json --author "$user" --nonce "$next" -o draft.json)
refuses 6 "pass the module with --catalogue" "${draft[@]}"
ends 0 "${draft[@]}" --catalogue quaggamark2.wasm
mv draft.json event.json
refuses 6 "outcome cannot be read" "${direct[@]}" "${blind[@]}"
until_tells b "nonce/$user" "\"nonce\":$next"
markers blobs "$url"
finds "holder amount author" blobs
exit $failed
