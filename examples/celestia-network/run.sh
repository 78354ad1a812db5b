#!/bin/bash
# Audits the recording offline.  Any other assurance or root is a failure.
set -eu
cd "$(dirname "$0")"
dsdn-replay --verify log.dsdn --genesis genesis.json --require canonical \
    --trusted-header 288:819d6c556662b775b8502d557f6d80450dd96e731716443332372b538aa9697e \
    --expect-root e028c674b0e2b4b05b6361ee2ea5c9d6ec606ec43b8eeb2abb6dfbff1ae21972
