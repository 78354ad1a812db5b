#!/bin/bash
# Input as scripts supply it, and what protects the key.
# usage: test_sources.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; chmod -R u+rwX "$work"; clean_up' EXIT
cd "$work" || exit 1
umask 022
DSDN_PARAMETERS="$no_missed_challenges" "$run" start >out 2>err || { cat err; exit 1; }

stored() { # NAME FILE
    dsdn get "$1" -o - -q | cmp -s - "$2" || fail "$1 does not have the content of $2"
}
piped() { "$@" >out 2>err || fail "$*: $(<err)"; } # unlike `ends`, it passes standard input on
printf 'header\nbody\n' >table
echo body >body

# ---- the key needs a backup ----
ends 0 dsdn init "$(sed -n 's/^DSDN_COORDINATOR_URL="\(.*\)"/\1/p' "$DSDN_HOME/network")" --home fresh
says "dsdn keys share" err
ends 0 dsdn keys share -o part --home fresh
ends 0 dsdn keys recover part-1 part-3 --home recovered
ends 0 dsdn init "$(sed -n 's/^DSDN_COORDINATOR_URL="\(.*\)"/\1/p' "$DSDN_HOME/network")" --home recovered
! grep "needs a backup" err || fail "a recovered key has a backup"
ends 0 dsdn upload table -q --json
says "needs a backup"
ends 0 dsdn upload body -q
[ ! -s err ] || fail "the second upload warns: $(<err)"

# ---- a rich account ----
ends 0 dsdn rent
says "kept until   more than 100 years from now"
says "lasts until  more than 100 years from now"

# ---- uploads ----
{ read -r _ && piped dsdn upload /dev/stdin --name rest; } <table
stored rest body
ends 0 dsdn upload <(cat table) --name substituted
stored substituted table
refuses 1 "needs --name" dsdn upload <(cat table)
mkfifo pipe
cat table >pipe &
ends 0 dsdn upload pipe
stored pipe table
ends 0 dsdn upload /proc/version
stored version <(cat /proc/version)
refuses 1 "may never end" dsdn upload /dev/zero
! dsdn upload - --name table <&- 2>err || fail "a closed input was stored"
cp body $'caf\xe9'
ends 0 dsdn upload $'caf\xe9'
says "not UTF-8" err
stored caf%E9 body
false | piped dsdn upload - --name table -q
says "standard input was empty" err
stored "$(grep -o '[0-9a-f]\{64\}' err)" table

seq 400000 >busy
(while [ -e body ] && [ ! -e enough ]; do echo line >>busy && nap 0.001; done) &
ends 0 dsdn upload busy
touch enough
wait $!
succeeds dsdn get busy -o beginning
[ "$(wc -l <beginning)" -ge 400000 ] && cmp -s -n "$(stat -c %s beginning)" beginning busy || fail "a growing file was stored wrongly"

