#!/bin/bash
# `dsdn arweave` against arlocal, and against a stricter gateway with faults.  arweave-js makes what is imported and checks what is exported.
# usage: test_arlocal.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs node "$tests_folder/arweave/node_modules/sqlite3/build/Release/node_sqlite3.node"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
cd "$work" || exit 1
arlocal=http://127.0.0.1:$(free_port) gateway=http://127.0.0.1:$(free_port)
node "$tests_folder/arweave/servers.js" "${arlocal##*:}" "${gateway##*:}" >servers.log 2>&1 &
servers=$!
trap '"$run" stop; clean_up $servers' EXIT
await file_has '}' ids.json || { cat servers.log; exit 1; }
DSDN_PARAMETERS="$no_missed_challenges" "$run" start >out 2>err || { cat err; exit 1; }

import=(dsdn arweave import --server "$arlocal")
import_strictly=(dsdn arweave import --server "$gateway/")
publish=(dsdn arweave export --server "$arlocal" --wallet wallet.json)
publish_strictly=(dsdn arweave export --server "$gateway" --wallet wallet.json --yes)
ar() { echo "ar://$(text "$1" ids.json)"; }
fault() { curl -s "$gateway/control/fault/$1"; }
mine() { curl -so /dev/null "$arlocal/mine"; }
balance() { curl -s "$arlocal/wallet/$(text wallet ids.json)/balance"; }
details() { jq -e ".details | $1" out >/dev/null || fail "not $1: $(head -c 900 out)"; }
stored() { dsdn get "$1" -o - -q | cmp -s - "$2" || fail "$1 has the wrong content"; }
published() { curl -sf "$gateway/control/data/$1" | cmp -s - "$2" || fail "arweave-js does not find $2 under $1"; }
spent() { # WINSTON since the last call
    [ $((before - $(balance))) = "$1" ] || fail "line ${BASH_LINENO[0]}: $((before - $(balance))) winston were spent, not $1"
    before=$(balance)
}
before=$(balance)

# ---- import ----
refuses 1 "there is no default" dsdn arweave import "$(ar page)"
refuses 1 "must begin with https://" dsdn arweave import "$(ar page)" --server "${arlocal#*//}"
refuses 1 "is not an Arweave ID" "${import[@]}" ../info
refuses 2 "does not have" "${import[@]}" "$(printf 'A%.0s' {1..43})"
refuses 1 "is a folder" "${import[@]}" "$(ar site)"
ends 0 dsdn arweave import "$(ar large)" picture --server "$arlocal" --json
details ".files[0] | .verified and .owner == \"$(text wallet ids.json)\" and .tags[1].value == \"Large\""
stored picture large
refuses 6 "it has format 1" "${import[@]}" "$(ar site)" dsdn://partial/site
ends 0 "${import[@]}" "$(ar site)" dsdn://from/site --unverified
stored "dsdn://from/site/a/é b.png" large
stored dsdn://from/site/old <(printf 'format one')
stored dsdn://from/site/solana <(printf 'item solana')
refuses 6 '"site/old" exists already' "${import[@]}" "$(ar site)" dsdn://from/site --full --unverified # only a verified file has its ID
says "5 unchanged" err
ends 0 "${import[@]}" "$(ar site)" dsdn://from/site --unverified --force
says "5 unchanged" err
stored dsdn://from/site/old <(printf 'format one')
refuses 2 "--force replaces it" "${import[@]}" "$(ar page)" dsdn://from/site/old
ends 0 "${import[@]}" "$(ar site)" dsdn://from/site/old --force --raw
ends 0 dsdn get dsdn://from/site/old -o -
says arweave/paths
refuses 6 "11 of the files failed" "${import[@]}" "$(ar unsafe)" dsdn://unsafe
! file_has $'\e' err || fail "a path's escape sequence was printed"
[ "$(dsdn ls -r dsdn://unsafe | wc -l)" = 1 ] || fail "an unsafe path was stored"

refuses 6 "--unverified" "${import[@]}" "$(ar anchored)" dsdn://from/anchored
ends 0 "${import_strictly[@]}" "$(ar anchored)" dsdn://from/anchored
refuses 6 "neither RSA nor Ed25519" "${import_strictly[@]}" "$(ar ethereum)" dsdn://from/ethereum
ends 0 "${import_strictly[@]}" "$(ar ethereum)" dsdn://from/ethereum --unverified --json
details '.files[0].verified == false'
fault data
for kind in large old rsa; do refuses 3 "is not what was signed" "${import_strictly[@]}" "$(ar $kind)" dsdn://never --unverified; done
refuses 2 "no bucket" dsdn ls dsdn://never
fault elsewhere
refuses 2 "redirects to" "${import_strictly[@]}" "$(ar large)"
for kind in cut ranges busy; do
    fault $kind
    ends 0 "${import_strictly[@]}" "$(ar large)" dsdn://from/$kind
