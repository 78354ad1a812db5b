#!/bin/bash
# The descriptors of a WebAssembly ledger have no compiled functions, so programs must go through the accessors (log/event.h).
# usage: check_descriptors.sh SOURCE_DIRECTORY
set -euo pipefail
cd "$1"
calls='(->|\.)((fields|columns)\(\)|(decode|encode|added|embedded|admits)\()|(reducers?(\[.*\])?|desc|invariants?(\[.*\])?)(->|\.)(prepare|restore|holds)\('
status=0
grep -rnE --include='*.c' --exclude=hooks.c "$calls" apps client log products/{audit,compute,ledger,network,storage} roles services sinks statemachine views || status=$?
[ $status = 1 ] || { echo "call dsdn_event_fields, dsdn_table_columns or their neighbours instead"; exit 1; }
