#!/bin/bash
# The life of a service as its owner sees it: secrets, exec, new and broken versions, renewals, and its end.
#
#   test_deploy_service.sh DIRECTORY
set -u
bin=$(realpath "$1")
tests=$(realpath "$(dirname "$0")")
# shellcheck source=tests/e2e/deployed.sh
. "$tests/deployed.sh"
start_image_network "$1" DSDN_ECONOMY=1 DSDN_PARAMETERS="gas_price_min=8 row_fee=10000 row_deposit=1000000 $no_storage_receipts $no_missed_challenges"

paying_for() { # COUNT: of the user's contracts that have not been cancelled
    dsdn market contracts --json >rented 2>/dev/null &&
        jq -e --argjson cnt "$1" '[.details.list[] | select(.state == "running" and .ends_ms > now * 1000 + 120000)] | length == $cnt' rented >/dev/null
}
pays_for() {
    await paying_for "$1" || fail "not $1 contracts: $(head -c 900 rented)"
}
places() {
    dsdn service status counter --json | jq -c "[.details.nodes[].$1] | sort"
}
elsewhere() { # a light client in another home, with the same key
    dsdn --home "$work/other" "$@"
}
mkdir -m 700 other && cp "$dev/user/key" other/
ends 0 elsewhere init --join "$(dsdn dev status --json | jq -r .details.ticket)"
ends 0 dsdn init --template service counter
echo 'probe_seconds: 10' >>counter/dsdn.yaml
cp -r counter good

echo "== what fails leaves no contract"
echo 'max_price: 0.01' >>counter/dsdn.yaml
ends 6 dsdn deploy counter --public
says "raise \`max_price\`" err
cp good/dsdn.yaml counter/
sed -i '1i import absent_module' counter/server.py
ends 6 dsdn deploy counter --public
says "No module named 'absent_module'" err
[ ! -s out ] || fail "a URL for a server that does not run"
pays_for 0

echo "== secrets, before the first deployment"
echo 'URL=pg://app:$PASSWORD@db' >counter/.env
refuses 1 "single quotes" dsdn secret set counter --from counter/.env
printf 'GREETING="Good day"\nSPARE=1\n' >counter/.env
ends 0 dsdn secret set counter --from counter/.env
ends 0 elsewhere secret list counter --json
holds '[.details.secrets[].name] == ["GREETING", "SPARE"]'
cp good/server.py counter/
echo KEY=old >counter/prod.env
echo 'build_files: [prod.env]' >>counter/dsdn.yaml
deploy_public counter --days 2 --verbose
says "48 hours at 0.05000000" err
says "can read the code, the secrets" err
serves "" "Good day, visitor 1"
pays_for 2
contracts=$(places contract)
nowhere "a secret or the code is in the log" -E 'Good day|def count_visit' -- "$dev/devnet" "$dev/gateway" "$dev/coordinator"
ends 0 dsdn get dsdn://counter -o bucket
nowhere "the public bucket has the code or its variables" -E 'count_visit|visits.db' -- bucket

echo "== logs and exec"
ends 0 elsewhere logs counter
says '"GET / HTTP/1.1" 200'
says "trusting" err
dsdn logs counter --follow >followed 2>&1 &
follower=$!
until_says "GET /" followed
serves later 404
until_says "GET /later" followed
kill $follower
# shellcheck disable=SC2016
ends 7 elsewhere exec counter -- sh -c 'echo "$SPARE"; ls .env; exit 7'
[ "$(cat out)" = 1 ] || fail "standard output: $(cat out)"
says "No such file" err
head -c 3000000 /dev/urandom >bytes
dsdn exec counter -- cat <bytes >echoed && cmp bytes echoed || fail "a pipe"
ends 0 dsdn exec counter --json -- pwd
holds '.details.output == "/app\n" and .details.exit_code == 0'
timeout $((2 * patience)) python3 "$tests/service_terminal.py" counter || fail "the terminal"
serves "" "Typed, visitor"
echo Welcome | elsewhere secret set counter GREETING >out 2>err || fail "$(cat err)"
serves "" "Welcome, visitor 3"
refuses 6 "secrets are unchanged" dsdn secret set counter PYTHONHOME=/nowhere
ends 0 dsdn secret delete counter SPARE --json
holds '[.details.secrets[].name] == ["SPARE"]'
ends 0 dsdn secret list counter
[ "$(cat out)" = GREETING ] || fail "the secrets: $(cat out)"

