#!/bin/bash
# A developer with an installed tree and an empty home: `dsdn dev`, the templates and the playground.
# usage: test_dev.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
tests=$(realpath "$(dirname "$0")/..")
build=$(dirname "$(realpath "$1")")
work=$(in_memory)
trap '"$work/usr/bin/dsdn" dev stop >/dev/null; clean_up ${stranger:-}' EXIT
cd "$work" || exit 1

succeeds cmake --install "$build" --prefix "$work/usr" --component programs
# An empty home would also hide Go's cache.
GOCACHE=$(go env GOCACHE 2>/dev/null) && export GOCACHE
unset DSDN_S3 DSDN_DEV DSDN_HOME
export HOME=$work/home PATH=$work/usr/bin:$PATH LANG=C DSDN_PORTS=$port_range DSDN_BLOCK_MS=100
dev=$HOME/.dsdn-dev
mkdir "$HOME"

holds() { jq -e "$1" out >/dev/null || fail "not $1: $(head -c 600 out)"; }
processes() { grep -lsaFf <(echo "$dev/") /proc/[0-9]*/cmdline; }
no_process() { [ -z "$(processes)" ]; }

# ---- before there is a network
refuses 2 "dsdn dev start" dsdn dev status
refuses 2 "dsdn dev start" dsdn dev shell -- true
refuses 2 "is not empty" env DSDN_DEV="$work/usr" dsdn dev start
ends 0 env DSDN_DEV="$work/usr" dsdn dev clean
[ -e usr/bin/dsdn ] || { fail "clean removed a directory that is not a network"; exit 1; }

# ---- start; settings for another network have no effect
ends 0 env DSDN_JOIN=127.0.0.1:1 DSDN_NODE_LISTEN=nonsense dsdn dev start
says "now use it"
[ $failed = 0 ] || exit 1
cat "$dev"/*.pid >pids
ends 0 dsdn dev start --json
holds '.details.is_default and (.details.processes | length == 12 and all(.running))'
ends 0 env DSDN_DA=http://127.0.0.1:1 dsdn dev start --json
holds '.details.is_default | not'
cat "$dev"/*.pid | cmp -s - pids || fail "a second start replaced processes"
ss -Hltunp | grep -wFf <(sed 's/^/pid=/' pids) | awk '{ print $5 }' >addresses
[ "$(wc -l <addresses)" -ge 9 ] && ! grep -v '^127\.0\.0\.1:' addresses || fail "listening at $(xargs <addresses)"

playground=$(dsdn dev status --json | jq -r .details.playground)

ends 0 dsdn address
says "$(dsdn address --home "$dev/user")"
ends 0 dsdn keys share -o share # as the first upload advises
says "$(dsdn keys --home "$dev/user")"

# ---- two more commands lead to a site
ends 0 dsdn init --template web-app app
ends 0 dsdn deploy app --public
says "using the development network" err
site=$(<out)
await curl -sf --noproxy '*' -o /dev/null "$site" || fail "the gateway does not serve $site"

if can_run "the page" browser; then
    ends 0 env HOME="$work" node "$tests/browser/playground.js" "$playground" "$site"
    says "3 words"
    mv out seen
    # The page has shown what the programs say.
    ends 0 dsdn status "$(sed -n 's/^workload //p' seen)" --json
    holds '.details.state == "failed" and .details.reason == "the program returned 7"'
    if read -r _ root batches < <(grep ^root seen); then
        ends 0 dsdn-replay --verify "$dev/coordinator/log" --require authorised --to "seq:$((batches - 1))" --expect-root "$root"
    else
        [ ! -e usr/share/dsdn/verifier ] || fail "the playground does not find the verifier"
        skip_part "the verifier" "the verifier for browsers was not built"
    fi
fi
ends 0 curl -f --noproxy '*' "${site}api/count" --data "one two three"
ends 0 dsdn dev logs app
says "counted 3 words"
dsdn dev logs app --follow >followed 2>&1 &
until_says "counted 3 words" followed
kill $! || fail "dev logs --follow has ended: $(cat followed)"
wait $!
dsdn watch >watched 2>&1 &
until_says "using the development network" watched
kill $! || fail "watch has ended: $(cat watched)"
wait $!

# ---- the other templates
ends 0 dsdn init --template storage-only
ends 0 dsdn dev deploy storage-only --json
holds '.details.name == "storage-only" and .details.url == null'

ends 0 dsdn init --template classifier
ends 0 dsdn deploy classifier --public
says English
ends 0 dsdn logs classifier
says classified

if [[ $(go tool dist list 2>/dev/null) = *wasip1/wasm* ]]; then
    ends 0 dsdn init --template data-pipeline
    ends 0 dsdn deploy data-pipeline
    says Jakarta,290
    ends 0 dsdn logs data-pipeline
    says "wrote 3 totals"
    refuses 2 "flag provided but not defined" dsdn exec data-pipeline -- --nonsense
else
    skip_part "Go" "the template data-pipeline needs Go 1.21 or later"
fi
[ ! -e "$HOME/.dsdn" ] || fail "$HOME/.dsdn was created"

# ---- the nodes bid, and offer their slots
echo 3 >three
by_auction() { dsdn multiply --public three three --auction >out 2>err; } # it fails if the bids come too late
await by_auction || fail "no node bids: $(cat err)"
says 9
await dsdn market order 1 --hours 1 --price 0.05 --dry-run >out 2>err || fail "no node offers a slot: $(cat err)"

# ---- the playground serves only its own page, and one program at a time
api=${playground%#*}api
token="Authorization: Bearer ${playground#*#}"
answers() { # STATUS ROUTE CURL-OPTION...
    [ "$(curl -s --noproxy '*' -o out -w '%{http_code}' "$api/$2" "${@:3}")" = "$1" ] || fail "$2 ${*:3}: not $1: $(head -c 300 out)"
}
program() { jq -nc --rawfile source /dev/stdin '{language: "c", $source, input: "", arguments: []}' >"$1"; }
[ "$(stat -c %a "$dev/playground.out")" = 600 ] || fail "other users may read the token"
answers 200 setup -H "$token"
answers 403 setup
answers 403 setup -H "$token" -H "Host: localhost"
answers 403 run -H "$token" -H "Origin: ${site%/}" -d '{}'
answers 400 run -H "$token" -d '{"language": "cobol"}'
head -c 300000 /dev/zero | tr '\0' ' ' | program large
answers 413 run -H "$token" -d @large

mkfifo silent
echo "#include \"$work/silent\"" | program stuck
compiler() { grep -lsaFf <(echo "$dev/playground/dsdn-deploy") /proc/[0-9]*/cmdline >/dev/null; }
no_compiler() { ! compiler; }
stick() {
    curl -s --noproxy '*' -o /dev/null -H "$token" -d @stuck "$api/run" &
    await compiler || fail "the compiler does not start"
}
stick
answers 409 run -H "$token" -d @stuck
answers 204 stop -H "$token" -X POST
await no_compiler || fail "the compiler outlives its task"
stick
kill -9 "$(<"$dev/playground.pid")"
await no_compiler || fail "the compiler outlives the playground"

