#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
[[ ${1:-} != @(-h|--help) ]] || { echo "usage: dsdn dev shell -- $0 [[NAME=]AMOUNT...]"; exit; }
on_development_network
needs python3-venv python3 -c "import ensurepip"
[ $# -gt 0 ] || set -- storage=1250.75 compute=310.2 support=0
receipt() { ./python.sh main.py "$@"; }

issuer=$(dsdn key "$DSDN_HOME/key")
id=$(receipt issue --key "$DSDN_HOME/key" --payer "$(dsdn key payer.key)" --label "invoice 1" --openings openings.json -- "$@")
printf '\nThe issuer %s stored the receipt %s.\n' "$issuer" "$id"

printf '\nA third party, with another key and no tokens, fetches and verifies it:\n'
mkdir -m 700 verifier
cp "$DSDN_HOME"/{network,genesis.json} verifier
dsdn key verifier/key >/dev/null
verify() { DSDN_HOME=$PWD/verifier receipt verify --issuer "$issuer" "$@"; }
verify "$id" --label "invoice 1" | expect "The log recorded it"

printf '\nThe issuer opens the first line to an auditor:\n'
receipt open 1 --openings openings.json >first.json
verify "$id" --openings first.json | expect "total: hidden"

printf '\nThe issuer alters the receipt and signs it again.  The third party refuses each attempt:\n'
dsdn get "$id" -o receipt.json --quiet >/dev/null
./python.sh cheat.py "$DSDN_HOME/key" receipt.json openings.json
for file in forged/*; do
    printf '  %s: ' "${file##*/}"
    (! verify "$file" 2>&1) | expect "error: the "
done
