#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network
needs "OpenTofu 1.10 or later" tofu version

bucket=state-$RANDOM
dsdn bucket create "$bucket"
tofu init -no-color -backend-config="bucket=$bucket"

tofu apply -no-color -auto-approve &
until [ -e started ]; do kill -0 $! && sleep 0.1 || exit 1; done

# The first run holds the lock, so a second one is refused.
{ tofu apply -no-color -auto-approve 2>&1 || true; } | expect "Error acquiring the state lock"

touch finish
wait $!
tofu output -raw server | expect running
