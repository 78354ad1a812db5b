#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network
needs "Go 1.27" env GOOS=wasip1 GOARCH=wasm go list .

dsdn deploy . --public | expect "Jakarta,290"
dsdn logs data-pipeline | expect "wrote 3 totals"
dsdn exec data-pipeline --input input -- --by product | expect "coffee,425"
