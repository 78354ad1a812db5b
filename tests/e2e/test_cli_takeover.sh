#!/bin/bash
# A network that lost its authority and was rescued: its log verifies in every form, and what an older program wrote without the
# certificates is called incomplete, not false.
# usage: test_cli_takeover.sh DIRECTORY with dsdn-replay and archive_cut
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
story=$(realpath "$(dirname "$0")/../../replay-fixtures/takeover")
[ -x "$bin/archive_cut" ] || exit 1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1

# run STATUS ARGUMENTS...
run() { # its input is the caller's
    local want=$1
    shift
    "$bin/dsdn-replay" "$@" >out 2>err
    local got=$?
    [ "$got" = "$want" ] || fail "exit $got, not $want: dsdn-replay $* ($(head -c 300 err))"
}

run 0 "$story"
genesis=(--genesis "$(sed -n 's/^genesis: *//p' out)")
run 0 --verify "$story" "${genesis[@]}"
root=$(sed -n 's/^root: *//p' out)
run 0 export "$story" -o log.dsdn
run 0 export log.dsdn -o directory/
run 0 export directory -o back.dsdn
run 0 export log.dsdn -o copy.dsdn
run 0 export - -o stream.dsdn <log.dsdn
for copy in back copy stream; do cmp log.dsdn $copy.dsdn || fail "$copy.dsdn has other bytes"; done
for log in log.dsdn directory; do
    run 0 --verify $log "${genesis[@]}"
    grep -q '^assurance: *authorised' out || fail "$log: $(grep assurance out)"
    grep -q "$root" out || fail "$log has another root"
done
run 0 --verify - "${genesis[@]}" <log.dsdn

"$bin/archive_cut" log.dsdn old.dsdn uncertified || fail "archive_cut"
run 0 export old.dsdn -o old/
for log in old.dsdn old; do
    run 6 --verify $log "${genesis[@]}"
    grep -q 'quorum certificate' err || fail "$log: it is not said what is missing: $(cat err)"
    grep -q '^assurance: *none' out || fail "$log: $(grep assurance out)"
    grep -q "$root" out || fail "$log has another root"
    run 0 $log
    run 6 query $log --table zone
    run 0 query $log --table zone --require consistent
    run 6 serve $log --listen 127.0.0.1:0
done
"$bin/archive_cut" log.dsdn false.dsdn miscertified || fail "archive_cut"
run 3 --verify false.dsdn "${genesis[@]}"
run 3 query false.dsdn --table zone
run 3 whatif false.dsdn --without 0
run 3 serve false.dsdn --listen 127.0.0.1:0

[ $failed = 0 ] && echo "all right"
exit $failed
