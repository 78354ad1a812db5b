#!/bin/bash
# Two hosts of dsdn-host are lost at once, and restored from their key backups by the commands of docs/reference/key-replacement.md.
# usage: test_restore_hosts.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
create_options="--parameter=authority_timeout_ms=60000"
# shellcheck source=tests/e2e/invited_network.sh
. "$(dirname "$0")/invited_network.sh" "$@"
mapfile -t remedy < <(sed -n '/^### Two validator hosts at once/,/^## /p' "$root/docs/reference/key-replacement.md" |
    sed -n '/^   dsdn/ { /\\$/ N; s/\\\n//; s/^ *//p }')
((${#remedy[@]} == 4)) || give_up "the remedy has other commands"

follow_guide "Create the network"
follow_guide "Back up the keys"
destroy v1
destroy v2
for n in 1 2; do
    "$lab" name h$n.lab v$((n + 4))
    HOST=h$n.lab restored=v$n follow_guide "Restore a host from its key" v$((n + 4))
    until_shows v$((n + 4)) 45831/ready NO_SEAT
done

export DATA=data HEIR
run_step "${remedy[0]}" stranger
HEIR=$(<stranger.out)
run_step "${remedy[1]} --idle 3000 &" stranger
run_step "${remedy[2]}" v3 v4 v5 v6
await on v3 bash -c "sleep 5; ${remedy[3]}" >takeover.log 2>&1 || give_up "the takeover fails"
echo "$SECONDS s: taken over"
for host in v5 v6; do
    until_shows $host 45831/status '"member":[1-9]'
    until_shows $host 45831/metrics '^dsdn_members_spare 1$'
done
destroy stranger
destroy v3
run_step "dsdn pay --yes $HEIR 1" laptop
audit
exit $failed
