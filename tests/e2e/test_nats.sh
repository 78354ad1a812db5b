#!/bin/bash
# dsdn-mirror --nats against a real nats-server: each event is in the stream once and in order, whatever happens to the mirror, the
# server, the stream or the log.  DSDN_CRASH_CYCLES=N: that many kills.
# usage: test_nats.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs nats-server
kills=${DSDN_CRASH_CYCLES:-3}
client=$(realpath "$(dirname "$0")/nats_client.py")
bin=$(realpath "$1")
export PATH=$bin:$PATH:/usr/sbin
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
port=$(free_port)
url=nats://127.0.0.1:$port

end() { # NAME SIGNAL
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    local status=$?
    unset "pid[$1]"
    return $status
}
server() {
    : >server.log
    nats-server -js -a 127.0.0.1 -p "$port" -sd store -l server.log "$@" &
    pid[server]=$!
    until_says "Server is ready" server.log
}
python=$(python3 -Sc 'import sys; print(sys.executable)') # python3 may be a wrapper that is slow to start
nats() { "$python" -S "$client" "$1" "$port" "${@:2}"; }
request() { # SUBJECT BODY
    local socket reply
    exec {socket}<>"/dev/tcp/127.0.0.1/$port"
    printf 'CONNECT {"verbose":false}\r\nSUB reply 1\r\nPUB %s reply %d\r\n%s\r\n' "$1" "${#2}" "$2" >&$socket
    while read -rt "$patience" reply <&$socket && [[ $reply != '{'* ]]; do :; done
    exec {socket}<&-
    [[ $reply = '{'* && $reply != *'"error"'* ]] || fail "$1: $reply"
}
api() { request "\$JS.API.STREAM.$1" "${2:-}"; }
configure() { api "$1.$2" "{\"name\":\"$2\",\"subjects\":[\"$2.>\"],$3}"; } # CREATE|UPDATE STREAM SETTINGS
check() { nats check "$@" >out 2>&1 || fail "the stream $1 is not the log $2: $(tail -3 out | cut -c1-900)"; }
once=(dsdn-mirror --nats "$url" --once --listen 127.0.0.1:0)
mirror() {
    : >line
    dsdn-mirror --nats "$url" --listen 127.0.0.1:0 --poll 20 "$@" >line 2>said </dev/null &
    pid[mirror]=$!
    wait_line line
}
page_has() { [[ $(fetch "$(text listening line)/$1") = *"$2"* ]]; }
shows() { await page_has "$@" || fail "no $2 in /$1: $(fetch "$(text listening line)/$1" | tail -30) $(tail -3 said)"; }
reaches() { shows metrics $'\n'"dsdn_stream_next $1"$'\n'; }

# ---- the command line ----
refuses 1 "use --nats-credentials" dsdn-mirror --nats "nats://user:MARKER@127.0.0.1:$port" --log x
file_has MARKER err && fail "the password is printed"
refuses 1 "--nats expects" dsdn-mirror --nats "tls://127.0.0.1:$port,$url" --log x
refuses 1 "--stream expects" dsdn-mirror --nats "$url" --stream a.b --log x
succeeds dsdn-replay generate --seed 1 --events 600 --events-per-batch 30 -o log.dsdn
succeeds dsdn-replay export log.dsdn -o grows/ --to seq:5
succeeds dsdn-replay export log.dsdn -o short.dsdn --to seq:5
refuses 2 "To do: check that the NATS server is running" "${once[@]}" --log log.dsdn

# ---- kills ----
succeeds dsdn-replay generate --seed 2 --events $((kills * (kills > 10 ? 2500 : 600))) --events-per-batch 300 -o long.dsdn
nats kills long.dsdn "$kills" || fail "kills: $(tail -3 kills.log)"
server
check dsdn long.dsdn
cat out
refuses 3 "holds another network" "${once[@]}" --log log.dsdn
api DELETE.dsdn

# ---- two publishers ----
"${once[@]}" --log log.dsdn --stream both >/dev/null 2>second &
pid[second]=$!
succeeds "${once[@]}" --log log.dsdn --stream both
wait "${pid[second]}" || fail "the second publisher: $(cat second)"
check both log.dsdn
says "20 batches, 600 events, 0 omitted, 0 rollbacks"
nats dump both >all
# Older servers cannot filter a copy of the stream, so the manual has its consumer filter.
api CREATE.copy '{"name":"copy","mirror":{"name":"both"}}'
has_all_events() { nats dump copy 'both.event.>' | cmp -s - <(grep '^both\.event\.' all); }
await has_all_events || fail "a JetStream mirror lacks events"
api DELETE.copy
refuses 2 "ahead of the log" "${once[@]}" --log short.dsdn --stream both
request both.foreign hello
refuses 4 "was not published by" "${once[@]}" --log log.dsdn --stream both
api PURGE.both
refuses 6 "no bookmark accounts for it" "${once[@]}" --log log.dsdn --stream both

# ---- limits ----
# A full stream refuses a message in the middle of a batch, and is then emptied: the rest follows without a gap.
configure CREATE full '"max_msgs":700,"discard":"new"'
refuses 2 "maximum messages exceeded" "${once[@]}" --log log.dsdn --stream full
nats dump full >parts
api PURGE.full
configure UPDATE full '"max_msgs":-1'
succeeds "${once[@]}" --log log.dsdn --stream full
nats dump full >>parts
sed 's/^full/both/' parts | cmp -s - all || fail "the two parts are not the whole"
api PURGE.full
succeeds "${once[@]}" --log log.dsdn --stream full
[ -z "$(nats dump full)" ] || fail "messages are repeated in an emptied stream"
configure CREATE small '"max_msg_size":1050'
succeeds "${once[@]}" --log log.dsdn --stream small
check small log.dsdn
file_has " 0 omitted" out && fail "nothing was too large"

