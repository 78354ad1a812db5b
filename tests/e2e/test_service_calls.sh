#!/bin/bash
# Clients that know nothing of the proxy reach the hosts that a service may call, and no others.  The test has a network of its own, in
# which a second namespace is those hosts.  With DSDN_NODE_COMPUTE_ISOLATION=emulation the service runs in a virtual machine.
# usage: test_service_calls.sh DIRECTORY with the programs
here=$(realpath "$(dirname "$0")")
# shellcheck source=tests/e2e/images.sh
. "$here/images.sh"
needs namespaces ip nsenter mkfs.erofs fsck.erofs apt-get
if [ -z "${2:-}" ]; then
    "$1/dsdn" image build node >/dev/null || exit 1 # that needs the real network
    user=(--map-root-user)
    [ $UID != 0 ] || user=()
    exec unshare "${user[@]}" --net --mount bash "$0" "$1" "$UID"
fi

has_own_network() { [ "$(readlink "/proc/$far/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }
unshare --net sleep 3600 &
far=$!
trap 'kill $far' EXIT
await has_own_network || exit 1
ip link set lo up && ip link add near type veth peer name far netns $far && ip addr add 198.51.100.1/30 dev near &&
    ip link set near up && ip route add 192.0.2.7 via 198.51.100.2 || exit 1
nsenter -t $far -n sh -ec 'ip addr add 198.51.100.2/30 dev far; ip addr add 192.0.2.7/32 dev far; ip link set far up' || exit 1
names=$(mktemp)
printf '%s\n' '127.0.0.1 localhost' '192.0.2.7 api.test db.test a.any.test other.test' >"$names"
chmod 644 "$names" && mount --bind "$names" /etc/hosts && rm "$names" || exit 1

start_image_network "$1" 'DSDN_NODE_SERVICE_OUTBOUND=*.test:*,192.0.2.7:7'
declare -A pid
# shellcheck source=tests/e2e/postgres.sh
. "$here/postgres.sh"
trap 'postgres_stop; stop_image_network $far ${hosts:-}' EXIT
nsenter -t $far -n python3 "$here/service_calls/hosts.py" "$postgres_home/.s.PGSQL.5432" >calls &
hosts=$!
until_says ready calls

mkdir app
echo '{"name": "app", "scripts": {"start": "node server.js"}}' >app/package.json
printf '%s\n' 'type: service' 'priority: low' 'port: 80' 'outbound: [api.test, "db.test:5432", "*.any.test:*", "192.0.2.7:7"]' >app/dsdn.yaml
cat >app/server.js <<'END'
const call = async () => (await fetch('http://api.test/')).text();
require('http').createServer(async (request, response) => response.end(await call().catch(e => e.cause.code))).listen(process.env.PORT);
END
succeeds cc -O1 "$here/service_calls/call.c" -o app/glibc
if can_run "musl's resolver" musl-gcc; then succeeds musl-gcc -O1 -static "$here/service_calls/call.c" -o app/musl; fi
if can_run "Go's resolver" go; then
    cache=$(ccache --get-config cache_dir)/dsdn-go && [[ $cache = /* ]] && mkdir -p "$cache" && [ -w "$cache" ] || cache=$work/go-cache
    succeeds env GOCACHE="$cache" CGO_ENABLED=0 go build -gcflags='all=-N -l' -o app/go "$here/service_calls/call.go"
fi
if [ "$2" != 0 ]; then
    skip_part "PostgreSQL's driver" "needs root"
elif can_run "PostgreSQL's driver" postgres; then
    postgres_init
    mkdir app/pg
    # shellcheck disable=SC2046
    cp "$postgres_bin/psql" $(ldd "$postgres_bin/psql" | grep -o '/[^ ]*') app/pg
fi
ends 0 dsdn deploy app --public --yes
url=$(<out)
[ "$failed" = 0 ] || exit 1

greets() { # COMMAND...
    ends 0 dsdn exec app -- "$@"
    says greetings
}
was_logged() { dsdn logs app >out 2>&1 && file_has "$1" out; }
is_fetched() { curl -s --max-time "$patience" "$url" >out && file_has reached out; }

# The service listens on the port that it calls.
await is_fetched || fail "fetch: $(<out)"
greets ./glibc a.any.test 7
greets ./glibc 192.0.2.7 7
[ ! -e app/musl ] || greets ./musl a.any.test 7
[ ! -e app/go ] || greets ./go a.any.test:7
if [ -e app/pg ]; then
    ends 0 dsdn exec app -- pg/ld-linux-x86-64.so.2 --library-path pg pg/psql -XAtc "SELECT length(repeat('x', 42))" postgres://tester@db.test/dsdn
    says 42
fi

for host in other.test api.test 192.0.2.7; do
    ends 1 dsdn exec app -- ./glibc $host 9
    says "reset by peer" err
    await was_logged "outbound call to $host:9 refused" || fail "the log does not say why: $(<out)"
done
! file_has "called at 9" calls || fail "a host that is not allowed was called"
