#!/bin/bash
# Calls between the folders of the audit run one way: a folder calls none of a later row (products/audit/README.md).
# usage: check_audit_calls.sh OBJECT...      the objects of the library dsdn_audit
set -euo pipefail
rows='decide
plan progress.c.o
derive heights saved cache
check
tell
parallel sample
driver
shard record copies books capsule questions fixture fuzz tools'

LC_ALL=C nm --print-file-name --extern-only "$@" | awk -v rows="$rows" '
    BEGIN {
        for (i = split(rows, row, "\n"); i > 0; i--)
            for (k = split(row[i], names, " "); k > 0; k--) rank[names[k]] = i
    }
    {
        file = $1; sub(/:[0-9a-f]*$/, "", file); sub(/.*dsdn_audit\.dir\/(\.\/)?/, "", file)
        folder = file; sub(/\/.*/, "", folder)
        if (!(folder in rank)) { unknown[folder] = 1; next }
        row_of[file] = rank[folder]
        if ($(NF - 1) == "U") calls[file " " $NF] = 1; else home[$NF] = file
    }
    END {
        for (folder in unknown) { print "products/audit/" folder " has no row"; failed = 1 }
        for (call in calls) {
            split(call, part, " ")
            if (!(part[2] in home)) continue
            cnt++
            if (row_of[home[part[2]]] > row_of[part[1]]) { print part[1], "calls", part[2], "of", home[part[2]]; failed = 1 }
        }
        print cnt + 0, "calls between files"
        exit failed || !cnt
    }'
