#!/bin/bash
# The everyday commands on real nodes: folders, several files and standard input; sync, ls, get, mv, rm and share.
# usage: test_folders.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
model=$(realpath "$(dirname "$0")/sync_model.py")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
umask 022

prints() { # TEXT COMMAND...
    ends 0 "${@:2}"
    [ "$(cat out)" = "$1" ] || fail "${*:2} prints \"$(head -c 600 out)\", not \"$1\""
}
same() { diff -r --no-dereference "$1" "$2" >differences || fail "$1 and $2 differ: $(head -c 600 differences)"; }

mkdir -p "My Photos/2024" other/"My Photos" site reader
seq 200000 >"My Photos/2024/large"
echo small >"My Photos/a.txt"
echo odd >"My Photos/"$'bell\a\033[2J'
chmod 640 "My Photos/a.txt"
touch -d 2020-02-03T04:05:06Z "My Photos/a.txt"
echo other >other/"My Photos"/a.txt
echo 'h1{}' >site/style.css

# ---- arguments; no network is needed ----
refuses 1 "between a local folder and an address" dsdn sync site reader
refuses 1 "would get the same name" dsdn upload "My Photos/a.txt" other/"My Photos"/a.txt
refuses 1 "needs --name" dsdn upload -
refuses 1 "for single files" dsdn upload site --reader "$(dsdn key stranger.key)"

DSDN_PARAMETERS="$no_missed_challenges" "$run" start >out 2>err || { cat err; exit 1; }
cp "$DSDN_HOME"/{network,genesis.json} reader
reader=$(dsdn key reader/key)

# ---- a folder, and a reader on another machine ----
ends 0 dsdn estimate "My Photos" --copies 2 --json
jq -e --argjson size "$(cat "My Photos"/2024/large "My Photos"/[ab]* | wc -c)" \
    '.details | .size == $size and .sent_bytes > $size and .stored_bytes == 2 * .sent_bytes and .chunks == 1' out >log || fail "estimate: $(<out)"
refuses 1 "needs nodes of 5 operators" dsdn estimate site --erasure 2+1
prints $'upload 2024/large\nupload a.txt\nupload bell??[2J' dsdn upload "My Photos" --dry-run
ends 0 dsdn upload "My Photos" --cipher aes-256-gcm
says "using my-photos" err
says " dsdn://my-photos"
ends 0 dsdn bucket verify my-photos --json
says '"packs":1,' # as estimated
refuses 1 "dsdn upload FILE --reader ADDRESS" dsdn share dsdn://my-photos/a.txt "$reader"
refuses 2 "from another folder" dsdn upload other/"My Photos"
prints $'- 2024/\n6 a.txt\n4 bell??[2J' dsdn ls dsdn://my-photos
prints "-rw-r-----            6 2020-02-03T04:05:06Z a.txt" dsdn ls -l dsdn://my-photos/a.txt
prints "mal" dsdn get dsdn://my-photos/a.txt --from 1 --bytes 3 -o -
ends 0 dsdn share dsdn://my-photos "$reader"
link=$(cat out)
refuses 1 "needs -o" dsdn get "$link" --home reader
ends 0 dsdn sync "$link" copy --home reader --json
says '"copied":3,'
says 'bell\u0007\u001b[2J'
same "My Photos" copy
refuses 2 "can only be read" dsdn sync site "$link" --home reader

# ---- changes ----
ends 0 dsdn mv dsdn://my-photos/2024 dsdn://my-photos/old
refuses 1 "-r deletes" dsdn rm dsdn://my-photos/old
ends 0 dsdn sync dsdn://my-photos copy --delete
[ ! -e copy/2024 ] && cmp -s copy/old/large "My Photos/2024/large" || fail "the move did not arrive: $(ls -R copy)"
ends 0 dsdn rm -r dsdn://my-photos/old
seq 200000 | dsdn upload -q - dsdn://my-photos/piped >out || fail "standard input is not stored in a bucket"
ends 0 dsdn get dsdn://my-photos/piped
seq 200000 | cmp -s - piped || fail "the stream differs"
refuses 2 "use --force" dsdn get dsdn://my-photos/piped
ends 0 dsdn ls -qr dsdn://my-photos --json
[ "$(jq '.details.entries | length' out)" = 3 ] || fail "not three keys: $(cat out)"

# ---- a site ----
ends 0 dsdn upload -q --public site
[[ $(cat out) =~ ^[0-9a-f]{64}\ http://[a-z2-7]{52}\.localhost:45850/$ ]] || fail "not a site's line: $(cat out)"
refuses 1 "is public" dsdn sync "My Photos" dsdn://site

# ---- files outside buckets ----
echo piped | dsdn upload -q - --name piped.txt --cipher aes-256-gcm --reader "$reader" >out || fail "standard input is not stored"
short=$(cut -c1-8 out)
ends 0 dsdn share piped.txt
prints piped dsdn get "$(cat out)" -o - --home reader
ends 0 dsdn rm "$short" --dry-run
prints piped dsdn get "$short" -o -
ends 0 dsdn ls --json
jq -r '.details.entries[] | "\(.type) \(.name)"' out >entries
says "file piped.txt" entries
says "bucket site" entries
ends 0 dsdn rm "$short"
prints "" dsdn list

# ---- a deleted bucket comes back, and the nodes prove it ----
mkdir ledger && echo credit >ledger/page
ends 0 dsdn sync ledger dsdn://ledger
ends 0 dsdn bucket delete ledger --force
ends 0 dsdn bucket undelete ledger
ends 0 dsdn bucket verify ledger ledger
echo debits >ledger/page
refuses 6 "the network has other content" dsdn bucket verify ledger ledger

# ---- two machines at random; test_sync_model.sh plays for longer ----
python3 -u "$model" 20 1 >steps 2>&1 || fail "$(<steps)"
exit $failed