# ---- CAR files and matrices ----
car=$tests_folder/corpus/car/good.car
{ echo header && cat "$car" && head -c 70000 /dev/zero; } >piece
{ read -r _ && piped dsdn car import /dev/stdin dsdn://blocks --public; } <piece
says "70000 bytes of zero padding" err
dsdn car export dsdn://blocks | cmp -s - "$car" || fail "the export of a padded file"
refuses 1 "add --public" dsdn car import "$car" dsdn://blocks/more
echo 6 | piped dsdn multiply --local - <(echo 7)
says 42

# ---- workloads ----
if can_run "workloads" wasi; then
    echo '#include <stdio.h>
          int main(int argc, char **argv) { for (int c; argc == 1 && (c = getchar()) != EOF;) putchar(c); return argc - 1; }' >cat.c
    succeeds clang --target=wasm32-wasi --sysroot=/usr -Wl,--stack-first -o cat.wasm cat.c
    { read -r _ && piped dsdn run cat.wasm --local --input -; } <table
    cmp -s out body || fail "--input - gives $(<out)"
    echo data | piped dsdn run cat.wasm --local -q
    says "standard input is not passed" err
    ends 0 dsdn run cat.wasm --local -q
    [ ! -s err ] || fail "a run without input warns: $(<err)"
    refuses 1 "would replace the program" dsdn run cat.wasm --local -o cat.wasm
    ! dsdn run cat.wasm fail --local --input body -o body 2>err && [ -s body ] || fail "a failed run replaced its input"
    refuses 1 "your secret key" dsdn run cat.wasm --local -o "$DSDN_HOME/key"
    refuses 1 "is not published" dsdn run --public cat.wasm --input "$DSDN_HOME/key"
fi

# ---- the key is neither replaced nor published ----
mkdir site
cp -p "$DSDN_HOME/key" site/copy.txt
cp body site/index.html
succeeds dsdn keys share -o site/part
succeeds dsdn key site/other.key
refuses 1 "your secret key" dsdn get body -o "$DSDN_HOME/key" --force
refuses 1 "your secret key" dsdn key site/other.key -o site/other.key
for secret in "$DSDN_HOME/key" site/{copy.txt,part-1,other.key}; do refuses 1 "is not published" dsdn upload "$secret" --public; done
refuses 1 "is not published" dsdn upload <(cat site/copy.txt) --name copy --public
refuses 1 "is not published" dsdn sync site dsdn://site --public --allow-secrets
ends 0 dsdn sync site dsdn://site --public --exclude copy.txt --exclude 'part-*' --exclude other.key
! dsdn upload - dsdn://site/piped --public < <(cat site/copy.txt) >out 2>err || fail "a piped key was published"
ends 0 dsdn get dsdn://site -o published
[ "$(ls published)" = index.html ] || fail "published: $(ls published)"
cp -p site/copy.txt published/mine
ends 0 dsdn sync dsdn://site published --delete --force --key published/mine
cmp -s published/mine "$DSDN_HOME/key" || fail "the key is lost"
ends 0 dsdn upload site/other.key
DSDN_KEY_GUARD=off ends 0 dsdn upload site/other.key --public
echo TOKEN=at-home-1 >site/.env
refuses 1 "the input has the value of TOKEN" dsdn run --public site/index.html --input <(echo at-home-1)
printf '\xef\xbb\xbf\r\n{"kty": "RSA", "e": "AQAB", "n": "%0683d", "d": "%0683d"}\r\n' 1 2 >arweave.json
refuses 1 "holds a secret key" dsdn upload arweave.json --public
printf '{"keys": [{"kty": "RSA", "e": "AQAB", "n": "%0683d"}]}\n' 1 >jwks.json
echo 'export const isPrivateKey = (candidate) => "kty" in candidate && "d" in candidate;' >jwk.js
for harmless in jwks.json jwk.js; do ends 0 dsdn upload $harmless --public; done

# ---- nor is any other secret ----
mkdir -p shop/{.git,.well-known,js}
for file in index.html .well-known/security.txt .env.example .git/{HEAD,config}; do echo "A=$file" >"shop/$file"; done
echo TOKEN=at-home-2 >shop/.env
echo 'fetch("/?token=at-home-2")' >shop/js/app.js
echo '-----BEGIN PRIVATE KEY-----' >shop/tls.pem
refuses 1 --allow-secrets dsdn upload body shop --public --force
for name in .env .git/ js/app.js tls.pem; do says "refused: shop/$name" err; done
refuses 1 "4 secrets" dsdn sync shop dsdn://shop --public --force
refuses 1 "shop/js/app.js has the value of TOKEN" dsdn upload shop/js/app.js --public --dry-run
refuses 1 --allow-secrets dsdn put shop/.git/config --public
refuses 1 --allow-secrets dsdn upload <(cat shop/.env) --name notes --public
! dsdn upload - dsdn://shop/notes --public <shop/.env >out 2>err || fail "a redirected .env was published"
ends 2 dsdn ls dsdn://shop
printf '%s\n' .env .git tls.pem >shop/.dsdnignore
ends 0 dsdn upload shop --public --exclude app.js
ends 0 dsdn get dsdn://shop -o got
[[ -s got/.well-known/security.txt && -s got/.env.example && ! -e got/.env ]] || fail "published: $(ls -A got)"
refuses 0 "it becomes public" dsdn sync shop dsdn://shop --public --allow-secrets
stored dsdn://shop/js/app.js shop/js/app.js
exit $failed
