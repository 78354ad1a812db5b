#!/bin/bash
# Tests and benchmarks give real programs no address outside this machine, unless they have a network namespace of their own.
# usage: test_loopback_only.sh DIRECTORY with the programs and bench-old-network
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
needs bench-old-network
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1

# ---- a coordinator dials the nodes of a generated network ----
ends 0 bench-old-network net --heights 200 --validators 4
ends 0 dsdn-replay query net/data --require authorised --table node --json
grep -o '"address": *"[^"]*"' out >addresses || fail "the network has no nodes"
! grep -v '"127\.' addresses || fail "these nodes are not on this machine"

# ---- scripts ----
host='(?!127\.|0\.0\.0\.0)(\d+\.\d+\.[\d$]|[\w.-]+\.(com|org|net|io|example|invalid|test|lab)\b)'
before='(--(addr|address|join|da|da-rpc-url|coordinator|coordinator-url|fallback|endpoint|server|witness)[ =]|peers add(-seed)? |_URL=|'
before+='"addr(ess)?\\?": ?|\b(curl|fetch|wget) (-\S+ )*)'
dials_out="^(?!\\s*#).*${before}[\\\\\"']*([a-z]+:)*(//)?$host"
for line in '--addr "10.0.0.1:1"' '"address": "node.example:1"' '--da celestia:https://rpc.example.org' 'curl -s http://192.0.2.1/'; do
    grep -qP "$dials_out" <<<"$line" || fail "the pattern misses $line"
done
cd "$tests_folder/.." || exit 1
mapfile -t scripts < <(grep -rILE --exclude-dir={node_modules,__pycache__} --exclude={'*.'{c,h,md,tsv,txt},"${0##*/}"} \
    '/lab\.sh|scripts/lab|unshare .*(--net|-[A-Za-z]*n\b)' bench scripts tests/{e2e,phantom,s3,sdks,browser,arweave})
[ ${#scripts[@]} -gt 100 ] || fail "only ${#scripts[@]} scripts were found"
! grep -nP "$dials_out" "${scripts[@]}" || fail "use a loopback address in these lines, or scripts/lab"

# Chromium looks up its maker's hosts even with --disable-background-networking.
while read -r script; do
    file_has '--host-resolver-rules=' "$script" || fail "$script lets a browser resolve outside names"
done < <(grep -lE 'puppeteer\.launch|--headless' "${scripts[@]}")
exit $failed
