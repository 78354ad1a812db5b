# shellcheck shell=bash
# shellcheck disable=SC2154 # the script that sources this sets some of its variables
# cli.sh: what the tests of programs share.  They source it before they go to a folder of their own, $work.

# shellcheck source=tests/e2e/harness.sh
. "$(dirname "${BASH_SOURCE[0]}")/harness.sh"
# shellcheck source=tests/support/scratch.sh
. "$tests_folder/support/scratch.sh"
# shellcheck source=tests/e2e/twin.sh
. "$tests_folder/e2e/twin.sh"

patience=${DSDN_PATIENCE:-120} # seconds for what must come: only a test that fails waits for so long, however busy the machine is
export DSDN_S3=0               # scripts/dev-run.sh starts no S3 gateway, unless a test asks for one
export DSDN_NO_CACHE=1         # questions about large logs leave no index in the home directory

# For DSDN_PARAMETERS in tests that kill nodes.  Receipts on a devnet challenge a node every few seconds, and with the default of a minute
# a slow machine would get the node slashed before it is restarted.
# shellcheck disable=SC2034
no_missed_challenges=answer_ms=3600000
# For tests that are not about rent: a devnet otherwise pays and proves a few base units every few seconds.
# shellcheck disable=SC2034
no_storage_receipts=collect_ms=3600000

# A new process takes longer than what is mostly waited for.  So questions are asked, and time passes, without any.
exec {never}<> <(:) # a pipe that nobody writes to
nap() { # SECONDS
    read -rt "$1" -u "$never" || true
}
file_has() { # TEXT FILE: the file is there and has the text
    local part= LC_ALL=C # a read that fails, as in /proc when a process ends, assigns nothing
    while IFS= read -rd '' part || [ -n "$part" ]; do
        [[ $part != *"$1"* ]] || return 0
    done 2>/dev/null <"$2"
    return 1
}

