#!/bin/bash
# dsdn-s3 and `dsdn s3` on real nodes: access keys, monitoring, TLS, a crash during an outage, stopping, OpenID Connect, and a second
# gateway that joins through peers and takes over.
# usage: test_s3_gateway.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
source=$(realpath "$(dirname "$0")/../..")
run=$source/scripts/dev-run.sh
work=$(in_memory)
declare -A pid=()
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user HOME=$work
trap '"$run" kill s3; "$run" stop; clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

launch() { # NAME COMMAND...: sets $url
    : >"$1.out"
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
    url=$(text listening "$1.out")
}
stops() { # NAME STATUS
    kill "${pid[$1]}"
    wait "${pid[$1]}"
    local status=$?
    [ $status = "$2" ] || fail "$1 ended with status $status, not $2: $(tail -3 "$1.err")"
}
answers() { # STATUS URL OPTION...: the body goes to ./out
    local status
    status=$(curl -s -m "$patience" --cacert tls.crt -o out -w '%{http_code}' "${@:2}")
    [ "$status" = "$1" ] || fail "status $status, not $1: $2 ($(head -c 400 out))"
}
s3() { # STATUS PATH OPTION...: signed with $user
    answers "$1" "$url/$2" --aws-sigv4 aws:amz:us-east-1:s3 -u "$user" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "${@:3}"
}
has_object() { s3 200 "$1" && cmp -s out "$2" || fail "$1 is not $2"; } # PATH FILE
new_key() { ends 0 dsdn s3 key add "$@" --json && user=$(text access_key_id out):$(text secret_access_key out); }
element() { [[ $(<out) =~ \<$1\>([^<]*) ]] && echo "${BASH_REMATCH[1]}"; }

succeeds openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 \
    -keyout tls.key -out tls.crt
head -c 300000 /dev/urandom >big
echo small >small
refuses 2 "\`dsdn s3 key add NAME\` creates it" dsdn-s3 --data none
refuses 1 "run \`dsdn init\` first" dsdn s3 key add first
COORDINATOR_PEERS=127.0.0.1:$(free_port)
export COORDINATOR_PEERS
DSDN_S3=1 DSDN_PARAMETERS=$no_missed_challenges "$run" start >started 2>err || { cat err; exit 1; }
# shellcheck source=/dev/null
. dev/s3.env
url=$AWS_ENDPOINT_URL owner=$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY
user=$owner
head -1 dev/s3.log >out
says "a 200 means that the write is synced on two nodes"
nowhere "the data directory has the master key" -Fe "$(head -c 64 "$DSDN_HOME/key")" -- "$DSDN_HOME/s3"
refuses 1 "is not a loopback address" dsdn-s3 --listen 0.0.0.0:0
refuses 2 "another key or --space" dsdn s3 init --space 1
ends 2 timeout "$patience" dsdn-s3 --listen 127.0.0.1:0 # the directory is in use

# ---- monitoring hides no bucket ----
s3 200 health -X PUT
s3 200 health/first -T big
s3 200 health/first -T big # by now the log names the nodes of the tail
s3 200 health
says "<Key>first</Key>"
answers 200 "$url/health"
says '"alive":true'
answers 200 "$url/health?envelope=1"
says '"details":{"alive":true},"audit":{"service":'
answers 403 "$url/metrics" -H "X-Forwarded-For: 192.0.2.1"
answers 403 "$url/metrics" -H "Host: rebound.example"
answers 200 "$url/ready" -H "X-Forwarded-For: 192.0.2.1"
[ "$(<out)" = '{"ready":true}' ] || fail "/ready tells a stranger $(<out)"

# ---- access keys change while it runs ----
new_key reader --bucket health --prefix "fi" --read-only
has_object health/first big
s3 403 health/fir -T small
s3 403 health/other
refuses 2 "exists already" dsdn s3 key add reader
ends 0 dsdn s3 key list
says "read-only  health  fi"
refuses 1 "may write this object" dsdn s3 presign health/first --put --access-key reader
answers 200 "$(dsdn s3 presign 's3://health/a b+c' --put --endpoint "$url")" -T small
signed=$(dsdn s3 presign health/first --access-key reader --endpoint "$url")
answers 200 "$signed"
ends 0 dsdn s3 key remove reader
answers 403 "$signed"
user=$owner
ends 0 dsdn bucket flush

