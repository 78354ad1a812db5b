#!/bin/bash
# Public files by HTTP: a devnet, a coordinator, three nodes and a gateway.  A file comes whole, by range, and resumed while a
# holder is killed and the coordinator is gone.
# usage: test_ingress.sh DIRECTORY with dsdn, dsdn-ingress, dsdn-node, dsdn-coordinator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs nginx haproxy
patience=${DSDN_PATIENCE:-120}
bin=$(realpath "$1")
docs=$(realpath "$(dirname "$0")/../../docs")
export PATH=$bin:$PATH:/usr/sbin
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

stop() { # NAME SIGNAL
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    local got=$?
    unset "pid[$1]"
    return $got
}

# gets STATUS URL-PATH [curl's arguments]: the answer is in ./answer, its headers in ./head
gets() {
    local want=$1 path=$2
    shift 2
    local got
    got=$(curl -s -m "$patience" -D head -o answer -w '%{http_code}' "$@" "$gate$path")
    [ "$got" = "$want" ] || fail "$path $*: $got, not $want ($(head -c 300 answer))"
}

# ---- the network ----
dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
export DSDN_DA DSDN_COORDINATOR_URL DSDN_GENESIS=$work/genesis.json DSDN_TOKEN_FILE=$work/token.write
DSDN_DA=$(text url devnet.out)
da="celestia:$DSDN_DA?namespace=$(printf '%038d' 0)6473646e2d676174652d"
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 50 --delay 50 \
    --proxy --listen "127.0.0.1:$(free_port)" >line 2>log.coordinator </dev/null &
pid[coordinator]=$!
wait_line line
DSDN_COORDINATOR_URL=$(text listening line)
until_says "ready at height" log.coordinator # until then it refuses registrations
for zone in a b c; do
    port=$(free_port)
    succeeds dsdn-node init --data "$zone" --zone "$zone" --address "127.0.0.1:$port" --capacity 1 --post
    dsdn-node run --data "$zone" --listen "127.0.0.1:$port" --http 127.0.0.1:0 --poll 50 >"line.$zone" 2>"log.$zone" </dev/null &
    pid[$zone]=$!
done
refuses 1 "--genesis is missing" env -u DSDN_GENESIS dsdn-ingress
refuses 1 "--listen must be HOST:PORT" dsdn-ingress --data x --listen 8080
refuses 1 "line 2, is not a file hash" dsdn-ingress --data x --listen 127.0.0.1:0 --denied <(echo "# none"; echo abc)
: >denied
dsdn-ingress --data gate --listen 127.0.0.1:0 --zone a --poll 50 --rate 40 --proxy --denied denied >line.gate 2>log.gate </dev/null &
pid[gate]=$!
wait_line line.gate
gate=$(text listening line.gate)
for zone in a b c gate; do until_says "ready at height" "log.$zone"; done

# ---- files ----
head -c 9000000 /dev/urandom >film.bin
echo "<h1>hello</h1>" >page.html
# Each by a user of its own, at the same time; OBJECT and name are in FILE.object then.
put() {
    export DSDN_HOME=$work/home.$1
    dsdn init --genesis genesis.json >"$1.err" 2>&1 && timeout "$patience" dsdn upload --public "$1" >"$1.object" 2>"$1.err" ||
        fail "upload of $1: $(cat "$1.err")"
}
put page.html &
pid[put]=$!
(put film.bin)
wait "${pid[put]}"
unset "pid[put]"
read -r film _ <film.bin.object
read -r page _ <page.html.object
# Both files are in the blocks that there are now.  Questions for /status do not count among the 40 of a minute.
stored=$(text height <(url=$DSDN_DA call header.LocalHead '[]'))
sees() { [ "$(number height <(fetch "$gate/status"))" -ge "$stored" ]; }
await sees || fail "the gateway does not see what is stored"

gets 200 "/object/$film"
cmp -s film.bin answer || fail "other bytes"
says "ETag: \"$film\"" head
gets 206 "/object/$film" -r 1000000-1999999
cmp -s <(tail -c +1000001 film.bin | head -c 1000000) answer || fail "another range"
gets 304 "/object/$film" -H "If-None-Match: \"$film\""
gets 200 "/object/$film" -I
says "Content-Length: 9000000" head
gets 200 "/object/$page?download=true"
says "attachment; filename=\"page.html\"" head
says "Content-Security-Policy: sandbox" head
gets 404 "/object/${film//[1-9]/0}"
gets 400 /object/film.bin