# old_programs MAJOR PROGRAMS DIR: makes DIR a folder of PROGRAMS whose `dsdn-coordinator init -o FILE` writes a genesis of protocol
# MAJOR.0.0.  As DSDN_BIN, it lets scripts/dev-run.sh start an outdated network.
old_programs() {
    mkdir "$3" && ln -s "$2"/* "$3" && rm "$3/dsdn-coordinator" || return
    cat >"$3/dsdn-coordinator" <<END
#!/bin/bash
[ "\$1" = init ] || exec "$2/dsdn-coordinator" "\$@"
"$2/dsdn-coordinator" "\$@" || exit
while [ \$# -gt 0 ] && [ "\$1" != -o ]; do shift; done
exec "$2/old_genesis" $1 "\$2"
END
    chmod +x "$3/dsdn-coordinator"
}

# says TEXT [FILE]: the file, or out, has the text.
says() {
    file_has "$1" "${2:-out}" || fail "no \"$1\" in ${2:-out}: $(head -c 600 "${2:-out}")"
}

# await COMMAND...: until it succeeds; false when it never does.
await() {
    local end=$((SECONDS + patience)) pause_ms=10 pause
    until "$@"; do
        [ $SECONDS -lt $end ] || return 1
        printf -v pause 0.%03d $pause_ms
        nap "$pause"
        pause_ms=$((pause_ms < 150 ? pause_ms * 4 / 3 : 200)) # polling must not take the processor from what it waits for
    done
}

# until_says TEXT FILE: the text comes into the file.
until_says() {
    # A program that was just started may not have emptied the file yet: the first question is as slow as a start.
    grep -qsF -- "$1" "$2" || await file_has "$1" "$2" || fail "no \"$1\" in $2: $(tail -c 600 "$2")"
}

# wait_line FILE: a program has written its first line, an object.
wait_line() {
    until_says '}' "$1"
}

# number KEY FILE, text KEY FILE: the first value under that key in JSON without spaces.
number() {
    local LC_ALL=C pattern="\"$1\":([0-9]*)"
    [[ ! $(<"$2") =~ $pattern ]] || echo "${BASH_REMATCH[1]}"
}
text() {
    local LC_ALL=C pattern="\"$1\":\"([^\"]*)\""
    [[ ! $(<"$2") =~ $pattern ]] || printf '%s\n' "${BASH_REMATCH[1]}"
}

# fetch [-f] URL: prints the body of the response to a GET; false if there is no response or, with -f, if its status is not 2xx.  For
# polling: starting curl takes ten times as long.  It sends $api_token, if that is set.
fetch() (
    LC_ALL=C url=${*: -1}
    url=${url#http://}
    host=${url%%/*}
    exec 2>/dev/null {socket}<>"/dev/tcp/${host%:*}/${host##*:}" || exit 1
    printf 'GET %s HTTP/1.0\r\nHost: %s\r\n%b\r\n' "${url#"$host"}" "$host" "${api_token:+Authorization: Bearer $api_token\r\n}" >&$socket || exit 1
    read -rt "$patience" -N 1 first <&$socket || exit 1 # with a timeout, `read` makes several system calls for each byte
    read -rN $((1 << 24)) response <&$socket
    response=$first$response
    head=${response%%$'\r\n\r\n'*}
    [[ $head = HTTP/* && ($1 != -f || $head = HTTP/1.?\ 2*) ]] || exit 1
    printf %s "${response:${#head}+4}"
)

# expect_json WHAT FILE: the file must hold JSON.  check_json checks all such files in one process, because starting jq is slow.
json_cnt=0
expect_json() {
    { echo "$1" && cat "$2"; } >"$work/json.$((json_cnt += 1))"
}
check_json() {
    python3 - "$work"/json.* <<'END' || fail "not JSON"
import json, sys
for path in sys.argv[1:]:
    what, _, body = open(path, 'rb').read().partition(b'\n')
    try:
        json.loads(body)
    except ValueError as error:
        sys.exit(f'{what}: {error}: {body[:300]}')
END
}

# check_openapi NAME URL: the server's routes fit its description, and so does each JSON response that
# `note_response NAME METHOD PATH STATUS FILE` has recorded.
openapi_checker=$(realpath "$(dirname "${BASH_SOURCE[0]}")/openapi.py")
note_response() {
    { echo "$2 $3 $4" && cat "$5"; } >"$work/response.$1.$((json_cnt += 1))"
}
check_openapi() {
    local recordings
    mapfile -t recordings < <(compgen -G "$work/response.$1.*")
    python3 "$openapi_checker" "$2" "${recordings[@]}" || fail "the $1 differs from its /openapi.json"
}

# check_metrics NAME FILE: promtool parses the page, and no series is there twice.  Status 3 is only advice about names, which are released.
check_metrics() {
    promtool check metrics <"$2" >log 2>&1 || [ $? = 3 ] || fail "the metrics of the $1: $(cat log)"
    ! sed '/^#/d; s/ [^ ]*$//' "$2" | sort | uniq -d | grep . || fail "the $1 has these series twice"
}

# call METHOD PARAMS: the answer of the devnet at $url to its admin.
call() {
    curl -s -m "$patience" -H "Authorization: Bearer $(cat token.admin)" \
        -d "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"$1\",\"params\":$2}" "$url"
}

# header_hash HEIGHT: of a block of that devnet, in capitals.
header_hash() {
    call header.GetByHeight "[$1]" | sed 's/.*"commit":{[^}]*"block_id":{"hash":"\([0-9A-F]*\)".*/\1/'
}

# genesis_of LOG [OPTION...]: the hash that names the network of a log which the test has made, for --genesis.
genesis_of() {
    "${replay:-dsdn-replay}" "$@" --to seq:0 --json --quiet | sed -n 's/.*"genesis":"\([0-9a-f]*\)".*/\1/p'
}

# ends STATUS PROGRAM ARGUMENTS...: runs it, output in ./out and ./err, and compares the exit status.
ends() {
    local want=$1
    shift
    "$@" >out 2>err </dev/null
    local got=$?
    if [ "$got" = "$want" ] && is_refusal_of_deploy "$got" "$@"; then
        "$@" >out 2>err </dev/null
        got=$?
    fi
    [ "$got" = "$want" ] || fail "exit $got, not $want: $(basename "$1") ${*:2} ($(head -c 600 err))"
}

# A refusal must hold at the second attempt, whatever the first has built, so `ends` repeats it.  A version that nodes have tried was not refused.
is_refusal_of_deploy() { # STATUS COMMAND...
    [[ $1 != 0 && "${*:2} " = *"dsdn deploy "* ]] || return 1
    [ "$1" = 1 ] || grep -q "have changed" err || ! grep -q "Scheduling workload" err
}

# acknowledge AUDIT...: that audit finds the log valid, and ends with 6 for a ledger's changes of rules.  Adds their hashes to rules.txt.
acknowledge() {
    ends 6 "$@" --json
    jq -er 'select(.valid and .title == "Rules changed") | .rule_changes.changes[].hash' out >>rules.txt || fail "the rules have not changed: $*"
}

