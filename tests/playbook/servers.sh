# shellcheck shell=bash disable=SC2154,SC2034
# servers.sh: machines as a provider hands them over.  They run Debian 13 (make-debian) without DSDN, and each names itself with
# `127.0.1.1 FQDN HOST` in /etc/hosts.  `admin` logs in with an SSH key, and needs a password for sudo.  Some are behind NAT.
# On the laptop, `owner` may use sudo only for apt.

behind_nat=(v2 v4 spare node2 gateway)
system=$work/image:$debian

# The programs were built on this machine, so they get those of its libraries that Debian 13 lacks, and the compiler's own.
lend_libraries() {
    local path
    mkdir -p image/usr/local/lib
    for path in $(ldd "$bin"/dsdn* 2>/dev/null | awk '$2 == "=>" { print $3 }' | sort -u); do
        [[ $path = /@(usr/|)lib/* ]] && compgen -G "$debian/usr/lib/*/${path##*/}" >/dev/null || cp "$path" image/usr/local/lib
    done
}

make_image() {
    local name
    lend_libraries
    mkdir -p image/etc/{ssh/sshd_config.d,sudoers.d,skel/.ssh,systemd/system/multi-user.target.wants,apt} root
    ssh-keygen -q -t ed25519 -N '' -f id_ed25519 && cp id_ed25519.pub image/etc/skel/.ssh/authorized_keys
    echo "*.lab $(<"$debian/etc/ssh/ssh_host_ed25519_key.pub")" >image/etc/ssh/ssh_known_hosts
    printf '%s\n' 'KexAlgorithms curve25519-sha256' 'Ciphers aes128-gcm@openssh.com' >image/etc/ssh/sshd_config.d/cheap.conf
    printf '%s\n' 'admin ALL=(ALL) ALL' 'owner ALL=(root) NOPASSWD: /usr/bin/apt' >image/etc/sudoers.d/people
    : >image/etc/apt/sources.list
    # A device 0:0 hides a file of the overlay's lower folder.  These two services are not to run before the playbook wants them.
    for name in prometheus prometheus-alertmanager; do mknod image/etc/systemd/system/multi-user.target.wants/$name.service c 0 0; done
}

rent() { # MACHINE...
    local name
    boot "$@"
    for name; do
        [[ " ${behind_nat[*]} " != *" $name "* ]] || "$lab" nat "$name" || fail "no NAT for $name"
        must "$name" "printf '127.0.0.1 localhost\n127.0.1.1 $name.lab $name\n' >/etc/hosts
            systemctl is-system-running --wait >/dev/null || systemctl is-active ssh
            ldconfig
            useradd -m -s /bin/bash -p '$(openssl passwd -6 "$sudo_password")' admin"
    done
}

buy_laptop() {
    rent laptop
    cp id_ed25519 shared
    must laptop 'useradd -m -s /bin/bash owner; install -d -o owner ~owner/pilot; install -m 600 -o owner /shared/id_ed25519 ~owner/.ssh'
}

# As on a first boot, another program has the lock of apt's lists.  It lets go ten seconds after the playbook has brought the package.
hold_apt_lists() { # MACHINE
    must "$1" 'systemd-run python3 -c "
import fcntl, os, time
fcntl.lockf(lock := open(\"/var/lib/apt/lists/lock\", \"w\"), fcntl.LOCK_EX)
while not os.path.exists(\"/var/cache/dsdn.deb\"):
    time.sleep(1)
time.sleep(10)"'
}

shut_out_laptop() { # MACHINE PORT
    on "$1" nft "add table ip closed; add chain ip closed input { type filter hook input priority 0; }
                 add rule ip closed input ip saddr ${ip[laptop]} tcp dport $2 reject with tcp reset" || fail "cannot set up the firewall"
}
let_in_laptop() { on "$1" nft delete table ip closed; } # MACHINE

await_ready() { # MACHINE...: hosts or nodes
    local name
    for name; do await on "$name" curl -sfo /dev/null http://127.0.0.1:45832/ready || fail "$name is not ready"; done
}

files_of() { echo "/proc/${init[$1]}/root"; } # MACHINE

# The package of the build, with a faster compression and without the step that makes it reproducible.  Its list of libraries would be
# this machine's, so it has none.  The second has one more field, and the same version.
pack_dsdn() {
    local package
    succeeds cpack --config "$bin/../CPackConfig.cmake" -B packages -D CPACK_COMPONENTS_ALL=programs -D CPACK_DEBIAN_COMPRESSION_TYPE=zstd \
        -D CPACK_DEBIAN_PROGRAMS_PACKAGE_SHLIBDEPS=OFF -D CPACK_POST_BUILD_SCRIPTS=
    package=$(cd packages && echo dsdn_*.deb)
    mv "packages/$package" shared/first && rm -r packages && cp "shared/first/$package" shared/second
    dpkg-deb --control "shared/first/$package" control && sed -i '1a Build: second' control/control
    tar -czf control.tar.gz -C control . && ar d "shared/second/$package" control.tar.zst &&
        ar rb data.tar.zst "shared/second/$package" control.tar.gz || fail "no second package"
}
