#!/bin/bash
# DSDN_CPU changes no result, reaches OpenSSL, and rejects unknown words.  The ARM back ends pass under emulation.
# usage: test_processors.sh DIRECTORY with the programs
replay=$(realpath "$1")/dsdn-replay
root=$(realpath "$(dirname "$0")/../..")
# shellcheck source=tests/e2e/cli.sh
. "$root/tests/e2e/cli.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
unset DSDN_CPU OPENSSL_ia32cap

roots() { "$replay" --verify log.dsdn --require authorised --json --quiet | grep -oE '"(root|transcript)":"[0-9a-f]{64}"'; }
"$replay" generate --seed 3 --events 2000 --signed 10 -o log.dsdn --quiet || fail "generate"
roots >expected || fail "--verify prints no root"
for mask in -sha -sha,-avx512 -sha,-avx2,-crc,-neon; do
    DSDN_CPU=$mask roots | cmp -s - expected || fail "DSDN_CPU=$mask changes the result"
done

DSDN_CPU=-sha,-avx "$replay" --verify log.dsdn >said 2>&1
[ $? = 1 ] || fail "an unknown word is not a usage error"
file_has 'DSDN_CPU: unknown word "-avx"' said || fail "the error does not name the word: $(cat said)"

masked() { DSDN_CPU=$1 "$replay" log.dsdn --to seq:0 -v 2>&1 | grep '^processor features:.*(masked)'; }
masked '' && fail "a feature is masked although DSDN_CPU is empty"
if grep -qwE 'avx2|asimd' /proc/cpuinfo; then masked -avx2,-neon >/dev/null || fail "-v shows no masked feature"; fi

# The dynamic loader prints the auxiliary vector at each start.
starts() { LD_SHOW_AUXV=1 "$replay" inspect log.dsdn | grep -c '^AT_EXECFN'; }
[ "$(starts)" = 1 ] || fail "the program restarts without a mask"
if grep -qw sha_ni /proc/cpuinfo; then
    [ "$(DSDN_CPU=-sha starts)" = 2 ] || fail "the program does not restart once to mask SHA-NI for OpenSSL"
fi

if [ "$(uname -m)" = x86_64 ] && can_run "the ARM back ends" aarch64-linux-gnu-gcc qemu-aarch64; then # elsewhere the unit tests run these back ends
    "$root/tests/emulated/run" >said 2>&1 || fail "tests/emulated/run: $(cat said)"
    for backend in "SHA-256 armv8" "Ed25519 neon"; do file_has "passes: $backend" said || fail "$backend did not pass"; done
fi
exit $failed
