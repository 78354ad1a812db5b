#!/bin/bash
# With programs that always fail in place of the real ones, no end-to-end script passes.  Each script gets a network and processes of its
# own, so that it cannot reach anything else with the empty addresses and process ids that it is left with.
# usage: check_scripts_fail.sh DIRECTORY with the programs [SCRIPT...]
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/../e2e/harness.sh"
needs ip namespaces
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work"/{bin,scratch}
printf '#!/bin/sh\nexit 1\n' >"$work/false"
chmod +x "$work/false"
for program in "$1"/*; do [ -d "$program" ] || ln -s ../false "$work/bin/${program##*/}"; done
ln -s "$(realpath -m "$1/../verifier")" "$work/verifier"
scripts=("${@:2}")
# test_npm_scripts.sh compares a shell script with npm, and runs none of the programs.
[ $# -gt 1 ] || mapfile -t scripts < <(printf '%s\n' "$tests_folder"/{e2e,phantom}/test_*.sh | grep -v '/test_npm_scripts\.sh$')
isolated=(unshare --net --pid --fork --kill-child --mount-proc)
[ "$(id -u)" = 0 ] || isolated+=(--map-root-user)

try() { # SCRIPT: a script that waits for ever does not pass either
    DSDN_PATIENCE=1 DSDN_FAIL_FAST=1 TMPDIR=$work DSDN_SCRATCH=$work/scratch timeout -s KILL 30 "${isolated[@]}" sh -c \
        'ip link set lo up && mount -t tmpfs scratch "$DSDN_SCRATCH" && : >"$0" && bash "$@"' "$work/${1##*/}.started" "$1" "$work/bin" &>/dev/null </dev/null
    echo $? >"$work/${1##*/}.status"
}
for script in "${scripts[@]}"; do
    [ "$(jobs -pr | wc -l)" -lt 6 ] || wait -n
    try "$script" 2>/dev/null &
done
wait

for name in "${scripts[@]##*/}"; do
    [ -e "$work/$name.started" ] || fail "$name could not be started"
    case $(<"$work/$name.status") in
    0) fail "$name passes although every program fails" ;;
    77) skip_part "$name" "the script is skipped" ;;
    137) echo "$name was stopped after 30 s" ;;
    esac
done
echo "${#scripts[@]} scripts were tried"
exit $failed
