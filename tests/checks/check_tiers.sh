#!/bin/bash
# Every row of tests/tiers.txt is well formed, and names a test and groups of packages that exist.  Every script uses the harness,
# every skip has a reason, and every fuzzer has a number of executions.
# usage: check_tiers.sh SOURCE_DIRECTORY
set -u
cd "$1" || exit 1
failed=0
fail() {
    echo "$*"
    failed=1
}

declare -A known
for name in $(find tests -name node_modules -prune -o \( -name 'test_*' -o -name 'check_*' \) -printf '%f\n' | sed -E 's/\.(c|py|cmake)$//; /^check_/s/\.sh$//') \
    $(grep -rhoP '^SCENARIO\(\K\w+' tests/simulator | sed 's/^/simulator_/') $(printf 'fixture_%s\n' replay-fixtures/* | sed 's,replay-fixtures/,,'); do
    known[$name]=exists
done
groups=" $(scripts/packages --groups) "

while read -r name tier seconds builds packages more; do
    where="tests/tiers.txt: $name"
    [[ $tier =~ ^(default|short|slow|always)$ && $seconds =~ ^[0-9]+(\.[0-9]+)?$ && $builds =~ ^(all|plain|tsan)$ && $packages && ! $more ]] ||
        fail "$where: expected a tier, seconds, builds and packages"
    [[ $name = *\** || ${known[$name]:-} = exists ]] || fail "$where: there is no such test, or it has two rows"
    known[$name]=listed
    for group in ${packages//,/ }; do
        [[ $group = - || $groups = *" $group "* ]] || fail "$where: scripts/packages has no group '$group'"
    done
done < <(grep -v '^#\|^$' tests/tiers.txt)

for script in $(grep -LE '^\. .*/(harness|cli|lab|economy|devnet|reports|microvm|images|deployed|hosted|apart)\.sh"' tests/{e2e,phantom}/test_*.sh); do
    fail "$script does not source tests/e2e/harness.sh"
done
for script in $(grep -lE '^ *(fail|skip) *\(\)' tests/{e2e,phantom}/*.sh); do
    [ "$script" = tests/e2e/harness.sh ] || fail "$script replaces a function of the harness; define after_failure instead"
done
for file in $(grep -rlE --include='*.[ch]' --exclude-dir=node_modules '\bskip\(\)' tests | grep -vxFf tests/lint/older); do
    [ "$file" = tests/support/skip.h ] || fail "$file skips a case without saying why; use skip_without"
done
for file in $(grep -rlE --exclude-dir={node_modules,corpus} '(-[wp] |access\("|=)/dev/shm' tests); do
    fail "$file chooses its own scratch space; use DSDN_SCRATCH"
done
for corpus in tests/corpus/*; do
    grep -q "^${corpus##*/} [0-9]" tests/fuzz/executions || fail "tests/fuzz/executions has no line for ${corpus##*/}"
done
exit $failed
