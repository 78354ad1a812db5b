#!/bin/bash
# A Celestia node as a provider runs it: a chain ID of its own, other people's blobs in every block, a rate limit and pruning.
# usage: test_provider.sh DIRECTORY with dsdn-replay, dsdn-coordinator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(mktemp -d)
devnet='' coordinator=''
trap 'clean_up $devnet $coordinator' EXIT
cd "$work" || exit 1
unset DA_AUTH_TOKEN
ns=$(printf %038d 0)6473646e2d7465737432

dsdn-devnet --listen 127.0.0.1:0 --token-file token --chain-id mocha-7 --age 1d --first-blocks 3 --blocks submit --foreign-blobs 8 \
    --keep-for 1h >line 2>devnet.err &
devnet=$!
wait_line line
url=$(text url line)
da="celestia:$url?namespace=$ns"

# ---- the chain ID comes from the node ----

init=(dsdn-coordinator init --network n --key key --da "$da" --token-file token.write)
ends 0 "${init[@]}" -o own.json
says 'the node is on chain mocha-7' err
says '"mocha-7"' own.json
ends 3 "${init[@]}" --chain-id mocha-4 -o other.json
says 'does not belong to chain mocha-4, but to mocha-7' err
ends 1 "${init[@]}" --profile devnet -o other.json
says 'needs --chain-id devnet-1' err

DA_NETWORK=mocha dsdn-coordinator serve --data served --da-rpc-url "$url" --da-namespace "${ns%2}3" --token-file token.write \
    --listen 127.0.0.1:0 >served.out 2>&1 &
coordinator=$!
until_says '"mocha-7"' served/genesis.json
kill $coordinator
wait $coordinator
coordinator=''

# ---- a generated network, audited under a rate limit ----

ends 0 dsdn-coordinator sample --shape busy --events 500 --da "$da" --token-file token.write -o genesis.json
says "\"version_major\": $(newest_major)," own.json
says "\"version_major\": $(newest_major)," genesis.json
call devnet.Produce '[300]' >/dev/null
reading=(--genesis genesis.json --token-file token.read)
ends 0 dsdn-replay --verify "celestia:$url" "${reading[@]}" --json
says '"events":500,"rejected":{}'
root=$(text root out)

call devnet.Fault '[{"kind":"rate_limit","value":60}]' >/dev/null
ends 0 dsdn-replay --verify "celestia:$url/limited" "${reading[@]}" --json
says '"assurance":"canonical"'
says "\"root\":\"$root\""
call devnet.Counters '["/limited"]' >counters
! file_has share.GetRow counters || fail "a refusal made the reader ask for rows: $(<counters)"
# Only those that were under way when the limit showed, and a few after that.
(($(number refused counters) <= 100)) || fail "too many refusals: $(<counters)"

# ---- doctor ----

dsdn-replay doctor "celestia:$url" "${reading[@]}" >out 2>err
says 'one every 2.6 s, so the genesis'"'"'s fork_window lasts 87 minutes, origin_lag_max 52 minutes, price_notice 7.0 days'
[[ $(<out) =~ ([0-9]+)\ heights\ take\ about\ ([0-9]+)\ requests ]] || fail "no estimate: $(<out)"
heights=${BASH_REMATCH[1]:-0} estimate=${BASH_REMATCH[2]:-0}
served=$(($(number requests counters) - $(number refused counters)))
((heights > 300 && 10 * estimate > 8 * served && 10 * estimate < 12 * served)) || fail "$estimate requests estimated, $served made"

call devnet.Clear '[0]' >/dev/null
call devnet.Produce '[1500]' >/dev/null
ends 6 dsdn-replay doctor "celestia:$url" "${reading[@]}"
says 'has pruned the start of the log'
says 'dsdn-replay --verify TICKET'
exit $failed
