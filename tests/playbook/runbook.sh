# shellcheck shell=bash disable=SC2154
# The runbook's commands work on the playbook's machines as they are printed.  test_drill.sh causes the faults that they repair.

runbook=$tests/../docs/MAINNET_OPERATIONS.md
blocks_of_runbook() { # prints ANCHOR.NUMBER of each block of commands; with such a name, prints that block
    awk -v wanted="${1:-}" '/^```$/ { inside = 0 } inside { if (name == wanted) print; next }
        /^#+ / { title = tolower($0); sub(/^#+ /, "", title); gsub(/[^a-z0-9 -]/, "", title); gsub(/ /, "-", title); n = 0 }
        /^```sh$/ { inside = 1; name = title "." ++n; if (!wanted) print name }' "$runbook"
}
: >covered
leave_out() { printf '%s\n' "$@" >>covered; } # BLOCK...

# follow BLOCK MACHINE TEXT [NAME=VALUE...]: each command succeeds, and the output has the text.
follow() {
    local service=dsdn-host instance=127.0.0.1:45832
    case $2 in node*) service=dsdn-node ;; gateway) service=dsdn-ingress instance=gateway.lab:45850 ;; esac
    echo "$1" >>covered
    must "$2" "set -u; $(blocks_of_runbook "$1")" SERVICE=$service INSTANCE=$instance "${@:4}"
    [ -z "$3" ] || says "$3"
}

# ---- commands that only look ----
for name in v2 node1 gateway; do
    follow a-program-is-down.1 $name "active (running)"
    follow a-program-is-down.2 $name ""
    follow a-program-is-behind.1 $name ready
    follow a-disk-is-full.1 $name Avail
    follow the-network-is-partitioned.1 $name State:
    follow the-network-is-partitioned.2 $name "" PEER=v1.lab:45831
done
follow batches-are-refused.1 v2 "active (running)"
follow committee-members-are-unavailable.1 v2 '"present": true'
follow committee-members-are-unavailable.2 v2 ""
follow fallback-is-at-risk.1 v2 "["
follow a-validator-does-not-sign.1 v2 "$(dsdn key "$(files_of v2)/var/lib/private/dsdn-host/key")"
follow a-node-is-not-active.1 node1 dsdn-node
follow data-is-damaged.1 node1 ""
follow the-coordinators-machine-is-lost.1 node1 dsdnticket
must v2 "$(blocks_of_runbook self-dealing-is-suspected.1 | sed 's/self-dealing/dsdn-host/')" SERVICE=dsdn-host
leave_out self-dealing-is-suspected.1 # it finds nothing here, so the line above looks for another word
for block in see-the-whole-network.1 replicas-are-unavailable.1 the-network-has-no-margin.1 a-small-stake-could-stop-the-network.1; do
    [ "$(blocks_of_runbook $block)" = "dsdn network status" ] && leave_out $block
done
at v2 "dsdn network status" >out 2>&1
says "validators    "
follow backups.1 v2 "" DA_RPC_URL=http://127.0.0.1:26658 DSDN_GENESIS=/var/lib/dsdn-host/genesis.json DA_TOKEN_FILE=/etc/dsdn/token

# ---- a light node that has stopped, and a wrong token ----
doctor_passes() { at v2 "$(blocks_of_runbook a-hosts-light-node.1)" >out 2>&1; }
must v2 "systemctl stop dsdn-celestia"
! doctor_passes || fail "the doctor misses a stopped light node"
says connect
follow a-hosts-light-node.2 v2 ""
must v2 "echo wrong >/etc/dsdn/token"
follow a-hosts-light-node.3 v2 ""
must v2 "cmp /etc/dsdn/token /var/lib/dsdn-celestia/token.write"
await doctor_passes || fail "the light node is not repaired: $(cat out)"
follow a-hosts-light-node.1 v2 dsdn-celestia
await_ready v2

# ---- other remedies ----
must v2 "cp /etc/dsdn/token token.write"
follow a-hosts-light-node.4 v2 "" CELESTIA=http://localhost:26658
must v2 'grep -zx DSDN_DA=http://localhost:26658 /proc/$(systemctl show -p MainPID --value dsdn-host)/environ'
await_ready v2
follow a-gateway-is-overloaded.1 gateway ""
follow deploying-a-release.1 node1 ""
await_ready node1
follow a-node-is-unreachable.1 node1 "own port"
follow a-node-is-unreachable.2 node1 ""
follow the-sandbox-is-unavailable.1 node1 ""
follow a-disk-is-lost.1 node1 ""
follow a-disk-is-lost.4 node1 ""
await_ready node1

# These are for programs that a pilot does not have, for the wallet, or for a fault that only the drill causes.
leave_out celestia-is-unavailable.{1,2} the-chain-was-reset.1 the-coordinators-machine-is-lost.2 a-backup-was-restored.1 \
    an-s3-gateway-cannot-commit.1 a-mirror-cannot-write.1 a-node-is-not-active.2 the-sequencer-is-overdue.1 the-clock-is-wrong.1 \
    a-disk-is-lost.{2,3} a-key-is-used-twice-or-stolen.1
diff <(blocks_of_runbook | sort) <(sort -u covered) || fail "this part and the runbook have different blocks"
