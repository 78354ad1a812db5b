#!/bin/bash
# On real nodes: a flush reaches a gateway outside the home or fails, a deleted bucket can be restored, and neither a spool nor an old
# log answers for the network.
# usage: test_bucket_safety.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
gateway=
unset AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user DSDN_S3=0
trap '"$run" stop; clean_up $gateway' EXIT
cd "$work" || exit 1
DSDN_PARAMETERS="$no_missed_challenges fork_window=2" "$run" start >started 2>err || { cat err; exit 1; }

start_gateway() { # DIRECTORY
    : >gateway.out
    dsdn-s3 --data "$1" --listen 127.0.0.1:0 --poll 40 --commit-every 86400 >gateway.out 2>gateway.err </dev/null &
    gateway=$!
    wait_line gateway.out
    url=$(text listening gateway.out)
}
kill_gateway() { kill -9 "$gateway" && wait "$gateway" 2>/dev/null; }
s3() { # METHOD PATH OPTION...
    ends 0 curl -sSf --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$user" -H x-amz-content-sha256:UNSIGNED-PAYLOAD -X "$1" "$url/$2" "${@:3}"
}
stored() { # BUCKET/KEY TEXT OPTION...: as a machine without a spool reads it
    ends 0 dsdn get "dsdn://$1" -o - --home laptop "${@:3}"
    [ "$(<out)" = "$2" ] || fail "$1 is \"$(<out)\", not \"$2\""
}
mkdir laptop && cp "$DSDN_HOME"/{network,genesis.json,key} laptop

# ---- a flush finds a gateway by its directory or its URL, even before the log names it ----
ends 0 dsdn s3 key add backup --data prepared --json
user=$(text access_key_id out):$(text secret_access_key out)
mv prepared service
refuses 6 "prepared cannot be asked" dsdn bucket flush
mv service prepared
start_gateway prepared
s3 PUT dumps
s3 PUT dumps/monday -d first -H x-amz-meta-host:db1
ends 0 dsdn bucket flush dumps
stored dumps/monday first
refuses 6 "the gateway on $(uname -n) writes to bucket dumps" dsdn bucket flush --home laptop
ends 0 dsdn bucket status dumps --home laptop
says "unpublished: not known"
refuses 6 "not this space's gateway" dsdn bucket flush --space 1 --endpoint "$url"
s3 PUT dumps/tuesday -d second
AWS_ENDPOINT_URL=$url ends 0 dsdn bucket flush --home laptop
kill_gateway
stored dumps/tuesday second
refuses 6 "cannot be asked" dsdn bucket flush
ends 0 dsdn bucket flush --force --quiet
says "cannot be asked" err

# ---- an S3 client empties and deletes the bucket ----
start_gateway prepared
ends 0 dsdn bucket history dumps
read -r _ _ whole _ < <(tail -1 out)
s3 DELETE dumps/monday
ends 0 dsdn bucket flush --home laptop --endpoint "$url"
s3 DELETE dumps/tuesday
ends 0 dsdn bucket flush --home laptop # it remembers the URL
s3 DELETE dumps
ends 0 dsdn bucket flush
refuses 2 "no bucket named dumps" dsdn ls dsdn://dumps
ends 0 dsdn bucket list --deleted
says dumps
stored dumps/monday first --at "$whole"
ends 0 dsdn bucket undelete dumps
stored dumps/tuesday second
ends 0 dsdn bucket undelete dumps --at "$whole" --json
says '"restored":1,"skipped":1'
ends 0 dsdn bucket verify dumps --read-data
says "11 bytes in 2 files"
kill_gateway
start_gateway prepared
s3 GET dumps/monday -i
says "x-amz-meta-host: db1"

# ---- a takeover first collects the former writer's spool ----
s3 PUT dumps/wednesday -d third
ends 0 dsdn bucket take-over dumps
stored dumps/wednesday third

# ---- verify compares contents ----
mkdir -p papers/empty papers/sub
echo draft >papers/sub/thesis
ln -s sub/thesis papers/latest
ends 0 dsdn sync papers dsdn://papers
ends 0 dsdn bucket verify papers papers
ends 0 dsdn bucket verify papers/sub papers/sub
cp -a papers edited
echo final >edited/sub/thesis && touch -r papers/sub/thesis edited/sub/thesis edited/notes
refuses 6 "2 of the files cannot be restored" dsdn bucket verify papers edited
says "sub/thesis: the network has other content" err
says "notes: the network does not have it" err
ends 0 dsdn bucket verify papers edited --exclude notes --exclude thesis

# ---- snapshots and history are not dropped by the way ----
ends 0 dsdn bucket snapshot create papers submitted
refuses 2 "already has a snapshot" dsdn bucket snapshot create papers submitted
sleep 2
refuses 1 "for good; --force" dsdn bucket set papers --keep 1s
refuses 1 "has snapshots (submitted)" dsdn bucket delete papers
ends 0 dsdn bucket delete papers --force --quiet
says submitted err
ends 0 dsdn bucket create papers --public --keep 0
says "as for the deleted bucket" err
refuses 1 "has other readers now" dsdn bucket undelete papers
ends 0 dsdn bucket delete papers
ends 0 dsdn bucket undelete papers
ends 0 dsdn bucket verify papers papers
ends 0 dsdn bucket status papers --json
says '"public":false'
ends 0 dsdn bucket delete dumps --force
ends 0 dsdn bucket purge dumps
refuses 2 "no bucket named dumps" dsdn bucket undelete dumps

ends 0 dsdn sync papers dsdn://other --space 2
ends 0 dsdn ls --home laptop
says "dsdn ls --space 2" err

# ---- without the nodes or the log, nothing is confirmed ----
kill_gateway
DSDN_S3_ACK=spool start_gateway prepared
for node in 1 2 3 4; do "$run" kill $node; done
ends 0 dsdn get dsdn://other/sub/thesis -o - --space 2 # from the cache
ends 2 dsdn bucket verify other papers --space 2 --timeout 3
s3 PUT late
s3 PUT late/dump -d fourth
kill_gateway
refuses 6 "its spool has 2 unpublished changes" dsdn bucket flush late
"$run" kill devnet
for command in "bucket flush" "sync papers dsdn://other"; do
    # shellcheck disable=SC2086
    ! dsdn $command --space 2 --timeout 8 >out 2>err || fail "$command succeeds with an old log: $(<err)"
done

exit $failed
