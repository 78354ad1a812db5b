#!/bin/bash
# One set of commands for storage: the help, and `status`, `verify`, `why` and `lock` with addresses, for a light client.
# usage: test_addresses.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=200 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

lacks() { ! file_has "$1" "${2:-out}" || fail "\"$1\" in $(<"${2:-out}")"; }
is() { jq -e ".details | $1" out >/dev/null || fail "not $1 in $(cat out err)"; }

# ---- help ----
refuses 1 "dsdn sync FOLDER" dsdn
lacks "delegate" err
ends 0 dsdn help rm
says "example: dsdn delete dsdn://"
says "--bypass-governance"
lacks "--coordinator"
ends 0 dsdn help options
says "--coordinator"
ends 0 dsdn help bucket restore
says "example: dsdn bucket restore"
says "delete the files that did not exist then"
lacks "--copies"
lacks "purge"
ends 0 dsdn help bucket list
lacks "--days"
refuses 1 "unknown subcommand" dsdn help bucket rest
while read -ra example; do
    ends 0 dsdn "${example[@]}" --help # an unknown option would be refused first
done < <(sed -n 's/^"\(.* -.*\)",$/\1/p; ' "$(dirname "$run")/../apps/dsdn/examples.def" | grep -v ' -- ')

DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts" DSDN_ECONOMY=1 DSDN_GATEWAY=0 "$run" start >started 2>err || { cat err; exit 1; }
mkdir -p photos/old && seq 1000 >photos/a && echo b >photos/old/b && echo c >c

# ---- redundancy ----
ends 0 dsdn sync photos dsdn://photos --copies 2
ends 0 dsdn upload c dsdn://photos/ --copies 1 --quiet
says "dsdn bucket set photos --copies 1" err
ends 0 dsdn status dsdn://photos/c --json
is '.type == "address" and .files == 1 and .size == 2 and .copies == 2 and .operators_may_vanish == .operators - 1'
ends 0 dsdn estimate photos --copies 1 --json
is '.operators_may_vanish == 0 and .loss_one_in == 10'

# ---- status, verify and why ----
ends 0 dsdn status dsdn://photos
says "3897 bytes in 3 files"
says "2 of 2 copies"
ends 0 dsdn verify dsdn://photos/old --json
is '.files == 1 and .challenged >= 4 and .passed == .challenged and .copies_verified == 2'
challenged=$(number challenged out)
ends 0 dsdn why dsdn://photos/old --json
is "(.replicas | length) == $challenged and .missing == []"
refuses 2 "no node whose id" dsdn why dsdn://photos/a zz
for command in status verify why; do refuses 2 "nothing" dsdn $command dsdn://photos/nothing; done

# ---- lock ----
refuses 1 "Add --yes" dsdn lock dsdn://photos/a 1d
ends 0 dsdn lock dsdn://photos/a 1d --dry-run
says "all of dsdn://photos as it is now: 3897 bytes in 3 files"
says "would be locked until"
ends 6 dsdn bucket locks photos --json
is '.locks == []'
ends 0 dsdn lock --yes dsdn://photos 1d
says "3897 bytes in 3 files"
lacks "also operates" err
ends 0 dsdn bucket recover photos --before now -o back --node "$(dsdn key dev/node-1/key)@127.0.0.1:$(free_port)"
cmp photos/a back/a || fail "the lock does not cover the file"
refuses 1 "--node" dsdn get dsdn://photos/a --node 127.0.0.1:1
ends 0 dsdn upload c --lock 1d --yes --home dev/operator
says "also operates" err

mkdir server && head -c 2000000 /dev/urandom >server/disk
ends 0 dsdn backup server dsdn://server --lock 1d --yes
ends 0 dsdn bucket status server --json
is '.stored_bytes > 2000000 and .stored_bytes < 2200000 and .copies == 3' # it was sent once

# ---- losses ----
ends 0 dsdn status dsdn://photos/a --json
holder=$(text node out)
for n in 1 2 3 4; do [ "$(dsdn key dev/node-$n/key)" != "$holder" ] || "$run" kill $n; done
ends 0 dsdn status dsdn://photos
says "1 of 2 copies"
says "unreachable  node ${holder:0:16}"
refuses 3 "failed the check" dsdn verify dsdn://photos/a
exit $failed