done

# ---- what stops an export ----
mkdir -p site/deep keys
echo '<p>home' | tee site/index.html >site/same.html
: >site/empty
head -c 524288 /dev/urandom >site/deep/even.bin
head -c 1048580 /dev/urandom >site/deep/odd.bin
ln -s index.html site/link
cp wallet.json keys/notes.txt
cp "$DSDN_HOME/key" keys/seed.txt
succeeds dsdn upload site --public
succeeds dsdn upload keys
refuses 1 "--allow-private" "${publish[@]}" picture --yes
refuses 1 "--allow-private" "${publish[@]}" dsdn://from --yes
for name in notes seed; do refuses 1 "holds a secret key" "${publish[@]}" dsdn://keys/$name.txt --yes --allow-private; done
refuses 4 "is not an Arweave wallet" dsdn arweave export dsdn://site --server "$arlocal" --wallet ids.json
refuses 1 "Add --yes" "${publish[@]}" dsdn://site
says "can never be deleted" err
refuses 1 "limit of 2048" "${publish[@]}" dsdn://site --yes --tag "Long=$(printf %2040s x)"
refuses 1 "above the limit of 0.01 AR" "${publish[@]}" dsdn://site --yes --max-price 0.01
fault price
refuses 1 "18446744.073709551617 AR is above the limit of 1 AR" "${publish_strictly[@]}" dsdn://site/index.html
refuses 6 "has only" "${publish_strictly[@]}" dsdn://site/index.html --max-price 20000000
ends 0 "${publish[@]}" dsdn://site --dry-run --yes --json
details '.id == null and .state == "unsigned" and (.files | length) == 6'
price=$(text price_winston out)
spent 0

# ---- a folder, killed between two chunks ----
fault hang
"${publish_strictly[@]}" dsdn://site >out 2>err &
until_says hanging hanging
kill -9 $! && wait $! 2>/dev/null
mine
fault early
ends 0 "${publish_strictly[@]}" dsdn://site --json
says "accepted, not yet mined"
spent "$price"
id=$(jq -r .details.id out)
while read -r file name; do published "$file" "site/$name"; done < <(jq -r '.details.files[] | select(.name) | "\(.id) \(.name)"' out)
curl -s "$arlocal/$id/deep/odd.bin" | cmp -s - site/deep/odd.bin || fail "arlocal does not resolve the manifest"
mine
ends 0 "${publish[@]}" dsdn://site --full
says "$id"
says "mined, according to" err
spent 0
ends 0 "${import[@]}" "$id" dsdn://again
succeeds dsdn get dsdn://again -o again
diff -rx link site again || fail "the folder did not come back"

# ---- a single file, and tags ----
ends 0 "${publish[@]}" "$(dsdn share picture -q 2>/dev/null)" --allow-private --yes --tag A=1 --tag B=x=y --json
details '[.files[0].tags[].value] == ["1", "x=y", "image/png"]'
published "$(jq -r .details.id out)" large
spent "$(text price_winston out)"
ends 0 "${publish[@]}" picture --allow-private --yes --tag B=x=y --tag A=1
spent 0
ends 0 "${publish[@]}" dsdn://from/cut --allow-private --dry-run --json
details '[.files[0].tags[].value] == ["image/png"]'
says --keep-tags
ends 0 "${publish[@]}" dsdn://from/cut --allow-private --dry-run --json --keep-tags
details '[.files[0].tags[].value] == ["image/png", "Large"]'

# ---- an expired transaction ----
fault expired
refuses 2 "--pay-again" "${publish_strictly[@]}" dsdn://site/index.html --tag Try=2 --json
id=$(jq -r .details.id out)
refuses 2 "$id" "${publish_strictly[@]}" dsdn://site/index.html --tag Try=2
ends 0 "${publish[@]}" dsdn://site/index.html --tag Try=2 --pay-again --yes --json
details ".id != \"$id\" and .state == \"accepted\""
spent "$(text price_winston out)"
exit $failed
