#!/bin/bash
# What stands between a program and its Celestia node: wide squares on a light node, TLS with a private certificate, a proxy,
# wrong ports, and a height that makes no progress.
# usage: test_celestia_connection.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs node
bin=$(realpath "$1")
front=$(realpath "$(dirname "$0")/node_front.mjs")
work=$(in_memory)
devnet= fronts= pid=
trap 'clean_up $pid $fronts $devnet' EXIT
cd "$work" || exit 1
unset DA_AUTH_TOKEN SSL_CERT_FILE https_proxy HTTPS_PROXY all_proxy ALL_PROXY no_proxy NO_PROXY
ns=$(printf '%038d' 0)6473646e2d7465737432
ours=AAAAAAAAAAAAAAAAAAAAAAAAAGRzZG4tdGVzdDI= theirs=AAAAAAAAAAAAAAAAAAAAAAAAAHp6enp6enp6eno=

"$bin/dsdn-devnet" --listen 127.0.0.1:0 --blocks submit --first-blocks 3 --token-file token --time-step 100 --balance 2000000 \
    --genesis-time "$(date -u -d "-10 seconds" +%FT%TZ)" >devnet.out 2>devnet.err &
devnet=$!
wait_line devnet.out
url=$(text url devnet.out)
ends 0 "$bin/dsdn-coordinator" init --network test --key key --da "celestia:$url?namespace=$ns" --chain-id devnet-1 \
    --token-file token.read -o genesis.json
coordinator=("$bin/dsdn-coordinator" --genesis genesis.json --key key --data data --token-file token.write --poll 20 --delay 10)
verify=("$bin/dsdn-replay" --verify --genesis genesis.json --token-file token.read)
doctor=("$bin/dsdn-replay" doctor "celestia:$url" --genesis genesis.json)

# ---- wide squares, without and with the namespace ----
call devnet.Garbage "[\"$theirs\",130,\"blobs\",64000]" >wide
without=$(number result wide)
call devnet.Garbage "[\"$ours\",130,\"blobs\",64000]" >wide
with=$(number result wide)
for method in "share.GetNamespaceData [$with,\"$ours\"]" "blob.GetAll [$without,[\"$ours\"]]"; do
    patience=1 call "${method% *}" "${method#* }" >out && fail "a light node does not serve ${method% *}: $(head -c 200 out)"
done
ends 0 "$bin/dsdn-coordinator" sample --genesis genesis.json --events 100 -o bundles
ends 0 timeout "$patience" "${coordinator[@]}" --da "celestia:${url/http/ws}" --bundles bundles --once
ends 0 "${verify[@]}" "celestia:$url" --state state
says canonical
root=$(sed -n 's/^root: *//p' out)
call header.SyncState '[]' >synced
timeout "$patience" "${doctor[@]}" --token-file token.read --state state >out 2>err
says "height $(($(number height synced) + 1)) does not exist yet: the directory is up to date"
ends 0 "$bin/dsdn-replay" record "celestia:$url" --genesis genesis.json --token-file token.read -o log.dsdn
ends 0 "$bin/dsdn-replay" --verify log.dsdn --genesis genesis.json --expect-root "$root"
says canonical
call devnet.Fault '[{"kind":"swapped_row"}]' >/dev/null
refuses 3 "PROOF: height $without: row 0 of the square" "${verify[@]}" "celestia:$url"
call devnet.Clear '[0]' >/dev/null

# ---- a height that makes no progress; meanwhile, the rest ----
call devnet.Garbage "[\"$ours\",1,\"blobs\",100]" >stuck
stuck=$(number result stuck)
call devnet.Produce '[1]' >/dev/null
call devnet.Fault "[{\"kind\":\"latency\",\"method\":\"share.*\",\"from\":$stuck,\"to\":$stuck,\"value\":3600000}]" >/dev/null
"${coordinator[@]}" --da "celestia:$url" --listen 127.0.0.1:0 >line 2>log </dev/null &
pid=$!
verify+=(--to "height:$((stuck - 1))")

# ---- TLS, and a proxy ----
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.crt -days 2 -subj /CN=node \
    -addext subjectAltName=IP:127.0.0.1,DNS:node.invalid 2>err || fail "openssl: $(cat err)"
node "$front" "${url##*:}" tls.key tls.crt >fronts.out 2>fronts.err &
fronts=$!
wait_line fronts.out
tls=$(number tls fronts.out)
refuses 2 "self-signed certificate; for a private certificate, name its authority with --ca-file" \
    "${verify[@]}" "celestia:https://127.0.0.1:$tls"
ends 0 "${verify[@]}" "celestia:https://127.0.0.1:$tls" --ca-file tls.crt --expect-root "$root"
SSL_CERT_FILE=tls.crt ends 0 "${verify[@]}" "celestia:wss://127.0.0.1:$tls" --expect-root "$root"
refuses 2 "subject name matches target host name 'localhost'" "${verify[@]}" "celestia:https://localhost:$tls" --ca-file tls.crt
refuses 1 "--ca-file cannot be" "${verify[@]}" "celestia:https://127.0.0.1:$tls" --ca-file missing.crt
ends 0 "$bin/dsdn" init --home home --genesis genesis.json --da "https://127.0.0.1:$tls" --coordinator http://127.0.0.1:1 --ca-file tls.crt
says "DSDN_CA_FILE=\"$PWD/tls.crt\"" home/network
proxy=http://127.0.0.1:$(number proxy fronts.out)
https_proxy=$proxy ends 0 "${verify[@]}" "celestia:https://node.invalid:$tls" --ca-file tls.crt --expect-root "$root"
http_proxy=$proxy all_proxy=$proxy ends 0 "${verify[@]}" "celestia:$url" --expect-root "$root" # the proxy would refuse it
file_has "clear text" err && fail "a warning about a token that stays on this machine"

# ---- wrong ports ----
wrong() { # wrong TEXT URL
    DA_RETRY_DELAY_MS=10 refuses 2 "$1" "${verify[@]}" "celestia:$2"
    says "NOT CHECKED"
}
wrong "usually 26658" "http://127.0.0.1:$(number consensus fronts.out)"
wrong "usually 26658" "http://127.0.0.1:$(number grpc fronts.out)"
wrong "write https://" "http://127.0.0.1:$tls"
wrong "write http://" "${url/http/https}"

# ---- doctor ----
doctor_says() { # doctor_says STATUS TEXT OPTION...; a slow machine can add a warning about the clock or the node's speed
    DA_TIMEOUT_MS=$((patience * 1000)) DA_RETRY_DELAY_MS=10 timeout "$patience" "${doctor[@]}" "${@:3}" >out 2>err
    local got=$?
    [ "$1" = any ] || [ $got = "$1" ] || fail "doctor ${*:3}: exit $got, not $1"
    says "$2"
}
doctor_says any "data        ok" --token-file token.write
says "TIA: pays for 4.3 days of an idle log"
for dir in "--data data" "--state state"; do
    # shellcheck disable=SC2086
    doctor_says 6 "next        warning     height $stuck: " --token-file token.read $dir --timeout 1
done
call devnet.Fault '[{"kind":"error","method":"state.Balance","text":"node is running without state access"}]' >/dev/null
doctor_says 6 "account     warning     the node was started without --core.ip" --token-file token.write
doctor_says any "account     note" --token-file token.read

until_says "height $stuck: no progress for over 15 s: waiting for share." log
names_it() { fetch "$(text listening line)/ready" >ready && file_has "height $stuck: " ready; }
await names_it || fail "/ready does not name the height: $(cat ready)"
exit $failed