echo "== versions"
dates() { # sets `changed` and `same` to the times of a file that each version changes, and of one that none does
    ends 0 dsdn exec counter -- stat -c %Y server.py prod.env
    read -r changed same < <(xargs <out)
}
dates
first=$changed
sed -i 's/, visitor/, guest/' counter/server.py
echo KEY=new >counter/test.env
refuses 1 "test.env: it seems to hold keys" dsdn deploy counter --public --force --yes
echo test.env >counter/.dsdnignore
sed -i /build_files/d counter/dsdn.yaml
deploy_public counter --quiet
says "prod.env: it seems to hold keys or passwords; nodes have it already" err
serves "" "Welcome, guest 4"
dates
second=$changed
((second > first && same == first)) || fail "the times $changed and $same after a change, and $first before"
sed -i 's|== "/health"|== "/elsewhere"|; s/, guest/, intruder/' counter/server.py
echo 'start_seconds: 15' >>counter/dsdn.yaml
ends 6 dsdn deploy counter --public
says "previous version of counter stays" err
serves "" "Welcome, guest 5"
XDG_CACHE_HOME=$work/other/cache ends 0 elsewhere deploy --rollback counter
serves "" "Welcome, visitor 6"
dates
((changed > second && same == first)) || fail "the times $changed and $same after a rollback, and $second and $first before"
[ "$(places contract)" = "$contracts" ] || fail "the contracts were not reused"
ends 0 elsewhere service download counter -o saved
[ "$(python3 -c 'import sqlite3; print(*sqlite3.connect("saved/visits.db").execute("SELECT count(*) FROM visits"))')" = "(6,)" ] || fail "the download is old"

ends 0 elsewhere service restart counter --json
holds '.details.services[0].state == "serving"'
ends 0 dsdn logs counter
says "restarting the program, because the owner"

echo "== renewals"
nodes=$(places node)
ends 0 elsewhere service renew counter --days 5 --json
holds '.details.services[0] | .state == "serving" and .ends_ms > now * 1000 + 100 * 60000'
pays_for 2
[ "$(places node)" = "$nodes" ] || fail "a renewal has moved the service"
active=$(jq -r '.details.services[0].nodes[] | select(.role == "serving").node' out)
for n in 1 2 3 4; do
    [ "$(dsdn key "$dev/node-$n/key")" != "$active" ] || dead=$n
done
is_paired() { dsdn service status counter --json >out 2>err && [ "$(jq -r .details.synced out)" = standby ]; }
await is_paired || fail "the standby has not caught up: $(cat out err)"
ends 0 env DSDN_BIN="$bin" "$tests/../../scripts/dev-run.sh" kill "$dead"
ends 0 dsdn service renew --json
holds ".details.services[0] | .state == \"serving\" and (.nodes | length == 2 and all(.node != \"$active\"))"
serves "" "Welcome, visitor 7"
pays_for 2
ends 0 env DSDN_BIN="$bin" "$tests/../../scripts/dev-run.sh" again "$dead"

if [ ! -e /run/systemd/system ]; then # a cron of our own
    mkdir cron && ln -s /bin/true cron/pidof && : >table
    # shellcheck disable=SC2016
    printf '#!/bin/sh\ncd "%s"\nif [ $1 = -l ]; then cat table; else cat >new && mv new table; fi\n' "$work" >cron/crontab && chmod +x cron/crontab
    PATH=$work/cron:$PATH ends 0 dsdn service renew --hourly
    says " * * * * timeout -k 60 3300 /bin/sh" table
    ends 0 env -i sh -c "$(cut -d' ' -f6- table)"
    [ -z "$(cat out err)" ] || fail "the timer is not silent: $(cat out err)"
    PATH=$work/cron:$PATH ends 0 dsdn service renew --no-timer
    [ ! -s table ] || fail "the timer stays"
fi

echo "== stopping and replacing"
ends 0 dsdn service stop counter
pays_for 0
ends 0 dsdn service renew --json
holds '.details.services[0].state == "stopped"'
refuses 6 "is stopped" dsdn logs counter
ends 0 dsdn service start counter
serves "" "Welcome, visitor 8"
mkdir site && echo "<p>a page" >site/index.html
deploy_public site --name counter
serves "" "a page"
pays_for 0
ends 0 dsdn deploy --rollback counter
serves "" "Welcome, visitor 9"
ends 0 dsdn bucket delete counter --force
pays_for 0
ends 0 dsdn list
! file_has :layer- out || fail "layers without a deployment: $(cat out)"
refuses 1 --yes dsdn service delete counter
ends 0 elsewhere service delete counter --yes

echo "== interruptions"
rm counter/prod.env
sed -i '1i import time; time.sleep(3600)' counter/server.py
cp good/dsdn.yaml counter/ && printf 'priority: low\nstart_seconds: 3600\n' >>counter/dsdn.yaml
for signal in TERM KILL; do
    dsdn deploy counter --public >out 2>err &
    pays_for 1
    kill -$signal $! && wait $! 2>/dev/null
    [ $signal = KILL ] || pays_for 0
done
ends 0 dsdn balance
says "you pay for nodes of counter" err
cp good/server.py counter/
deploy_public counter --verbose
! file_has "renting a slot" err || fail "the contract of the killed command was not used"
says "only one disk has its newest writes" err
serves "" "Hello, visitor 1"
ends 0 dsdn service delete counter --yes --json
pays_for 0
ends 0 dsdn service list --json
holds '.details.services == []'
ends 0 dsdn list
! file_has service: out || fail "files are left: $(cat out)"
exit "$failed"
