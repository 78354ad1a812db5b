#!/bin/bash
# A connection of the SDK reads while commands write, and a reading command empties a settled journal.  Commands write while a
# connection writes without flushing.
# usage: test_bucket_reads.sh DIRECTORY with dsdn and its daemons
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
root=$(realpath "$(dirname "$0")/../..")
work=$(in_memory)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
export DSDN_BLOCK_MS=100 DSDN_S3=0 DSDN_PARAMETERS=$no_missed_challenges
export PYTHONPATH=$root/sdks/python PYTHONDONTWRITEBYTECODE=1 DSDN_SDK_LIBRARY=$bin/../lib/libdsdn-sdk.so.1
trap '"$root/scripts/dev-run.sh" stop; clean_up' EXIT
cd "$work" || exit 1
needs python3 flock
succeeds "$root/scripts/dev-run.sh" start

mkdir files
for i in $(seq 50); do echo "$i" >"files/$i"; done
succeeds dsdn sync files/ dsdn://files
journal=$DSDN_HOME/buckets/0/journal
is_empty() { [ "$(stat -c %s "$journal")" -lt 400 ]; }
is_emptied_by_a_read() { dsdn ls dsdn://files >/dev/null && is_empty; }
! is_empty || fail "the sync has left no journal"

# The copy shows when the transactions are settled.
cp -a "$DSDN_HOME" copy
DSDN_HOME=$work/copy journal=copy/buckets/0/journal await is_emptied_by_a_read || fail "no read empties the journal"
succeeds flock "$DSDN_HOME/buckets/0.lock" dsdn ls dsdn://files
! is_empty || fail "a read has emptied the journal while a writer had the lock"
if chown 1 "$DSDN_HOME/buckets/0.lock" 2>/dev/null; then
    ! is_emptied_by_a_read || fail "a read has replaced the journal of another user"
    chown "$UID" "$DSDN_HOME/buckets/0.lock"
fi
is_emptied_by_a_read || fail "the journal stays"

# A connection keeps its sessions.  Both keys have hardly been used, because a node counts only 16 for a key.
sessions() {
    local file
    for file in "$DSDN_DEV"/node-*/http; do fetch "$(<"$file")/metrics"; done | awk '$1 == "dsdn_served_peers" { sum += $2 } END { print sum }'
}
reads_share_sessions() { # CALL
    local before added
    before=$(sessions)
    succeeds python3 -c "import dsdn
with dsdn.connect(space=1) as net:
    for _ in range(30): assert net.$1 == b'7\\n'"
    added=$(($(sessions) - before))
    ((added >= 1 && added < 15)) || fail "30 calls of $1 began $added sessions with nodes"
}
succeeds dsdn sync files/ dsdn://other --space 1
rm -r "$DSDN_HOME/buckets/1"
reads_share_sessions 'get("other", "7")'
succeeds dsdn upload files/7
reads_share_sessions 'download("7")'

python3 - <<'END' || fail "reads beside writers"
import concurrent.futures, logging, pathlib, subprocess, dsdn

logging.disable()  # reads warn of changes that the network lacks

def write(round):
    pathlib.Path("files/1").write_text("x" * round)
    subprocess.run(["dsdn", "sync", "files/", "dsdn://files"], check=True, capture_output=True)

with dsdn.connect() as reader, dsdn.connect() as writer, concurrent.futures.ThreadPoolExecutor() as pool:
    for round in range(3, 6):
        before, command = reader.get("files", "1"), pool.submit(write, round)
        while not concurrent.futures.wait([command], 0.05).done:
            assert reader.get("files", "1") in (before, b"x" * round)
        command.result()
        assert reader.get("files", "1") == b"x" * round
        writer.put("files", "2", b"y" * round, flush=False)  # only the spool has it
        assert reader.get("files", "2") == b"y" * round
        assert reader.get("files", "50") == b"50\n"
END

python3 -W ignore::DeprecationWarning - "$patience" <<'END' || fail "commands beside a series of writes"
import itertools, logging, os, subprocess, sys, dsdn

logging.disable()
command = ["timeout", sys.argv[1], "dsdn", "bucket", "flush", "--quiet"]

with dsdn.connect() as net:
    with subprocess.Popen(command) as flush:
        for count in itertools.count(1):
            net.put("files", f"series/{count}", b"s", flush=False)
            if flush.poll() is not None:
                break
    assert flush.returncode == 0, "the series has kept a command waiting"

    net.put("files", "forked", b"f", flush=False)
    reading, writing = os.pipe()
    if not os.fork():
        os.close(writing)
        os._exit(len(os.read(reading, 1)))  # when the parent has ended
    assert subprocess.run(command).returncode == 0, "a child has inherited the lock"
    assert len(net.list("files", "series")) == count
END
exit $failed
