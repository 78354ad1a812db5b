#!/bin/bash
# Every output carries the verdict's warnings, and its command repeats the audit a year later, on a log that has grown.
# usage: test_handed_on.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3
bin=$(realpath "$1") work=$(mktemp -d) devnet=
trap 'clean_up $devnet' EXIT
cd "$work" || exit 1
export PATH=$bin:$PATH HOME=$work
unset DA_AUTH_TOKEN XDG_CACHE_HOME

holds() { [ "$(jq "$1" out)" = true ] || fail "not $1: $(head -c 3000 out)"; }
sql() { python3 -c 'import sqlite3, sys; print(*next(sqlite3.connect("audit.db").execute(sys.argv[1])))' "$1"; }
pin() { echo "$1:$(header_hash "$1")"; }
result() { jq -c '.run // . | [.assurance, .first_seq, .last_seq, .root, .error.code]' out; }
repeats() { # STATUS COMMAND; the result must be $expected
    ends "$1" sh -c "${2/ LOG / celestia:$url } --json"
    [ "$(result)" = "$expected" ] || fail "$2 gives $(result), not $expected"
}

ends 0 bench-old-network net --heights 120 --stopped 400d --time-step 3600000 --validators 4 --keep-for 0
url=http://127.0.0.1:$(free_port)
dsdn-devnet --listen "${url#http://}" --home net/devnet --skip-auth --token-file token --blocks submit --first-blocks 1 >devnet.out 2>devnet.log &
devnet=$!
wait_line devnet.out
genesis=(--genesis net/genesis.json)
record() { ends 0 dsdn-replay record "celestia:$url" "${genesis[@]}" --to "height:$1" --trusted-header "$(pin "$1")" -o "$log" --force; }

# ---- a recording with an awkward name, whose trusted header has expired
log="it's  \$(touch ran) \"a\" log.dsdn" expired="former Celestia validators"
record 60
ends 0 dsdn-replay --verify "$log" "${genesis[@]}" --quiet
says "$expired"
ends 0 dsdn-replay report "$log" "${genesis[@]}" --json
holds '.run | (.warnings | length) == 1 and (.verdict | test("; warning: the trusted header .* days old; as of"))'
expected=$(result) command=$(jq -r .check_again out)

touch known
for format in text csv json; do
    ends 0 dsdn-replay statement "$log" "${genesis[@]}" --account treasury --known known --format $format
    says "$expired"
    says "--expect-root"
    says "--known known"
done
of_statement=$(jq -r .check_again out)
ends 0 dsdn-replay export "$log" "${genesis[@]}" --format sqlite -o audit.db
ends 0 sql "SELECT warnings, check_again FROM verdict"
says "$expired"
says "$command"

ends 0 dsdn-replay cosign "$log" "${genesis[@]}" --key net/key -o signature
says "$expired" signature
says "# check again: $command" signature
printf 'threshold 1\nassurance canonical\nkey %s\n' "$(head -1 signature | cut -d' ' -f6)" >auditors
ends 0 dsdn-replay --verify "$log" "${genesis[@]}" --cosigners auditors --cosignatures signature

record 120
repeats 0 "$command"
says "$expired"
repeats 0 "$of_statement"
[ ! -e ran ] || fail "the shell ran a part of the file's name"

# ---- a failure is met again, and a checkpoint does not come to vouch for itself
ends 3 dsdn-replay report "$log" "${genesis[@]}" --to seq:1 --expect-root "$(printf %064d 0)" --json
expected=$(result)
repeats 3 "$(jq -r .check_again out)"
ends 0 dsdn-replay export net/data --to seq:2 -o plain.dsdn
ends 0 dsdn-replay checkpoint create plain.dsdn --require authorised --at seq:0 -o first
ends 6 dsdn-replay report plain.dsdn "${genesis[@]}" --require authorised --from checkpoint:first --json
says "is not linked to a trusted root"
expected=$(result)
repeats 6 "$(jq -r .check_again out)"

# ---- a Celestia node, whose URL stays private
ends 0 dsdn-replay report "celestia:$url/secret" "${genesis[@]}" --from seq:1 --to height:60 --trusted-header "$(pin 60)" --json
! file_has secret out || fail "the report has the URL"
expected=$(result)
repeats 0 "$(jq -r .check_again out)"
holds '.assurance == "canonical" and .last_header.height == 60'
ends 6 dsdn-replay --verify "celestia:$url" "${genesis[@]}" --to "seq:$(jq '.batches - 1' net/network.json)" --trusted-header "$(pin 60)"
says "pass a newer one with --trusted-header" err