# ---- behind nginx and HAProxy, configured as in the manual ----
succeeds openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 \
    -keyout tls.key -out tls.crt
cat tls.crt tls.key >dsdn.pem
from_manual() { # PROXY PORT
    sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/p" "$docs/reference/gateway.md" |
        sed "/^\`/d; s/:\?443/127.0.0.1:$2/; s/127.0.0.1:45850/${gate#http://}/; s|/etc/ssl/private|$work|"
}
behind() { # URL CLIENT-ADDRESS
    local gate=$1 via=(--cacert tls.crt --interface "$2") i
    await curl -sf -m "$patience" -o /dev/null "${via[@]}" "$gate/ready" || fail "$gate does not answer: $(cat log.proxies)"
    gets 200 "/object/$film" "${via[@]}"
    cmp -s film.bin answer || fail "other bytes from $gate"
    gets 206 "/object/$film" "${via[@]}" -r -1000 -H "If-Range: \"$film\""
    cmp -s <(tail -c 1000 film.bin) answer || fail "another range from $gate"
    gets 304 "/object/$film" "${via[@]}" -H "If-None-Match: \"$film\""
    gets 204 "/object/$film" "${via[@]}" -X OPTIONS -H "Origin: https://app.example" -H "Access-Control-Request-Method: GET"
    gets 200 "/object/$page" "${via[@]}"
    grep -qi '^content-security-policy: sandbox' head || fail "no sandbox from $gate"
    # A client cannot escape its rate by naming other addresses, and does not use up that of others.
    for i in 1 2; do curl -sI -m "$patience" "${via[@]}" -H "X-Forwarded-For: 192.0.2.$i" "$gate/object/$page?[1-20]" >/dev/null; done
    gets 429 "/object/$page" "${via[@]}" -H "X-Forwarded-For: 192.0.2.3"
    [ "$(grep -ci '^access-control-allow-origin: \*' head)" = 1 ] || fail "a script cannot read the 429 from $gate"
    gets 200 "/object/$page" --cacert tls.crt --interface "${2}0"
}
nginx_port=$(free_port) haproxy_port=$(free_port)
{
    echo "daemon off; master_process off; pid $work/nginx.pid; events {} http { access_log off;"
    for kind in client_body proxy fastcgi uwsgi scgi; do echo "${kind}_temp_path $work/nginx.$kind;"; done
    from_manual nginx "$nginx_port"
    echo "}"
} >nginx.conf
from_manual haproxy "$haproxy_port" >haproxy.cfg
nginx -e stderr -c "$work/nginx.conf" >>log.proxies 2>&1 &
pid[nginx]=$!
haproxy -db -n 100 -f haproxy.cfg >>log.proxies 2>&1 &
pid[haproxy]=$!
behind "https://127.0.0.1:$nginx_port/dsdn" 127.0.2.1
behind "https://127.0.0.1:$haproxy_port" 127.0.2.2
stop nginx KILL
stop haproxy KILL

# ---- a balanced pair, configured as in packaging/, loses one gateway ----
dsdn-ingress --data twin --listen 127.0.0.1:0 --poll 50 --proxy >line.twin 2>log.twin </dev/null &
pid[twin]=$!
wait_line line.twin
twin=$(text listening line.twin) pair_port=$(free_port)
await curl -sf -m "$patience" -o /dev/null "$twin/object/$page" || fail "the second gateway does not serve the page"
sed "s/:443/127.0.0.1:$pair_port/; s/192.0.2.1:45850/${gate#http://}/; s/192.0.2.2:45850/${twin#http://}/; s|/etc/ssl/private|$work|" \
    "$docs/../packaging/haproxy/gateways.cfg" >pair.cfg
haproxy -db -n 100 -f pair.cfg >log.pair 2>&1 &
pid[haproxy]=$!
from_pair() { curl -sf -m "$patience" --cacert tls.crt --interface "$1" "https://127.0.0.1:$pair_port/object/$page$2"; } # CLIENT QUERY
served() { fetch "$1/metrics" | sed -n 's/^dsdn_files_requests_total //p'; }
by_gate=$(served "$gate") by_twin=$(served "$twin")
both_served() { from_pair "127.0.3.$((RANDOM % 250 + 1))" '?[1-2]' >/dev/null && (($(served "$gate") > by_gate && $(served "$twin") > by_twin)); }
await both_served || fail "the pair is not balanced: $(cat log.pair)"
stop twin KILL
[ "$(from_pair 127.0.4.1 '?[1-6]' | grep -c hello)" = 6 ] || fail "requests failed right after a gateway was killed: $(cat log.pair)"
until_says "Server ready/second is DOWN" log.pair
[ "$(from_pair 127.0.4.1 '?[1-2]' | grep -c hello)" = 2 ] || fail "requests failed after the health check: $(cat log.pair)"
stop haproxy KILL

