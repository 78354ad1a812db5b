#!/bin/bash
# Audits the recording offline.  Any other assurance or root is a failure.
set -eu
cd "$(dirname "$0")"
dsdn-replay --verify log.dsdn --genesis genesis.json --require canonical \
    --trusted-header 380:dc5061bd07a40a056a6f007f838d169efd657adb52a0213c5fe7ddc8122df1af \
    --expect-root 01d989be0726def2ef7a7be26f45e068a81feb4c0568d4fde32ef2c5eb87725e
