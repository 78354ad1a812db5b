#!/bin/bash
# A program that embeds the engine succeeds, and prints the root that docs/guide/embed.md shows.
# usage: prints_root.sh PROGRAM
set -u
output=$("$1" 2>&1)
status=$?
echo "$output"
[[ $status = 0 && $output = *"root: dd515365bb48a3093278a54005dbdff76048946e7e4d10c79db50835740b1b16"* ]] &&
    ! grep -qE 'Sanitizer|runtime error|embed:' <<<"$output"
