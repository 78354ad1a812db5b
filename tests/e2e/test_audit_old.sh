#!/bin/bash
# The commands of docs/guide/audit.md on a network that is 400 days old: from an archival Celestia node and from a ticket.
# usage: test_audit_old.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
declare -A pids
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1
mkdir home
export PATH=$bin:$PATH HOME=$work/home
unset DA_AUTH_TOKEN XDG_CACHE_HOME
after_failure() { exit 1; }

start() { # NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>>"$1.log" </dev/null &
    pids[$1]=$!
    wait_line "$1.out"
}
is() { [ "$(jq -r "$1" out)" = "$2" ] || fail "$1 is $(jq -r "$1" out), not $2"; }
omits() { ! file_has "$1" "$2" || fail "\"$1\" in $2: $(cat "$2")"; }
fault() { call devnet.Fault "[$1]" | grep -q result || fail "the devnet refuses the fault $1"; }
heal() { call devnet.Clear '[0]' >/dev/null; }
counted() { call devnet.Counters "[\"/$1\"]" | jq ".result.$2"; } # CLIENT MEMBER
pin() { echo "$1:$(header_hash "$1")"; }
nothing_is_saved() { [ -z "$(find home -type f)" ] || fail "files in the home: $(find home -type f)"; }

ends 0 bench-old-network net --age 400d --time-step 10800000 --validators 4 --foreign-blobs 4 --keep-for 0
batches=$(jq .batches net/network.json)
url=http://127.0.0.1:$(free_port)
start da dsdn-devnet --listen "${url#http://}" --home net/devnet --skip-auth --token-file token --blocks submit
head=$(call devnet.Info '[]' | jq .result.head)
ends 0 dsdn-replay net/data --json
root=$(jq -r .root out)

# ---- an archival node ----

from() { dsdn-replay --verify "celestia:$url/$1" --genesis net/genesis.json --json "${@:2}"; } # CLIENT OPTION...
is_whole() { is .assurance canonical && is .batches "$batches" && is .root "$root" && is .last_header.height "$head"; }

ends 6 from expired
says "pass a newer one with --trusted-header" err
ends 6 from expired --trusted-header "$(pin $((head / 2)))"
says "pass a newer one with --trusted-header" err
ends 3 from wrong --trusted-header "$((head - 8)):$(header_hash "$head")"
[ "$(counted wrong requests)" -lt 20 ] || fail "a wrong trusted header shows only after $(counted wrong requests) requests"

trusted=$(pin $((head - 8)))
ends 0 from whole --trusted-header "$trusted"
is_whole
is .anchor.header.height $((head - 8))
says "; as of $(date -u -d "@$(($(jq .as_of.time out) / 1000))" '+%F %H:%M') UTC\""
nothing_is_saved
ends 0 from early --trusted-header "$trusted" --to seq:5
is .assurance canonical
is .last_seq 5

# Validators who have left sign another history.  It has the same batches, and ends just below the trusted header.
fault "{\"kind\":\"fork\",\"from\":100,\"to\":$((head - 20)),\"value\":7}"
for more in "" "--to height:50"; do
    # shellcheck disable=SC2086
    ends 3 from forged --trusted-header "$trusted" $more
    is .assurance none
done
heal
nothing_is_saved

# They replace one header.  The next comes late, so the reader takes the false one on its signatures, and only the link shows it.
fault '{"kind":"fork","from":65,"to":65,"value":7}'
fault '{"kind":"latency","value":900,"method":"header.*","from":66,"to":66}'
ends 3 from spliced --trusted-header "$trusted"
says "error CHAIN: height 6" err
heal

# A run that the node lets down goes on at its last final batch, which is 2,000 of the 3,200 heights back.
stall() { fault "{\"kind\":\"status\",\"value\":401,\"method\":\"share.*\",\"from\":$((head - 100)),\"to\":$((head - 100))}"; }
stall
ends 6 from stopped --trusted-header "$trusted"
says "run the same command to continue" err
heal
ends 0 from continued --trusted-header "$trusted"
says "continuing an earlier run" err
is_whole
[ "$(counted continued bytes)" -lt $(($(counted whole bytes) * 4 / 5)) ] || fail "the second run read everything again"
nothing_is_saved

# Progress that rests on one header is not used for another header of that height.
fault "{\"kind\":\"status\",\"value\":401,\"method\":\"share.*\",\"from\":$((head - 2)),\"to\":$((head - 2))}"
ends 6 from stopped --trusted-header "$trusted"
says "run the same command to continue" err
heal
ends 3 from other --trusted-header "$((head - 8)):$(header_hash "$head")"
omits "continuing an earlier run" err
nothing_is_saved

# Progress that has not reached a trusted header is never taken for verified.
stall
ends 6 from stopped --trusted-header "$trusted" --state progress
heal
ends 1 from unanchored --state progress
says "has not reached a trusted header" err
ends 1 from unanchored --state progress --trusted-header "$(pin 10)"
ends 0 from anchored --state progress --trusted-header "$trusted"
is_whole

# ---- a ticket ----

start co dsdn-coordinator serve --genesis net/genesis.json --key net/key --data net/data --da "celestia:$url" --poll 50 --idle 86400000 \
    --listen 127.0.0.1:0 --peers "127.0.0.1:$(free_port)" --mdns off --port-mapping off
