#!/bin/bash
# A bad migration is undone with the code of its time, also after both nodes have died and the key has changed.
# usage: test_service_restore.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
node_cnt=6
start_image_journey "$1" DSDN_OPERATORS=$node_cnt DSDN_BLOCK_MS=300 DSDN_IDLE_MS=1000 # enough for three copies without two nodes
ldd /bin/sh | grep -o '/[^ ]*' | xargs cp --parents -t base /bin/sh

deploy() { # VERSION RELEASE
    printf %s "$1" >notes/server.js
    printf '%s\n' 'type: service' 'command: [node, server.js]' 'memory: 64M' 'probe_seconds: 10' \
        "release: '$2'" >notes/dsdn.yaml
    ends 0 dsdn deploy notes --public --yes
}
deploy_snapshots() { dsdn service snapshots notes --json 2>err | jq -r '.details.snapshots[].name | select(startswith("deploy-"))'; }
mkdir notes
echo '{}' >notes/package.json

echo "== a first deployment is brief, and builds once"
printf '%s\n' '#!/bin/sh' 'echo v20.0.0' >tools/node
cat >tools/npm <<END
#!/bin/sh
echo "chatter of \$1"
echo "\$1" >>"$work/npm-calls"
mkdir -p node_modules/express && : >node_modules/express/index.js
[ ! -e broken ]
END
chmod +x tools/node tools/npm
mkdir paste
echo '{"scripts": {"start": "node server.js", "build": "minify"}, "dependencies": {"express": "*"}}' >paste/package.json
echo 'app.post("/documents", add)' >paste/routes.js
printf v1 >paste/server.js
ends 0 dsdn deploy paste --public --yes --on any
(($(grep -vc '^still waiting' err) <= 13)) || fail "it prints too much: $(<err)"
! grep -E 'chatter|only the pages' err || fail "it prints what is of no use"
[ "$(grep -c run npm-calls)" = 1 ] || fail "npm was called for: $(<npm-calls)"
ends 0 dsdn deploy paste --public --yes --verbose
says "chatter of run" err
touch paste/broken
refuses 1 "chatter of run" dsdn deploy paste --public --yes
ends 0 dsdn service delete paste --yes

echo "== a first deployment that cannot go on says why"
mkdir tight
echo '{}' >tight/package.json
printf v1 >tight/server.js
printf '%s\n' 'type: service' 'command: [node, server.js]' 'memory: 64M' 'priority: low' 'save_limit: 0.001' >tight/dsdn.yaml
dsdn deploy tight --public --yes >out 2>err &
await grep -q 'still waiting for node.*save_limit' err || fail "it gives no reason: $(<err)"
kill $!
! wait $! || fail "it succeeds"

echo "== later deployments are briefer still"
# shellcheck disable=SC2016
deploy v1 'test ! -e /data/schema2 -a -z "$SPOIL"'
url=$(<out)
url=${url%/}
(($(grep -vc '^still waiting' err) <= 9)) || fail "it prints too much: $(<err)"
says "this takes up to" err
says "renews from your account until you stop it" err
set_note rows

echo "== a healthy version loses the data"
deploy v2 'test -e /data/schema2 || printf lost >/data/note; : >/data/schema2'
answers v2:lost
before=$(deploy_snapshots)
refuses 6 "SNAPSHOT --with-code" dsdn deploy --rollback notes
refuses 6 "dsdn service restore notes --at $before --with-code" dsdn service restore notes --at "$before"
answers v2:lost
ends 0 dsdn service restore notes --at "$before" --with-code --json
holds '.details.code_ms'
undo=$(text undo out)
answers v1:rows
[ "$(deploy_snapshots)" = "$before" ] || fail "a restore counts as a deployment: $(deploy_snapshots)"

echo "== data that does not suit the code is taken back"
set_note more
refuses 6 "was undone, and it serves as before" dsdn service restore notes --at "$undo" --data-only
answers v1:more

echo "== so is code that no longer starts"
ends 0 dsdn service restore notes --at "$undo" --with-code
answers v2:lost
ends 0 dsdn secret set notes SPOIL=1
refuses 6 "was undone, and it serves as before" dsdn service restore notes --at "$before" --with-code
ends 0 dsdn secret delete notes SPOIL
answers v2:lost

echo "== names that are not UTF-8"
mkdir -p $'files/caf\351'
echo tea >$'files/caf\351/menu'
ln -s /nowhere $'files/\377'
printf folder >files/note
touch files/schema2
ends 0 dsdn service restore notes --from files
says "command of notes will run on the restored files" err
ends 0 dsdn service download notes -o saved
succeeds diff -r --no-dereference files saved

echo "== both nodes die"
settle
kill -KILL "$(<"$dev/node-$active.pid")" "$(<"$dev/node-$standby.pid")"
rm "$dev/node-$active.pid" "$dev/node-$standby.pid"
has_idle_successor() { ! dsdn service status notes >out 2>err && file_has "no node was left to give it" out; }
await has_idle_successor || fail "status shows no successor: $(cat out err)"
says "it is down; run \`dsdn service renew notes\`" err
refuses 6 "while another command changes it" flock "$DSDN_HOME/services/.notes.lock" dsdn service status notes
! grep "service renew" err || fail "it advises that while another command is at work"
ends 0 dsdn service renew notes --json
says "can no longer reach" err
holds '.details.services[0].down == false'
answers v2:folder

echo "== the copied snapshot still names its code, and a stopped service keeps the pair"
ends 0 dsdn service stop notes --force
ends 0 dsdn service restore notes --at "$before" --with-code
ends 0 dsdn service start notes
answers v1:rows
exit "$failed"
