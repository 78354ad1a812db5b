/* host_tables.c: the host functions for rows, indexes and scans. */
#include "products/ledger/module/call.h"
#include "products/ledger/module/rows.h"

#include <assert.h>
#include <stdlib.h>

enum { FUEL_SKIPPED_ROW = 50, FUEL_LISTED_ROW = 200, FOLD = 8 };

struct table {
    const struct ledger_table *schema;
    struct dsdn_table *rows;
};

static bool open_table(struct ledger_call *call, uint64_t number, struct table *t)
{
    if (number >= call->schema->table_cnt) {
        ledger_fail(call, DSDN_RULE_TRAPPED, "there is no table %u", (uint32_t)number);
        return false;
    }
    t->schema = &call->schema->tables[number];
    t->rows = (struct dsdn_table *)&call->state->tables[DSDN_LEDGER_TABLES + number];
    assert(t->rows->desc->key_len == t->schema->desc.key_len &&
           t->rows->row_size >= t->schema->desc.row_size);
    return true;
}

static uint64_t hash_of(const struct dsdn_table *t, const uint8_t *key)
{
    return dsdn_key_hash(&t->state->hash_key, key, t->desc->key_len);
}

static uint32_t find(const struct dsdn_table *t, const uint8_t *key)
{
    return dsdn_table_find(t, key, t->desc->key_len, t->row_size, hash_of(t, key));
}

static bool hand_over(const struct table *t, uint32_t row, uint8_t *guest)
{
    if (row == DSDN_NO_ROW) return false;
    ledger_row_to_guest(t->schema, dsdn_row_at(t->rows, row, t->rows->row_size), guest);
    return true;
}

uint32_t ledger_row_get(struct ledger_call *call, const uint64_t *arguments)
{
    struct table t;
    if (!open_table(call, arguments[0], &t)) return 0;
    uint8_t *guest = ledger_writable(call, arguments[1], t.schema->guest_len);
    return guest && hand_over(&t, find(t.rows, guest), guest);
}

static bool moves_in_an_index(const struct table *t, uint32_t row, const uint8_t *guest)
{
    if (!t->rows->indexed) return false;
    const uint8_t *old = dsdn_row_at(t->rows, row, t->rows->row_size);
    for (const struct dsdn_index_desc *index = t->rows->desc->indexes; index->name; index++)
        for (uint32_t i = 0; i < index->column_cnt; i++)
            if (ledger_column_differs(t->schema, index->columns[i], guest, old)) return true;
    return false;
}

static bool may_insert(struct ledger_call *call, const struct table *t)
{
    const struct dsdn_table_desc *desc = &t->schema->desc;
    if (desc->most && t->rows->live_cnt >= desc->most)
        return ledger_fail(call, DSDN_RULE_OUT_OF_ROOM, "table %s can have at most %u rows", desc->name,
                           desc->most);
    return ledger_use_room(call, t->rows->number);
}

uint32_t ledger_row_put(struct ledger_call *call, const uint64_t *arguments)
{
    struct table t;
    if (!open_table(call, arguments[0], &t)) return 0;
    const uint8_t *guest = ledger_readable(call, arguments[1], t.schema->guest_len);
    if (!guest) return 0;
    const struct dsdn_column *overlong = ledger_row_overlong(t.schema, guest);
    if (overlong)
        return ledger_fail(call, DSDN_RULE_TRAPPED, "the length of %s.%s exceeds %u", t.schema->desc.name,
                           overlong->name, overlong->max);
    uint32_t row = find(t.rows, guest);
    const bool existed = row != DSDN_NO_ROW;
    if (!existed) {
        if (!may_insert(call, &t)) return 0;
        row = dsdn_table_insert(t.rows, guest, hash_of(t.rows, guest));
    }
    uint8_t *bytes = moves_in_an_index(&t, row, guest) ? dsdn_table_edit_indexed(t.rows, row)
                                                       : dsdn_table_edit(t.rows, row, t.rows->row_size);
    ledger_row_from_guest(t.schema, guest, bytes);
    return existed;
}

uint32_t ledger_row_erase(struct ledger_call *call, const uint64_t *arguments)
{
    struct table t;
    if (!open_table(call, arguments[0], &t)) return 0;
    const uint8_t *key = ledger_readable(call, arguments[1], t.schema->desc.key_len);
    const uint32_t row = key ? find(t.rows, key) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return 0;
    dsdn_table_erase(t.rows, row);
    call->room[t.rows->number]++;
    return 1;
}

/* ---- indexes ---- */

