#include "views/explorer/files.h"

static const struct series rows_by_number = {.kind = SERIES_FILE};

enum { CHUNK_SEEN_LEN = 8 };

struct file_seen {
    uint64_t number; /* plus 1; 0: the row is free */
    uint8_t key[32];
};

static struct file_seen *seen_in(const struct explorer *e, uint32_t row)
{
    return (struct file_seen *)(void *)e->files.bytes + row;
}

static void record_row(struct explorer *e, uint32_t row)
{
    const struct dsdn_row_object *o = dsdn_object_at(e->state, row);
    struct file_seen *seen = seen_in(e, row);
    bool live = dsdn_table_live(&e->state->tables[dsdn_TABLE_object], row);
    if (!live) seen->number = 0;
    if (!live || (seen->number && dsdn_equal32(seen->key, o->object))) return;
    series_put(e->index, &rows_by_number, e->file_cnt, &row, sizeof row);
    index_add(e->index, INDEX_FILE, o->object, e->file_cnt);
    if (file_id(o) != o->object) index_add(e->index, INDEX_FILE, file_id(o), e->file_cnt);
    memcpy(seen->key, o->object, 32);
    seen->number = ++e->file_cnt;
}

/* A chunk's row changes with each replica, but its key is indexed once. */
static void record_chunk(struct explorer *e, uint32_t row)
{
    const uint8_t *key = dsdn_chunk_at(e->state, row)->chunk;
    uint8_t *seen = e->chunks.bytes + (size_t)row * CHUNK_SEEN_LEN;
    if (!dsdn_table_live(&e->state->tables[dsdn_TABLE_chunk], row) || memcmp(seen, key, CHUNK_SEEN_LEN) == 0) return;
    index_add(e->index, INDEX_CHUNK, key, 0);
    memcpy(seen, key, CHUNK_SEEN_LEN);
}

static int record_chunks(struct explorer *e, struct dsdn_error *error)
{
    static const uint8_t unseen[CHUNK_SEEN_LEN];
    const struct dsdn_table *chunks = &e->state->tables[dsdn_TABLE_chunk];
    for (uint32_t row = (uint32_t)(e->chunks.len / sizeof unseen); row < chunks->row_end; row++) {
        int rc = dsdn_buffer_add(&e->chunks, unseen, sizeof unseen, error);
        if (rc) return rc;
        record_chunk(e, row);
    }
    for (uint32_t i = 0; i < chunks->dirty_cnt; i++) record_chunk(e, chunks->dirty_rows[i]);
    return DSDN_OK;
}

int files_record(struct explorer *e, struct dsdn_error *error)
{
    static const struct file_seen unseen;
    const struct dsdn_table *objects = &e->state->tables[dsdn_TABLE_object];
    uint32_t known = (uint32_t)(e->files.len / sizeof unseen);
    for (uint32_t i = 0; i < objects->dirty_cnt; i++)
        if (objects->dirty_rows[i] < known) record_row(e, objects->dirty_rows[i]);
    for (uint32_t row = known; row < objects->row_end; row++) {
        int rc = dsdn_buffer_add(&e->files, (const uint8_t *)&unseen, sizeof unseen, error);
        if (rc) return rc;
        record_row(e, row);
    }
    return record_chunks(e, error);
}

uint32_t files_row(const struct explorer *e, uint64_t number)
{
    uint64_t at = number;
    uint32_t row;
    return series_floor(e->index, &rows_by_number, &at, &row, sizeof row) &&
                   seen_in(e, row)->number == number + 1
               ? row
               : DSDN_NO_ROW;
}

uint32_t files_find(const struct explorer *e, const uint8_t id[32])
{
    enum { NAMESAKES = 64 };
    uint64_t numbers[NAMESAKES];
    uint32_t cnt = index_values(e->index, INDEX_FILE, id, UINT64_MAX, numbers, NAMESAKES), row = DSDN_NO_ROW;
    for (uint32_t i = 0; i < cnt && row == DSDN_NO_ROW; i++) row = files_row(e, numbers[i]);
    return row;
}
