#!/bin/bash
# `dsdn deploy`, `open`, `exec`, `logs` and `status`, and handlers at the gateway.
# usage: test_deploy.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
tests=$(realpath "$(dirname "$0")/..")
run=$tests/../scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
server=
trap '"$run" stop; clean_up $server' EXIT
cd "$work" || exit 1

# Each step builds on those before it.  After a failure, every later wait would last for all of $patience.
after_failure() { exit 1; }
status_is() { # STATUS URL [CURL-OPTION...]: the body is in ./answer, the headers in ./headers
    got=$(curl -s -m "$patience" --noproxy '*' -D headers -o answer -w '%{http_code}' "${@:3}" "$2")
    [ "$got" = "$1" ]
}
gets() { status_is "$@" || fail "${*:2}: $got, not $1 ($(head -c 300 answer))"; }
has() { status_is 200 "$2" && file_has "$1" answer; }
shows() { await has "$@" || fail "$2: $got, without \"$1\" ($(head -c 300 answer))"; }
detail_is() { jq -e ".details | $1" out >/dev/null || fail "not $1: $(head -c 600 out)"; }
header() { sed -n "s/^$1: \(.*\)\r/\1/ip" headers; }
open_site() { # NAME OPTION...: sets server and secret
    dsdn open "$@" --json >opened 2>open.err &
    server=$!
    wait_line opened
    secret=$(text url opened)
}
close_site() { kill "$server" && wait "$server" || fail "open: $(<open.err)"; }

DSDN_INGRESS_APPS=1 DSDN_INGRESS_RATE=25 DSDN_NODE_COMPUTE=1 DSDN_PARAMETERS=$no_missed_challenges "$run" start >started 2>err || { cat err; exit 1; }
export DSDN_GATEWAY_URL
DSDN_GATEWAY_URL=http://127.0.0.1:$(<dev/gateway.port)

# ---- an empty intent publishes nothing ----
mkdir draft
echo unannounced >draft/index.html
: >draft/dsdn.yaml
ends 0 dsdn deploy draft --json
detail_is '.intent == {type: "static", priority: "normal", visibility: "private"} and .url == null'
gets 404 "$DSDN_GATEWAY_URL/object/$(jq -r .details.id out)/"
nowhere "a node has the private page" unannounced -- dev/node*
refuses 1 "draft is private, which cannot be changed" dsdn deploy draft --public
echo 'visibilty: public' >draft/dsdn.yaml
refuses 1 'line 1: unknown key "visibilty"; did you mean visibility?' dsdn deploy draft
refuses 1 'did you mean `dsdn deploy --rollback`?' dsdn rollback draft
refuses 1 "Arguments for your program go after --" dsdn exec draft --top 10
refuses 2 'no deployment named "My Job"' dsdn exec "My Job"
mkdir short
printf '\0asm\1\0\0\0\1\177' >short/cut.wasm
refuses 4 "truncated or damaged (file cut.wasm" dsdn deploy short
refuses 4 "cut.wasm" dsdn run short --local
refuses 2 "--dir gives a folder" dsdn run short/cut.wasm --local --input short
refuses 1 'a deployment cannot be named "x"' dsdn deploy short --name x
refuses 1 "--public" dsdn upload --encrypt --public draft/index.html

# ---- the .env of a project chooses neither the network nor a key as the token ----
echo DSDN_SPACE=1 >.env
refuses 1 "--env-file .env" dsdn deploy draft
refuses 1 "visibilty" dsdn deploy draft --env-file .env
dsdn key secret >/dev/null
echo DSDN_TOKEN_FILE=secret >.env
refuses 1 "sets DSDN_TOKEN_FILE" dsdn balance
rm .env

# ---- a site: one commit, only changes, and back ----
mkdir -p site/.git
echo one >site/index.html
echo gone soon >site/old.html
echo secret | tee site/.env >site/.git/config
head -c 300000 /dev/urandom >site/film.mp4
ends 0 dsdn deploy site --public
site=$(<out)
[ "$(grep -E '^[A-Z]' err | tr '\n' ' ')" = "Building artifact... Uploading to DSDN... Scheduling workload... Waiting for nodes... Deployed! " ] || fail "progress: $(<err)"
says "rent renews from your account, which keeps your data for more than 100 years" err
shows one "$site"
gets 404 "${site}.env"
gets 405 "${site}api/x" -d x
ends 0 dsdn status site --min-days 3650
ends 0 dsdn rent auto off
refuses 6 "the rent of space 0 runs out" dsdn status site --min-days 3650
refuses 6 "the rent of space 0 runs out" dsdn status --min-days 3650
ends 0 dsdn status site --min-days 29
refuses 1 "site is public; add --public" dsdn deploy site

echo two >site/index.html
rm site/old.html
touch site/film.mp4
ends 0 dsdn deploy site --public --json
detail_is '.sent_files == 1 and .sent_bytes == 4 and .files == 2'
shows two "$site"
gets 404 "${site}old.html"

