#!/bin/bash
# Wallets without secrets, on two shards: through dsdn-signer, and through an independent signer that can also misbehave.
# usage: test_phantom_signer_wallet.sh DIRECTORY with the programs
here=$(realpath "$(dirname "$0")")
# shellcheck source=tests/phantom/devnet.sh
. "$here/devnet.sh"
needs b3sum

address() { dsdn-wallet address --wallet "$@"; }
online() { wallet "$@" --timeout "$patience"; }
has() { # NAME PC: exactly
    online "$1" balance --at-least "$2"
    says "spendable  $2 PC"
}
serve() {
    override --genesis --genesis net/genesis.json "$@"
    start_signer serve w.sock --wallet keys --yes "${merged[@]}"
}
bonds_and_unbonds() { # NAME
    succeeds dsdn-dag-node init "$1-node" --genesis net/genesis.json
    seat=$(sed -n 's/^seat key *//p' log)
    online "$1" bond "$1-node" --address "127.0.0.1:$(free_port)"
    online "$1" unbond "$seat"
    says 'Started unbonding 100 PC'
}

start_devnet --seats 1 --shards 2 --set maturity=5,unbonding_anchors=20
ends 0 dsdn-signer init --wallet keys
refuses 1 'no terminal' dsdn-signer serve w.sock --wallet keys --genesis net/genesis.json
refuses 1 '--genesis' dsdn-signer serve w.sock --wallet keys --yes
refuses 2 'not available' dsdn-wallet init --wallet cold --signer w.sock
serve
[ "$(stat -c %a w.sock)" = 600 ] || fail "others can open the socket"
refuses 2 serve.lock dsdn-signer serve second.sock --wallet keys --genesis net/genesis.json --yes
wallet cold init --signer w.sock
[ ! -e cold/secret ] || fail "the wallet has a secret"
shop=$(new_wallet shop)
wallet friend init
await_committees
ends 0 phantom-miner --address "$(address cold)" --count 3
has cold 375

# ---- payments, also from two shards at once, and a bond
online cold pay "$(address cold --shard 1)" 200
online cold balance --at-least 374
online cold pay "$(address friend --shard 1)" 250
says Moving err
has friend 250
says 'Pays       250 PC to' signer.log
online cold pay "$(address cold)" all
online cold balance --at-least 124
bonds_and_unbonds cold

# ---- silent payments, PayJoin and MuSig2
online friend pay "$(address cold --silent --shard 1)" 10
refuses 1 'a silent payment cannot' dsdn-wallet pay --wallet cold "$(address friend --silent)" 1
online cold pay "$(address friend --silent)" 1 --draft silent.json
refuses 1 'a silent payment cannot' dsdn-wallet draft sign silent.json --wallet cold --yes
ends 0 dsdn-signer sign silent.json --wallet keys --yes
online cold draft finish silent.json
refuses 1 'receiving by PayJoin cannot' dsdn-wallet receive 1 --wallet cold --listen 127.0.0.1:0
dsdn-wallet receive 2 --wallet friend --shard 1 --listen "127.0.0.1:$(free_port)" --timeout "$patience" >request 2>/dev/null &
pids+=("$!")
await file_has payjoin request || fail "no payment request"
online cold pay @request
says 'by PayJoin'
shared=$(address cold --policy "musig($(dsdn-wallet key --wallet cold),$(dsdn-wallet key --wallet friend))" 2>/dev/null)
online cold pay "$shared" 3
online cold draft create shared.json "$shop" 1 --from "$shared"
for member in cold friend cold; do wallet "$member" draft sign shared.json --yes; done
online cold draft finish shared.json

# ---- limits outlive the signer; a signer that is away, slow or of another network pays nothing
kill_signer
refuses 2 'was not sent' dsdn-wallet pay --wallet cold "$shop" 1
serve --max-amount 3 --daily-limit 4.5
refuses 1 '--max-amount' dsdn-wallet pay --wallet cold "$shop" 3
online cold pay "$shop" 2
kill -STOP "$signer"
refuses 2 'did not respond' dsdn-wallet pay --wallet cold "$shop" 2 --timeout 1
kill -CONT "$signer"
online cold pay "$shop" 2
kill_signer
serve --daily-limit 4.5
refuses 1 '--daily-limit' dsdn-wallet pay --wallet cold "$shop" 1
kill_signer
succeeds dsdn-dag-node init other
serve --genesis other/genesis.json
refuses 3 'another network' dsdn-wallet pay --wallet cold "$shop" 1
refuses 3 'another network' dsdn-wallet pay --wallet cold "$(address shop --shard 1)" 1
kill_signer
start_signer serve-seat w.sock --wallet keys --genesis net/genesis.json
refuses 4 'signer of a seat' dsdn-wallet pay --wallet cold "$shop" 1
kill_signer
has shop 5

# ---- on a terminal, only an answer to the question itself counts
timeout "$patience" python3 - "$shop" <<'END' || fail "the signer's question"
import os, pty, subprocess, sys
terminal, its_end = pty.openpty()
signer = subprocess.Popen("dsdn-signer serve w.sock -w keys -g net/genesis.json".split(), stdin=its_end, stderr=its_end)
def read_until(text):
    seen = b""
    while text not in seen: seen += os.read(terminal, 1)
    return seen
try:
    read_until(b"listening")
    for answer, status in (b"n\n", 1), (None, -9), (b"y\n", 0):
        os.write(terminal, b"y\n")
        payer = subprocess.Popen(["dsdn-wallet", "pay", "-w", "cold", sys.argv[1], "1"], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        assert b"1 PC to " + sys.argv[1].encode() in read_until(b"[y/N]")
        if answer: os.write(terminal, answer)
        else: payer.kill()
        assert payer.wait() == status, payer.stderr.read()
        if not answer: read_until(b"withdrawn")
finally:
    signer.terminate()
assert signer.wait() == 0 and not os.path.exists("w.sock")
END
has shop 6

# ---- another implementation
get /status
python3 "$here/little_signer.py" little.sock "$(text network got)" >little.log 2>&1 &
pids+=("$!")
await file_has listening little.log || fail "the little signer: $(<little.log)"
wallet little init --signer little.sock
online friend pay "$(address little --shard 1)" 120
online little pay "$(address little)" 110
online little balance --at-least 119
bonds_and_unbonds little
while read -r mode status message; do
    echo "$mode" >mode
    refuses "$status" "$message" dsdn-wallet pay --wallet little "$shop" 1
    [ ! -e little/pending.json ] || fail "$mode left a transaction behind"
done <<'END'
wrong-key 3 does not sign this transaction
other-amount 3 different transactions
unsigned 6 did not complete
refuse 1 not?[2J today
long 3 too long
hang-up 2 not available
END
echo mute >mode
refuses 2 'did not respond' dsdn-wallet pay --wallet little "$shop" 1 --timeout 1
rm mode
online little pay "$shop" 1
has shop 7
verify_network
exit "$failed"
