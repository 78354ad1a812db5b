#!/bin/bash
# A service is deployed and called through a gateway.  What it writes to /data survives a new version, and is saved on the network.
# usage: test_journey_service.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
start_image_journey "$1" DSDN_ECONOMY=1

deploy() { # VERSION
    printf %s "$1" >notes/server.js
    ends 0 dsdn deploy notes --public --yes
}

mkdir notes
echo '{}' >notes/package.json
printf '%s\n' 'type: service' 'command: [node, server.js]' 'memory: 64M' >notes/dsdn.yaml
deploy v1
says "plus what the nodes draw" err
url=$(<out)
url=${url%/}
answers v1:
set_note remembered
answers v1:remembered

deploy v2
answers v2:remembered
ends 0 dsdn logs notes
says "started server.js"

# The nodes are paid from the account that also keeps the files.
funds() { ends 0 dsdn rent --json && jq -r ".details.funds.$1" out; }
ends 0 dsdn rent
says "services     72.00000000 tokens"
lasts_days=$(($(funds total) / $(funds services_per_month) / 2)) # a development network's 720 hours take half a day
ends 0 dsdn pay "$(dsdn keys make --home other 2>/dev/null)" $(((lasts_days - 200) * 144)) --yes
says "deleted earlier" err
ends 0 dsdn rent --min-days 150
ends 6 dsdn rent --min-days 270
mkdir -m 700 light && cp "$DSDN_HOME/key" light # a light client that has never seen the service
ends 0 dsdn init --join "$(<"$dev/ticket")" --home light
is_warned() { dsdn rent --min-days 270 --home light >out 2>err; [ $? = 6 ]; }
await is_warned || fail "a new home has a later date: $(cat out err)"
says "lasts until  $(sed -n 's/^kept until *\([^ ]*\).*/\1/p' out)"

ends 0 dsdn service stop notes
says "tokens stay with /data" err
with_data=$(funds total)
mv "$DSDN_HOME/services" notes.kept
((with_data - $(funds total) < 1000000)) || fail "the balance depends on what this home has seen"
jq -e '.details | (.funds.total | tonumber) - ([., .spaces[], .workload_files | .balance, .unused | values | tonumber] | add) > 1e8' out >/dev/null ||
    fail "the balance leaves out the tokens of /data"
mv notes.kept "$DSDN_HOME/services"
ends 0 dsdn rent --min-days 270
[ "$(funds services_per_month)" = 0 ] || fail "a stopped service costs tokens"
ends 0 dsdn service download notes -o saved
says remembered saved/note