# The file size limit kills it while it uploads the last file.  What it has left must not be published by the next writer.
echo three >site/index.html
head -c 9000000 /dev/zero >site/zeros
(prlimit --core=0 --fsize=8000000 dsdn deploy site --public; echo $? >out) 2>err
[ "$(<out)" != 0 ] || fail "the deployment was not killed"
says "Uploading to DSDN" err
ends 0 dsdn bucket flush
ends 0 dsdn get dsdn://site/index.html -o -
says two
shows two "$site"

ends 0 dsdn deploy --rollback site
shows "gone soon" "${site}old.html"
shows one "$site"
refuses 2 "no earlier deployment" dsdn deploy --rollback site
ends 0 dsdn upload --encrypt site/index.html dsdn://photos/
refuses 2 "is not a deployment" dsdn deploy site --name photos

# ---- a single-page app, and another project with the same folder name ----
mkdir -p shop/dist zoo/dist
echo '<div id="root"></div><script src="/app.js"></script>' >shop/dist/index.html
seq 20000 >shop/dist/app.js
echo conditions >shop/dist/terms.html
printf 'intent:\n  visibility: public\n' >shop/dist/dsdn.yaml
echo animals >zoo/dist/index.html
ends 0 dsdn deploy shop/dist
shop=$(<out)
refuses 2 "seems to belong to another project" dsdn deploy zoo/dist --public
shows conditions "${shop}terms"
shows 'id="root"' "${shop}cart/7"
gets 200 "${shop}users/j.doe" -H 'Accept: text/html'
gets 404 "${shop}chunk" -H 'Sec-Fetch-Dest: script'
gets 200 "${shop}app.js" --compressed
[ "$(header Content-Encoding)" = gzip ] && cmp -s answer shop/dist/app.js || fail "compression: $(<headers)"
gets 304 "${shop}app.js" --compressed -H "If-None-Match: $(header ETag)"
ends 0 dsdn deploy zoo/dist --public --force --quiet
says "may have been another project" err

# ---- neither a key in a note nor the private past of a name is published ----
echo "my key: $(<dev/user/key)" >zoo/dist/notes.txt
refuses 1 "notes.txt holds a secret key" dsdn deploy zoo/dist --public --force
ends 0 dsdn deploy zoo/dist --name launch
ends 0 dsdn bucket delete launch --force
rm zoo/dist/notes.txt
ends 0 dsdn deploy zoo/dist --name launch --public
refuses 2 "no earlier deployment" dsdn deploy --rollback launch