invited() { dsdn peers invite --data net/data >invitation 2>&1; }
await invited || fail "no ticket: $(cat invitation)"
ticket=$(grep -om1 'dsdnticket[a-z0-9]*' invitation)
audit() { timeout "$patience" dsdn-replay --verify "$ticket" --genesis net/genesis.json --json "$@"; }

refuses 6 "pass its --genesis" dsdn-replay --verify "$ticket"
ends 0 audit
is .assurance canonical
is .anchor.source ticket
is .warnings '[]'
says "ticket's Celestia header $(pin "$(jq .anchor.header.height out)" | tr A-F a-f), which was not checked independently"
grep -q '^first answer (not the verdict): batches 0 to [0-9]* are intact and signed .* are in Celestia blocks' err || fail "$(cat err)"
nothing_is_saved
ends 0 audit --to "seq:$((batches - 1))" --expect-root "$root"
omits "first answer" err

ends 0 audit --witness "$url/witness" --quiet
omits "rests on the ticket" out
is .witnessed_height "$(jq .last_header.height out)"
[ "$(counted witness requests)" -le 2 ] || fail "the witness got $(counted witness requests) requests"
fault '{"kind":"fork","from":100,"value":7}'
ends 3 audit --witness "celestia:$url"
says "but the node of --witness has" err
heal
ends 6 audit --witness "http://127.0.0.1:$(free_port)"
says "no node of --witness can be asked" err

ends 0 audit --trusted-header "$(pin 100)"
is .assurance canonical
says "former Celestia validators could have signed the later ones" err
is '.warnings | length' 1
ends 0 audit --trusted-header "$(pin 100)" --witness "$url"
is .warnings '[]'
ends 3 audit --trusted-header "$((head - 8)):$(header_hash "$head")"
says "height $((head - 8)): the header is not the trusted one" err
nothing_is_saved

# ---- a node keeps 30 days of proofs and of its log, so its directory is read from a checkpoint ----

http=127.0.0.1:$(free_port)
start node dsdn-node run --data node --genesis net/genesis.json --da "$url" --poll 50 --trusted-header "$trusted" --listen 127.0.0.1:0 \
    --http "$http" --peers 127.0.0.1:0 --mdns off --port-mapping off
call devnet.Produce '[1000]' >/dev/null # batch 2000 becomes final
is_pruned() { [ -e node/log/checkpoints/000000003000.checkpoint ] && [ ! -e node/log/segments/000000000000.seg ]; }
await is_pruned || fail "the node keeps its whole log: $(ls node/log/segments; tail -3 node.log)"
! compgen -G "node/proofs/000000000001-*" || fail "the node keeps all proofs"
notice="the directory is pruned, and is read from its own checkpoint after batch 3000"
pruned() { dsdn-replay --verify node --genesis net/genesis.json --json --to "seq:$((batches - 1))" "$@"; }

ends 6 pruned
says "$notice" err
says "pass --require included with --witness URL or --trusted-header" err
is .anchor.source directory
ends 6 pruned --require included
ends 6 pruned --trusted-header "$trusted"
says "pass --require included" err
for vouch in --trusted-header="$trusted" --witness="$url"; do
    ends 0 pruned --require included "$vouch"
    is '[.assurance, .first_seq, .root] | join(" ")' "included 3001 $root"
    says "$notice" err
    says "the state after batch 3000 is trusted, not verified"
done
ends 0 dsdn-replay --verify node --genesis net/genesis.json --require included --witness "$url"
ends 3 pruned --require included --trusted-header "$((head - 8)):$(header_hash "$head")"
ends 0 pruned --require authorised
is '[.assurance, .first_seq, .root] | join(" ")' "authorised 1001 $root"

head_row() { dsdn-replay query --table head --format json --at "seq:$2" "$1" "${@:3}"; } # SOURCE BATCH OPTION...
is_true_at() { cmp -s out <(head_row net/data "$1" --require authorised) || fail "the node's directory has another head after batch $1"; }
included=(--require included --genesis net/genesis.json --trusted-header "$trusted")
for pins in --quiet --trusted-header="$trusted"; do
    ends 6 head_row node 3100 "$pins"
    says "to trust it, pass --require authorised, or --require included with pins" err
done
ends 0 head_row node 3100 "${included[@]}"
is_true_at 3100
says "$notice; --require authorised reads earlier batches" err
ends 2 head_row node 1500 "${included[@]}"
ends 0 head_row node 1500 --require authorised
is_true_at 1500
says "${notice/3000/1000}" err
ends 2 head_row node 500 --require authorised

# ---- a chain that stopped five days ago ----

ends 0 bench-old-network stopped --heights 40 --stopped 5d --time-step 60000 --validators 4
url=http://127.0.0.1:$(free_port)
start stopped dsdn-devnet --listen "${url#http://}" --home stopped/devnet --skip-auth --blocks submit --first-blocks 1
ends 6 dsdn-replay --verify "celestia:$url" --genesis stopped/genesis.json
says "the newest block of the source is 5 days old" err
says "--to" err
ends 0 dsdn-replay --verify "celestia:$url" --genesis stopped/genesis.json --to height:30
omits warning err
