#!/bin/bash
# The runbook's backup and its published history, for a network of six days on an older chain, whose node keeps two: the commands as
# they are printed, recordings that are killed, and web servers that are wrong or sick.
# usage: test_backup.sh DIRECTORY with dsdn, dsdn-replay, dsdn-devnet and dsdn-coordinator
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3 curl
bin=$(realpath "$1")
here=$(realpath "$(dirname "$0")")
work=$(in_memory)
devnet='' coordinator='' web='' sick='' pid=''
trap 'clean_up $pid $web $sick $coordinator $devnet' EXIT
cd "$work" || exit 1
mkdir tmp www
export PATH=$bin:$PATH HOME=$work TMPDIR=$work/tmp
unset DA_AUTH_TOKEN XDG_CACHE_HOME
day=86400
after_failure() { exit 1; }

# runbook TEXT: runs the one command of the two pages that has the text.
runbook() {
    local command
    command=$(sed -n '/^```sh/,/^```$/p' "$here"/../../docs/{MAINNET_OPERATIONS,reference/history}.md | grep -F -- "$2")
    [[ $command && $command != *$'\n'* ]] || fail "the runbook has not exactly one command with \"$2\""
    ends "$1" timeout "$patience" bash -uc "$command"
}
run() { ends "$1" timeout "$patience" dsdn-replay "${@:2}"; }
head_height() { call header.LocalHead '[]' | sed 's/.*"header":{[^}]*},"chain_id":"[^"]*","height":"\([0-9]*\)".*/\1/'; }
holds_up_to() { # HEIGHT SOURCE OPTION...
    run 0 --verify "${@:2}" --genesis genesis.json --json
    says '"assurance":"canonical"'
    says "\"as_of\":{\"height\":$1,"
}
coordinate() {
    exec dsdn-coordinator --genesis genesis.json --key key --data "$COORDINATOR_DATA" --da "celestia:$url" --token-file token.write \
        --peers "127.0.0.1:$peer_port" --mdns off --port-mapping off --poll 20 --delay 20 "$@"
}
pass_time() { # DAYS_AGO: the chain goes on to then, and the coordinator publishes something
    call devnet.CatchUp "[$(($1 * day))]" >/dev/null
    succeeds dsdn-coordinator sample --genesis genesis.json --seed "$((100 + $1))" --events 20 -o bundles
    (coordinate --bundles bundles --once --no-days) >published 2>&1 || fail "publishing: $(tail -5 published)"
}

dsdn-devnet --listen 127.0.0.1:0 --token-file token --age 20d --time-step 1200000 --first-blocks 3 --blocks submit --keep-for 49h \
    --validators 4 --rotate-every 100 --foreign-blobs 4 >devnet.out 2>devnet.err &
devnet=$!
wait_line devnet.out
url=$(text url devnet.out)
web_port=$(free_port) sick_port=$(free_port) peer_port=$(free_port)
export DA_RPC_URL=$url DSDN_GENESIS=genesis.json DA_TOKEN_FILE=token.read COORDINATOR_DATA=data WEB_ROOT=www HISTORY_URL=http://127.0.0.1:$web_port/history
call devnet.CatchUp "[$((6 * day + 7200))]" >/dev/null
succeeds dsdn-coordinator init --network test --key key --da "celestia:$url?namespace=$(printf '%038d' 0)6473646e2d7465737439" --token-file token.read \
    --chain-id devnet-1 --parameter attest_every=1 --parameter fork_window=20 -o genesis.json
node=("celestia:$url" --genesis genesis.json --token-file token.read)

# ---- a backup that outlives what the node keeps ----
for ago in 6 5 4 3 2 1; do
    pass_time $ago
    runbook 0 'record "celestia:'
    [ $ago != 6 ] || cp log.dsdn stale.dsdn
done
holds_up_to "$(head_height)" log.dsdn
old_end=$(head_height)
cp log.dsdn yesterday.dsdn
pass_time 0
runbook 0 'record "celestia:'
runbook 0 '--verify log.dsdn'
says canonical
[ ! -e data/days ] || fail "--no-days is ignored"

# ---- killed while it grows, and two at once ----
for pause in 0.01 0.03 0.06 0.1 0.15 0.2 0.3; do
    cp yesterday.dsdn killed.dsdn
    dsdn-replay record "${node[@]}" -o killed.dsdn --to "height:$((old_end + 60))" 2>/dev/null &
    pid=$!
    nap $pause
    kill -9 $pid 2>/dev/null
    wait $pid 2>/dev/null
    run 0 --verify killed.dsdn --genesis genesis.json --to "height:$old_end"
done
cp yesterday.dsdn killed.dsdn
dsdn-replay record "${node[@]}" -o killed.dsdn --to "height:$((old_end + 60))" 2>first.err &
pid=$!
dsdn-replay record "${node[@]}" -o killed.dsdn --to "height:$((old_end + 60))" 2>second.err || says LOCKED second.err
wait $pid || says LOCKED first.err
holds_up_to $((old_end + 60)) killed.dsdn

