#!/bin/bash
# HTTPS, administrative routes, the shared port and RPC, with real processes.  The other hosts are further addresses of the loopback
# interface in a network namespace; the test is skipped where it cannot create one.
# usage: test_listeners.sh DIRECTORY with dsdn, dsdn-coordinator and dsdn-node
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
if [ "${2:-}" != inside ]; then
    needs ip namespaces
    exec unshare -Urn bash "$0" "$(realpath "$1")" inside
fi
ip link set lo up && for host in 1 2 3; do ip addr add "192.0.2.$host/32" dev lo; done || exit 1
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export PATH=$1:$PATH HOME=$work

start() { # NAME COMMAND...
    rm -f "$1.line"
    "${@:2}" >"$1.line" 2>"$1.log" </dev/null &
    pid[$1]=$!
    wait_line "$1.line"
}
stop() { # NAME
    kill "${pid[$1]}"
    wait "${pid[$1]}" || fail "$1 ended with status $?: $(tail -3 "$1.log")"
    unset "pid[$1]"
}
is_answered() { # STATUS CURL-ARGUMENT...
    [ "$(curl -s -m "$patience" -o answer -w '%{http_code}' "${@:2}")" = "$1" ]
}
answers() {
    is_answered "$@" || fail "not $1 for ${*:2}: $(head -c 300 answer)"
}
certify() { # NAME
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -out "$1.crt" -days 2 -subj "/CN=$1" \
        -addext subjectAltName=IP:127.0.0.1,IP:192.0.2.1 2>err || fail "openssl: $(cat err)"
}
serve=(dsdn-coordinator serve --mock-da --data coordinator)
offer='{"id":"a","zone":"a","addr":"127.0.0.1:1"}'

# ---- HTTPS ----
certify old
certify new
cp old.crt tls.crt
cp old.key tls.key
refuses 1 "must be given together" "${serve[@]}" --port 0 --tls-cert old.crt
refuses 1 "missing.crt" "${serve[@]}" --port 0 --tls-cert missing.crt --tls-key old.key
refuses 1 "old.crt is not a PEM file with a PRIVATE KEY" "${serve[@]}" --port 0 --tls-cert old.crt --tls-key old.crt
refuses 1 "new.key is not the key of the certificate" "${serve[@]}" --port 0 --tls-cert old.crt --tls-key new.key
refuses 1 "--admin-from must be" "${serve[@]}" --port 0 --admin-from everybody
start coordinator "${serve[@]}" --host 0.0.0.0 --port 8443 --tls-cert tls.crt --tls-key tls.key --admin-from 192.0.2.3
says '"listening":"https://' coordinator.line
await dsdn-coordinator node list --coordinator-url https://127.0.0.1:8443 --ca-file old.crt >out 2>err || fail "no HTTPS: $(cat err)"
answers 000 http://127.0.0.1:8443/health
# A client that stops in the middle of the handshake costs no processor time, and does not keep the server from stopping.
ticks() { awk '{print $14 + $15}' "/proc/${pid[coordinator]}/stat"; }
exec {stalled}<>/dev/tcp/127.0.0.1/8443
printf '\x16\x03\x01\x02\x00\x01' >&$stalled
before=$(ticks)
nap 1
[ $(($(ticks) - before)) -lt $(($(getconf CLK_TCK) / 2)) ] || fail "a stalled handshake keeps the server busy"
cp new.crt tls.crt
until_says "the previous certificate stays in use" coordinator.log
answers 200 --cacert old.crt https://127.0.0.1:8443/health
cp new.key tls.key
until_says "loaded a new certificate" coordinator.log
answers 000 --cacert old.crt https://127.0.0.1:8443/health

# ---- administrative routes ----
stranger=(--cacert new.crt --interface 192.0.2.2)
answers 200 "${stranger[@]}" https://192.0.2.1:8443/nodes
answers 200 "${stranger[@]}" -d '{}' https://192.0.2.1:8443/scheduler/config
for path in register node/a/stats object/register replica/mark_missing replica/mark_healed da/post fallback/reconcile fallback/enter fallback/leave scheduler/config; do
    answers 403 "${stranger[@]}" -d '{"w_cpu":2}' "https://192.0.2.1:8443/$path"
    says NOT_LOCAL answer
done
for header in 'X-Forwarded-For: 127.0.0.1' 'Forwarded: for=192.0.2.3' 'Origin: https://app.example'; do
    answers 403 --cacert new.crt -H "$header" -d "$offer" https://127.0.0.1:8443/register
done
answers 202 --cacert new.crt --interface 192.0.2.3 -d "$offer" https://192.0.2.1:8443/register
answers 200 --cacert new.crt -d '' https://127.0.0.1:8443/fallback/reconcile
stop coordinator

# ---- one port ----
refuses 1 "HTTPS cannot share port 45831" "${serve[@]}" --port 45831 --peers '*:45831' --tls-cert new.crt --tls-key new.key
start coordinator "${serve[@]}" --port 45831 --peers '*:45831'
await is_answered 202 -d "${offer//\"a\"/\"b\"}" http://127.0.0.1:45831/register || fail "no HTTP on the peer port: $(cat answer)"
answers 403 --interface 192.0.2.2 -d "$offer" http://192.0.2.1:45831/register
answers 403 --interface 192.0.2.2 http://192.0.2.1:45831/health

