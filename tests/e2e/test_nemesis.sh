#!/bin/bash
# A public network of real processes goes on beside a lost host and loses nothing in a round of overlapping faults.
# usage: test_nemesis.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs ip nft tc dnsmasq lab faketime python3
bin=$(realpath "$1") nemesis=$(realpath "$(dirname "$0")/../nemesis/nemesis.py")
work=$(mktemp -d)
trap clean_up EXIT
cd "$work" || exit 1
export PYTHONDONTWRITEBYTECODE=1
after_failure() { cat out err; tail -n 5 run/*.log; exit 1; }

touch out err
succeeds python3 "$tests_folder/nemesis/test_rules.py"
echo "0 5 kill v9" >wrong.txt
refuses 2 "there is no machine v9" "$nemesis" run --bin "$bin" --plan wrong.txt

ends 0 "$nemesis" run --bin "$bin" --plan "$tests_folder/nemesis/short.txt" --nodes 0 --fallback 10 --patience 600 --never-restart v4
cat out
says "beside the fault that stays: "
says "9 faults, "
says "In the second half, its memory changes by"
says "Every rule holds"
