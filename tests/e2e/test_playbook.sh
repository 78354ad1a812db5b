#!/bin/bash
# Follows docs/guide/pilot.md on machines that have systemd, SSH and apt, and nothing of DSDN but its package.  The playbook opens a
# pilot, changes nothing in a second run, stops at a bad change, and upgrades one machine at a time; then the network passes launch-check.
# Celestia is dsdn-devnet, and a script stands in for each host's light node.  It needs root.
# usage: test_playbook.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
bin=$(realpath "$1")
if [ -z "${DSDN_LAB:-}" ]; then
    needs ansible-playbook sshd ssh prometheus amtool apt-get dpkg-shlibdeps jq "$bin/../CPackConfig.cmake"
    # shellcheck source=tests/drill/cgroup.sh
    . "$tests_folder/drill/cgroup.sh"
    "${isolated[@]}" "$tests_folder/../scripts/lab" open bash "$(realpath "$0")" "$bin"
    exit
fi
: "${DSDN_PATIENCE:=1200}"
# shellcheck source=tests/e2e/lab.sh
. "$tests_folder/e2e/lab.sh"
# shellcheck source=tests/drill/machines.sh
. "$tests/drill/machines.sh"
# shellcheck source=tests/drill/debian.sh
. "$tests/drill/debian.sh"
group=playbook page=$tests/../docs/guide/pilot.md url=http://11.0.0.1:26658
validators=(v1 v2 v3 v4) nodes=(node1 node2 node3)
servers=(gateway "${nodes[@]}" spare "${validators[@]}") # in the order of an upgrade
after_failure() { show_journals; exit 1; }

laptop() { at laptop "mkdir -p pilot; cd pilot; $1" LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive >out 2>&1; } # COMMAND
does() { laptop "$1" || fail "$1: $(tail -n 40 out)"; }
command_with() { grep -m 1 -F -- "$1" "$page" | sed 's/^laptop\$ //; s/^sudo //'; } # TEXT: the page's first command that has it
play() { does "$(command_with "ansible/$1.yml") ${2:-}" && echo "$SECONDS s: $1.yml ${2:-}"; } # PLAYBOOK OPTIONS
is_refused() { # TEXT [OPTIONS]
    ! laptop "$(command_with ansible/pilot.yml) ${2:-}" || fail "the playbook has passed in spite of \"$1\""
    grep -qF -- "$1" out || fail "no \"$1\": $(tail -n 40 out)"
}
processes() { for name in "${servers[@]}"; do at "$name" "echo $name \$(systemctl show -p InvocationID --value 'dsdn-*')"; done; }

# ---- Celestia, the receiver of alerts, and the two files that the owner brings ----
start_celestia() { # UTIA
    dsdn-devnet --chain-id mocha-5 --listen "${url#http://}" --blocks every=1000 --first-blocks 40 --balance "$1" --token-file token >devnet.out 2>&1 &
    pids[devnet]=$!
    wait_line devnet.out
}
start_celestia 1000
python3 -u -c '
from http.server import *
class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        print(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.send_response(200)
        self.end_headers()
HTTPServer(("11.0.0.1", 8080), Receiver).serve_forever()' >alerts 2>/dev/null &
pids[receiver]=$!

umask 022
mkdir -p shared/{first,second} light
pack_celestia() { # RELEASE
    cat >light/celestia <<END
#!/bin/sh
# Release $1
case "\$1 \$2" in
"light init") echo "MNEMONIC secret words" ;;
"light auth") echo $(<token.write) ;;
"light config-update" | "version ") ;;
"light start") systemd-socket-activate -l 127.0.0.1:26658 /usr/lib/systemd/systemd-socket-proxyd ${url#http://} || exit ;;
*) exit 1 ;;
esac
END
    tar -czf "shared/$1/celestia-node_Linux_x86_64.tar.gz" -C light celestia
}
pack_celestia first
pack_celestia second
# The package of the build, with a faster compression and without the step that makes it reproducible.  The second has one more field, and the same version.
succeeds cpack --config "$bin/../CPackConfig.cmake" -B packages -D CPACK_COMPONENTS_ALL=programs -D CPACK_DEBIAN_COMPRESSION_TYPE=zstd \
    -D CPACK_POST_BUILD_SCRIPTS=
package=$(cd packages && echo dsdn_*.deb)
mv "packages/$package" shared/first && rm -r packages && cp "shared/first/$package" shared/second
dpkg-deb --control "shared/first/$package" control && sed -i '1a Build: second' control/control
tar -czf control.tar.gz -C control . && ar r "shared/second/$package" control.tar.gz || fail "no second package"

