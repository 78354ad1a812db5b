/* read.c: reads rows and batches from an index. */
#include "products/audit/cache/private.h"

static int read_block(const struct cache *c, const struct blocks_label *segment, uint32_t number,
                      struct dsdn_buffer *out, struct dsdn_error *error)
{
    char path[CACHE_PATH_MAX];
    cache_directory_file(&c->directory, segment->first, "segment", path);
    return blocks_read(path, segment, number, out, error);
}

static uint32_t needed_row_block(const struct cache *c)
{
    return row_block(c->need.table, c->need.key, c->tables[c->need.table]->key_len);
}

bool cache_segment_is_intact(const struct cache *c, const struct blocks_label *segment)
{
    const struct cache_need *need = &c->need;
    uint64_t first = need->batches && need->first < need->end ? need->first : need->end - 1;
    if (need->key && read_block(c, segment, needed_row_block(c), NULL, NULL)) return false;
    for (uint64_t at = segment->first; at < segment->end && at < need->end; at += BATCHES_PER_BLOCK)
        if (at + BATCHES_PER_BLOCK > first && read_block(c, segment, batch_block(segment, at), NULL, NULL))
            return false;
    return true;
}

static int malformed(const struct cache *c, struct dsdn_error *error)
{
    return dsdn_fail_at(error, DSDN_E_MALFORMED, c->directory.path, DSDN_NO_OFFSET,
                        "the index is invalid; delete this directory");
}

/* ---- rows ---- */

static int visit_segment(struct cache *c, const struct blocks_label *segment, row_visitor *visit, void *self,
                         bool *found, struct dsdn_error *error)
{
    struct stored_version v;
    int rc = read_block(c, segment, needed_row_block(c), &c->rows, error);
    for (size_t at = 0; !rc && at + sizeof v <= c->rows.len;) {
        memcpy(&v, c->rows.bytes + at, sizeof v);
        if (v.sequence >= c->need.end) break;
        if (v.table >= c->table_cnt) return malformed(c, error);
        const uint8_t *key = c->rows.bytes + at + sizeof v;
        uint32_t key_len = c->tables[v.table]->key_len, len = v.len == ROW_DELETED ? 0 : v.len;
        uint32_t deadline_len = v.kind == DSDN_STEP_DEADLINE ? dsdn_sys_KEY_LEN_deadline : 0;
        at += sizeof v + key_len + deadline_len + len;
        if (at > c->rows.len || len > DSDN_VALUE_MAX) return malformed(c, error);
        if (v.table != c->need.table || memcmp(key, c->need.key, key_len) != 0) continue;
        struct row_version version = {
            .initial = v.kind == STEP_INITIAL,
            .sequence = v.sequence,
            .step = {(enum dsdn_step_kind)v.kind, v.number, deadline_len ? key + key_len : NULL, 0},
            .value = {v.len == ROW_DELETED ? NULL : key + key_len + deadline_len, len}};
        *found = true;
        rc = visit(self, &version, error);
    }
    return rc;
}

int cache_history(struct cache *c, row_visitor *visit, void *self, struct dsdn_error *error)
{
    const bool latest = c->need.latest;
    bool found = false;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < c->segment_cnt && !(latest && found); i++)
        rc = visit_segment(c, &c->segments[latest ? c->segment_cnt - 1 - i : i], visit, self, &found, error);
    return rc;
}

/* ---- batches ---- */

static int load_batches(struct cache *c, uint64_t sequence, struct dsdn_error *error)
{
    const struct blocks_label *segment = &c->segments[c->segment_cnt - 1];
    while (segment > c->segments && segment->first > sequence) segment--;
    c->batch_end = 0;
    int rc = read_block(c, segment, batch_block(segment, sequence), &c->batches, error);
    if (rc) return rc;
    c->batch_at = 0;
    c->batch_next = sequence - (sequence - segment->first) % BATCHES_PER_BLOCK;
    c->batch_end =
        segment->end - c->batch_next < BATCHES_PER_BLOCK ? segment->end : c->batch_next + BATCHES_PER_BLOCK;
    return DSDN_OK;
}

/* The batch's outcomes end at c->batch_at. */
int cache_find_batch(struct cache *c, uint64_t sequence, struct stored_batch *batch, struct dsdn_error *error)
{
    int rc =
        sequence < c->batch_next || sequence >= c->batch_end ? load_batches(c, sequence, error) : DSDN_OK;
    if (rc) return rc;
    do {
        if (c->batch_at + sizeof *batch > c->batches.len) return malformed(c, error);
        memcpy(batch, c->batches.bytes + c->batch_at, sizeof *batch);
        c->batch_at += sizeof *batch + batch->event_cnt * sizeof(dsdn_outcome);
    } while (c->batch_next++ < sequence);
    return c->batch_at <= c->batches.len ? DSDN_OK : malformed(c, error);
}

static int read_from_source(struct cache *c, uint64_t sequence, const struct stored_batch *expected,
                            struct dsdn_error *error)
{
    const struct dsdn_batch *batch = &c->prepared.batch;
    struct dsdn_record record;
    int rc = sequence && sequence == c->source_next ? DSDN_OK
                                                    : dsdn_source_seek(c->input->source, sequence, error);
    if (!rc) rc = dsdn_source_next(c->input->source, &c->record, &record, error);
    if (!rc) rc = dsdn_record_check(&record, error);
    if (rc) return rc;
    c->source_next = sequence + 1;
    rc = dsdn_prepare(&c->prepared, c->input->catalogue, 0, record.batch, record.len, error);
    if (!rc) rc = dsdn_prepare_hashes(&(struct dsdn_prepared *){&c->prepared}, 1, DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS, error);
    if (!rc && (!dsdn_equal32(batch->hash, expected->hash) || c->prepared.op_cnt != expected->event_cnt ||
                memcmp(batch->signature, expected->signature, sizeof expected->signature) != 0))
        rc = dsdn_fail(
            error, DSDN_E_CHAIN,
            "batch %llu has changed since it was indexed; check the log with --verify, or use --no-cache",
            (unsigned long long)sequence);
    if (rc) dsdn_error_at(error, record.file, record.offset);
    return rc;
}

int cache_batch(struct cache *c, uint64_t sequence, const struct dsdn_prepared **batch, uint64_t *ordinal,
                struct dsdn_error *error)
{
    struct stored_batch stored = {0};
    int rc =
        options_stopped(c->input->options)
            ? dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped before batch %llu", (unsigned long long)sequence)
            : cache_find_batch(c, sequence, &stored, error);
    if (!rc) rc = read_from_source(c, sequence, &stored, error);
    if (rc) return rc;
    size_t len = stored.event_cnt * sizeof(dsdn_outcome);
    if (len) memcpy(c->prepared.outcomes, c->batches.bytes + c->batch_at - len, len);
    *batch = &c->prepared;
    *ordinal = stored.ordinal;
    return DSDN_OK;
}
