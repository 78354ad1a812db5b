#!/bin/bash
# Folders as sites through the gateway, with curl and Chromium; and CAR files into a bucket and out again.
# usage: test_sites.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
tests=$(realpath "$(dirname "$0")/..")
run=$tests/../scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

status_is() { # STATUS HOST PATH [CURL-OPTION...]: the body is in ./answer, the headers in ./head
    got=$(curl -s -m "$patience" --path-as-is -D head -o answer -w '%{http_code}' -H "Host: $2" "${@:4}" "$gate$3")
    [ "$got" = "$1" ]
}
gets() { status_is "$@" || fail "${*:2}: $got, not $1 ($(head -c 300 answer))"; }
comes() { await status_is "$@" || fail "${*:2}: stays $got, not $1 ($(head -c 300 answer))"; }
publish() { # FOLDER: sets hash and label
    ends 0 dsdn upload --public "$1"
    read -r hash label <out
    label=${label#http://}
    label=${label%%.*}
}

refuses 1 "--site-domain must be a domain name" dsdn-ingress --site-domain example.net:80
refuses 1 "line 2, is not a host name" dsdn-ingress --sites <(printf '# none\nwww.example.org abc\n')
refuses 1 "lists a.example twice" dsdn-ingress --sites <(printf 'a.example %064d\nA.example. %064d\n' 1 2)
refuses 1 "usage: dsdn car import" dsdn car import good.car
refuses 1 "is not an address" dsdn car export blocks -o x.car

: >hosts
: >denied
DSDN_INGRESS_SITES=$work/hosts DSDN_INGRESS_DENIED=$work/denied DSDN_INGRESS_SITE_DOMAIN=Sites.localhost \
    DSDN_PARAMETERS=$no_missed_challenges "$run" start >started 2>err || { cat err; exit 1; }
port=$(<dev/gateway.port)
gate=http://127.0.0.1:$port

# ---- sites ----
mkdir -p site/docs other
echo '<!doctype html><title>static</title><link rel=stylesheet href=style.css><script type=module src=app.mjs></script><h1>Hello</h1>' |
    tee site/index.html >other/index.html
echo 'h1{color:red}' >site/style.css
echo 'document.title = "ran"' >site/app.mjs
echo manual >site/docs/index.html
echo lost >site/404.html
ln -s index.html site/link
head -c 1500000 /dev/urandom >site/film.mp4
publish other
other=$label.sites.localhost
publish site
site=$label.sites.localhost

comes 200 "$site" /
cmp -s site/index.html answer || fail "another page"
gets 200 "${site^^}.:$port" /film.mp4
cmp -s site/film.mp4 answer || fail "another film"
says "Content-Type: video/mp4" head
gets 304 "$site" /film.mp4 -H "If-None-Match: $(sed -n 's/^ETag: \(.*\)\r/\1/p' head)"
gets 206 "$site" /film.mp4 -r 1000000-
cmp -s <(tail -c 500000 site/film.mp4) answer || fail "another range"
gets 200 "$site" /film.mp4 -I
says "Content-Length: 1500000" head
gets 301 "$site" '/docs?page=2'
says "Location: ./docs/?page=2" head
for path in /link /status "/object/$hash/index.html"; do
    gets 404 "$site" "$path"
    says lost answer
done
gets 405 "$site" /claims --data x
gets 404 "${site/#?/0}" /status
gets 200 "$label.localhost" /status # not the domain of sites
gets 301 gateway "/object/$hash"
says "Location: ./$hash/" head
gets 200 gateway "/object/$hash/docs/"
says "Content-Security-Policy: sandbox" head

browser=
if can_run "the sites in a browser" browser; then
    node "$tests/browser/sites.js" "http://$site:$port/" "http://$other:$port/" "$gate/object/$hash" >browser.log 2>&1 &
    browser=$!
fi

# ---- CAR files, while the browser runs ----
python3 "$tests/e2e/make_car.py" 2000000
hello=bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e
ends 0 dsdn car import good.car dsdn://blocks/one
[ "$(<out)" = "$hello"$'\n'QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn ] || fail "other roots: $(<out)"
says "blocks: 7, of which new: 6" err
ends 0 dsdn car export dsdn://blocks/one/ -o again.car
cmp -s good.car again.car || fail "the export differs"
refuses 2 "again.car" dsdn car export dsdn://blocks/one -o again.car
refuses 2 "has a CAR file already" dsdn car import good.car dsdn://blocks/one

# A public bucket shows the blocks; a CARv2 comes from a pipe.
dsdn car import - dsdn://site/ipfs --public < <(cat v2.car) >out 2>err || fail "import of a CARv2: $(<err)"
dsdn car export dsdn://site/ipfs 2>err | cmp -s - good.car || fail "the export of a CARv2 differs: $(<err)"
comes 200 "$site" "/ipfs/$hello"
says "hello world" answer

head -c -1 good.car >short.car
refuses 4 "block $hello does not match its CID" dsdn car import wrong.car dsdn://blocks/one --force
refuses 4 "uses sha2-512" dsdn car import sha512.car dsdn://blocks/one --force
refuses 4 "ends too early" dsdn car import short.car dsdn://blocks/one --force
ends 0 dsdn rm "dsdn://blocks/one/$hello"
refuses 2 "block $hello has been deleted" dsdn car export dsdn://blocks/one -o partial.car
[ ! -e partial.car ] || fail "a failed export left a file"

# ---- the operator's lists ----
[ -z "$browser" ] || wait "$browser" || fail "in the browser: $(tail -30 browser.log)"
echo "www.example.org $label" >hosts
echo "${other%%.*} law" >denied
comes 200 www.example.org /docs/
comes 451 "$other" /
exit $failed