# ---- a user who has joined a network keeps it
mkdir "$HOME/.dsdn"
echo DSDN_COORDINATOR_URL=http://127.0.0.1:1 >"$HOME/.dsdn/network"
! dsdn balance >out 2>&1 && ! grep development out || fail "a home that has joined a network was passed over"
ends 0 env DSDN_DA=http://127.0.0.1:1 dsdn dev shell -- dsdn balance
# shellcheck disable=SC2016
ends 0 dsdn dev shell -- sh -c 'curl -sf --noproxy "*" --aws-sigv4 "aws:amz:$AWS_REGION:s3" -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
    -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$AWS_ENDPOINT_URL/"'
says ListAllMyBucketsResult
ends 9 dsdn dev shell -- sh -c 'exit 9'
[ "$(ls -A "$HOME/.dsdn")" = network ] || fail "the user's home has changed: $(ls -A "$HOME/.dsdn")"
rm -r "$HOME/.dsdn"

ends 0 dsdn dev logs --json
holds '.details.lines | any(.process == "node-1")'

# ---- a crash; another program then gets a process ID and a port of the network
kill -9 "$(<"$dev/coordinator.pid")"
is_down() { dsdn dev status 2>/dev/null >out; grep -q '^coordinator  *not running' out; }
await is_down
refuses 6 "some processes are not running" dsdn dev status
dsdn-devnet --listen "127.0.0.1:$(<"$dev/coordinator.port")" --blocks demand >stranger.out 2>&1 &
stranger=$!
wait_line stranger.out
echo $stranger >"$dev/coordinator.pid"
ends 0 dsdn dev stop
no_process || fail "left after stop: $(processes)"
kill -0 $stranger || fail "stop killed another program"
refuses 2 "needs port $(<"$dev/coordinator.port")" dsdn dev start
no_process || fail "left after a failed start: $(processes)"
echo mine >"$dev/notes.txt"
ends 0 dsdn dev clean
says "the directory is kept" err
[ "$(ls -A "$dev")" = notes.txt ] || fail "clean left $(ls -A "$dev")"
rm -r "$dev"
[ -z "$(find "$HOME" -name '*dsdn*')" ] || fail "left after clean: $(ls -A "$HOME")"
exit $failed
