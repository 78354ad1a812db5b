#!/bin/bash
# shard_engines.sh SSH_PLAN SLURM_PLAN TASKS: runs one plan with GNU parallel over SSH and another with Slurm.
# test_shard.sh starts it as the first process of new network, mount, process and host name namespaces, in an empty
# directory, so the servers are unreachable from outside and end with it.
set -eu
here=$PWD PATH=$PATH:/usr/sbin:/sbin
export HOME=$here SLURM_CONF=$here/slurm.conf
await() {
    local end=$((SECONDS + ${DSDN_PATIENCE:-120}))
    until "$@"; do
        [ $SECONDS -lt $end ] || { echo "gave up waiting for: $*"; tail -n 5 ./*.log ./*.out; exit 1; }
        sleep 0.2
    done
}
hostname localhost
ip link set lo up
ip address add 127.0.0.2/8 dev lo # Slurm resolves no names on a host that has only 127.0.0.1
mount -t tmpfs -o mode=755 none /run
mount -t tmpfs none /sys/fs/cgroup # hidden, so that slurmd leaves the machine's control groups alone
mkdir /run/sshd /run/munge state spool

(umask 077 && head -c 64 /dev/urandom >/run/munge/key)
munged --foreground --key-file /run/munge/key --seed-file /run/munge/seed --pid-file /run/munge/pid 2>munged.log &
echo CgroupPlugin=cgroup/v1 >cgroup.conf
cat >slurm.conf <<END
ClusterName=test
SlurmctldHost=localhost(127.0.0.1)
SlurmUser=root
StateSaveLocation=$here/state
SlurmdSpoolDir=$here/spool
SlurmctldPidFile=/run/slurmctld.pid
SlurmdPidFile=/run/slurmd.pid
ProctrackType=proctrack/linuxproc
MailProg=/bin/true
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SchedulerParameters=batch_sched_delay=0,sched_interval=1
SlurmdParameters=config_overrides
NodeName=localhost NodeAddr=127.0.0.1 CPUs=$3
PartitionName=all Nodes=localhost Default=YES State=UP
END
await test -S /run/munge/munge.socket.2
slurmctld -D >slurmctld.log 2>&1 &
slurmd -D >slurmd.log 2>&1 &

for key in host user; do ssh-keygen -q -t ed25519 -N '' -f $key; done
cat >sshd.conf <<END
ListenAddress 127.0.0.2
HostKey $here/host
PidFile /run/sshd.pid
AuthorizedKeysFile $here/user.pub
AuthenticationMethods publickey
StrictModes no
KexAlgorithms curve25519-sha256
PermitUserRC no
SetEnv HOME=$here
END
echo "127.0.0.2 $(<host.pub)" >known_hosts
printf '%s\n' "IdentityFile $here/user" "UserKnownHostsFile $here/known_hosts" 'BatchMode yes' >ssh.conf
"$(command -v sshd)" -D -e -f "$here/sshd.conf" 2>sshd.log &
await grep -q listening sshd.log
parallel --will-cite --quote --ssh "ssh -F $here/ssh.conf" --sshlogin "$3/127.0.0.2" "$(command -v dsdn-replay)" shard run "$1" {} \
    ::: $(seq 0 $(($3 - 1)))
[ "$(grep -c 'Accepted publickey' sshd.log)" -ge "$3" ] || { echo "the tasks did not run over SSH"; exit 1; }

all_done() { [ "$(squeue --noheader --array --states=COMPLETED | wc -l)" = "$1" ]; }
await sbatch --quiet "$2/slurm.sh"
await all_done "$3"
