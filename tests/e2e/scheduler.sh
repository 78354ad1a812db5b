# shellcheck shell=bash
# A test must not schedule anything on the machine that runs it.

# private_scheduler DIR: from now on there seems to be no systemd, and a cron whose table is a file in DIR.
private_scheduler() {
    scheduler_dir=$1
    mkdir -p "$1"
    printf '#!/bin/sh\nexit 1\n' >"$1/systemctl"
    printf '#!/bin/sh\nexit 0\n' >"$1/pidof"
    cat >"$1/crontab" <<'SCRIPT'
#!/bin/sh
[ "$1" = -l ] || exec cat >"$0.table"
cat "$0.table" 2>/dev/null || { echo "no crontab for this user" >&2; exit 1; }
SCRIPT
    chmod +x "$1"/{systemctl,pidof,crontab}
    PATH=$1:$PATH
}

stop_private_scheduler() { cp "$scheduler_dir/systemctl" "$scheduler_dir/pidof"; }
