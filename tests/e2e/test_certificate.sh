#!/bin/bash
# A determinism certificate of a small log, from the given programs alone: it can be checked, and changed or false ones are refused.
set -euo pipefail
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
needs ssh-keygen
DSDN_BIN=$(realpath "$1")
export DSDN_BIN
determinism=$(realpath "$(dirname "$0")/../../scripts/determinism")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

after_failure() { cat said; exit 1; }
refused() { # refused TEXT ARGUMENT...
    local status=0
    "$determinism" "${@:2}" >said 2>&1 || status=$?
    [ $status = 3 ] && grep -q "$1" said || fail "expected status 3 and '$1', got $status"
}
signed() { # signed SED-SCRIPT: the file `false` is the certificate with this change and a good signature
    sed -e '/^-----BEGIN/,$d' -e "$1" good >text
    ssh-keygen -q -Y sign -n dsdn-determinism-v1 -f key <text | cat text - >false
}

for name in key other; do ssh-keygen -q -t ed25519 -N '' -f $name; done
"$determinism" --certificate --key key --output good --builds wasm32 1500 >said 2>&1 || fail "no certificate"
grep -qE '^release +-sha,-avx2,-neon,-crc +openssl +portable ' good || fail "no row for the portable code"
grep -qE '^release .* files ' good && grep -qE '^release .* shards-2 ' good || fail "no rows for mapped state and shards"
grep -qE '^wasm32 +none +simd128 |^not run: build wasm32 .(node|the release)' good || fail "no row for the browser verifier"
grep -q '^not run: build clang-O3 (left out' good || fail "a missing build is not named"
grep -qE '^not run: Ed25519 back end (neon|avx2) ' good || fail "the other architecture's back end is not named"
! grep -q '^not run: Ed25519 back end portable' good || fail "a back end that ran is called missing"
"$determinism" --check good --signer key.pub >said 2>&1 || fail "the certificate is refused"

refused "not signed with" --check good --signer other.pub
sed '/^not run/d' good >changed
refused "was changed" --check changed --signer key.pub
grep '^release' good | cat good - >longer
refused "text after" --check longer --signer key.pub
signed '/^result: /s/"events":1500/"events":1501/'
refused "this machine gets" --check false --signer key.pub
signed '/ openssl  *portable /s/.$/x/'
refused "do not all have" --check false --signer key.pub

# A program whose counts depend on the processor gets no certificate.
mkdir faulty
ln -s "$DSDN_BIN/replay_root" faulty/
cat >faulty/dsdn-replay <<END
#!/bin/bash
"$DSDN_BIN/dsdn-replay" "\$@" | sed "\${DSDN_CPU:+s/\"rejected\":{/&\"OTHER\":1,/}"
END
chmod +x faulty/dsdn-replay
DSDN_BIN=$work/faulty refused "DIFFERENT: release -" --certificate --key key --output bad --builds "" 1500
[ ! -e bad ] || fail "a certificate was written for differing results"
