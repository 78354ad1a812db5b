# shellcheck shell=bash disable=SC2154
# debian.sh: makes machines of machines.sh into Debian servers without DSDN.  They can install packages, and root logs in to each with
# SSH.  They have the packages of this machine, and no source of further ones.

make_debian() {
    mkdir -p package/lib/systemd/system root shared/debian/{etc/{apt/{apt.conf,preferences,sources.list}.d,default,prometheus,ssh},root/.ssh} \
        shared/debian/var/{cache/apt/archives/partial,lib/{apt/lists/partial,dpkg/{info,updates},prometheus/alertmanager},log/apt}
    printf '[Service]\nExecStart=/usr/sbin/sshd -D -e\nRuntimeDirectory=sshd\n' >package/lib/systemd/system/dsdn-lab-ssh.service
    cd shared/debian || exit 1
    cp -a /etc/{alternatives,passwd,group} etc
    cp -a /usr/lib/os-release etc
    sed -i 's/^root:x:/root:*:/' etc/passwd
    chown -R prometheus: var/lib/prometheus
    # Without the lists of files, dpkg is fast, and runs no triggers.
    awk -v RS= -v ORS='\n\n' '!/^Package: dsdn/' /var/lib/dpkg/status >var/lib/dpkg/status
    echo 1 >var/lib/dpkg/info/format
    (cd /var/lib/dpkg/info && printf '%s\n' *.list) | (cd var/lib/dpkg/info && xargs touch)
    ssh-keygen -q -t ed25519 -N '' -f etc/ssh/ssh_host_ed25519_key && ssh-keygen -q -t ed25519 -N '' -f root/.ssh/id_ed25519
    cp root/.ssh/id_ed25519.pub root/.ssh/authorized_keys
    echo "*.lab $(<etc/ssh/ssh_host_ed25519_key.pub)" >root/.ssh/known_hosts
    printf '%s\n' 'HostKey /etc/ssh/ssh_host_ed25519_key' 'Subsystem sftp internal-sftp' 'KexAlgorithms curve25519-sha256' \
        'Ciphers aes128-gcm@openssh.com' >etc/ssh/sshd_config
    cd "$work" || exit 1
}

boot_debian() { # MACHINE...
    local name
    make_debian
    boot "$@"
    for name; do
        must "$name" 'cp -a /shared/debian/. /
            cp /usr/lib/systemd/system/prometheus{,-alertmanager}.service /etc/units
            mkdir -p /srv/usr/{upper,work}
            mount -t overlay -o lowerdir=/usr,upperdir=/srv/usr/upper,workdir=/srv/usr/work usr /usr
            mount --bind /etc/units /usr/lib/systemd/system
            systemctl daemon-reload
            systemctl start dsdn-lab-ssh'
    done
}
