# shellcheck shell=bash
# hosted.sh: a service that keeps a note in /data, and what its nodes say about it.  A test sources it in place of images.sh.

# shellcheck source=tests/e2e/images.sh
. "$(dirname "${BASH_SOURCE[0]}")/images.sh"
dev_run=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../scripts/dev-run.sh")

after_failure() { # each step needs those before it
    grep -s ' service: ' "$dev"/node-?.log | sed 's/^[^:]*node-//' | sort -t: -k2 | tail -25
    exit 1
}

write_server() { # VERSION
    cat >notes/server.js <<END
const fs = require('fs');
require('http').createServer((request, response) => {
    const [, verb, text] = request.url.split('/');
    if (verb === 'crash') process.exit(3);
    if (verb === 'set') fs.writeFileSync('/data/note', text);
    response.end('$1:' + (fs.existsSync('/data/note') ? fs.readFileSync('/data/note') : 'empty'));
}).listen(process.env.PORT);
END
}

deploy_notes() { # SETTING...: sets url, active and standby
    mkdir -p notes
    echo '{"scripts": {"start": "node server.js"}}' >notes/package.json
    printf '%s\n' 'type: service' 'visibility: public' "$@" >notes/dsdn.yaml
    write_server v1
    ends 0 dsdn deploy notes --yes --json
    url=$(text url out)
    url=${url%/}
    settle
}

service_on() { # N: the node's status goes to ./status
    local port
    port=$(number http "$dev/node-$1.out")
    fetch -f "http://${node_host[$1]:-127.0.0.1}:$port/status" >status
}
node_host=()
has_role() { service_on "$1" && file_has "\"role\":\"$2\"" status; } # N ROLE
find_roles() {
    local n
    active='' standby=''
    for ((n = 1; n <= ${node_cnt:-4}; n++)); do
        ! has_role "$n" serving || active=$n
        ! has_role "$n" standby || standby=$n
    done
    [[ -n $active && -n $standby ]]
}
settle() { await find_roles || fail "no active node and standby"; }
is_paired() { service_on "$standby" && file_has '"synced":"standby"' status; }
await_pair() { await is_paired || fail "the standby has not caught up: $(<status)"; } # of a program that syncs
term() { service_on "$1" && number term status; } # N

visit() { answer=$(curl -fs -m 5 --noproxy '*' "$url${1:-/}"); } # [PATH]
answers() { # TEXT: the first answer that comes is this one
    await visit && [ "$answer" = "$1" ] || fail "the service answers '$answer', not '$1'"
}
set_note() { await visit "/set/$1" || fail "cannot set the note"; }

is_saved() { service_on "$active" && [ "$(number saved_ms status)" -gt "$1" ]; } # MILLISECONDS
await_save() { await is_saved "$(date +%s%3N)" || fail "no save: $(<status)"; }

# Makes saves fail.  A disk refuses the file that is too large, so it gets a path that is too long behind the guest's back.
spoil_data() {
    local data long
    long=$(printf '%0250d' 0)
    for data in "$dev"/node-*/services/*/disk/files/data; do
        [ ! -d "$data" ] || mkdir -p "$data/deep/$long/$long/$long/$long/$long"
    done
    # The guest looks only at paths that it has seen change.
    ends 0 dsdn exec notes -- sh -c 'mv /data/deep /data/seen && mv /data/seen /data/deep; truncate -s 100G /data/huge; true'
}
mend_data() {
    rm -rf "$dev"/node-*/services/*/disk/files/data/deep
    ends 0 dsdn exec notes -- rm /data/huge
}

has_ended() { ! file_has --data "/proc/$1/cmdline"; } # PID
end_node() {                                          # SIGNAL N
    local pid
    pid=$(<"$dev/node-$2.pid")
    kill "-$1" "$pid" && await has_ended "$pid" || fail "node $2 does not end"
}
control() { DSDN_BIN=$(dirname "$(command -v dsdn)") succeeds "$dev_run" "$@"; }