# succeeds COMMAND...: its output is shown only when it fails.
succeeds() {
    "$@" >log 2>&1 && return
    fail "$*"
    tail -30 log
}

# refuses STATUS TEXT PROGRAM ARGUMENTS...: it ends with this status, and says why.
refuses() {
    local want=$1 text=$2
    shift 2
    ends "$want" timeout "$patience" "$@"
    says "$text" err
}

# limited BYTES COMMAND...: no file may grow beyond that size.  Messages go through a pipe, which has no limit.
limited() {
    (trap '' XFSZ && exec prlimit --fsize="$1" "${@:2}") 2>&1 </dev/null | cat >err
    return "${PIPESTATUS[0]}"
}

# in_memory: makes a folder in the scratch space, which is in memory where that has room, and prints its name.
in_memory() {
    mktemp -d -p "$DSDN_SCRATCH"
}

# Each test that runs has 30 ports of its own, by a lock that lasts as long as one of its processes.  (scripts/dev-run.sh draws from
# 20000 on, and the system gives none away below 32768.)
for ((port_range = 10000; port_range < 19970; port_range += 30)); do
    # shellcheck disable=SC2174
    mkdir -p -m 755 "/tmp/dsdn-ports-$port_range" && exec {port_lock}<"/tmp/dsdn-ports-$port_range" || continue
    flock -n "$port_lock" && break
    exec {port_lock}<&-
done

# free_port: a port of this machine where nobody listens.  A test gets none twice, because what is to listen there may start much later.
# They are taken from the top of the range, because scripts/dev-run.sh takes them from the bottom.
free_port() {
    local p
    while p=$((port_range + 29 - $(cat "$work/ports" 2>/dev/null | wc -l) % 30)) && echo >>"$work/ports" &&
        (: <"/dev/tcp/127.0.0.1/$p") 2>/dev/null; do :; done
    echo "$p"
}

# flip FILE OFFSET: changes one byte.
flip() {
    local old
    old=$(od -An -tu1 -j "$2" -N 1 "$1")
    printf '%b' "\\x$(printf %02x $((old ^ 0x41)))" | dd of="$1" bs=1 seek="$2" conv=notrunc 2>/dev/null
}

# is_ours PID: it is a child of this test, or has inherited its lock.  The id of a process that has ended soon belongs to another.
is_ours() {
    file_has $'\nPPid:\t'"$$"$'\n' "/proc/$1/status" || [ "/proc/$1/fd/$port_lock" -ef "/dev/fd/$port_lock" ]
}

# clean_up PROCESS...: ends what still runs, shows the logs to the twin, and removes $work.
clean_up() {
    local p
    for p; do is_ours "$p" && kill -9 "$p" && wait "$p"; done 2>/dev/null
    [ -z "${DSDN_TWIN:-}" ] || compare_with_twin "${work:?}"
    [ -n "${KEEP:-}" ] || rm -rf "${work:?}"
}

# bench_file N: prints a neutral bench file with 30 nodes, one rejected event and N stake updates.
bench_file() {
    python3 - "$1" <<'END'
import struct, sys
def node(n): return bytes([n]) * 32
def stake(n): return 6, node(n) + struct.pack('<q', 1) + node(0)
events = [(1, node(n) + struct.pack('<QIH', 1, 1, 0)) for n in range(30, 0, -1)] + [stake(99)] + [stake(1)] * int(sys.argv[1])
body = b''.join(struct.pack('<IBBHQQ', 20 + len(b), kind, 1, 0, i, 1000 + i) + b for i, (kind, b) in enumerate(events))
sys.stdout.buffer.write(struct.pack('<8sIIQQQQ16x', b'DSDNBEV1', 1, 64, len(events), 7, len(body), 1) + body)
END
}

# approve MODULE URL [OPTION...]: a ledger's only approver lets it move to that module at once.
approve() {
    local approved=("$1")
    [[ $1 == *.wasm ]] || approved=(--catalogue "$1")
    succeeds dsdn approve "${approved[@]}" --key "${approver_key:-approver.key}" --waive-notice --yes --coordinator "$2" \
        --timeout "$patience" "${@:3}"
}

# Makes genesis.json, which names one approver, what release 0.5.0 would have written.
as_released_genesis() { jq '.payload |= (.version_patch = 0 | .profile |= .[:-76])' genesis.json >edited && mv edited genesis.json; }
