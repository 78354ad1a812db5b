#!/bin/bash
# Some kills of a network across outages of its primary: scripts/kill-failover in short.
# usage: test_failover.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator, dsdn-replay and dsdn-devnet
DSDN_BIN=$1 "$(dirname "$0")/../../scripts/kill-failover" 8