/* dsdn_index_key, in the order of the columns. */
static void position_of(const struct table *t, uint32_t index, uint32_t row, uint8_t out[LEDGER_POSITION_MAX])
{
    uint8_t moved[FOLD];
    dsdn_index_key(t->rows, index, row, out);
    if (!t->schema->indexes[index].folded) return;
    memcpy(moved, out + FOLD, FOLD);
    memmove(out + FOLD, out + FOLD + FOLD, LEDGER_FOLDED_LEN - FOLD - FOLD);
    memcpy(out + LEDGER_FOLDED_LEN - FOLD, moved, FOLD);
}

/* In a folded index, other rows can lie between those with the prefix.  They are skipped here, where that
 * costs fuel. */
static uint32_t advance(struct ledger_call *call, const struct table *t, uint32_t index, uint8_t *position,
                        uint32_t prefix_len, bool after)
{
    const uint32_t len = t->schema->indexes[index].position_len;
    const bool scattered =
        t->schema->indexes[index].folded && prefix_len > FOLD && prefix_len < LEDGER_FOLDED_LEN;
    struct ledger_cursor *at = call->cursor;
    const bool continues = after && at->walk.table == t->rows && at->walk.index == index &&
                           at->prefix_len == prefix_len && memcmp(at->position, position, len) == 0;
    if (t->rows->unsettled_cnt) dsdn_state_settle(t->rows->state);
    if (!continues)
        dsdn_walk_seek(&at->walk, t->rows, index, position, scattered ? FOLD : prefix_len, position, len);
    at->prefix_len = prefix_len;
    for (uint32_t row; (row = dsdn_walk_next(&at->walk)) != DSDN_NO_ROW;) {
        position_of(t, index, row, at->position);
        if (after && memcmp(at->position, position, len) == 0) continue;
        if (memcmp(at->position, position, prefix_len) == 0) {
            memmove(position, at->position, len);
            return row;
        }
        if (!ledger_charge(call, FUEL_SKIPPED_ROW)) break;
    }
    at->walk.table = NULL;
    return DSDN_NO_ROW;
}

uint32_t ledger_index_next(struct ledger_call *call, const uint64_t *arguments)
{
    const uint32_t index = (uint32_t)arguments[1], prefix_len = (uint32_t)arguments[3];
    struct table t;
    if (!open_table(call, arguments[0], &t)) return 0;
    if (index >= t.schema->index_cnt)
        return ledger_fail(call, DSDN_RULE_TRAPPED, "table %s has no index %u", t.schema->desc.name, index);
    const uint32_t len = t.schema->indexes[index].position_len;
    if (prefix_len > len || prefix_len > DSDN_KEY_MAX)
        return ledger_fail(call, DSDN_RULE_TRAPPED, "a prefix of %u bytes is too long for the index %s",
                           prefix_len, t.schema->desc.indexes[index].name);
    uint8_t *position = ledger_writable(call, arguments[2], len);
    uint8_t *guest = ledger_writable(call, arguments[5], t.schema->guest_len);
    return guest && hand_over(&t, advance(call, &t, index, position, prefix_len, arguments[4]), guest);
}

/* ---- scans ---- */

static bool list_keys(const struct dsdn_table *t, struct ledger_scan *scan)
{
    const size_t key_len = t->desc->key_len;
    uint32_t *rows;
    free(scan->keys);
    *scan = (struct ledger_scan){malloc(t->live_cnt * key_len + 1), t->live_cnt};
    if (!scan->keys || dsdn_table_sorted(t, &rows, NULL) != DSDN_OK) return false;
    for (uint32_t i = 0; i < scan->cnt; i++)
        memcpy(scan->keys + i * key_len, dsdn_row_at(t, rows[i], t->row_size), key_len);
    free(rows);
    return true;
}

uint32_t ledger_scan_begin(struct ledger_call *call, const uint64_t *arguments)
{
    struct table t;
    if (!open_table(call, arguments[0], &t) ||
        !ledger_charge(call, (uint64_t)FUEL_LISTED_ROW * t.rows->live_cnt))
        return 0;
    if (!call->scans) call->scans = calloc(call->schema->table_cnt, sizeof *call->scans);
    if (!call->scans || !list_keys(t.rows, &call->scans[arguments[0]])) return ledger_fail_host(call);
    return t.rows->live_cnt;
}

uint32_t ledger_scan_row(struct ledger_call *call, const uint64_t *arguments)
{
    const uint64_t number = arguments[0], rank = arguments[1];
    struct table t;
    if (!open_table(call, number, &t)) return 0;
    uint8_t *guest = ledger_writable(call, arguments[2], t.schema->guest_len);
    if (!guest || !call->scans || rank >= call->scans[number].cnt) return 0;
    return hand_over(&t, find(t.rows, call->scans[number].keys + rank * t.schema->desc.key_len), guest);
}
