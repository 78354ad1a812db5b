#include "products/storage/buckets/loss.h"

#include "log/hash.h"
#include "products/storage/buckets/history.h"
#include "products/storage/buckets/map_private.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- the state of an index ---- */

struct inquiry {
    struct bucket *bucket;
    struct pack_set packs, lost; /* that have its blocks */
    bool lacks_block, no_memory;
};

static bool is_loose_and_live(const struct bucket *b, uint64_t pack)
{
    const struct bucket_remote *remote = b->space->options.remote;
    struct remote_pack row;
    return remote->pack(remote->self, &b->id, pack, &row) && !row.deleted && row.live;
}

static void note_pack(void *self, struct bucket_span span)
{
    struct inquiry *q = self;
    q->no_memory |= !pack_set_add(&q->packs, span.pack);
}

static void find_on_disk(void *self, struct bucket_span span)
{
    struct inquiry *q = self;
    if (q->lacks_block || !pack_set_has(&q->lost, span.pack)) return;
    uint8_t *block = malloc(span.len);
    q->no_memory |= !block;
    q->lacks_block = !block || !packs_read_local(q->bucket->space->packs, &q->bucket->id, span, block);
    free(block);
}

static int each_block(struct inquiry *q, void (*each)(void *self, struct bucket_span span),
                      struct dsdn_error *error)
{
    const struct bucket_commit *head = &q->bucket->commit;
    const struct run_source source = bucket_source(q->bucket);
    int rc = map_blocks(q->bucket, head, each, q, error);
    for (uint32_t i = 0; !rc && i < head->run_cnt; i++)
        rc = run_blocks(&source, &head->runs[i], each, q, error);
    return q->no_memory ? map_no_memory(error) : rc;
}

static int find_lost_packs(struct inquiry *q, struct dsdn_error *error)
{
    note_pack(q, (struct bucket_span){.pack = bucket_root_pack(q->bucket->root)});
    int rc = each_block(q, note_pack, error);
    if (rc) return rc;
    for (size_t i = 0; i < q->packs.cnt; i++) {
        struct pack_place place;
        uint64_t pack = q->packs.ids[i];
        rc = bucket_locate(q->bucket, pack, &place, error);
        if (rc && rc != DSDN_E_INCOMPLETE) return rc;
        if (bucket_pack_is_lost(q->bucket, pack) && !pack_set_add(&q->lost, pack))
            return map_no_memory(error);
    }
    return DSDN_OK;
}

static bool is_undelivered(int rc)
{
    return rc == DSDN_E_IO || rc == DSDN_E_INCOMPLETE;
}

static bool has_met_loss(struct bucket *b)
{
    if (b->unread_map_pack && !is_loose_and_live(b, b->unread_map_pack)) return true;
    return b->unread_pack && bucket_pack_is_lost(b, b->unread_pack);
}

static int inquire(struct bucket *b, enum index_state *state, struct dsdn_error *error)
{
    struct inquiry q = {.bucket = b};
    b->unread_pack = b->unread_map_pack = 0;
    int rc = find_lost_packs(&q, error);
    if (!rc && q.lost.cnt) rc = each_block(&q, find_on_disk, error);
    *state = q.lost.cnt ? INDEX_ONLY_HERE : INDEX_STORED;
    if (rc || q.lacks_block) *state = INDEX_LOST;
    free(q.packs.ids);
    free(q.lost.ids);
    return is_undelivered(rc) && has_met_loss(b) ? DSDN_OK : rc;
}

int space_index_state(struct space *s, const struct bucket_id *id, enum index_state *state,
                      struct dsdn_error *error)
{
    const struct bucket_remote *remote = s->options.remote;
    struct remote_head head;
    *state = INDEX_NONE;
    if (!remote->head(remote->self, id, &head)) return DSDN_OK;
    struct bucket *b = space_bucket(s, id, NULL);
    if (!b) return map_no_memory(error);
    *state = INDEX_LOST;
    int rc = bucket_follow(b, error);
    if (!rc)
        rc = inquire(b, state, error);
    else if (is_undelivered(rc) && !is_loose_and_live(b, bucket_root_pack(head.root)))
        rc = DSDN_OK;
    if (rc || *state == INDEX_STORED || space_log(s).live) return rc;
    return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the newest state of the log");
}

bool space_has_head(const struct space *s, const struct bucket_id *id)
{
    struct remote_head head;
    return s->options.remote->head(s->options.remote->self, id, &head);
}

/* ---- going on without it ---- */

void space_set_aside(struct space *s, const struct bucket_id *id)
{
    struct bucket *b = space_bucket(s, id, NULL);
    if (!b) return;
    attempt_end(b);
    b->paused_ms = b->retry_ms = UINT64_MAX;
}

bool bucket_is_set_aside(const struct bucket *b)
{
    return b->paused_ms == UINT64_MAX;
}

int bucket_snapshot_forgo_lock(struct bucket *b, const char *name, struct dsdn_error *error)
{
    char key[2 + BUCKET_SNAPSHOT_NAME_MAX + 1];
    struct bucket_entry *entry;
    (void)snprintf(key, sizeof key, "%c%c%s", BUCKET_INTERNAL, BUCKET_SNAPSHOTS, name);
    int rc = bucket_get(b, bucket_key_of(key), &entry, error);
    if (rc) return rc;
    const struct bucket_attribute kept[] = {{":root", bucket_entry_attribute(entry, ":root")},
                                            {":keep", bucket_entry_attribute(entry, ":keep")}};
    const struct bucket_change change = {.entry = entry, .conditional = true, .expected = entry->version};
    entry->attributes = kept;
    entry->attribute_cnt = sizeof kept / sizeof *kept;
    if (kept[0].value && kept[1].value)
        rc = bucket_write(b, &change, 1, BUCKET_KEEP_VERSION | BUCKET_NO_RESCUE, NULL, error);
    free(entry);
    return rc;
}

struct bucket_spare bucket_spare_of(const struct dsdn_sign_key *space, const char *name, unsigned number)
{
    enum { KEPT_LEN = 40 };
    struct bucket_spare spare;
    char hash[9] = "";
    assert(number <= BUCKET_SPARES_MAX);
    if (strlen(name) > KEPT_LEN)
        (void)snprintf(hash, sizeof hash, "%08" PRIx32, dsdn_crc32c(0, name, strlen(name)));
    if (number)
        (void)snprintf(spare.name, sizeof spare.name, "%.*s%s.dsdn-spare-%u", KEPT_LEN, name, hash,
                       (uint8_t)number);
    else
        (void)snprintf(spare.name, sizeof spare.name, "%s", name);
    bucket_id_of(space, spare.name, &spare.id);
    return spare;
}
