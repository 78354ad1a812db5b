#!/bin/bash
# The faucet of a coordinator on a network with gas: it opens itself, pays for a proof of work, and submits nothing that is rejected.
# usage: test_faucet.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
profile=testnet
add_key faucet alice bob carol dave
start_devnet
write_genesis 0 --faucet "${key[faucet]}=1500"
faucet=(--faucet-key faucet.key)

ask() { # METHOD NAME QUERY STATUS [CODE]
    local status
    status=$(curl -s -m "$patience" -X "$1" -o answer -w '%{http_code}' "$http/faucet/${key[$2]}?$3")
    [ "$status" = "$4" ] && [ "$(text code answer)" = "${5:-}" ] || fail "$1 for $2 with $3: $status $(cat answer)"
}
is_open() { fetch -f "$http/faucet/${key[dave]}?amount=1" >/dev/null; }
is_idle() { fetch "$http/status" | jq -e '.publisher.next == .log.next' >/dev/null; }
solve() { # NAME: prints the query of a proof
    fetch -f "$http/faucet/${key[$1]}?amount=1" | python3 -c '
import hashlib, itertools, json, sys
answer = json.load(sys.stdin)
challenge, below = bytes.fromhex(answer["challenge"]), (1 << 256 - answer["bits"]).to_bytes(32, "big")
work = next(n for n in itertools.count() if hashlib.sha256(challenge + n.to_bytes(8, "little")).digest() < below)
print("time=%s&work=%d" % (answer["time"], work))'
}

start_coordinator
ends 2 as alice faucet
says "no coordinator of this home has a faucet" err
stop coordinator
start_coordinator "${faucet[@]}"
client=(dsdn faucet --home home --key alice.key)
ends 0 dsdn faucet --home home --key alice.key --json
jq -e ".details | .amount == \"100000000000\" and .to == \"${key[alice]}\"" out >/dev/null || fail "no payment: $(cat out)"
refuses 6 COOLDOWN_ACTIVE "${client[@]}"
refuses 1 EXCEEDS_LIMIT "${client[@]}" "${key[bob]}" 1000.00000001
refuses 6 FAUCET_EMPTY "${client[@]}" "${key[bob]}" 500
refuses 1 "the recipient" "${client[@]}" dsdn1nobody
refuses 1 "is a secret key" "${client[@]}" "$(cat alice.key)" 1
key[typo]=02$(printf '%062d' 0)
refuses 1 "not a public key" "${client[@]}" "${key[typo]}" 1
ask GET typo amount=1 400 PARAMETER
ask GET faucet amount=1 400 PARAMETER

# ---- new terms ----
faucet+=(--faucet-limit 300 --faucet-cooldown 3)
stop coordinator
start_coordinator "${faucet[@]}"
await is_open || fail "the faucet does not take its new terms"

# ---- a pending payment counts, also after a crash; no batch is made meanwhile ----
stop coordinator
start_coordinator "${faucet[@]}" --delay 600000 --idle 600000
await is_open || fail "the faucet does not open"
await is_idle || fail "a batch is still under way"
proof=$(solve bob)
ask POST bob amount=1 403 PROOF_INVALID
ask POST carol "amount=1&$proof" 403 PROOF_INVALID
ask POST bob "$proof" 202
ask POST bob "amount=1&$proof" 429 COOLDOWN_ACTIVE
stop coordinator KILL
start_coordinator "${faucet[@]}" --delay 600000 --idle 600000
await is_open || fail "the faucet does not open"
ask POST bob "amount=1&$proof" 429 COOLDOWN_ACTIVE
ask GET carol amount=20000000000 409 FAUCET_EMPTY

# ---- a proof does not pay again after the cooldown ----
stop coordinator
start_coordinator "${faucet[@]}"
await fetch -f "$http/faucet/${key[bob]}?amount=1" >/dev/null || fail "the cooldown does not end"
ask POST bob "amount=1&$proof" 403 PROOF_EXPIRED

stop coordinator
dsdn-replay inspect coordinator/log --require authorised --format ndjson --quiet --where "author == ${key[faucet]}" >events
jq -es 'all(.outcome == "OK") and map(select(.type == "FaucetDispensed").payload.amount.units) == ["100000000000", "30000000000"]
    and (map(select(.type == "FaucetOpened")) | length) == 2' events >/dev/null || fail "the faucet's events are $(cat events)"
finish
