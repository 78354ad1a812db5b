#!/bin/bash
# A sequencer, a validator, a node and an account whose keys are only in OpenSSH's agent.  The agent restarts, and then hangs.
# With `hsm`, the keys are in a SoftHSM token, by the manual's commands.  That needs softhsm2, opensc, and OpenSSH 10.1 or later in PATH.
# usage: test_lab_signer.sh DIRECTORY with the programs [hsm]
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs ssh-agent
hosts a v user
mode=${2:-memory} module=/usr/lib/softhsm/libsofthsm2.so socket=$work/agent
export SSH_AUTH_SOCK=$socket SOFTHSM2_CONF=$work/softhsm.conf SSH_ASKPASS=$work/pin SSH_ASKPASS_REQUIRE=force PIN=1234 ADMIN_PIN=5678

manual() { awk -v heading="## $1" '$0 == heading { seen = 1 } inside && /^```/ { exit } inside; seen && $0 == "```sh" { inside = 1 }' \
    "$tests/../docs/reference/hsm.md"; }
start_agent() {
    rm -f "$socket" agent.out # or the last agent's line would count
    ssh-agent -D -a "$socket" >agent.out 2>&1 &
    pids[agent]=$!
    until_says "Agent pid" agent.out
}
load_keys() { if [ "$mode" = hsm ]; then ends 0 ssh-add -s $module; else ends 0 ssh-add ssh-{1,2,3,4}; fi; }
link() { # N FILE: the agent's Nth key
    local key
    key=$(ssh-add -L | sed -n "$1s/^[^ ]* \([^ ]*\).*/\1/p" | base64 -d | tail -c 32 | od -An -v -tx1 | tr -d ' \n')
    ends 0 dsdn keys link "$socket" "$key" --key "$2" --json
    [ "$(text public_key out)" = "$key" ] || fail "another key was linked: $(cat out)"
}

if [ "$mode" = hsm ]; then
    mkdir tokens && echo "directories.tokendir = $work/tokens" >softhsm.conf
    printf '#!/bin/sh\necho %s\n' $PIN >pin && chmod +x pin
    moved=$(dsdn key old.key)
    ends 0 bash -ec "$(manual "Make the key in the token" && manual "Move an existing key")"
    for n in 3 4; do ends 0 pkcs11-tool --module $module --login --pin $PIN --keypairgen --key-type EC:edwards25519 --id 0$n --label $n; done
else
    for n in 1 2 3 4; do ends 0 ssh-keygen -t ed25519 -N '' -f ssh-$n; done
fi

# ---- linking ----
refuses 2 "cannot connect to the SSH agent at $socket" dsdn keys link "$socket" --key x
refuses 1 "absolute path" dsdn keys link agent --key x
start_agent
refuses 2 "has no Ed25519 key" dsdn keys link "$socket" --key x
load_keys
refuses 1 "has 4 Ed25519 keys; name one" dsdn keys link "$socket" --key x
refuses 2 "does not have the key" dsdn keys link "$socket" "$(dsdn key other.key)" --key x
[ "$mode" != hsm ] || ends 0 dsdn keys link "$socket" "$moved" --key moved.key
mkdir -m 700 a
link 1 co.key
link 2 v.key
link 3 a/key
link 4 user.key
ends 0 dsdn keys import user.key
cmp user.key .dsdn/key || fail "the import has changed the reference"
refuses 1 "cannot be split into shares" dsdn keys share -o share
refuses 1 "cannot derive the keys of buckets" dsdn s3 init --no-fund
passed "keys are linked"

# ---- a network; the validator's links are QUIC, and the others TLS over TCP ----
start_devnet --blocks every=300
make_genesis --validator "$(dsdn key v.key)" --parameter "$no_missed_challenges"
echo '{"type":"ValidatorMetadataUpdated","version":1,"payload":{"name":"v","website":"","description":""}}' >event.json
ends 0 dsdn draft event.json --genesis genesis.json --author "$(dsdn keys)" --nonce 1 -o draft
(umask 077 && sed 's/$/-absent/' user.key >absent.key)
ends 2 dsdn sign draft --key absent.key -o bundle --json
says "cannot connect to the SSH agent"
[ ! -e bundle ] || fail "a transaction was written without a signature"
refuses 1 "cannot decrypt the shares" dsdn-coordinator --genesis genesis.json --key co.key --data seat --da "celestia:$url" --seat 127.0.0.1:1
start_coordinator --poll 100 --idle 2000
start_validator v --join co.lab
wait_line v.out
sed -i 's/^# transports = .*/transports = ["quic"]/' v/dsdn.toml
stop v
"$lab" cut da v
start_validator v
"$lab" only a tcp
start_node a --join co.lab
becomes_ready a v
has_quic() { dsdn peers list --data v --role coordinator >out 2>err && grep -q quic-v1 out; }
await has_quic || fail "the validator has no QUIC link: $(cat out err)"
ends 0 on user dsdn init --join co.lab

stores() { # NAME
    head -c 100000 /dev/urandom >"$1"
    ends 0 on user dsdn upload "$1" --public --copies 1 --timeout "$patience"
    ends 0 on user dsdn get "$1" -o "$1.copy" --timeout "$patience"
    cmp "$1" "$1.copy" || fail "$1 comes back changed"
}
stores first
refuses 1 "can store only public files" "$lab" on user dsdn upload first --copies 1
refuses 1 "cannot derive the keys of buckets" "$lab" on user dsdn bucket create photos
passed "the network works"

# ---- the agent restarts: the daemons carry on ----
stop agent
start_agent
load_keys
stores second
same_root co v a
no_bans
passed "the agent has restarted"

# ---- it hangs: the coordinator gives up at its next batch, and resumes after a restart ----
stop v a
kill -STOP "${pids[agent]}"
until_says "signer: waiting for the SSH agent" co.log
until_says "did not respond in time" co.log
wait "${pids[co]}"
[ $? = 2 ] || fail "the coordinator's exit status is not 2"
kill -CONT "${pids[agent]}"
start_coordinator --poll 100 --idle 2000
start_node a
becomes_ready co a
stores third
on user dsdn certify "$(dsdn key a/key | cut -c1-8)" >out 2>err
says "presents the certificate that is pinned"
same_root co a
passed "the agent has hung"