# ---- a backup that was forgotten ----
coordinate >coordinator.out 2>coordinator.err &
coordinator=$!
until_says "$(date -u -d '-2 days' +%F) " data/days/index.txt
until_says checkpoints.txt data/days/index.html
cp stale.dsdn from-ticket.dsdn
cp stale.dsdn from-days.dsdn
cp stale.dsdn log.dsdn
runbook 6 'record "celestia:'
for advice in ticket "data directory" "archival node"; do says "$advice" err; done
cmp -s stale.dsdn log.dsdn || fail "a failed run has changed the archive"
runbook 0 'record "$COORDINATOR_DATA"'
runbook 0 'record "celestia:'
runbook 0 '--verify log.dsdn'
run 0 export "$COORDINATOR_DATA" -o exported.dsdn
refuses 2 "it is an export" dsdn-replay record "${node[@]}" -o exported.dsdn
run 0 record exported.dsdn -o converted.dsdn
run 0 --verify converted.dsdn --genesis genesis.json --to "height:$old_end"
ticket=$(dsdn peers invite --data data 2>err) || fail "no ticket: $(cat err)"
for archive in from-ticket.dsdn new.dsdn; do
    run 0 record "$ticket" -o $archive
    run 0 --verify $archive --genesis genesis.json --to "height:$old_end"
done
kill $coordinator && wait $coordinator
coordinator=''

# ---- the published history ----
if can_run "the copy to the web server" rsync; then runbook 0 rsync; else cp -r data/days www/history; fi
python3 -m http.server --bind 127.0.0.1 --directory www "$web_port" >/dev/null 2>&1 &
web=$!
python3 "$here/sick_mirror.py" "$sick_port" www/history >requests 2>/dev/null &
sick=$!
await fetch -f "$HISTORY_URL/index.txt" >/dev/null || fail "no web server"
await fetch -f "http://127.0.0.1:$sick_port/well/index.txt" >/dev/null || fail "no second web server"
read -r _ _ end _ < <(tail -1 www/history/index.txt)
read -r date first _ < <(sed -n 4p www/history/index.txt)
if can_run "the mirror" wget; then
    runbook 0 wget
    diff -r mirror data/days || fail "the mirror differs"
    runbook 0 '--verify "$HISTORY_URL"'
    says canonical
fi

# ---- its checkpoints ----
run 0 --verify data --genesis genesis.json --keep-checkpoints kept
for file in data/days/*.checkpoint; do cmp "$file" "kept/${file##*/}" || fail "the coordinator has published another state"; done
rm www/history/*checkpoint*
cp -r www/history www/divided
run 0 --verify www/divided --genesis genesis.json --keep-checkpoints www/divided
holds_up_to "$end" "${HISTORY_URL%/*}/divided" --jobs 2
grep -q 'joined [0-9]* ranges' err || fail "the days were not divided: $(cat err)"
for source in data exported.dsdn log.dsdn; do
    for jobs in 1 3; do
        run 0 --verify $source --genesis genesis.json --checkpoints kept --jobs $jobs --json
        sed 's/"seconds":.*"verdict":/"verdict":/' out >report.$jobs
    done
    grep -q 'joined [0-9]* ranges' err || fail "$source was not divided: $(cat err)"
    diff report.1 report.3 || fail "the ranges of $source give another report"
done

# ---- its days ----
holds_up_to "$end" "$HISTORY_URL"
run 0 record "$HISTORY_URL" -o from-days.dsdn
holds_up_to "$end" from-days.dsdn

# ---- wrong mirrors ----
for harm in withheld truncated altered short; do cp -r www/history www/$harm; done
rm "www/withheld/$date.dsdn"
truncate -s 9000 "www/truncated/$date.dsdn"
flip "www/altered/$date.dsdn" 9000
sed -i '4,$d' www/short/index.txt
base=${HISTORY_URL%/*}
for case in withheld:6 truncated:4 altered:4; do
    run "${case#*:}" --verify "$base/${case%:*}" --genesis genesis.json
    for part in "day $date, height" "from $base/${case%:*}"; do says "$part" err; done
done
refuses 6 "more than three days ago" dsdn-replay --verify "$base/short" --genesis genesis.json
holds_up_to $((first - 1)) "$base/short" --to "height:$((first - 1))"
holds_up_to "$end" "$base/short" --mirror "$base/withheld" --mirror "$base/truncated" --mirror "$base/altered" --mirror "$base/none" --mirror "$HISTORY_URL"

# ---- sick ones ----
base=http://127.0.0.1:$sick_port
for mode in moved busy ranges drops; do holds_up_to "$end" "$base/$mode"; done
[ "$(grep -c /busy/index.txt requests)" = 2 ] || fail "Retry-After is not obeyed"
says "/ranges/$date.dsdn 40000" requests
refuses 2 "other than http" dsdn-replay --verify "$base/file"
refuses 2 "redirects more than" dsdn-replay --verify "$base/loop"
refuses 4 "more than 4194304 bytes" dsdn-replay --verify "$base/endless"
refuses 2 "nothing was received for 2 s" dsdn-replay --verify "$base/stalls" --timeout 2
holds_up_to "$end" "$base/stalls" --timeout 2 --mirror www/history

# ---- a coordinator that has lost what its node has pruned ----
! (coordinate --history-from nowhere) >out 2>err || fail "a copy that does not exist is accepted"
says "neither a URL nor" err
run 0 export data -o export.dsdn
for copy in "$base/drops" log.dsdn export.dsdn; do
    rm -r data/proofs data/days
    coordinate --history-from "$copy" --idle 2000 >coordinator.out 2>coordinator.err &
    coordinator=$!
    await test -e "data/proofs/day-$(date -u -d '-2 days' +%F)" || fail "no history from $copy: $(tail -3 coordinator.err)"
    kill $coordinator && wait $coordinator
    coordinator=''
    run 0 --verify data --genesis genesis.json --require canonical
    run 0 --verify data/days --genesis genesis.json --require canonical
done