# ---- proxies on the same host, which add no header and even run as the daemon's user ----
if can_run "the proxies" nginx haproxy; then
    {
        echo "user root; daemon off; master_process off; pid $work/nginx.pid; events {} http { access_log off;"
        for kind in client_body proxy fastcgi uwsgi scgi; do echo "${kind}_temp_path $work/nginx.$kind;"; done
        echo "server { listen 8001; listen unix:$work/nginx.socket; location / { proxy_pass http://127.0.0.1:45831; } }"
        echo "server { listen 8002; location / { proxy_pass http://127.0.0.1:45831; proxy_http_version 1.1; proxy_set_header Connection ''; } } }"
    } >nginx.conf
    printf '%s\n' defaults 'timeout connect 1m' 'timeout client 1m' 'timeout server 1m' \
        'listen http' 'mode http' 'bind :8003' 'server daemon 127.0.0.1:45831' \
        'listen tcp' 'mode tcp' 'bind :8004' 'server daemon 127.0.0.1:45831' >haproxy.cfg
    nginx -e stderr -c "$work/nginx.conf" 2>nginx.log &
    pid[nginx]=$!
    haproxy -db -n 100 -f haproxy.cfg >haproxy.log 2>&1 &
    pid[haproxy]=$!
    for port in 8001 8002 8003 8004; do
        await is_answered 200 "http://192.0.2.1:$port/health" || fail "no proxy on port $port: $(cat nginx.log haproxy.log)"
        answers 403 -H 'Host: 127.0.0.1:45831' -d '' "http://192.0.2.1:$port/fallback/reconcile"
        says NOT_LOCAL answer
    done
    answers 403 --unix-socket nginx.socket -d '' http://127.0.0.1:45831/fallback/reconcile
    answers 200 -d '' http://127.0.0.1:45831/fallback/reconcile
    succeeds dsdn-coordinator fallback reconcile
    kill -KILL "${pid[nginx]}" "${pid[haproxy]}"
    wait "${pid[nginx]}" "${pid[haproxy]}" 2>/dev/null
    unset "pid[nginx]" "pid[haproxy]"
fi

openssl req -x509 -newkey ed25519 -nodes -subj /CN=dsdn -keyout caller.pem -out caller.pem 2>/dev/null
serves_rpc_only_in_tls() { # PORT
    [ -z "$(exec 3<>"/dev/tcp/192.0.2.1/$1" && printf '\0SP\0\0\x30\0\0' >&3 && timeout "$patience" head -c 3 <&3 2>/dev/null | tail -c 2)" ] &&
        openssl s_client -connect "192.0.2.1:$1" -alpn dsdn-sp/1 -cert caller.pem </dev/null 2>&1 | grep -a 'ALPN protocol: dsdn-sp/1' >/dev/null
}
node=(dsdn-node run --data node --genesis coordinator/genesis.json --da http://127.0.0.1:1 --join 192.0.2.1:45831 --peers '*:45832')
start node "${node[@]}" --http 192.0.2.1:45832
says '"port":45832,"http":45832' node.line
serves_rpc_only_in_tls 45832 || fail "the peer port has no RPC, or has it without TLS"
answers 200 --interface 192.0.2.2 http://192.0.2.1:45832/status
for path in scrub collect errors/retry; do answers 403 --interface 192.0.2.2 -d '' "http://192.0.2.1:45832/$path"; done
succeeds dsdn-node errors --retry --data node
stop node

start node "${node[@]}" --http 0.0.0.0:8443 --tls-cert new.crt --tls-key new.key --admin-from any
answers 200 "${stranger[@]}" -d '' https://192.0.2.1:8443/scrub
succeeds dsdn-node errors --retry --data node
stop node

# ---- the default port of both kinds of node ----
unjoined=(--genesis coordinator/genesis.json --da http://127.0.0.1:1)
start holder dsdn-devnet --listen 127.0.0.1:45840
succeeds dsdn-node init --data alone --genesis coordinator/genesis.json --operator "$(dsdn key operator.key)" --zone a --capacity 1 --address 127.0.0.1:45840
refuses 2 "--listen to choose another address; Phantom's dsdn-dag-node has the same" dsdn-node run --data alone "${unjoined[@]}"
[ ! -x "$1/dsdn-dag-node" ] || refuses 2 "--http to choose another address; the storage node" dsdn-dag-node devnet chain
stop holder

# A key ceremony listens while it waits for the other members.
members=()
for m in 1 2 3; do members+=(--member "$(dsdn key "$m.key")@192.0.2.$m:4600$m"); done
is_listening() { (: <"/dev/tcp/192.0.2.1/$1") 2>/dev/null; }
dsdn-coordinator ceremony --key 1.key "${members[@]}" --threshold 2 --share 1.share -o 1.json >out 2>err </dev/null &
pid[ceremony]=$!
await is_listening 46001 || fail "the ceremony does not listen: $(cat err)"
serves_rpc_only_in_tls 46001 || fail "a ceremony has no RPC, or has it without TLS"
kill "${pid[ceremony]}"
wait "${pid[ceremony]}"
exit $failed
