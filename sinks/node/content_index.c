#include "sinks/node/content_index.h"

#include "roles/dsdn.h"
#include "roles/duties/former.h"
#include "roles/storage/queries.h"

#include <sodium.h>
#include <stdlib.h>

enum { SPARE_ROWS = 64 };

static uint32_t head_of(const struct content_index *index, const uint8_t content[32])
{
    uint8_t hash[crypto_shorthash_BYTES];
    crypto_shorthash(hash, content, 32, index->key);
    return index->cap + dsdn_load32(hash) % index->cap;
}

static void relink(struct content_index *index, const struct dsdn_state *s, uint32_t row)
{
    struct content_link *links = index->links;
    links[links[row].previous].next = links[row].next;
    links[links[row].next].previous = links[row].previous;
    links[row] = (struct content_link){row, row};
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_chunk], row)) return;
    uint32_t head = head_of(index, dsdn_chunk_content(dsdn_chunk_at(s, row)));
    links[row] = (struct content_link){links[head].next, head};
    links[links[head].next].previous = row;
    links[head].next = row;
}

static bool rebuild(struct content_index *index, const struct dsdn_state *s)
{
    uint32_t rows = s->tables[dsdn_TABLE_chunk].row_end;
    free(index->links);
    index->cap = rows + rows / 4 + SPARE_ROWS;
    index->links = calloc(2 * (size_t)index->cap, sizeof *index->links);
    if (!index->links) return false;
    crypto_shorthash_keygen(index->key);
    for (uint32_t i = 0; i < 2 * index->cap; i++) index->links[i] = (struct content_link){i, i};
    for (uint32_t row = 0; row < rows; row++) relink(index, s, row);
    return true;
}

bool content_index_update(struct content_index *index, const struct dsdn_state *s)
{
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    if (!dsdn_journal_resume(&index->cursor, chunks) || !index->links || chunks->row_end > index->cap)
        return rebuild(index, s);
    for (uint32_t row; (row = dsdn_journal_next(&index->cursor, chunks)) != DSDN_NO_ROW;)
        if (row < index->cap) relink(index, s, row);
    return true;
}

bool content_index_has_former(const struct content_index *index, const struct dsdn_state *s,
                              const uint8_t content[32])
{
    uint32_t head = head_of(index, content);
    for (uint32_t row = index->links[head].next; row != head; row = index->links[row].next) {
        const uint8_t *former = dsdn_former_content(s, row);
        if (former && dsdn_equal32(former, content)) return true;
    }
    return false;
}

void content_index_free(struct content_index *index)
{
    free(index->links);
    *index = (struct content_index){.links = NULL};
}
