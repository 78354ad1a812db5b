#!/bin/bash
# Buckets of format 1 on a network of protocol 2.0.0 are read and paid for, but not written.  After the upgrade, a gateway's unsent write
# arrives, the first write or upkeep converts each bucket, and the old commits, snapshots and shares stay readable.
# tests/released/buckets-2.0.0.tar.xz has the files of network-2.0.0.tar.gz that changed when a writer of format 1 added those buckets.
# usage: test_bucket_upgrade.sh DIRECTORY with the programs and stored_network.so
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs curl jq xz
bin=$(realpath "$1")
released=$(realpath "$(dirname "$0")/../released")
work=$(in_memory)
pids=()
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" && umask 077 && mkdir linked || exit 1
tar -xzpf "$released/network-2.0.0.tar.gz" --no-same-owner --warning=no-timestamp -C linked || exit 1
cp -r --preserve=mode linked/. . # the archive has one copy of each chunk
tar -xJpf "$released/buckets-2.0.0.tar.xz" --no-same-owner --warning=no-timestamp || exit 1

stopped=1798247723
export LC_ALL=C PATH=$bin:$PATH DSDN_HOME=user STORED_SHIFT=$((stopped + 2 - $(date +%s))) STORED_PORTS=
for port in 23100 23101 23111 23112 23113 23121 23122 23123 23130; do STORED_PORTS+=" $port=$(free_port)"; done
da=http://127.0.0.1:23100 coordinator=http://127.0.0.1:23101
# shellcheck source=/dev/null
. s3.env

stored() { LD_PRELOAD="$bin/stored_network.so ${LD_PRELOAD:-}" "$@"; }
dsdn() { stored timeout "$patience" "$bin/dsdn" "$@"; }
launch() { # NAME COMMAND...
    LD_PRELOAD="$bin/stored_network.so ${LD_PRELOAD:-}" "${@:2}" >"$1.out" 2>>"$1.err" </dev/null &
    pids+=($!)
}
ready() { await stored curl -sf --noproxy '*' -m "$patience" -o answer "$2/ready" || { fail "$1: $(tail -3 "$1.err")"; exit 1; }; }
start_coordinator() { # OPTION...
    launch coordinator dsdn-coordinator --genesis genesis.json --key authority.key --data coordinator --da "celestia:$da" \
        --listen 127.0.0.1:23101 --poll 50 --delay 50 --idle 500 "$@"
    coordinator_pid=$!
    ready coordinator $coordinator
}
s3() { # PATH OPTION...
    stored curl -sS --fail-with-body --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
        -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$AWS_ENDPOINT_URL/$1" "${@:2}"
}
has() { # ADDRESS CONTENT OPTION...: a home without a spool reads it
    ends 0 dsdn get "$1" -o - --home "${home:-other}" "${@:3}"
    [ "$(<out)" = "$2" ] || fail "$1 ${*:3} has \"$(<out)\", not \"$2\""
}
has_the_past() {
    has dsdn://files/note first --at first
    has dsdn://files/note first --at commit:2
    has dsdn://objects/key committed --at first
    home=friend has "$(<shared)/note" second
}
status_is() { dsdn bucket status "$1" --json --home other 2>err | jq -e ".details | $2" >out; }
is_paid_for() { # DAYS
    dsdn bucket status --json --home other 2>err | jq -e ".details.deletion_ms > ($stopped + $1 * 86400) * 1000" >out
}
is_outdated() { # COMMAND...
    ends 1 "$@"
    says "must upgrade to" err
}
is_upgraded() { dsdn estimate first >out 2>err; }
is_merged() { dsdn bucket compact files >out 2>err && status_is files '.volumes > 0 and .stored_bytes < 550e3'; }

launch devnet dsdn-devnet --listen 127.0.0.1:23100 --home devnet --blocks every=200 --skip-auth
wait_line devnet.out
start_coordinator
for n in 1 2 3; do
    launch node-$n dsdn-node run --data node-$n --da $da --coordinator $coordinator --poll 50 --listen 127.0.0.1:2311$n --http 127.0.0.1:2312$n
done
for n in 1 2 3; do ready node-$n http://127.0.0.1:2312$n; done
mkdir other && cp user/{network,genesis.json,key} other

# ---- protocol 2.0.0 ----
has dsdn://files/note second
has_the_past
is_outdated dsdn sync first dsdn://files
is_outdated dsdn bucket create new
is_outdated dsdn bucket snapshot create files locked --lock 1d --yes
is_outdated dsdn bucket compact files
is_outdated dsdn bucket withdraw all
ends 0 dsdn bucket fund 5
! is_paid_for 390 || fail "the rent needs no renewal"
ends 0 dsdn bucket flush --days 400 --force --home other
is_paid_for 390 || fail "the rent was not renewed"
is_outdated dsdn sync first dsdn://files --days 500 --home other
is_paid_for 490 || fail "a refused sync has not paid the rent"

launch s3 dsdn-s3 --data user/s3 --poll 50 --ack spool --listen 127.0.0.1:23130
await s3 objects/key >out 2>err || { fail "the gateway: $(tail -3 s3.err)"; exit 1; }
says spooled
ends 22 s3 objects/key -X PUT -d refused
says "must upgrade to"
has dsdn://objects/key committed
ends 2 dsdn bucket flush
says "must upgrade to" err

# ---- the newest protocol ----
kill "$coordinator_pid" && wait "$coordinator_pid"
start_coordinator --upgrade
await is_upgraded || { fail "the upgrade is not activated: $(<err)"; exit 1; }
await dsdn bucket flush >out 2>err || fail "the spool is not published: $(<err)"
has dsdn://objects/key spooled
status_is objects '.format == 2' || fail "the spool's write has not converted its bucket"
status_is files '.format == 1' || fail "a bucket was converted without a write"
ends 0 dsdn bucket compact files
status_is files '.format == 2 and .stored_bytes < 350e3' || fail "upkeep has not converted it, or has copied its data: $(dsdn bucket status files)"
has_the_past

ends 0 dsdn bucket set objects --versioning on
ends 0 s3 objects/key -X PUT -d versioned
refuses 0 "dry run may leave out" env LD_PRELOAD="$bin/stored_network.so ${LD_PRELOAD:-}" dsdn bucket restore objects --at first --dry-run
ends 0 s3 'objects?lifecycle=' -X PUT -d '<LifecycleConfiguration><Rule><Prefix>tmp/</Prefix><Status>Enabled</Status>
    <Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>'
ends 0 dsdn bucket flush
has dsdn://objects/key versioned
has dsdn://objects/key spooled --version-id null
ends 0 dsdn bucket status objects
says "lifecycle:" out

# ---- a lock merges the packs of format 1, which are then deleted ----
ends 0 dsdn bucket snapshot create files locked --lock 1d --yes
ends 0 dsdn rm dsdn://files/large
await is_merged || fail "the old packs stay: $(dsdn bucket status files)"
ends 0 dsdn bucket verify files first --at first --home other
has_the_past
ends 0 dsdn bucket recover files --before now -o recovered --home other
cmp first/large recovered/large || fail "the locked snapshot differs"
exit $failed
