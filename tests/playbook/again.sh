# shellcheck shell=bash disable=SC2154
# A second run changes nothing.

processes >before
play pilot
! grep ' changed=[1-9]' out && [ "$(grep -c '\.lab .* changed=0 ' out)" = ${#servers[@]} ] || fail "the second run has changed something"
processes | diff before - || fail "the second run has restarted a service"
