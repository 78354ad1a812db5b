# shellcheck shell=bash disable=SC2154,SC2034
# machines.sh: hosts of the lab that run systemd.  All of them see the folder `shared` as /shared.

declare -A init=() # the process ID of each machine's systemd

# What the package puts below /usr.
install_package() {
    local from=$tests/../packaging
    umask 022
    mkdir -p package/{bin,share/dsdn,lib/systemd/system} shared root
    cp "$bin"/dsdn{,-{coordinator,validator,node,ingress,s3,mirror,replay,devnet}} package/bin
    cp -r "$from"/{drop-ins,compute-linux,monitoring} package/share/dsdn
    cp "$from"/systemd/* package/lib/systemd/system
    cp "$from/systemd/dsdn-node.service" package/lib/systemd/system/dsdn-node@.service
    chmod -R a+rX package
}

# at MACHINE SCRIPT [NAME=VALUE...]: as root, in /root.
at() {
    timeout "$patience" nsenter --target "${init[$1]}" --mount --uts --ipc --net --pid --cgroup \
        env -i -C /root HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin DA_ALLOW_PLAIN_HTTP=1 "${@:3}" bash -e -c "$2" </dev/null
}
must() { at "$@" >out 2>&1 || fail "on $1: $2: $(tail -20 out)"; }

# Until it runs systemd, the process still has this machine's root, where no command may go.
has_booted() { # MACHINE
    local child
    read -r child <"/proc/${pids[$1]}/task/${pids[$1]}/children"
    [ -n "$child" ] && file_has systemd "/proc/$child/comm" && [ -S "/proc/$child/root/run/systemd/private" ] && init[$1]=$child
}

boot() { # MACHINE...: from $system, if that is set
    local name
    "$lab" host "$@" || fail "cannot add the hosts"
    for name; do
        ip[$name]=$("$lab" address "$name")
        (
            mkdir "$DRILL_CGROUP/$group-$name" && echo 0 >"$DRILL_CGROUP/$group-$name/cgroup.procs" &&
                exec "$lab" on "$name" unshare --mount --pid --ipc --uts --cgroup --fork --kill-child \
                    "$tests/drill/boot" "$name" "$work/root" "${system:-$work/package}" "$work/shared"
        ) >"$name.boot" 2>&1 </dev/null &
        pids[$name]=$!
    done
    for name; do await has_booted "$name" || fail "systemd does not start on $name: $(cat "$name.boot")"; done
}

destroy() { # MACHINE: with its disks
    kill -9 "${init[$1]}"
    wait "${pids[$1]}" 2>/dev/null
    unset "init[$1]" "pids[$1]"
    rm -f "monitoring/targets/$1".*
}

# configure MACHINE NAME LINE...: adds to /etc/dsdn/NAME.env, and starts or restarts dsdn-NAME.
configure() {
    printf '%s\n' "${@:3}" >>"/proc/${init[$1]}/root/etc/dsdn/$2.env"
    must "$1" "systemctl daemon-reload; systemctl restart dsdn-$2"
}

show_journals() {
    local name
    for name in "${!init[@]}"; do at "$name" "journalctl -q -n 8 -u 'dsdn-*'" 2>/dev/null; done
}
