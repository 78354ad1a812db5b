#!/bin/bash
# The recording of a whole network on real Celestia is canonical and has its known root, natively and in Node, and a forgery of it is refused.
# The commands of its README print what it shows.
# usage: test_example_network.sh DIRECTORY with the programs and archive_cut
# examples: celestia-network
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1") source_dir=$(realpath "$tests_folder/..")
PATH=$bin:$PATH
work=$(in_memory)
trap clean_up EXIT
cp "$source_dir"/examples/celestia-network/{README.md,run.sh,log.dsdn,genesis.json} "$work" && cd "$work" || exit 1
export HOME=$work

root=e028c674b0e2b4b05b6361ee2ea5c9d6ec606ec43b8eeb2abb6dfbff1ae21972
header=288:819d6c556662b775b8502d557f6d80450dd96e731716443332372b538aa9697e

# ---- the README: each line of a text block is in the output of the sh block before it
awk '/^```/ { kind = substr($0, 4); blocks += kind == "sh"; next } kind { print >(blocks "." kind) }' README.md
for block in [0-9].sh; do
    ends 0 bash -e "$block"
    [ ! -e "${block%sh}text" ] || while read -r line; do says "$line"; done <"${block%sh}text"
done
says "$root" report.html
says canonical report.html

# ---- forgeries.  The last two have valid checksums, so only a signature or a proof can reveal them.
cp log.dsdn byte.dsdn && flip byte.dsdn 300000
ends 0 archive_cut log.dsdn signature.dsdn 0 0 16
ends 0 archive_cut log.dsdn proof.dsdn 0 0 1000 100

check_verifier() { # COMMAND...
    local verify=("$@" --genesis genesis.json)
    ends 0 "${verify[@]}" log.dsdn --trusted-header $header --json
    jq -e --arg root $root '.ok and .assurance == "canonical" and .root == $root and .batches == 69 and .events == 182 and .verified.da == 284' \
        out >/dev/null || fail "$* has another verdict: $(<out)"
    refuses 3 "height 288: the header is not the trusted one" "${verify[@]}" log.dsdn --trusted-header "${header%e}f"
    refuses 4 CHECKSUM "${verify[@]}" byte.dsdn --trusted-header $header
    refuses 3 "batch 16" "${verify[@]}" signature.dsdn --trusted-header $header
    refuses 3 "height 100" "${verify[@]}" proof.dsdn --trusted-header $header
}
check_verifier dsdn-replay --verify

module=$bin/../verifier/dist/verifier.wasm # a sanitized build has none
if can_run dsdn-verify node "$module"; then
    cp -r "$source_dir/sdks/node" package && cp "${module%/*}"/*.wasm package/browser
    check_verifier node "package/$(jq -r '.bin["dsdn-verify"]' package/package.json)"
fi
exit $failed
