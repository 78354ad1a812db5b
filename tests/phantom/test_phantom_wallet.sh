#!/bin/bash
# Scenario 6, on two shards: a MuSig2 payment by draft, a silent PayJoin that a restored wallet finds, the ways in which PayJoin fails,
# the roles of a bond, and the dashboard.
# usage: test_phantom_wallet.sh DIRECTORY with the programs
# shellcheck source=tests/phantom/devnet.sh
. "$(dirname "$0")/devnet.sh"

wallet() { # NAME COMMAND ARGUMENT...
    ends 0 dsdn-wallet "$2" --wallet "$1" --json "${@:3}"
    expect_json "$*" out
}
online() { wallet "$@" --timeout "$patience"; }
address() { dsdn-wallet address --wallet "$@"; }
holds() { jq -e "$1" out >/dev/null || fail "not $1: $(head -c 900 out)"; }
sign() { ends 0 dsdn-signer sign --wallet "$1" --yes --json "${@:2}"; }
as_from_windows() { printf '\xef\xbb\xbf' && sed 's/$/\r/'; }
last_batch() { echo $(($(shard_status "$1" sequence) - 1)); }

receive() { # NAME ARGUMENT...: starts an endpoint, and puts its request into ./request
    : >received
    dsdn-wallet receive --wallet "$@" --listen "127.0.0.1:$(free_port)" --json >received 2>receiver.log </dev/null &
    receiver=$!
    pids+=("$receiver")
    wait_line received
    text request received | as_from_windows >request
}
received() { # CONDITION
    wait "$receiver" || fail "the receiver ended with status $?: $(<receiver.log)"
    tail -1 received >out
    holds "$1"
}

start_devnet --seats 1 --shards 2 --set maturity=5,unbonding_anchors=20
export DSDN_PHANTOM_NODE=$url
printf 'caf\xc3\xa9 horse\n' >passphrase
printf 'cafe\xcc\x81 horse \r\n' >retyped
wallet alice init
wallet bob init --seed-file bob.seed
wallet carol init
ends 0 dsdn-signer init --wallet one --seed-file one.seed
ends 0 dsdn-signer init --wallet two --passphrase-file passphrase
dsdn-signer export --wallet one | as_from_windows >watch.json
wallet watcher init --watch watch.json
ends 0 dsdn-wallet init --wallet $'a\e[2J\nb' --seed-file $'c\e]0;d\a'
says 'keys in a?[2J?b.' out
says 'seed is in c?]0;d?.' out
refuses 2 'already holds keys' dsdn-wallet init --wallet bob --seed-file other.seed
[ ! -e other.seed ] || fail "a seed without a wallet was left behind"
! dsdn-wallet init --wallet unseen >/dev/full 2>err && [ ! -e unseen/secret ] || fail "keys were kept although their seed was lost"
dsdn-wallet init --wallet unseen >/dev/null 2>err || fail "init: $(<err)"
says 'seed went to /dev/null' err

await_committees
succeeds dsdn-miner --node "$url" --address "$(address alice)" --count 4
online alice balance --at-least 400

# ---- mistakes are refused, and cost nothing
to=$(address bob)
refuses 1 'checksum' dsdn-wallet pay --wallet alice "${to}q" 1
refuses 1 'comma' dsdn-wallet pay --wallet alice "$to" 1,5
refuses 2 'not enough coins' dsdn-wallet pay --wallet alice "$to" 1000
refuses 1 'not open' dsdn-wallet pay --wallet alice "$(address bob --shard 7)" 1
refuses 1 'above --max-fee' dsdn-wallet pay --wallet alice "$to" 1 --max-fee 0.00001
refuses 1 'watch-only' dsdn-wallet pay --wallet watcher "$to" 1
echo '{"format":"phantom-draft-1"' >cut.json
refuses 4 'cut.json' dsdn-wallet draft finish cut.json

