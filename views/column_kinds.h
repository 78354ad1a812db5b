/* column_kinds.h: the kinds of columns, as a table's declaration spells them. */
#ifndef DSDN_VIEWS_COLUMN_KINDS_H
#define DSDN_VIEWS_COLUMN_KINDS_H

#include "statemachine/table.h"

static inline const char *column_kind_name(enum dsdn_column_kind kind)
{
    static const char *const names[] = {
        [DSDN_COLUMN_u8] = "u8",      [DSDN_COLUMN_u16] = "u16",         [DSDN_COLUMN_u32] = "u32",
        [DSDN_COLUMN_u64] = "u64",    [DSDN_COLUMN_i64] = "i64",         [DSDN_COLUMN_id] = "id",
        [DSDN_COLUMN_hash] = "hash",  [DSDN_COLUMN_addr] = "addr",       [DSDN_COLUMN_ns] = "ns",
        [DSDN_COLUMN_str] = "str",    [DSDN_COLUMN_time] = "time",       [DSDN_COLUMN_height] = "height",
        [DSDN_COLUMN_ref] = "ref",    [DSDN_COLUMN_opt_ref] = "opt_ref", [DSDN_COLUMN_refs] = "refs",
        [DSDN_COLUMN_bytes] = "bytes"};
    return names[kind];
}

#endif