# ---- a crash, and a restart during an outage ----
"$run" kill devnet
s3 200 health/second -T small -D headers
says "x-dsdn-durability: nodes" headers
"$run" kill s3
tls=(--listen 127.0.0.1:0 --poll 40 --tls-cert tls.crt --tls-key tls.key)
launch gateway dsdn-s3 "${tls[@]}" --flush-timeout 0 --ack spool
has_object health/first big
has_object health/second small
s3 200 health/third -T big
answers 503 "$url/ready"
answers 200 "$url/metrics"
says "dsdn_s3_unpublished_changes 2"
stops gateway 6
# A commit that began before the crash has added its index, of under 1,000 bytes.
grep -Eq '2 changes \(30[01][0-9]{3} bytes' gateway.err || fail "it does not say what is left: $(tail -1 gateway.err)"
"$run" again devnet

# ---- OpenID Connect ----
if can_run "OpenID Connect" node; then
    node "$source/tests/e2e/oidc_issuer.mjs" >issuer.out 2>issuer.err </dev/null &
    pid[issuer]=$!
    wait_line issuer.out
    issuer=$(text issuer issuer.out)
    refuses 1 "--oidc must be the issuer's https:// URL" dsdn-s3 "${tls[@]}" --oidc ftp://127.0.0.1
    refuses 1 "--oidc needs the file" dsdn-s3 "${tls[@]}" --oidc "$issuer"
    echo '[{"name":"staff","audience":"gateway","claims":{"groups":"staff"},"buckets":["health"],"prefix":"home/${sub}/","write":true}]' >roles
    launch gateway dsdn-s3 "${tls[@]}" --oidc "$issuer" --oidc-roles roles
    assumes() { # STATUS TOKEN TEXT OPTION...
        answers "$1" "$url/" -d "Action=AssumeRoleWithWebIdentity&RoleArn=arn:aws:iam::0:role/staff" --data-urlencode "WebIdentityToken@$2.jwt" "${@:4}"
        says "$3"
    }
    for algorithm in RS256 ES256 EdDSA; do
        assumes 400 altered-$algorithm "signature is not valid"
        assumes 200 $algorithm "<SubjectFromWebIdentityToken>ana<"
    done
    user=$(element AccessKeyId):$(element SecretAccessKey) token=x-amz-security-token:$(element SessionToken)
    s3 200 health/home/ana/note -T small -H "$token"
    s3 403 health/first -H "$token"
    user=$owner
    assumes 400 expired ExpiredTokenException
    assumes 403 stranger AccessDenied
    assumes 400 hmac "must be signed with"
    assumes 400 EdDSA "session policies" -d Policy=x
    fetched=$(grep -c ^/keys issuer.out) since=$SECONDS
    for _ in 1 2 3; do assumes 400 unknown InvalidIdentityToken; done
    [ "$(grep -c ^/keys issuer.out)" -le $((fetched + 1 + (SECONDS - since) / 9)) ] || fail "each unknown key causes a fetch"
    echo broken >roles
    assumes 403 EdDSA AccessDenied
    answers 200 "$url/metrics"
    says "dsdn_s3_oidc_failing 1"
    for metric in $(grep -o 'dsdn_s3_[a-z_]*' "$source/packaging/monitoring/s3.rules.yml" | sort -u); do says $'\n'"$metric"; done
else
    launch gateway dsdn-s3 "${tls[@]}"
fi

# ---- SIGTERM commits; another machine reads it all from the network, and takes over ----
dsdn s3 init --space 1 --data funded >funding.out 2>funding.err </dev/null & # a new space is funded
pid[funding]=$!
s3 200 health/fourth -T small
stops gateway 0
mkdir -m 700 laptop && cp "$DSDN_HOME/key" laptop
succeeds dsdn init --home laptop --join "$(dsdn peers invite --data dev/coordinator)"
new_key other --home laptop --data moving
mv moving moved && rm -r laptop
launch second dsdn-s3 --data moved --listen 127.0.0.1:0 --poll 40 --domain s3.test
has_object health/third big
has_object health/fourth small
answers 403 "$url/health" -H "Host: health.s3.test" # an object of that name
s3 403 health/fifth -T small
stops second 0
launch second env DSDN_S3_DATA=moved dsdn-s3 --listen 127.0.0.1:0 --poll 40 --take-over --ack log
says "a 200 means that the write is in the network's log" second.err
s3 200 health/fifth -T small -D headers
says "x-dsdn-durability: log" headers
ends 0 dsdn bucket flush --endpoint "$url"
answers 403 "$url/" -H "Authorization: DSDN-SPACE $(printf '%064d %048d' 0 0) flush"
stops second 0
refuses 6 "writes to bucket health and cannot be asked" dsdn bucket flush

wait "${pid[funding]}" || fail "s3 init: $(cat funding.err)"
says "to space 1" funding.err
exit $failed
