/* owed.c: packs in the spool that the head needs and the nodes do not have in full, and packs of earlier runs that nothing needs.
 *
 * A head can get ahead of its packs in two ways.  The publisher moves it without the last copies if they are overdue.  And after a
 * rollback the log may take the transaction that moved it without the one that declared the packs. */
#include "products/storage/buckets/map_private.h"

#include "log/array.h"

#include <stdlib.h>

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of packs");
}

int owed_add(struct bucket *b, uint64_t pack, uint64_t serial, struct dsdn_error *error)
{
    for (size_t i = 0; i < b->owed_cnt; i++)
        if (b->owed[i].id == pack) return DSDN_OK;
    const struct owed_pack owed = {pack, serial, b->space->time_ms};
    return ARRAY_ADD(b->owed, b->owed_cnt, b->owed_cap, owed) ? DSDN_OK : fail_memory(error);
}

int owed_check(struct bucket *b, uint64_t serial, struct dsdn_error *error)
{
    for (size_t i = 0; i < b->owed_cnt;) {
        if (b->owed[i].serial > serial)
            i++;
        else if (packs_stored(b->space->packs, &b->id, b->owed[i].id, error) == DSDN_E_AGAIN)
            return DSDN_E_AGAIN;
        else
            memmove(b->owed + i, b->owed + i + 1, (--b->owed_cnt - i) * sizeof *b->owed);
    }
    return DSDN_OK;
}

/* ---- packs of earlier runs ---- */

static bool find_in_log(const struct bucket *b, uint64_t id, struct remote_pack *row)
{
    const struct bucket_remote *remote = b->space->options.remote;
    return remote->pack(remote->self, &b->id, id, row) && !row->deleted;
}

/* The search for an undeclared pack that the head needs. */
struct search {
    struct bucket *bucket;
    const struct pack_set *undeclared;
    bool found;
};

static void check_block(void *self, struct bucket_span span)
{
    struct search *s = self;
    s->found |= pack_set_has(s->undeclared, span.pack);
}

static int check_value(const struct search *s, struct dsdn_view key, struct dsdn_view value, bool *found, struct dsdn_error *error)
{
    struct pack_set packs = {0};
    int rc = pack_set_add_value(&packs, key, value, error);
    for (size_t i = 0; i < packs.cnt; i++) *found |= pack_set_has(s->undeclared, packs.ids[i]);
    free(packs.ids);
    return rc;
}

/* The head decides, because another writer may have replaced the entry and purged its packs. */
static int check_change(struct search *s, const struct change *c, struct dsdn_error *error)
{
    const struct run_source source = bucket_source(s->bucket);
    struct dsdn_view value;
    bool names_one = false;
    int rc = check_value(s, c->key, c->value, &names_one, error);
    if (rc || !names_one) return rc;
    rc = run_find(&source, s->bucket->commit.runs, s->bucket->commit.run_cnt, c->key, &value, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    return check_value(s, c->key, value, &s->found, error);
}

/* An index that cannot be read may need any pack. */
static int search_head(struct search *s, struct dsdn_error *error)
{
    struct bucket *b = s->bucket;
    const struct run_source source = bucket_source(b);
    int rc = DSDN_OK;
    s->found = pack_set_has(s->undeclared, bucket_root_pack(b->root));
    for (uint32_t i = 0; !rc && !s->found && i < b->commit.run_cnt; i++) rc = run_blocks(&source, &b->commit.runs[i], check_block, s, error);
    if (!rc && !s->found) rc = map_blocks(b, &b->commit, check_block, s, error);
    for (const struct transaction *t = b->first; t != b->unpublished; t = t->next)
        for (uint32_t i = 0; !rc && !s->found && i < t->cnt; i++) rc = check_change(s, &t->changes[i], error);
    if (rc == DSDN_E_AGAIN) return rc;
    s->found |= rc != DSDN_OK;
    return DSDN_OK;
}

int bucket_unpublished_packs(const struct bucket *b, struct pack_set *packs, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (const struct transaction *t = b->unpublished; t; t = t->next)
        for (uint32_t i = 0; !rc && i < t->cnt; i++) rc = pack_set_add_value(packs, t->changes[i].key, t->changes[i].value, error);
    return rc;
}

/* If the head needs one undeclared pack, all are kept: its history may need the others. */
static int sort_leftovers(struct bucket *b, struct pack_set *wanted, struct pack_set *undeclared, struct dsdn_error *error)
{
    struct search search = {b, undeclared, false};
    struct remote_pack row;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < b->leftovers.cnt; i++) {
        uint64_t id = b->leftovers.ids[i];
        if (!find_in_log(b, id, &row) && !pack_set_add(undeclared, id)) rc = fail_memory(error);
    }
    if (!rc && undeclared->cnt) rc = search_head(&search, error);
    if (!rc && undeclared->cnt) rc = bucket_unpublished_packs(b, wanted, error);
    for (size_t i = 0; !rc && i < b->leftovers.cnt; i++) {
        uint64_t id = b->leftovers.ids[i];
        bool declared = find_in_log(b, id, &row);
        if (declared || search.found) packs_keep_loose(b->space->packs, &b->id, id);
        if (declared ? row.live < row.copies && (row.live || id == bucket_root_pack(b->root)) : search.found)
            rc = owed_add(b, id, 0, error);
        else if (!declared && !pack_set_has(wanted, id))
            packs_discard(b->space->packs, &b->id, id);
    }
    return rc;
}

int owed_sort_leftovers(struct bucket *b, struct dsdn_error *error)
{
    struct pack_set wanted = {0}, undeclared = {0};
    int rc = fill_resume(b, error);
    if (!rc) rc = sort_leftovers(b, &wanted, &undeclared, error);
    free(wanted.ids);
    free(undeclared.ids);
    if (rc) return rc;
    free(b->leftovers.ids);
    b->leftovers = (struct pack_set){0};
    b->space->changed = true;
    return DSDN_OK;
}