programs() {
    # ---- a web app, at the gateway and in `dsdn open` ----
    mkdir -p app/public
    cp "$tests/e2e/deploy_guest.c" app/main.c
    echo page >app/public/index.html
    echo 'visibility: public' >app/dsdn.yaml
    ends 0 dsdn deploy app --json
    says "dsdn.yaml makes this deployment public" err
    says "handler runs at gateways" err
    app=$(jq -r .details.url out) program=$(jq -r .details.program out)
    shows page "$app"
    gets 404 "${app}main.c"
    gets 200 "${app}api/a%20b?x=1" -d body
    says "POST /a b x=1 body" answer
    input=$(header DSDN-Input) seed=$(header DSDN-Seed) time=$(header DSDN-Time)
    start=(-H "DSDN-Seed: $seed" -H "DSDN-Time: $time")
    [ "$(header DSDN-Program) $(header Content-Type) $(header X-Accel-Redirect)" = "$program text/x-test " ] || fail "headers: $(<headers)"
    gets 200 "${app}api/" -H 'DSDN-Show: program' && mv answer handler.wasm
    gets 200 "${app}api/a%20b?x=1" -d body -H 'DSDN-Show: input' "${start[@]}"
    ends 0 dsdn run --local handler.wasm --input answer
    says "POST /a b x=1 body"
    ends 0 dsdn-replay exec run handler.wasm --input answer
    says "$input"
    says "$program"
    gets 200 "${app}api/a%20b?x=1" -d body "${start[@]}"
    [[ $(header DSDN-Seed) != "$seed" && $(header DSDN-Input) != "$input" ]] || fail "a visitor has chosen the seed: $(<headers)"
    for limit in spin flood away; do gets 502 "${app}api/$limit"; done
    says "Location must be a path" answer
    gets 413 "${app}api/" --data-binary @site/zeros
    gets 403 "${app}.dsdn/log"
    ends 0 dsdn logs app
    says "POST /api/a%20b 200"
    says "started with 0 arguments"
    says "written more than"
    dsdn logs app --follow >followed 2>followed.err &
    server=$!
    await file_has "written more than" followed || fail "--follow does not print the latest lines: $(cat followed.err)"
    for word in first second; do
        gets 200 "${app}api/$word"
        await file_has "GET /api/$word 200" followed || fail "--follow does not print a new line: $(cat followed.err)"
    done
    ends 0 dsdn logs app
    cmp -s out followed || fail "--follow differs from the whole log: $(diff out followed)"
    kill $server && wait $server
    dsdn logs app -f --json >followed.json 2>followed.err &
    server=$!
    wait_line followed.json
    head -n 1 followed.json | jq -j .log | cmp -s - out || fail "--follow --json: $(head -c 300 followed.json)"
    kill $server && wait $server
    server=
    ends 7 dsdn exec app -- 7
    says "handler ran on this machine" err
    refuses 6 "used up its steps: the limit was --steps 200000000" dsdn exec app -- spin

    # The gateway has loaded the handler, and must notice that it is replaced.
    sed -i 's/%s %s %s /%s %s %s v2/' app/main.c
    echo "page v2" >app/public/index.html
    ends 0 dsdn deploy app
    shows "page v2" "$app" # waiting for a page does not use up the rate limit of handlers
    shows "GET /a x=1 v2" "${app}api/a?x=1"

    curl -s -m "$patience" --noproxy '*' -w '\n%{http_code}\n' "${app}api/[1-30]" >out
    says $'\n429\n'
    shows page "$app"

    rm app/{dsdn.yaml,main.c}
    cp handler.wasm app
    ends 0 dsdn deploy app --name inner
    open_site inner --seed "$seed" --time "$time"
    shows page "$secret"
    gets 200 "${secret}api/a%20b?x=1" -d body
    [ "$(header DSDN-Input)" = "$input" ] || fail "another input than at the gateway: $(<headers)"
    until_says "started with 0 arguments" open.err
    gets 403 "http://localhost:${secret##*:}"
    gets 403 "http://127.0.0.1:${secret##*:}api/" -H 'Host: other.example'
    close_site

    # ---- batch jobs, here and on nodes ----
    mkdir -p job/input/a
    cp handler.wasm job/job.wasm
    echo confidential >job/input/a/b
    ends 0 dsdn deploy job --json
    detail_is '.output == "confidential\n" and .spec.runs == "here" and .ran == "here" and .workload == null'
    says "program ran on this machine" err
    nowhere "a node has the private input" confidential -- dev/node*
    ends 255 dsdn exec job -- -2147483648
    ends 3 dsdn exec job --json -- 3
    detail_is '.exit_code == 3 and .output == "confidential\n" and .log == "started with 1 arguments\n"'

    ends 0 dsdn deploy job --name inner
    says "inner was of type web_app" err

    rm -r job/input
    echo numbers >job/input
    printf 'type: ai\npriority: low\n' >job/dsdn.yaml
    ends 0 dsdn deploy job --name model --public --json
    detail_is '.output == "numbers\n" and .outcome == "succeeded"'
    workload=$(jq -r .details.workload out)
    ends 0 dsdn status "$workload" --json
    detail_is '.steps_max | tonumber > 4294967296'
    ends 0 dsdn logs model
    says "started with 0 arguments"
    ends 0 dsdn upload job/input dsdn://answers/ --public
    ends 0 dsdn exec model -o dsdn://answers/model
    ends 0 dsdn get dsdn://answers/model/stdout -o -
    says numbers
    refuses 1 "is public" dsdn exec model --local -o dsdn://answers/here
    ends 0 dsdn deploy job --name hidden
    refuses 1 "is public" dsdn exec hidden -o dsdn://answers/hidden
    ends 5 dsdn exec model -- 5
    says numbers
    says "ran on a node" err
    says "tokens for the run" err
    ! grep -qE '^(read [0-9]|sent;|stored$|this file)|paying' err || fail "the upload of each file is reported: $(<err)"

    # A name that is also the beginning of a workload's ID means the deployment.
    mkdir "${workload:0:7}"
    echo namesake >"${workload:0:7}/index.html"
    ends 0 dsdn deploy "${workload:0:7}"
    ends 0 dsdn status "${workload:0:7}" --json
    detail_is '.type == "deployment"'
    refuses 1 "is a static site" dsdn logs "${workload:0:7}"
    ends 0 dsdn status "${workload:0:6}" --json
    detail_is '.type == "workload"'
}
if can_run programs wasi; then
    programs
else
    open_site draft
    shows unannounced "$secret"
    close_site
fi

# ---- a deployed module has its initializer called ----
mkdir reactor
wat2wasm - -o reactor/reactor.wasm <<'END'
(module (global $status (mut i32) (i32.const 0))
  (func (export "_initialize") (global.set $status (i32.const 17)))
  (func (export "dsdn_run") (result i32) (global.get $status)))
END
dsdn deploy reactor --json >out 2>err
detail_is ".program == \"$(dsdn link reactor/reactor.wasm -o initialized.wasm --check)\""
ends 17 dsdn exec reactor
refuses 1 "--steps has no effect" dsdn estimate draft/index.html --steps 5

# ---- the key alone ----
ends 0 dsdn status --json
jq -c '.details | [.deployments, [.workloads[]?.id]]' out >before
detail_is '[.deployments[].name] | contains(["draft", "site"]) and (index("photos") | not)'
mkdir fresh
cp -p dev/user/{key,network,genesis.json} fresh
rm -r dev/user
ends 0 dsdn status --home fresh --json
jq -c '.details | [.deployments, [.workloads[]?.id]]' out | cmp -s - before || fail "another status: $(<out)"
ends 0 dsdn status site --home fresh
says "$site"
exit $failed
