#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network

cc -O2 -o "$scratch/train" train/train.c -lm
"$scratch/train" <train/samples.txt >model.h

dsdn deploy . --public | expect English
echo "Selamat datang di jaringan kami." >"$scratch/line"
dsdn exec classifier --input "$scratch/line" | expect Indonesian
