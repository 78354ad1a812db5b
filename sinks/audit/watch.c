#include "sinks/audit/watch.h"

#include <stdlib.h>

#define ABSENT SIZE_MAX

enum { DEADLINE_SUBJECT = 11 /* offset in the key of a deadline */, ROW_ALIGNMENT = 16 };

/* Extends a buffer with zeros to at least len bytes. */
static bool extend(struct dsdn_watch *w, struct dsdn_buffer *b, size_t len)
{
    if (len <= b->len) return true;
    if (len > b->cap && dsdn_buffer_reserve(b, len + len / 2, NULL)) {
        w->failed = DSDN_E_NO_MEMORY;
        return false;
    }
    memset(b->bytes + b->len, 0, len - b->len);
    b->len = len;
    return true;
}

static size_t append(struct dsdn_watch *w, struct dsdn_buffer *b, const void *bytes, size_t len, size_t alignment)
{
    size_t at = (b->len + alignment - 1) / alignment * alignment;
    if (!bytes || !extend(w, b, at + len)) return ABSENT;
    memcpy(b->bytes + at, bytes, len);
    return at;
}

static void add_change(struct dsdn_watch *w, const struct dsdn_table *t, const uint8_t *before, const uint8_t *after)
{
    struct dsdn_watch_change change = {
        .step = (uint32_t)(w->steps.len / sizeof(struct dsdn_watch_step)), .table = t->number, .key_len = t->desc->key_len};
    change.before_at = append(w, &w->rows, before, t->row_size, ROW_ALIGNMENT);
    change.after_at = append(w, &w->rows, after, t->row_size, ROW_ALIGNMENT);
    append(w, &w->changes, &change, sizeof change, 1);
}

/* Brings the copy of a row up to date. */
static void copy_row(struct dsdn_watch *w, uint32_t watched, uint32_t row, bool report)
{
    const struct dsdn_table *t = &w->state->tables[w->tables[watched].number];
    struct dsdn_buffer *rows = &w->tables[watched].rows, *live = &w->tables[watched].live;
    if (!extend(w, rows, ((size_t)row + 1) * t->row_size) || !extend(w, live, (size_t)row + 1)) return;
    uint8_t *copy = rows->bytes + (size_t)row * t->row_size;
    const uint8_t *before = live->bytes[row] ? copy : NULL;
    const uint8_t *after = dsdn_table_live(t, row) ? dsdn_row_at(t, row, t->row_size) : NULL;
    if (report && before && after && memcmp(before, after, t->desc->key_len) != 0) { /* another row took its number */
        add_change(w, t, before, NULL);
        before = NULL;
    }
    if (report && (before || after)) add_change(w, t, before, after);
    if (after) memcpy(copy, after, t->row_size);
    live->bytes[row] = after != NULL;
}

static void observe(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct dsdn_watch *w = self;
    size_t had = w->changes.len;
    (void)s;
    for (uint32_t i = 0; i < w->table_cnt; i++) {
        struct dsdn_table *t = &w->state->tables[w->tables[i].number];
        if (!t->dirty_cnt) continue;
        for (uint32_t k = 0; k < t->dirty_cnt; k++) copy_row(w, i, t->dirty_rows[k], true);
        dsdn_table_unmark(t);
    }
    if (w->changes.len != had) {
        struct dsdn_watch_step seen = {.kind = step->kind, .number = step->number, .events = w->events};
        if (step->key) memcpy(seen.subject, step->key + DEADLINE_SUBJECT, sizeof seen.subject);
        append(w, &w->steps, &seen, sizeof seen, 1);
    }
    w->events += step->kind == DSDN_STEP_EVENT;
}

int dsdn_watch_begin(struct dsdn_watch *w, struct dsdn_engine *engine, const uint32_t *tables, uint32_t cnt, struct dsdn_error *error)
{
    *w = (struct dsdn_watch){.state = dsdn_engine_state_for_restore(engine)};
    if (cnt > DSDN_WATCH_TABLES) return dsdn_fail(error, DSDN_E_USAGE, "too many tables to watch");
    w->table_cnt = cnt;
    for (uint32_t i = 0; i < cnt; i++) {
        struct dsdn_table *t = &w->state->tables[tables[i]];
        w->tables[i].number = tables[i];
        int rc = dsdn_table_track(t, error);
        if (rc) return rc;
        for (uint32_t row = 0; row < t->row_end; row++) copy_row(w, i, row, false);
        dsdn_table_unmark(t);
    }
    if (w->failed) return dsdn_fail(error, w->failed, "no memory for a copy of the audited tables");
    dsdn_engine_observe(engine, observe, w);
    return DSDN_OK;
}

void dsdn_watch_free(struct dsdn_watch *w)
{
    for (uint32_t i = 0; i < w->table_cnt; i++) {
        dsdn_buffer_free(&w->tables[i].rows);
        dsdn_buffer_free(&w->tables[i].live);
    }
    dsdn_buffer_free(&w->steps);
    dsdn_buffer_free(&w->changes);
    dsdn_buffer_free(&w->rows);
    *w = (struct dsdn_watch){.state = NULL};
}

/* Row numbers differ between processes, so they must not decide the order. */
static int compare_changes(const void *left, const void *right)
{
    const struct dsdn_watch_change *a = left, *b = right;
    if (a->step != b->step) return a->step < b->step ? -1 : 1;
    if (a->table != b->table) return a->table < b->table ? -1 : 1;
    int order = memcmp(a->key, b->key, a->key_len);
    return order ? order : (a->after != NULL) - (b->after != NULL);
}

int dsdn_watch_take(struct dsdn_watch *w, struct dsdn_watched *out, struct dsdn_error *error)
{
    if (w->failed) return dsdn_fail(error, w->failed, "no memory for the row changes of a batch");
    struct dsdn_watch_change *changes = (void *)w->changes.bytes;
    size_t cnt = w->changes.len / sizeof *changes;
    for (size_t i = 0; i < cnt; i++) {
        struct dsdn_watch_change *c = &changes[i];
        c->before = c->before_at == ABSENT ? NULL : w->rows.bytes + c->before_at;
        c->after = c->after_at == ABSENT ? NULL : w->rows.bytes + c->after_at;
        c->key = c->after ? c->after : c->before;
    }
    if (cnt) qsort(changes, cnt, sizeof *changes, compare_changes);
    *out = (struct dsdn_watched){(const void *)w->steps.bytes, changes, cnt};
    w->steps.len = w->changes.len = w->rows.len = 0;
    w->events = 0;
    return DSDN_OK;
}