# ---- a log that begins at a checkpoint ----
succeeds dsdn-replay checkpoint create log.dsdn --at seq:9 -o nine
succeeds dsdn-replay export log.dsdn --from seq:9 -o tail/
succeeds dsdn-replay export log.dsdn --to seq:9 -o head.dsdn
dsdn-replay checkpoint info nine >out
succeeds dsdn-replay checkpoint import nine tail --expect-root "$(sed -n 's/^\(state \)\?root: *//p' out)"
succeeds "${once[@]}" --log short.dsdn --stream gap
refuses 6 "needs batch 6, but the log begins at batch 9" "${once[@]}" --log tail --stream gap
succeeds "${once[@]}" --log head.dsdn --stream gap
succeeds "${once[@]}" --log tail --stream gap
nats dump gap | sed 's/^gap/both/' | cmp -s - all || fail "a restored state gives other messages"

# ---- a server that is down, and comes back without messages that it has acknowledged ----
mirror --log grows --unsettled
reaches 6
cp -a store older
succeeds "$bin/log_grow" log.dsdn grows
reaches 20
shows ready '"ready":true'
end server KILL
shows ready '"code":"NATS"'
file_has "has lost" said && fail "a loss is reported too early: $(cat said)"
rm -r store && mv older store
server
shows ready '"ready":true'
says "the stream has lost" said
check dsdn grows
says "20 batches, 600 events, 0 omitted, 0 rollbacks"

# ---- a state directory that fails for a while ----
end mirror TERM
end server KILL
mirror --log grows --unsettled --state-dir scratch
rmdir scratch && touch scratch
server
shows ready "in the state directory"
rm scratch
shows ready '"ready":true'

# ---- rollbacks, the second one to before the first ----
succeeds "$bin/log_fork" grows 12
reaches 19
end mirror TERM || fail "SIGTERM: exit $?"
succeeds "$bin/log_fork" grows 8
succeeds "${once[@]}" --log grows --unsettled
check dsdn grows
says "2 rollbacks"
refuses 2 "ahead of the log" "${once[@]}" --log short.dsdn --unsettled
refuses 3 "use --unsettled" "${once[@]}" --log log.dsdn

# ---- a live network: only settled batches, while a database is down ----
dsdn-devnet --listen 127.0.0.1:0 --blocks every=50 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
da="celestia:$(text url devnet.out)?namespace=$(printf '%038d' 0)6473646e2d6d6972726f"
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    --parameter fork_window=8
dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 20 --delay 20 --idle 100 \
    --listen 127.0.0.1:0 >coordinator.out 2>coordinator.err </dev/null &
pid[coordinator]=$!
succeeds dsdn-coordinator sample --genesis genesis.json --seed 1 --events 20 --per-bundle 5 -o bundles
wait_line coordinator.out
is_taken() { [[ $(curl -s -o answer -w '%{http_code}' --data-binary @bundles "$(text listening coordinator.out)/bundles") = @(202|409) ]]; }
await is_taken || fail "bundles: $(cat answer)"
mirror --genesis genesis.json --da "$(text url devnet.out)" --token-file token.read --data mirror --stream live --to "host=$work"
has_events() { nats dump live 2>/dev/null | grep -q '^live.batch .*"event_count":"20"'; }
await has_events || fail "the events do not come: $(tail -3 said)"
shows ready '"code":"DATABASE"'
end mirror TERM || fail "SIGTERM: exit $?"
end coordinator KILL
end devnet KILL
settled=$(od -An -tu8 -j48 -N8 mirror/log/follow | tr -d ' ')
refuses 1 "as --nats URL" dsdn-mirror --to "$url" --log mirror/log --once
refuses 1 "--events have no effect" "${once[@]}" --log mirror/log --stream settled --events
succeeds "${once[@]}" --log mirror/log --stream settled
says "the stream settled is up to date; its next batch is $settled " log
check settled mirror/log "$settled"
says "$settled batches"
succeeds "${once[@]}" --log mirror/log --stream live --unsettled
check live mirror/log
rm mirror/log/follow
succeeds "${once[@]}" --log mirror/log --stream none
says "records no settled batch" log
[[ $(nats dump none | tail -1) = "none.start "* ]] || fail "unsettled batches are published"

# ---- TLS and a password ----
end server KILL
for name in server other; do
    succeeds openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -addext subjectAltName=DNS:localhost \
        -keyout $name.key -out $name.pem
done
echo "max_payload: 1050" >server.conf # less than some messages need
server -c server.conf --tls --tlscert server.pem --tlskey server.key --user dsdn --pass MARKER
printf '\357\273\277dsdn:MARKER\r\n' >right # as a Windows editor saves it
echo dsdn:MARKER2 >wrong
secure=(dsdn-mirror --log short.dsdn --once --stream secure --listen 127.0.0.1:0 --verbose --nats)
refuses 2 "check the file given with --nats-credentials" "${secure[@]}" "tls://localhost:$port" --ca-file server.pem --nats-credentials wrong
file_has MARKER err && fail "the password is printed"
refuses 2 "the certificates" "${secure[@]}" "tls://localhost:$port" --ca-file other.pem --nats-credentials right
refuses 2 "the certificates" "${secure[@]}" "tls://127.0.0.1:$port" --ca-file server.pem --nats-credentials right
succeeds "${secure[@]}" "tls://localhost:$port" --ca-file server.pem --nats-credentials right
file_has MARKER log && fail "the password is printed"
exit $failed