# ---- two signers finish a MuSig2 payment
key=$(dsdn-signer key --wallet one)
ends 0 dsdn-wallet address --wallet watcher --policy "thresh(1,thresh(2,$key,after(3)),after(9000))"
says "Anybody who knows it" err
ends 0 dsdn-wallet address --wallet watcher --policy "thresh(2,thresh(1,after(3),after(4)),$key)"
says "Keep the text of this policy" err
[ "$(wc -l <err)" = 1 ] || fail "a policy that needs a signature: $(<err)"
wallet watcher address --policy "musig($(dsdn-signer key --wallet one), $(dsdn-signer key --wallet two --index 7))"
shared=$(text address out)
online alice pay "$shared" 30
online watcher draft create musig.json "$to" 12 --from "$shared"
refuses 1 'use --yes' dsdn-signer sign --wallet one musig.json
says "Pays       12 PC to $to" err
refuses 1 'above --max-fee' dsdn-signer sign --wallet one --yes musig.json --max-fee 0.00001
refuses 1 'is a pipe' dsdn-signer sign --wallet one --yes <(cat musig.json)
chmod 600 musig.json && ln -s musig.json link.json
sign one link.json
[ -L link.json ] && [ "$(stat -c %a musig.json)" = 600 ] || fail "signing replaced the link, or made the draft readable"
cp -a one backup
as_from_windows <musig.json >again.json
refuses 1 'is encrypted' dsdn-signer sign --wallet two --yes musig.json
sign two musig.json --passphrase-file passphrase
sign two again.json --passphrase-file retyped
refuses 6 "next to sign (round 2 of 2): $key" dsdn-wallet draft finish musig.json
cp musig.json half.json
sign one musig.json
rm -r one && mv backup one
refuses 2 'already used' dsdn-signer sign --wallet one --yes again.json
wallet watcher draft reset again.json
holds '.complete == false'
wallet watcher draft combine half.json musig.json
holds .complete
refuses 2 'already exists' dsdn-wallet draft finish half.json --output one.seed
before_musig=$(last_batch 0)
online watcher draft finish half.json
after_musig=$(last_batch 0)
online watcher balance
holds '.shared == "1799997600"'

# ---- a payment to another shard, and there a silent payment by PayJoin, for which the sender first moves coins
online alice pay "$(address bob --shard 1)" 3
online bob balance --at-least 15
holds '[.coins[] | [.shard, .value]] == [[0, "1200000000"], [1, "300000000"]]'
receive bob 7 --silent --shard 1 --timeout "$patience"
before_payjoin=$(last_batch 1)
online alice pay @request
says 'from shard 0 to shard 1' err
holds '.payjoin and .shard == 1'
payjoin=$(text id out) after_payjoin=$(last_batch 1)
received ".payjoin and .id == \"$payjoin\" and .amount == \"700000000\""

sed 's/..../& /g; s/^p/P/' bob.seed | fold -w 40 | as_from_windows >typed.seed
wallet restored restore --seed-file typed.seed
says 'does not restore shared coins' err
online restored balance
holds "[.coins[] | select(.shard == 1) | [.id, .chain, .value]] == [[\"$payjoin\", \"silent\", \"999998570\"]] and .spendable == \"2199998570\""
online restored pay "$(address alice)" 20 # neither shard has enough
says 'from shard 1 to shard 0' err

# ---- PayJoin fails: the receiver has no coin; it hangs and the sender is killed; it is gone; the sender does not finish
receive carol 1 --timeout "$patience"
online alice pay @request
says 'unavailable' err
holds '.payjoin == false'
received '.payjoin == false and .amount == "100000000"'

receive carol 2 --timeout "$patience"
kill -STOP "$receiver"
dsdn-wallet pay --wallet alice @request --timeout "$patience" 2>/dev/null &
sender=$!
pids+=("$sender")
await test -e alice/pending.json || fail "the sender has not recorded its payment"
{ kill -9 "$sender" "$receiver" && wait "$sender" "$receiver"; } 2>/dev/null
refuses 5 'no new one was made' dsdn-wallet pay --wallet alice @request --timeout "$patience"
online carol balance
holds '.spendable == "300000000"'
online alice pay @request
says 'Sending the original' err

receive carol 4 --timeout 1
endpoint=$(text request received)
online alice draft create original.json @request
post() { curl -s -m "$patience" --data-binary @original.json "${endpoint#*pj=}?v=$1" >out; }
post 1 && holds '.errorCode == "original-psbt-rejected"'
wallet alice draft sign original.json --yes
post 2 && holds '.errorCode == "version-unsupported"'
post 1 && holds '(.inputs | length) == 2 and .paths == null'
received ".payjoin == false and .id == \"$(jq -r .id original.json)\""

# ---- a payment whose result was not printed is not made twice
receive carol 1 --timeout "$patience"
! dsdn-wallet pay --wallet alice @request --timeout "$patience" >/dev/full 2>err || fail "the result was lost, with status 0"
received .payjoin
refuses 5 'no new one was made' dsdn-wallet pay --wallet alice @request --timeout "$patience"

# ---- a smaller amount does not pay a request
receive carol 0.5 --timeout "$patience"
endpoint=$(text request received)
[[ $endpoint =~ :([a-z0-9]+)\? ]] || fail "no address in $endpoint"
online alice pay "${BASH_REMATCH[1]}" 0.49999999
kill "$receiver" # it looks for the payment once more
wait "$receiver"
[ $? = 5 ] || fail "the receiver took a smaller amount: $(cat received receiver.log)"
refuses 1 'above 0' dsdn-wallet receive --wallet carol 0
refuses 1 'go together' dsdn-wallet receive --wallet carol 1 --listen 127.0.0.1:0 --tls-cert cert.pem
refuses 1 'HOST:PORT' dsdn-wallet receive --wallet carol 1 --listen 127.0.0.1:65536

