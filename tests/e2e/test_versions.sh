#!/bin/bash
# On real nodes: the commands for versions, and restores of a bucket that a gateway keeps writing to.
# usage: test_versions.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
gateway='' busy=''
unset AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user DSDN_S3=0
trap '"$run" stop; clean_up $gateway $busy' EXIT
cd "$work" || exit 1
DSDN_PARAMETERS="$no_missed_challenges fork_window=2" "$run" start >started 2>err || { cat err; exit 1; }

printed() { [ "$(<out)" = "$1" ] || fail "line ${BASH_LINENO[-2]}: the output is \"$(<out)\", not \"$1\""; }
put() { echo "$2" >text && ends 0 dsdn upload text "dsdn://$1" --force; }
has() { ends 0 dsdn get "dsdn://$1" -o - "${@:3}" && printed "$2"; }
now() { date -u +%FT%T.%3NZ; }
request() { # METHOD PATH OPTION...
    curl -sSf --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$user" -H x-amz-content-sha256:UNSIGNED-PAYLOAD -X "$1" "$url/$2" "${@:3}"
}

# ---- versions, without a history ----
ends 0 dsdn bucket create notes --versioning on --keep 0
put notes/d/a one
first_time=$(now)
put notes/d/a three
ends 0 dsdn mv dsdn://notes/d/a dsdn://notes/b
ends 0 dsdn ls --versions dsdn://notes/d
{ read -r marker _ && read -r _ && read -r first _; } <out
[ "$(awk '{print $3, $4, $5}' out | xargs)" = "latest marker d/a old 6 d/a old 4 d/a" ] || fail "the versions: $(<out)"
has notes/d/a one --version-id "$first"
refuses 2 "delete marker" dsdn get dsdn://notes/d/a --version-id "$marker"
refuses 2 "has no version" dsdn get dsdn://notes/b --version-id "$first"
refuses 1 "32 hex digits" dsdn rm dsdn://notes/b --version-id 7
ends 0 dsdn ls --deleted dsdn://notes
printed "6 d/a"
refuses 1 "is a folder" dsdn undelete dsdn://notes/d
ends 0 dsdn undelete dsdn://notes/d/ --json
says '"restored":1'
has notes/d/a three
refuses 2 "has a deleted file" dsdn undelete dsdn://notes/d/a

ends 0 dsdn bucket restore notes --at "$first_time" --delete
says "versions are used" err
undo=$(sed -n 's/^to undo: *//p' out)
ends 0 dsdn ls -r dsdn://notes
printed "4 d/a"
ends 0 sh -c "$undo"
has notes/b three
ends 0 dsdn undelete dsdn://notes/d/a --version-id "$first"
ends 0 dsdn rm dsdn://notes/d/a --version-id "$first"
has notes/d/a one
refuses 6 "remove those versions" dsdn bucket purge notes

# ---- without versions too, a restore keeps what it replaces ----
ends 0 dsdn bucket create bare --keep 0
put bare/a one
ends 0 dsdn bucket snapshot create bare early
put bare/a two
ends 0 dsdn bucket restore bare --at early
says "stay in the snapshot before-restore-" err
undo=$(sed -n 's/^to undo: *//p' out)
has bare/a one
ends 0 sh -c "$undo"
has bare/a two

# ---- a deleted bucket returns with its versions and settings ----
ends 0 dsdn bucket set notes --keep 1d
ends 0 dsdn rm -r dsdn://notes
ends 0 dsdn ls --versions dsdn://notes
before=$(<out)
refuses 1 "still has versions" dsdn bucket delete notes
ends 0 dsdn bucket delete notes --force
ends 0 dsdn bucket undelete notes
ends 0 dsdn ls --versions dsdn://notes
printed "$before"
ends 0 dsdn bucket set notes --lock 1d --lock-mode governance
put notes/locked text
refuses 2 "nothing was removed" dsdn rm -r --versions dsdn://notes
refuses 2 "is locked until" dsdn bucket delete notes --force
ends 0 dsdn rm -r --versions --bypass-governance dsdn://notes
ends 0 dsdn bucket delete notes

# ---- an access key empties a bucket without versions ----
ends 0 dsdn s3 key add backup --data service --json
user=$(text access_key_id out):$(text secret_access_key out)
dsdn-s3 --data service --listen 127.0.0.1:0 --poll 40 --commit-every 86400 >gateway.out 2>gateway.err </dev/null &
gateway=$!
wait_line gateway.out
url=$(text listening gateway.out)
ends 0 request PUT repo
for key in config data/1 data2; do ends 0 request PUT "repo/$key" -d "$key" -H x-amz-meta-host:db1; done
good_time=$(now) # before the commit
ends 0 dsdn bucket flush
ends 0 request PUT repo/config -d ruined
ends 0 request PUT repo/ransom -d pay
for key in data/1 data2; do ends 0 request DELETE "repo/$key"; done
ends 0 dsdn bucket restore repo data --at "$good_time" --json
says '"restored":1,"skipped":0,"deleted":0'
ends 0 request GET repo/data/1 -i
says "x-amz-meta-host: db1"
ends 0 dsdn ls --deleted --long dsdn://repo
read -r commit _ <out
has repo/data2 data2 --at "$commit"
ends 0 dsdn bucket restore repo --at "$commit" --delete --dry-run
[ "$(head -3 out | xargs)" = "restore config restore data2 delete ransom" ] || fail "the dry run: $(<out)"
refuses 2 "had no key or folder" dsdn bucket restore repo dat --at "$commit"
refuses 2 "has no commit 999" dsdn bucket restore repo --at commit:999
ends 0 dsdn undelete dsdn://repo/data2

# Conditional writes keep the gateway committing, and the restore comes from another machine.
mkdir laptop && cp "$DSDN_HOME"/{network,genesis.json,key} laptop
for ((i = 0; ; i++)); do request PUT "repo/wal/$i" -d x -H 'If-None-Match: *' || break; done 2>/dev/null &
busy=$!
DSDN_S3_ENDPOINT=$url ends 0 dsdn bucket restore repo --at "$commit" --home laptop
ends 0 request GET repo/config
printed config
ends 0 request PUT repo/next -d x
ends 0 dsdn bucket snapshot list repo
printed ""
exit $failed
