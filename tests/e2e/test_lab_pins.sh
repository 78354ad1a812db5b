#!/bin/bash
# What a user accepts from a node's address, and what port 45831 refuses from another host.
# node_proxy.py stands on the path between the user and the node.
# usage: test_lab_pins.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
hosts a user mock

certify() { # FILE KEY DAYS
    openssl req -new -key "$2" -subj /CN=dsdn 2>err | openssl x509 -req -signkey "$2" -days "$3" -out "$1" 2>>err && cat "$2" >>"$1" ||
        fail "openssl: $(cat err)"
}
show() { # MODE
    echo "$1" >mode
    rm -f copy forwarded refused
}
accepts() { # MODE
    show "$1"
    ends 0 on user dsdn get file -o copy --timeout "$patience"
    cmp file copy || fail "the file comes back changed with $1"
    says "$1" forwarded
}
rejects() { # MODE TEXT
    show "$1"
    ends 2 on user dsdn get file -o copy --timeout "$patience"
    says "$2" err
    until_says "$1" refused
    [ ! -e forwarded ] && [ ! -e copy ] || fail "the user has talked to $1"
}

start_devnet --blocks every=300
make_genesis --parameter "$no_missed_challenges"
start_coordinator --poll 100
echo pass >mode
"$lab" on a python3 "$tests/e2e/node_proxy.py" "${ip[a]}" 45840 45841 "${ip[user]}" >proxy.out 2>proxy.err &
pids[proxy]=$!
wait_line proxy.out
ends 0 dsdn-node init --data a --genesis genesis.json --zone a --address "${ip[a]}:45840" --capacity 1 --post --coordinator "http://${ip[co]}:8080"
start_node a --join co.lab --listen 127.0.0.1:45841
becomes_ready a
ends 0 on user dsdn init --join co.lab

printf %b "$(sed 's/^/302e020100300506032b657004220420/; s/../\\x&/g' a/key)" | openssl pkey -inform DER -out own.key || fail "cannot convert the key"
openssl genpkey -algorithm ed25519 -out other.key
certify own.pem own.key 30
certify expired.pem own.key -1
certify other.pem other.key 30

# ---- the pin of its registration ----
head -c 300000 /dev/urandom >file
ends 0 on user dsdn upload file --copies 1 --timeout "$patience"
accepts pass
rejects plain "wrong version number"
rejects own.pem "not the registered one"
rejects expired.pem "not the registered one"
rejects other.pem "another key"
accepts pass
passed "with a pin"

# ---- administrative routes on the shared port ----
offer='{"id":"a","zone":"a","addr":"127.0.0.1:1"}'
is_answered() { [ "$(on "$2" curl -s -m "$patience" -o answer -w '%{http_code}' "${@:3}")" = "$1" ]; } # STATUS HOST CURL_ARGUMENT...
start mock dsdn-coordinator serve --mock-da --data mock --host 0.0.0.0 --port 45831 --peers '*:45831'
wait_line mock.out
await is_answered 202 mock -d "$offer" http://127.0.0.1:45831/register || fail "its own host cannot register: $(cat answer)"
is_answered 200 user http://mock.lab:45831/nodes || fail "another host cannot read: $(cat answer)"
is_answered 403 user -d "${offer//\"a\"/\"b\"}" http://mock.lab:45831/register || fail "another host can register: $(cat answer)"
says NOT_LOCAL answer
passed "POST /register"