# ---- a signer without a key of the policy adds its preimage
printf '%064d\n' 0 >right.hex
printf '%064d\n' 1 >wrong.hex
locked=$(address watcher --policy 'preimage(2ada83c1819a5372dae1238fc1ded123c8104fdaa15862aaee69428a1820fcda)')
online alice pay "$locked" 1
online watcher draft create preimage.json "$to" 0.5 --from "$locked"
refuses 1 'preimage' dsdn-signer sign --wallet one --yes preimage.json --preimage-file wrong.hex
sign one preimage.json --preimage-file right.hex
holds .complete
online watcher draft finish preimage.json

# ---- only the bond key unlocks a bond
succeeds dsdn-dag-node init spare --genesis net/genesis.json
seat=$(sed -n 's/^seat key *//p' log)
online alice pay "$(address watcher)" 101
refuses 1 '--address' dsdn-wallet bond --wallet watcher spare --draft bond.json
online watcher bond spare --address "127.0.0.1:$(free_port)" --draft bond.json
refuses 1 'bond role' dsdn-signer sign --wallet one --yes bond.json
sign one bond.json --role bond --role wallet
online watcher draft finish bond.json
after_bond=$(last_batch 0)
online watcher balance
holds ".seats == [{seat: \"$seat\", bond: \"10000000000\", leaving: false}]"

online watcher unbond "$seat" --draft unbond.json
ends 0 dsdn-signer restore --wallet payout-only --seed-file one.seed --role payout
refuses 1 "only the seat's bond key" dsdn-signer sign --wallet payout-only --yes --role payout unbond.json
refuses 1 'does not hold the bond key' dsdn-signer sign --wallet payout-only --yes --role bond unbond.json
refuses 6 'bond key has not signed' dsdn-wallet draft finish unbond.json
sign one unbond.json --role bond
online watcher draft finish unbond.json
online watcher balance --at-least 100
holds '.bonded == "0"'
after_unbond=$(last_batch 0)
check_json

# ---- each history adds up to its wallet's coins
for name in alice watcher restored; do
    online "$name" balance
    coins=$(jq -c '[([.spendable, .immature, .payouts | tonumber] | add), (.shared | tonumber)]' out)
    wallet "$name" history
    holds "[([.history[].amount | tonumber] | add), ([.history[].shared | tonumber] | add)] == $coins"
    cp out "$name.history"
done
holds "any(.history[]; .id == \"$payjoin\" and .kind == \"received\" and .amount == \"699998570\")"
cp alice.history out
holds '[.history[].kind] | unique == ["arrived", "mined", "moved", "paid", "received"]'
ends 0 dsdn-wallet history --wallet watcher
says "-12.000024 PC shared (including a fee of 0.000024) to $to" out
says 'bonded    -100.' out
says 'other     +100 PC' out

await reaches 0 certified $((after_unbond + 1)) && await reaches 1 certified $((after_payjoin + 1)) || fail "no certificates"
verify_network

# ---- the dashboard shows each of these at its anchor
serve() { # SHARD
    : >listening
    dsdn-replay serve "net/shards/$1" --listen 127.0.0.1:0 >listening 2>err </dev/null &
    pids+=("$!")
    wait_line listening
    url=$(text listening listening)
}
shows() { # BATCH QUERY CONDITION
    fetch -f "$url/dashboard/$2&at=$1" >out || fail "the dashboard does not answer $2 at batch $1"
    holds "$3"
}
payments='events?where=type==UtxoTxSubmitted'
paid() { echo "any(.events[] | select(.outcome == \"OK\") | .payload; (.inputs | length) == $1 and any(.outputs[]; .value == \"$2\"))"; }
seated="any(.state.tables.seat.list[]; .key == \"$seat\")"
serve 0
shows "$before_musig" "$payments" "$(paid 1 1200000000) | not"
shows "$after_musig" "$payments" "$(paid 1 1200000000)"
shows "$after_musig" 'rows?' "$seated | not"
shows "$after_bond" 'rows?' "$seated"
shows "$after_unbond" 'events?where=type==BondUnlocked' '.events[0].outcome == "OK"'
serve 1
shows "$before_payjoin" "$payments" "$(paid 2 999998570) | not"
shows "$after_payjoin" "$payments" "$(paid 2 999998570)"
exit "$failed"
