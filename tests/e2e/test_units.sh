#!/bin/bash
# The units of packaging/systemd are what systemd understands, name options that the programs have, and keep services apart
# from the rest of the machine.
# usage: test_units.sh DIRECTORY with the programs
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
bin=$(realpath "$1")
units=$(realpath "$(dirname "$0")/../../packaging/systemd")
needs systemd-analyze
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for unit in "$units"/*.service; do
    name=$(basename "$unit" .service)
    name=${name/%@/@someone} # a template is checked as an instance
    read -r program command _ < <(sed -n 's/^ExecStart=//p' "$unit")
    [[ $command == [a-z]* ]] || command=run
    # The light node's unit runs a script.  test_playbook.sh tries it.
    sed "s|^ExecStart=python3|ExecStart=dsdn|; s|^ExecStart=|&$bin/|" "$unit" >"$work/$name.service"
    said=$(systemd-analyze verify --man=no "$work/$name.service" 2>&1) && [ -z "$said" ] || { echo "FAIL: $name: $said"; failed=1; }
    systemd-analyze security --offline=yes --threshold=20 "$work/$name.service" >"$work/out" 2>&1 ||
        { echo "FAIL: $name: $(tail -1 "$work/out")"; failed=1; }
    ! grep -q '^LoadCredential=token:' "$unit" || grep -q '^SetCredential=token:' "$unit" || fail "$name requires a token"
    [ "$program" != python3 ] || continue
    for option in $(grep -o ' --[a-z-]*' "$unit" | sort -u); do
        { "$bin/$program" help options 2>/dev/null; "$bin/$program" "$command" --help 2>/dev/null; } | grep -q -- "^  .*$option " || { echo "FAIL: $name has no $option"; failed=1; }
    done
done
for timer in "$units"/*.timer; do
    name=$(basename "$timer" .timer)
    name=${name/%@/@someone}
    cp "$timer" "$work/$name.timer"
    said=$(systemd-analyze verify --man=no "$work/$name.timer" 2>&1) && [ -z "$said" ] || fail "$name.timer: $said"
    nowhere "a failure of $name would not show" -E '^(SuccessExitStatus=|ExecStart=-)' -- "${timer%.timer}.service"
done
# Without /etc/dsdn/genesis.json a unit passes a placeholder.  The program then looks for the genesis among its peers.
export CREDENTIALS_DIRECTORY=$work/credentials
mkdir "$work/credentials" && "$bin/dsdn" key "$work/credentials/key" >/dev/null
for name in ingress mirror validator coordinator; do
    sed -n 's/^SetCredential=genesis://p' "$units/dsdn-$name.service" | tr -d '\n' >"$work/credentials/genesis"
    run=("$bin/dsdn-$name" --genesis "$work/credentials/genesis" --data "$work/$name")
    [ $name != validator ] || run+=(--key "$work/credentials/key" --da http://127.0.0.1:1)
    [ $name != coordinator ] || run+=(--key "$work/credentials/key" --da celestia:http://127.0.0.1:1)
    said=$(timeout 20 "${run[@]}" 2>&1; timeout 20 "${run[@]}" --peers 127.0.0.1:0 2>&1)
    [[ $said == *"set DSDN_JOIN"*"no peer to fetch it from"* ]] || { echo "FAIL: $name without a genesis: $said"; failed=1; }
    grep -q '^RestrictAddressFamilies=.*AF_NETLINK' "$units/dsdn-$name.service" || { echo "FAIL: $name cannot find its address"; failed=1; }
done
# The drop-in for Linux programs is valid with its unit, and lifts what a program would inherit.
mkdir "$work/dsdn-node.service.d" && cp "$units/../compute-linux/dsdn-node.conf" "$work/dsdn-node.service.d"
said=$(systemd-analyze verify --man=no "$work/dsdn-node.service" 2>&1) && [ -z "$said" ] || { echo "FAIL: the drop-in: $said"; failed=1; }
SYSTEMD_LOG_LEVEL=debug systemd-analyze verify --man=no "$work/dsdn-node.service" >"$work/out" 2>/dev/null
for setting in "OOMPolicy: continue" "MemoryDenyWriteExecute: no" "ProtectHostname: no" "ProtectKernelTunables: no" "ProtectKernelLogs: no"; do
    grep -q "$setting" "$work/out" || { echo "FAIL: with the drop-in the node lacks $setting"; failed=1; }
done
exit $failed
