#!/bin/bash
# Measures the explorer over HTTP on a generated log: the time to index it, and the latency of searches and pages.
# usage: bench/explorer.sh [EVENTS [DIRECTORY with dsdn-replay]]
set -euo pipefail
events=${1:-10000000} PATH=$(realpath "${2:-build/quick/bin}"):$PATH
# shellcheck source=bench/lib/logs.sh
. "$(dirname "$0")/lib/logs.sh"
work=$(mktemp -d) server=''
trap '[ -z "$server" ] || kill "$server"; rm -rf "$work"' EXIT

make_log events "$work/log.dsdn" --events "$events" --events-per-batch 500 --families node,chunk,paid
last=$(($(dsdn-replay "$work/log.dsdn" --json | jq .batches) - 1))
TMPDIR=$work dsdn-replay serve "$work/log.dsdn" --listen 127.0.0.1:0 >"$work/line" &
server=$!
until [ -s "$work/line" ]; do sleep 0.1; done
url=$(jq -r .listening "$work/line")

seconds=$(curl -sf -o /dev/null -w '%{time_total}' "$url/dashboard/tables?at=$last")
index=$(for fd in "/proc/$server/fd/"*; do [[ $(readlink "$fd") != *explorer-* ]] || stat -Lc %s "$fd"; done | head -1)
curl -sf "$url/explorer/overview" | jq -r --arg s "$seconds" --argjson bytes "$index" \
    '"\(.events) events in \(.transactions) transactions: replayed and indexed in \($s) s; the index has \($bytes / 1048576 | floor) MiB"'

# Signed transactions from about 100 batches all over the log: ID and author.
curl -sf "$url/explorer/batch?id=[0-$last:$((last / 100 + 1))]" | jq -r 'first(.list[] | select(.id) | "\(.id) \(.author)")' >"$work/sample"

measure() { # NAME AWK_EXPRESSION for the route
    awk -v url="$url" "{ print \"url = \" url \"/explorer/\" $2; print \"output = /dev/null\" }" "$work/sample" |
        curl -sf -K - -w '%{time_total}\n' | sort -g |
        awk -v name="$1" '{ t[NR] = $1 * 1000 } END { printf "%-34s median %6.2f ms, 99th percentile %6.2f ms\n", name, t[int((NR + 1) / 2)], t[int(NR * 0.99 + 0.5)] }'
}
# shellcheck disable=SC2016
{
    measure 'no work, for comparison' '"head"'
    measure 'search: transaction ID' '"search?q=" $1'
    measure 'search: 8 digits of an ID' '"search?q=" substr($1, 1, 8)'
    measure 'search: address' '"search?q=" $2'
    measure 'search: no result' '"search?q=" substr($1, 33) substr($1, 1, 32)'
    measure 'transaction by ID' '"transaction?id=" $1'
    measure 'account with 25 events of history' '"account?id=" $2'
    measure 'charts of the whole log' '"charts"'
}