boot_debian laptop "${servers[@]}"

# ---- the page, up to the open network ----
does "cp /shared/first/* .; $(command_with 'apt install' | sed 's/apt install/& -y/'); $(command_with 'cp /usr/share')"
is_refused "Replace each example.org"
for n in 1 2 3; do founders[n]=$(dsdn key "founder$n.key"); done
cat >shared/edit <<END
/node4/d
s/\.example\.org:/.lab:/
s/KEY1/${founders[1]}/; s/KEY2/${founders[2]}/; s/KEY3/${founders[3]}/
/email_configs:/,/auth_password/c\\      webhook_configs: [{url: "http://11.0.0.1:8080/"}]
s/dsdn_create_options: ""/dsdn_create_options: --unsafe --parameter ring_wait_ms=0 --parameter validator_epoch_ms=1000/
s/^\(validators\|spare\):/&\n  vars: {dsdn_options: --idle 10000}/
END
does "sed -i -f /shared/edit inventory.yml"
is_refused "needs at least 1. Send it TIA"
[ "$(grep -c ' on mocha-5 has 0.001 TIA' out)" = 5 ] || fail "the accounts are not shown: $(cat out)"
stop devnet && rm devnet.out && start_celestia 100000000
play pilot
must gateway "systemctl is-active prometheus"
for name in "${servers[@]}"; do
    nowhere "$name has a secret of the wallet" -Ff "/proc/${init[laptop]}/root/root/.dsdn/key" -- "/proc/${init[$name]}/root"/{etc,root,tmp,var}/
done
! on laptop curl -s -m 2 -o /dev/null http://v1.lab:45832/metrics || fail "others than the gateway reach a validator's HTTP port"
! on laptop curl -s -m 2 -o /dev/null http://gateway.lab:9093/ || fail "Alertmanager is open to others"

# ---- a second run changes nothing ----
processes >before
play pilot
[ "$(grep -c ' changed=0 ' out)" = ${#servers[@]} ] || fail "the second run has changed something: $(tail -n 15 out)"
processes | diff before - || fail "the second run has restarted a service"

# ---- an upgrade stops at a machine that is not ready afterwards, also in the next run ----
does "cp /shared/second/*.deb .; sed -i 's/^    gateway.lab:/& {dsdn_options: --listen 127.0.0.1:45850}/' inventory.yml"
for _ in 1 2; do is_refused "gateway.lab:45850 does not answer" "-e dsdn_patience=5"; done
[ "$(processes | diff before - | sed -n 's/^> \([^ ]*\).*/\1/p' | xargs)" = gateway ] || fail "the upgrade has gone past the gateway: $(processes)"

# ---- an upgrade of both programs, one machine at a time ----
does "cp /shared/second/*.tar.gz .; sed -i 's/ {dsdn_options: --listen.*//' inventory.yml"
play pilot
for name in "${servers[@]}"; do
    must "$name" 'dpkg-query -s dsdn | grep -x "Build: second"
        [ ! -e /usr/local/bin/celestia ] || grep -x "# Release second" /usr/local/bin/celestia
        service=$(basename /etc/systemd/system/dsdn-*.service.d .service.d)
        [ "$(readlink /proc/$(systemctl show -p MainPID --value $service)/exe)" = /usr/bin/$service ] # a replaced file is "deleted"
        for event in Exit Enter; do systemctl show -p Active${event}TimestampMonotonic --value $service; done'
    tail -n 2 out >>restarts
done
[ "$(grep -c '^[1-9]' restarts)" = $((2 * ${#servers[@]})) ] && sort -nc restarts || fail "the restarts overlap, or have another order: $(xargs <restarts)"

# ---- the rest of the page ----
does "/usr/share/dsdn/launch-check --inventory inventory.yml --yes"
cat out
says "passed "
says DsdnTest alerts

# ---- no host is restarted while another does not answer ----
processes >before
on v4 nft "add table ip closed; add chain ip closed input { type filter hook input priority 0; }
           add rule ip closed input ip saddr ${ip[laptop]} tcp dport 45831 reject with tcp reset" || fail "cannot set up the firewall"
does "sed -i 's/--idle 10000/--idle 20000/' inventory.yml"
is_refused "v4.lab:45831 does not answer" "-e dsdn_patience=30"
processes | diff before - || fail "a host was restarted"

destroy spare
play report
does "cat report.txt"
says "dsdn-host.service"
says "validators    "
grep -A 1 '^======== spare' out | grep -q ssh || fail "the report does not name the lost spare"
nowhere "the report has a secret" -e dsdninvite -e MNEMONIC -e "$(<token.write)" -- out
