#include "views/dashboard/history.h"

#include "roles/rent/queries.h"
#include "statemachine/system.h"

#include <stdlib.h>

void *history_room(struct dsdn_pages *p, size_t number, size_t size, struct dsdn_error *error)
{
    size_t need = (number + 1) * size, want = p->len + p->len / 2;
    if (need > p->len && dsdn_pages_grow(p, want < need ? need : want, "the history of a log", error))
        return NULL;
    return (uint8_t *)p->start + number * size;
}

const struct point *history_points(const struct history *h)
{
    return h->points.start;
}

const struct part *history_part(const struct history *h, uint32_t number)
{
    return (const struct part *)h->parts.start + number;
}

const struct refused *history_refused(const struct history *h, size_t number)
{
    return (const struct refused *)h->refusals.start + number;
}

/* The history and the explorer learn of rows by their marks, which verifying a checkpoint has cleared. */
static void mark_all_rows(struct dsdn_state *s)
{
    for (struct dsdn_table *t = s->tables; t < s->tables + s->table_cnt; t++)
        for (uint32_t row = 0; t->tree && row < t->row_end; row++)
            if (dsdn_table_live(t, row)) dsdn_table_mark(t, row);
}

int history_new(struct history **history, struct dsdn_engine *e, struct dsdn_error *error)
{
    struct history *h = *history = calloc(1, sizeof *h);
    if (!h) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the history of a log");
    h->bytes_max = HISTORY_BYTES;
    h->first = dsdn_head(dsdn_engine_state(e))->sequence;
    h->first_event = dsdn_head(dsdn_engine_state(e))->event_count;
    h->width = 1;
    h->lacks.size = sizeof(struct lack);
    h->full.size = sizeof(struct fullness);
    h->zones.size = sizeof(struct zone_room);
    computing_init(&h->computing);
    money_init(&h->money);
    int rc = row_history_begin(&h->rows, e, catalogue_view(dsdn_engine_catalogue(e)), error);
    if (!rc) rc = dsdn_engine_track(e, error);
    if (!rc) mark_all_rows(dsdn_engine_state_for_restore(e));
    return rc;
}

void history_free(struct history *h)
{
    if (!h) return;
    struct dsdn_pages *const pages[] = {&h->points, &h->refusals, &h->parts,  &h->part_of,    &h->files,
                                        &h->nodes,  &h->used,     &h->owners, &h->lease_ends, &h->file_of};
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++) dsdn_pages_free(pages[i]);
    spans_free(&h->lacks);
    spans_free(&h->full);
    spans_free(&h->zones);
    computing_free(&h->computing);
    money_free(&h->money);
    row_history_free(&h->rows);
    free(h);
}

/* ---- a batch ---- */

typedef int look(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error);

static int each_changed(struct history *h, const struct dsdn_state *s, uint32_t table, look *one,
                        struct dsdn_error *error)
{
    const struct dsdn_table *t = &s->tables[table];
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < t->dirty_cnt; i++) rc = one(h, s, t->dirty_rows[i], error);
    return rc;
}

static int take_storage(struct history *h, const struct dsdn_state *s, struct dsdn_error *error)
{
    int rc = each_changed(h, s, dsdn_TABLE_object, history_file, error);
    if (!rc && dsdn_rent_known(s)) rc = each_changed(h, s, dsdn_TABLE_lease, history_lease, error);
    if (!rc) rc = each_changed(h, s, dsdn_TABLE_chunk, history_chunk, error);
    if (!rc) rc = each_changed(h, s, dsdn_TABLE_node, history_node, error);
    if (!rc) rc = each_changed(h, s, dsdn_TABLE_zone, history_zone, error);
    h->now.chunks = s->tables[dsdn_TABLE_chunk].live_cnt;
    h->now.copies = s->tables[dsdn_TABLE_replica].live_cnt;
    return rc;
}

static int take_refused(struct history *h, const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    for (uint32_t op = 0; op < batch->op_cnt; op++) {
        if (batch->outcomes[op] == DSDN_OUTCOME_OK) continue;
        struct refused *r = history_room(&h->refusals, h->refused_cnt, sizeof *r, error);
        if (!r) return DSDN_E_NO_MEMORY;
        *r = (struct refused){batch->batch.header.sequence, op, batch->outcomes[op]};
        h->refused_cnt++;
    }
    return DSDN_OK;
}

