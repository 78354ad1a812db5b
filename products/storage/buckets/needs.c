#include "products/storage/buckets/needs.h"

#include "products/storage/buckets/map_private.h"

#include <assert.h>
#include <stdlib.h>

struct bucket_needs {
    struct bucket *bucket;
    struct pack_set packs;
    struct pack_set volumes; /* that have been given */
    size_t located;          /* of the packs */
    bool has_index, no_memory;
};

struct bucket_needs *bucket_needs_new(struct bucket *bucket)
{
    struct bucket_needs *n = calloc(1, sizeof *n);
    if (n) n->bucket = bucket;
    return n;
}

void bucket_needs_free(struct bucket_needs *n)
{
    if (!n) return;
    free(n->packs.ids);
    free(n->volumes.ids);
    free(n);
}

static void add_span(void *self, struct bucket_span span)
{
    struct bucket_needs *n = self;
    n->no_memory |= !pack_set_add(&n->packs, span.pack);
}

static int check_memory(const struct bucket_needs *n, struct dsdn_error *error)
{
    return n->no_memory ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of packs") : DSDN_OK;
}

int bucket_needs_add(struct bucket_needs *n, const struct bucket_entry *entry, struct dsdn_error *error)
{
    assert(!n->located);
    for (uint32_t i = 0; i < entry->extent_cnt; i++)
        for (uint32_t j = 0; j < entry->extents[i].span_cnt; j++) add_span(n, entry->extents[i].spans[j]);
    return check_memory(n, error);
}

static int add_index(struct bucket_needs *n, struct dsdn_error *error)
{
    struct bucket *b = n->bucket;
    const struct bucket_commit commit = b->commit; /* reading may move the head */
    const struct run_source source = bucket_source(b);
    if (!commit.generation)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the bucket is not in the log yet; run `dsdn bucket flush`");
    add_span(n, (struct bucket_span){.pack = bucket_root_pack(b->root)});
    const struct bucket_commit mapped =
        (b->head ? b->head : b)->commit; /* an earlier state is read by its head's map */
    int rc = map_blocks(b, &mapped, add_span, n, error);
    for (uint32_t i = 0; !rc && i < commit.run_cnt; i++)
        rc = run_blocks(&source, &commit.runs[i], add_span, n, error);
    return rc ? rc : check_memory(n, error);
}

int bucket_needs_next(struct bucket_needs *n, struct needed_place *place, struct dsdn_error *error)
{
    int rc = n->has_index ? DSDN_OK : add_index(n, error);
    if (rc) return rc;
    n->has_index = true;
    while (n->located < n->packs.cnt) {
        struct pack_place found;
        if ((rc = bucket_locate(n->bucket, n->packs.ids[n->located], &found, error))) return rc;
        *place = (struct needed_place){found.volume, n->packs.ids[n->located++]};
        if (pack_set_has(&n->volumes, found.volume)) continue;
        if (found.volume) n->no_memory |= !pack_set_add(&n->volumes, found.volume);
        return check_memory(n, error);
    }
    return DSDN_E_NOT_FOUND;
}
