#!/bin/bash
# Runs a command of dsdn-host in the background, because it prints invitations and then waits for the machines that get them.
#
# usage: wallet.sh HOME start COUNT ARGUMENT...   returns when the command has printed COUNT invitations, or has ended
#        wallet.sh HOME wait                      returns its exit status
#
# The command holds the lock in HOME/playbook for as long as it runs.  One that an interrupted playbook has left is stopped first; that is
# safe, because each command of the wallet continues where it was.
set -euo pipefail
umask 077
dir=$1/playbook
mkdir -p "$dir"
exec 9>>"$dir/lock"

is_running() { ! flock -n "$dir/lock" true; }
end() {
    flock 9
    tail -n 20 "$dir/log" >&2
    [ -s "$dir/status" ] || { echo "dsdn-host was interrupted; run the playbook again" >&2 && exit 5; }
    [ "$(<"$dir/status")" != 124 ] || echo "dsdn-host has not finished in two hours; its last lines say what it waits for" >&2
    exit "$(<"$dir/status")"
}

[ "$2" = start ] || end
command -v dsdn-host >/dev/null || { echo "dsdn-host is missing; install DSDN's package on this machine too" >&2 && exit 1; }
! is_running || kill -- "-$(<"$dir/pid")"
flock 9
rm -f "$dir/status"
: >"$dir/out"
set -m # a process group of its own
(
    status=0
    DSDN_HOME=$1 timeout --foreground 2h dsdn-host "${@:4}" || status=$?
    echo $status >"$dir/status"
) >"$dir/out" 2>"$dir/log" </dev/null &
echo $! >"$dir/pid"
exec 9>>"$dir/lock"

# A machine that the wallet recognises gets no invitation.  The playbook then fails on the missing file, and its next run goes on.
until (($(grep -c ' dsdninvite' "$dir/out") >= $3)) || [[ -s $dir/out && $SECONDS -gt 300 ]]; do
    is_running || end
    sleep 0.2
done
