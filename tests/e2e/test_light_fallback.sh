#!/bin/bash
# Light homes and gateways go on with the log while no root is signed, and return.  Tickets name the validators, which expire.
# usage: test_light_fallback.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1") source=$(realpath "$(dirname "$0")/../..")
PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work LC_ALL=C

start() { # NAME COMMAND...
    rm -f "$1.out"
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
stop() {
    for name; do kill "${pid[$name]}" && wait "${pid[$name]}" 2>/dev/null; unset "pid[$name]"; done
}
new_home() { # NAME TICKET: with the user's key
    mkdir -m 700 "$1" && cp user.key "$1/key"
    succeeds dsdn init --home "$1" --join "$2"
}
status_of() { curl -s -m "$patience" -o "$1" -w '%{http_code}' "${@:2}"; } # FILE URL OPTION...
answers() { [ "$(status_of out "${@:2}")" = "$1" ]; }                      # STATUS URL OPTION...
is_light() { dsdn nonce --home "$1" >out 2>err && file_has "trusting $2 validators" err; }
ticket() { dsdn peers invite --data coordinator 2>/dev/null; }

start devnet dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --skip-auth
url=$(text url devnet.out) first=127.0.0.1:$(free_port) friend=$(dsdn key friend.key)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6c69676874"
succeeds dsdn-coordinator init --network test --key 0.key --da "$da" --chain-id devnet-1 -o genesis.json --feature-level 2 \
    --account "$(dsdn key user.key)=1000000" --account "$(dsdn key 1.key)=1000" --account "$(dsdn key 2.key)=2000000" \
    --staked "$(dsdn key 1.key)=60000" --parameter ring_wait_ms=0 --parameter validator_epoch_ms=2000 --parameter attest_every=100000
start coordinator dsdn-coordinator --genesis genesis.json --key 0.key --data coordinator --da "$da" --poll 50 --delay 50 --idle 200 \
    --listen 127.0.0.1:0 --peers "$first"
validator() { start "v$1" dsdn-validator --join "$first" --da "$url" --poll 50 --key "$1.key" --data "v$1" --peers 127.0.0.1:0; }
validator 1
new_home full "$first"
codes=()
for n in 1 2 3; do start "n$n" dsdn-node --join "$first" --data "n$n" --peers "127.0.0.1:$(free_port)"; done
for n in 1 2 3; do
    until_says 'dsdn node adopt' "n$n.err"
    codes+=("$(sed -n 's/.*run: dsdn node adopt //p' "n$n.err" | tail -1)")
done
succeeds dsdn node adopt --yes "${codes[@]}" --home full
for home in get ls balance bucket sdk; do
    new_home $home "$(ticket)"
    await is_light $home "1 of 1" || fail "the home is not light: $(<err)"
done
ends 0 dsdn s3 key add test --json --home full --data s3
sigv4=(--aws-sigv4 aws:amz:us-east-1:s3 -u "$(text access_key_id out):$(text secret_access_key out)" -H x-amz-content-sha256:UNSIGNED-PAYLOAD)
start s3 dsdn-s3 --data s3 --listen "127.0.0.1:$(free_port)" --ack log
start ingress dsdn-ingress --join "$first" --data ingress --listen 127.0.0.1:0 --peers 127.0.0.1:0
s3=$(text listening s3.out) web=$(text listening ingress.out)
await answers 200 "$web/ready" && await answers 200 "$s3/stream" -X PUT "${sigv4[@]}" || fail "a gateway is not ready: $(<out)"
DSDN_SDK_LIBRARY=$bin/../lib/libdsdn-sdk.so.1 PYTHONPATH=$source/sdks/python start sdk python3 -uB -c '
import dsdn, glob, os, time
def has_log(): return any("/sdk/follow" in os.path.realpath(fd) for fd in glob.glob("/proc/self/fd/*"))
with dsdn.connect(home="sdk") as net:
    net.balance()
    print({})
    while not os.path.exists("web.got"): time.sleep(0.2)
    assert net.get("other", "page") == b"text\n" and has_log()
    print("on the log")
    while net.balance() and has_log(): time.sleep(0.5)
    print("light again")'
[ $failed = 0 ] || exit 1

# ---- no root is signed: nothing that was acknowledged is absent ----
keep_writing() {
    for ((i = 0; ; i++)); do
        curl -s -m "$patience" -o written -w '%{http_code} %{time_total}\n' -X PUT -d $i "${sigv4[@]}" "$s3/stream/$i"
        [ ! -e enough ] || break
    done >writes
}
keep_writing &
pid[writer]=$!
stop v1
mkdir folder && echo text >folder/page
ends 0 dsdn sync folder dsdn://other --home full --full
ends 0 dsdn pay --yes "$friend" 7 --home full --full
ends 0 dsdn upload folder/page --public --home full --full
read -r page _ <out
readers=()
reads() { # NAME COMMAND...
    "${@:2}" >"$1.got" 2>"$1.said" &
    readers+=($!)
}
reads get dsdn get page -o - --home get
reads ls dsdn ls --home ls
reads balance dsdn balance --key friend.key --home balance
reads bucket dsdn ls dsdn://other --home bucket
reads web curl --retry 20 -sm "$patience" "$web/object/$page"
reads object curl --retry 20 -sm "$patience" "${sigv4[@]}" "$s3/other/page"
reads list curl --retry 20 -sm "$patience" "${sigv4[@]}" "$s3/"
wait "${readers[@]}"
for wanted in get:text ls:page balance:7.00000000 bucket:page web:text object:text list:other; do
    file_has "${wanted#*:}" "${wanted%:*}.got" || fail "${wanted%:*} lacks what was written: $(cat "${wanted%:*}".{got,said})"
done
answers 200 "$s3/stream/unsigned" -T folder/page "${sigv4[@]}" || fail "S3 does not commit: $(<out)"
answers 404 "$web/object/$friend" && await answers 200 "$web/ready" && await answers 200 "$s3/ready" || fail "on the log: $(<out)"
until_says "on the log" sdk.out
stop ingress
start ingress dsdn-ingress --data ingress --listen 127.0.0.1:0 --peers 127.0.0.1:0
web=$(text listening ingress.out)
await answers 200 "$web/object/$page" || fail "after a restart: $(<out)"

# ---- a gateway that has served more batches than it can read now serves nothing, with either kind of log ----
mkdir -m 700 ahead
python3 -c 'import struct, sys
bound, crc = open("ingress/seen", "rb").read(32) + struct.pack("<QQ", 2**62, 10**9), 0xFFFFFFFF
for byte in bound:
    crc ^= byte
    for _ in range(8): crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
sys.stdout.buffer.write(bound + struct.pack("<I", crc ^ 0xFFFFFFFF))' >ahead/seen
for option in --join="$first" --full; do
    start ahead dsdn-ingress "$option" --data ahead --listen 127.0.0.1:0 --peers 127.0.0.1:0
    until_says "has served 1000000000 batches" ahead.err
    answers 503 "$(text listening ahead.out)/object/$page" || fail "$option: a read goes back: $(<out)"
    stop ahead
done

# ---- another validator signs, and no checkpoint leads to it ----
validator 2
succeeds dsdn validator stake 1000000 --key 2.key --home full --yes
for gateway in s3 ingress; do
    until_says "reading rows by proof" $gateway.err
    [ ! -e $gateway/standby ] && [ ! -e $gateway/log ] || fail "$gateway keeps a log"
    [ "$(grep -c "following the log" $gateway.err)" = 1 ] && ! file_has restarting $gateway.err || fail "$(<$gateway.err)"
done
answers 200 "$s3/stream/signed" -T folder/page "${sigv4[@]}" && answers 200 "$web/object/$page" || fail "by proof again: $(<out)"
until_says "light again" sdk.out
new_home fresh "$(ticket)"
is_light fresh "1 of 2" && [ ! -e fresh/follow ] || fail "a fresh ticket does not give the validators: $(<err)"

# ---- the validators of a ticket may have left ----
new_home away "$(ticket)"
sed -i 's/^signers_time_ms.*/signers_time_ms = 1/' away/dsdn.toml
cp -a away lost
is_light away "1 of 2" || fail "peers that agree are not believed: $(<err)"
for n in 1 2 3 4; do succeeds dsdn peers add "127.0.0.1:$(free_port)" --data lost; done
wants_ticket() { ! dsdn nonce --home lost --timeout 1 2>err && file_has "get a new ticket" err; }
await wants_ticket || fail "a minority of the peers is believed: $(<err)"
succeeds dsdn init --force --join "$(ticket)" --home lost
is_light lost "1 of 2" || fail "a new ticket does not help: $(<err)"

# ---- a second outage, in which one gateway cannot open a log at first ----
touch ingress/standby
stop v2
echo later >later
ends 0 dsdn upload later --public --home full --full
read -r later _ <out
answers 200 "$s3/stream/again" -T later "${sigv4[@]}" || fail "S3 does not commit: $(<out)"
touch enough
wait "${pid[writer]}"
answers 200 "$web/object/$page" || fail "an older file is not served: $(<out)"
answers 503 "$web/object/$later" || fail "a newer file: $(<out)"
rm ingress/standby
await answers 200 "$web/object/$later" || fail "the log is not tried again: $(<ingress.err)"

! grep -v ^200 writes || fail "writes have failed: $(<s3.err)"
ends 0 dsdn ls dsdn://stream --home full --full
[ "$(wc -l <out)" = $(($(wc -l <writes) + 3)) ] || fail "of $(wc -l <writes) writes and three more, the log has: $(<out)"
echo "$(wc -l <writes) writes; the longest took $(sort -k2n writes | tail -1 | cut -d' ' -f2) s"
exit $failed
