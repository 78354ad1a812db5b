#!/bin/bash
# The commands of "Turn an incident into a test", and what else `fixture extract` and `minimize` promise.
# usage: test_incident.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
root=$(realpath "$(dirname "$0")/../..")
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1

# The chapter from that section on; test_tutorials.sh runs all of it.
blocks() { sed -n '/^## Turn an incident into a test$/,$p' "$root/docs/guide/replay-tests.md" | sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{/^\`/!p}"; }
contents() { find "$1" -type f -exec cksum {} + -o -print | sort; }

ends 0 bash -ec "$(blocks sh)"
while read -r line; do says "$line"; done < <(blocks text)
says 'wrote stories/lost-disk: batches 80 to 80, '
says 'event never accepted: NodeRegistered'
says 'event never rejected: HealAssigned'
says 'code never seen:      SOURCE_NOT_PLANNED'
file_has 'never accepted: HealAssigned' out && fail "the repair does not count as covered"
[ "$(cat stories/lost-disk/* | wc -c)" -lt 60000 ] || fail "the fixture is not small"
refuses 6 'not a log' dsdn-replay --verify stories/lost-disk

# A whole fixture has the log's root and is a source, also if it came through a pipe.
dsdn-replay fixture extract - --from seq:79 --to seq:81 --where 'type == "HealAssigned"' -o whole -q < <(cat network.dsdn) || fail "a pipe"
state_root=$(sed -n 's/ *state root *//p' whole/expect.txt)
ends 0 dsdn-replay network.dsdn --to seq:81 --expect-root "$state_root"
ends 0 dsdn-replay inspect whole
says '80.16.0 '

# A failure changes nothing.
before=$(contents whole)
refuses 2 --force dsdn-replay fixture extract network.dsdn -o whole
refuses 6 'ends after batch 99' dsdn-replay fixture extract network.dsdn --from seq:99 --to seq:100 -o whole --force
limited 2000 dsdn-replay fixture minimize whole && fail "minimize ignores a full disk"
ends 0 dsdn-replay fixture minimize whole -o chosen
says 'batches 80 to 80'
[ "$(contents whole)" = "$before" ] || fail "the fixture was changed"
refuses 2 'matches --where' dsdn-replay fixture extract network.dsdn --to seq:1 --where 'seq > 1' -o none
[ ! -e none ] || fail "a failed extraction leaves a folder"
sed -i "s/$state_root/0/" whole/expect.txt
refuses 3 'no longer gives the recorded result' dsdn-replay fixture minimize whole

# A story that asks for another outcome still fails when it is minimized.  JUnit tells that from a damaged one.
odd=$'stories/<a&"b\x01\xff>'
cp -r chosen "$odd"
sed -i 's/19.0 HealAssigned OK/19.0 HealAssigned CONFLICT/' "$odd/story.txt"
ends 0 dsdn-replay fixture minimize "$odd"
mv chosen stories/damaged
flip stories/damaged/batches.zst 100
ends 3 dsdn-replay fixture check stories --junit results.xml
succeeds python3 -c '
import xml.etree.ElementTree as xml
suite = xml.parse("results.xml").find("testsuite")
assert [suite.get(key) for key in ("tests", "failures", "errors")] == ["3", "1", "1"]
assert suite[0].get("name") == "stories/<a&\"b??>"
assert "HealAssigned gives OK; the story expects CONFLICT" in suite[0].find("failure").get("message")
assert "damaged" in suite[1].find("error").get("message") and len(suite[2]) == 0'

# --where chooses the events of a story that lists all.  An event whose `outcome` line fails is kept too.
ends 0 dsdn-replay fixture extract network.dsdn --from seq:80 --to seq:80 -o all
refuses 2 'matches --where' dsdn-replay fixture minimize all --where 'seq > 80'
sed -i 's/19.0 HealAssigned OK/19.0 HealAssigned CONFLICT/' all/story.txt
ends 0 dsdn-replay fixture minimize all --where 'type == "HealAssigned" && bundle == 16'
says '16.1 HealAssigned OK' all/story.txt
says '19.0 HealAssigned CONFLICT' all/story.txt
[ "$(grep -c '^ *outcome' all/story.txt)" -lt 15 ] || fail "--where keeps other events"

# A committee's failover, an upgrade with a migration, and declared roots.
for name in takeover-committee v3-rent-upgrade upgrade-roots-declared; do
    ends 0 dsdn-replay fixture extract "$root/replay-fixtures/$name" --from seq:1 -o "others/$name"
    says "$(grep 'state root' "$root/replay-fixtures/$name/expect.txt")" "others/$name/expect.txt"
done
ends 0 dsdn-replay fixture minimize others/*
ends 0 dsdn-replay fixture check others
ends 6 dsdn-replay --verify others/upgrade-roots-declared --require authorised
exit $failed