/* Two points become one, with what was behind the later of them. */
static void halve(struct history *h)
{
    struct point *points = h->points.start;
    for (uint32_t i = 0; i < h->point_cnt; i += 2) points[i / 2] = points[i + 1 < h->point_cnt ? i + 1 : i];
    h->point_cnt = (h->point_cnt + 1) / 2;
    h->width *= 2;
    spans_halve(&h->lacks);
    spans_halve(&h->full);
    spans_halve(&h->zones);
    spans_halve(&h->money.leases);
    spans_halve(&h->computing.stages);
    spans_halve(&h->computing.turns);
    for (uint32_t i = 0; i < h->rows.cnt; i++) spans_halve(&h->rows.spans[i]);
}

static size_t taken(const struct history *h)
{
    const struct spans *const all[] = {
        &h->lacks, &h->full, &h->zones, &h->money.leases, &h->computing.stages, &h->computing.turns};
    size_t bytes = (size_t)h->point_cnt * sizeof(struct point);
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) bytes += (size_t)all[i]->cnt * all[i]->size;
    for (uint32_t i = 0; i < h->rows.cnt; i++) bytes += (size_t)h->rows.spans[i].cnt * h->rows.spans[i].size;
    return bytes;
}

int history_batch(struct history *h, struct dsdn_engine *e, const struct dsdn_prepared *batch,
                  struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const struct dsdn_catalogue *catalogue = dsdn_engine_catalogue(e);
    const struct dsdn_header *header = &batch->batch.header;
    h->now.sequence = header->sequence;
    h->now.time_ms = header->time_ms;
    h->now.height = header->origin.height;
    h->now.origin_ms = header->origin.time_ms;
    h->now.quorum_set = dsdn_head(s)->quorum_set;
    h->now.events = dsdn_head(s)->event_count;
    uint32_t number = (uint32_t)((header->sequence - h->first) / h->width);
    h->point_cnt = number + 1; /* spans count from it */
    int rc = take_refused(h, batch, error);
    if (!rc && catalogue_has(catalogue, CATALOGUE_STORAGE)) rc = take_storage(h, s, error);
    uint32_t order = history_batch_of(h, header->sequence);
    if (!rc && catalogue_has(catalogue, CATALOGUE_COMPUTING))
        rc = computing_batch(&h->computing, s, batch, order, number,
                             error); /* first: receipts name workloads */
    if (!rc && catalogue_has(catalogue, CATALOGUE_MONEY))
        rc = money_batch(&h->money, &h->computing, s, order, number, error);
    if (!rc) rc = row_history_batch(&h->rows, s, number, error);
    dsdn_engine_seen(e);
    h->now.supply = h->money.now;
    h->now.refused = h->refused_cnt;
    struct point *point = rc ? NULL : history_room(&h->points, number, sizeof *point, error);
    if (!point) return DSDN_E_NO_MEMORY;
    *point = h->now;
    while (taken(h) > h->bytes_max && h->point_cnt > 2) halve(h);
    return DSDN_OK;
}

/* ---- looking back ---- */

const struct point *history_find(const struct history *h, uint64_t sequence, uint32_t *number)
{
    const struct point *points = history_points(h);
    if (!h->point_cnt) return NULL;
    uint64_t at = sequence < h->first ? 0 : (sequence - h->first) / h->width;
    *number = at < h->point_cnt ? (uint32_t)at : h->point_cnt - 1;
    if (*number && points[*number].sequence > sequence) --*number;
    return &points[*number];
}

dsdn_outcome history_outcome(const struct history *h, uint64_t sequence, uint32_t op)
{
    size_t from = 0, to = h->refused_cnt;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        const struct refused *r = history_refused(h, middle);
        if (r->sequence == sequence && r->op == op) return r->outcome;
        if (r->sequence < sequence || (r->sequence == sequence && r->op < op))
            from = middle + 1;
        else
            to = middle;
    }
    return DSDN_OUTCOME_OK;
}
