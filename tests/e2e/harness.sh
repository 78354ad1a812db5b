# shellcheck shell=bash
# harness.sh: decides whether a test script has passed, failed or was skipped.  Every test_*.sh sources it before it does anything else,
# directly or through cli.sh, lab.sh or economy.sh.
#
#     fail MESSAGE                  the test fails, however the script ends, and also if a subshell calls this
#     after_failure() { exit 1; }   what `fail` does next; by default the script goes on
#     nowhere MESSAGE GREP_ARGUMENT... -- PATH...   fails with the message if grep finds something there; each path must exist
#     override "OPTION..." WORD...  sets the array `merged` to the words, with only the last value of each of those options
#     needs WHAT...                 skips the test unless all of these are there
#     if can_run PART WHAT...       the same for a part of the test
#     skip REASON                   skips the test
#     skip_part PART REASON         reports a part that did not run
#     newest_major                  prints N of the newest protocol, N.0.0
#
# WHAT is a program, a path, or one of the words in `is_available`.  The exit status is 0 for passed, 77 for skipped, and 1 for failed.
# With DSDN_FAIL_FAST=1 a script ends at its first failure.

# The script is started again as a child, so that none of its traps and exits can change the verdict.
if [[ ${0##*/} = test_*.sh && -z ${DSDN_VERDICT:-} ]]; then
    mapfile -d '' command_line </proc/$$/cmdline
    DSDN_VERDICT=$(mktemp) || exit 1
    export DSDN_VERDICT
    trap 'rm -f "$DSDN_VERDICT"' EXIT
    status=0
    "$BASH" "${command_line[@]:1}" </dev/null || status=$?
    if grep '^FAIL' "$DSDN_VERDICT"; then exit 1; fi # once more, because the script may have redirected them
    if [ $status = 0 ] || { [ $status = 77 ] && [ -s "$DSDN_VERDICT" ]; }; then exit $status; fi
    echo "FAIL: the script ended with status $status"
    exit 1
fi

failed=0
tests_folder=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")

newest_major() { sed -n 's/^#define DSDN_PROTOCOL_NEWEST *DSDN_PROTOCOL(\([0-9]*\), 0, 0)$/\1/p' "$tests_folder/../roles/protocol.h"; }

after_failure() { :; }
fail() {
    echo "FAIL: $*"
    echo "FAIL: $*" >>"${DSDN_VERDICT:-/dev/null}"
    # shellcheck disable=SC2034
    failed=1
    after_failure
    [ -z "${DSDN_FAIL_FAST:-}" ] || exit 1
}

nowhere() {
    local message=$1 search=() path
    while shift && [ "$1" != -- ]; do search+=("$1"); done
    shift
    for path; do [ -e "$path" ] || fail "there is no $path to search"; done
    ! path=$(grep -rlsa -D skip "${search[@]}" -- "$@" | grep .) || fail "$message: $path"
}

# The programs refuse a repeated option.  With this, a function can have defaults that its caller replaces.
override() {
    local names=" $1 "
    merged=()
    while shift && [ $# -gt 0 ]; do
        if [[ $1 = --* && $names = *" $1 "* && " ${*:3} " = *" $1 "* ]]; then shift; else merged+=("$1"); fi
    done
}

# Prints a command of the manual with --yes, if it would ask its reader.
confirmed() { sed -E 's/\bdsdn node adopt /&--yes /' <<<"$1"; }

# A misspelled check would otherwise pass.
command_not_found_handle() { fail "$1: command not found" >&2; return 127; }

skip_part() { echo "[  SKIPPED ] $1 ($2)"; }
skip() {
    skip_part "${0##*/}" "$1"
    echo skipped >>"${DSDN_VERDICT:-/dev/null}"
    exit 77
}

is_available() {
    case $1 in
    namespaces) unshare --map-root-user --net --mount true ;;
    lab) "$tests_folder/../scripts/lab" run true ;;
    browser) [ -d "$tests_folder/browser/node_modules" ] && type -P node && type -P "${CHROMIUM:-chromium}" ;;
    webkit) type -P WebKitWebDriver && type -P xvfb-run ;;
    wasi) [ -e /usr/lib/wasm32-wasi/libc.a ] && type -P clang ;;
    go-wasi) go tool dist list | grep -x wasip1/wasm ;;
    rust-wasi) compgen -G '/usr/lib/rustlib/wasm32-wasi*' || [ -d "$(rustc --print sysroot)/lib/rustlib/wasm32-wasip1" ] ;;
    wallycore) cmp "$tests_folder/../examples/hidden-receipt/requirements.txt" "${XDG_CACHE_HOME:-$HOME/.cache}/dsdn/proofs/.from" ;;
    postgres) compgen -G '/usr/lib/postgresql/*/bin/postgres' ;;
    */*) [ -e "$1" ] ;;
    *) PATH=$PATH:/usr/sbin:/sbin type -P "$1" ;;
    esac
} &>/dev/null

needs() {
    local what
    for what; do is_available "$what" || skip "needs ${what##*/}"; done
}
can_run() {
    local what
    for what in "${@:2}"; do
        is_available "$what" || { skip_part "$1" "needs ${what##*/}"; return 1; }
    done
}
