#!/bin/bash
# The example of a private registry: an import, an approved upgrade, the audit of a year, a holder's check and a query of history.
# Usage: test_ledger_registry.sh BIN
# examples: registry
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3 curl jq patch faketime
# shellcheck source=tests/e2e/rust_ledger.sh
. "$(dirname "$0")/rust_ledger.sh"
[ -n "$rust" ] || skip "needs Rust's target wasm32-unknown-unknown"
root=$(realpath "$tests_folder/..") bin=$(realpath "$1") work=$(mktemp -d)
is_available postgres && [ -x "$bin/dsdn-mirror" ] || skip "needs PostgreSQL and dsdn-mirror"
declare -A pid
# shellcheck source=tests/e2e/postgres.sh
. "$root/tests/e2e/postgres.sh"
trap 'postgres_stop; clean_up' EXIT
cd "$work" || exit 1
export PATH=$bin:$postgres_bin:$PATH HOME=$work PYTHONPATH=$root/sdks/python PYTHONDONTWRITEBYTECODE=1 no_proxy=127.0.0.1

postgres_init -c fsync=off
TMPDIR=$work "$root/examples/registry/run.sh" >out 2>&1 || { fail "the example: $(tail -40 out)"; exit 1; }
says "in March: 30 MWh"
exit $failed
