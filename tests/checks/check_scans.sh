#!/bin/bash
# A function that a light client may run must say which rows it needs before it loops over a table or counts its rows
# (statemachine/partial.h).  Otherwise it would take the rows that were not fetched for absent.
# usage: check_scans.sh SOURCE_DIRECTORY
set -euo pipefail
cd "$1"
only_with_log='client/(operator/(certify|committee|node|retire)|work/(draw|job|work_cleanup|workloads))\.c$'
# shellcheck disable=SC2016 # an awk program
find client sdks/c apps/dsdn sinks/transfer/{exposure,find}.c products/network/gateway products/compute/{client,gateway,handler} \
    products/storage/{buckets,client,files,gateway,s3,remote/{bucket_,payer,rent_}*} -name '*.c' |
    grep -Ev "$only_with_log" | xargs awk '
    /^\{/ { declared = 0 }
    /dsdn_(table_whole|table_need_range|objects_with|chunks_with)|light_try_table|remote_chunks_with_packs/ { declared = 1 }
    /row_end|\]\.live_cnt/ && !declared { print FILENAME ":" FNR ": the table may be partial:" $0; failed = 1 }
    END { exit failed }'