# ---- --proxy of the coordinator and the validator: one client's unfinished bodies leave room for another's ----
shares() { # URL BODIES BYTES: so many unfinished bodies of this size need more than half of the memory for bodies
    local host=${1#http://} fds=() fd
    host=${host%/*}
    posts() { [ "$(curl -s -m "$patience" -o answer -w '%{http_code}' -H "X-Forwarded-For: $3" -d x "$1")" = "$2" ]; }
    while [ ${#fds[@]} -lt "$2" ]; do
        exec {fd}<>"/dev/tcp/${host/://}"
        fds+=("$fd")
        printf 'POST /%s HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: 192.0.2.1\r\nContent-Length: %d\r\n\r\n' "${1##*/}" $(($3 + 1)) >&"$fd"
        head -c "$3" /dev/zero >&"$fd"
    done
    await posts "$1" 503 192.0.2.1 || fail "$1: one client gets more than half"
    posts "$1" 503 192.0.2.2 && fail "$1: another client is refused: $(cat answer)"
    for fd in "${fds[@]}"; do exec {fd}>&-; done
}
shares "$DSDN_COORDINATOR_URL/bundles" 3 9000000
dsdn-validator --key key --data validator --listen "127.0.0.1:$(free_port)" --http 127.0.0.1:0 --proxy >line.validator 2>log.validator </dev/null &
pid[validator]=$!
wait_line line.validator
shares "http://127.0.0.1:$(number http line.validator)/witness" 10 3000000
stop validator KILL

printf '\xef\xbb\xbf%s law\r\n' "$page" >new # as an editor of Windows saves it
touch -r denied new && mv new denied # within one tick of the clock
asked=0
is_denied() { ! curl -sf -m "$patience" --interface "127.0.1.$((asked++ % 250 + 1))" -o /dev/null "$gate/object/$page"; } # none asks 40 times
await is_denied
gets 451 "/object/$page"

# ---- resumed, while a holder dies and nobody publishes ----
stop coordinator KILL
head -c 1000000 film.bin >part
curl -s -m "$patience" -C - --limit-rate 4M -o part "$gate/object/$film" &
pid[curl]=$!
longer() { [ "$(stat -c %s part)" -gt 1500000 ]; }
await longer || fail "nothing comes"
stop a KILL
wait "${pid[curl]}" || fail "curl -C - ends with $?"
unset "pid[curl]"
cmp -s film.bin part || fail "resumed to other bytes"

# ---- nobody is left ----
stop b KILL
stop c KILL
gets 502 "/object/$film" -r 5000000-5000001
says "no node that stores the file returned it; zones tried: " answer

# ---- limits, lists and figures ----
# From an address whose minute begins now.
for _ in $(seq 40); do curl -s --interface 127.0.0.2 -o /dev/null "$gate/object/$film" -I; done
gets 429 "/object/$film" -I --interface 127.0.0.2
says "Retry-After: " head
has_read() { gets 200 /status; ! file_has CATCHING_UP answer; } # as it is for a moment, when it was held up for 16 blocks
await has_read
says '{"summary":{"ready":true' answer
gets 200 /metrics
says "dsdn_files_requests_total" answer
gets 200 /explorer/validators
gets 501 '/explorer/search?q=0'
gets 200 /openapi.json
for path in / /health /ready /status /metrics /openapi.json '/object/{hash}'; do says "\"$path\":{\"get\"" answer; done
succeeds jq -e '.servers[0].url == "." and .paths["/claims"].post.requestBody.required and
    ([.paths[][].operationId] | length == (unique | length)) and .components.schemas.Error.properties.code and
    (.paths["/object/{hash}"].get.parameters | map(.name) | contains(["download", "Range"]))' answer
stop gate TERM || fail "SIGTERM: exit $? ($(tail -3 log.gate))"
exit $failed
