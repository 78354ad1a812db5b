#include "sinks/node/denial.h"

#include "roles/chain/queries.h"
#include "roles/duties/former.h"
#include "roles/protocol.h"
#include "roles/storage/chunk.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"
#include "sinks/node/duty_read.h"

#include <stdlib.h>

/* ---- what is denied ---- */

int dsdn_denial_compare(const void *key, const void *other)
{
    return memcmp(key, other, 32);
}

static bool lists(const struct dsdn_denial *d, const uint8_t key[32])
{
    return d->key_cnt && !dsdn_zero32(key) && bsearch(key, d->keys, d->key_cnt, 32, dsdn_denial_compare);
}

/* A user's buckets belong to the keys of their spaces, which the log relates to the user only as payer. */
static bool lists_payer(const struct dsdn_denial *d, const struct dsdn_state *s, const uint8_t owner[32])
{
    uint32_t lease = d->key_cnt ? dsdn_lease_find(s, owner) : DSDN_NO_ROW;
    return lease != DSDN_NO_ROW && lists(d, dsdn_lease_at(s, lease)->payer);
}

static bool denies_object(const struct dsdn_denial *d, const struct dsdn_state *s,
                          const struct dsdn_row_object *o)
{
    return lists(d, o->object) || lists(d, o->root) || lists(d, o->owner) || lists_payer(d, s, o->owner) ||
           (d->follows_blocklist && dsdn_object_blocked(s, o));
}

static const struct dsdn_row_object *object_of(const struct dsdn_state *s, uint32_t chunk)
{
    return dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object);
}

bool dsdn_denies_chunk(const struct dsdn_denial *d, const struct dsdn_state *s, uint32_t chunk)
{
    return denies_object(d, s, object_of(s, chunk));
}

/* ---- requests ---- */

/* An upload begins before the log has its rows. */
static bool denies_offer(const struct dsdn_denial *d, const struct dsdn_state *s, const uint8_t owner[32],
                         const uint8_t root[32])
{
    struct dsdn_row_object coming = {.size = 0};
    memcpy(coming.owner, owner, 32);
    memcpy(coming.root, root, 32);
    dsdn_object_key(owner, root, coming.object);
    return denies_object(d, s, &coming);
}

static int judge_read(const struct dsdn_state *s, const uint8_t peer[32], uint32_t chunk)
{
    uint32_t reader = dsdn_node_find(s, peer);
    if (reader == DSDN_NO_ROW) return DSDN_E_NOT_FOUND;
    if (dsdn_read_is_repair(s, reader, chunk)) return DSDN_OK;
    return dsdn_placement_want(s, chunk) ? DSDN_E_AGAIN
                                         : DSDN_E_NOT_FOUND; /* it may have seen its assignment first */
}

int dsdn_denial_judge(const struct dsdn_denial *d, const struct dsdn_state *s, const uint8_t peer[32],
                      const struct dsdn_ask *ask)
{
    uint32_t chunk = dsdn_chunk_find(s, ask->chunk);
    if (chunk == DSDN_NO_ROW)
        return ask->kind == DSDN_ASK_OFFER && denies_offer(d, s, peer, ask->offer.object) ? DSDN_E_AUTHORITY
                                                                                          : DSDN_OK;
    if (!dsdn_denies_chunk(d, s, chunk)) return DSDN_OK;
    switch (ask->kind) {
    case DSDN_ASK_OFFER:
    case DSDN_ASK_PUT:
    case DSDN_ASK_COMMIT: return DSDN_E_AUTHORITY;
    case DSDN_ASK_LEAVES:
    case DSDN_ASK_GET: return d->erases ? DSDN_E_NOT_FOUND : judge_read(s, peer, chunk);
    default: return d->erases ? DSDN_E_NOT_FOUND : DSDN_OK;
    }
}

/* ---- files ---- */

enum dsdn_loss dsdn_denial_loss(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    uint32_t replica = dsdn_query_replica(s, chunk, node);
    if (replica == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk)) return DSDN_LOSS_NONE;
    const struct dsdn_row_replica *r = dsdn_replica_at(s, replica);
    const struct dsdn_row_object *o = object_of(s, chunk);
    bool live = r->state == DSDN_REPLICA_LIVE;
    if (r->state == DSDN_REPLICA_ASSIGNED || dsdn_chunk_at(s, chunk)->live_cnt > live ||
        dsdn_piece_rebuildable(s, chunk))
        return DSDN_LOSS_NONE;
    bool liable = dsdn_stake_judged(s) && (live || r->deadline_ms) &&
                  (o->rf > 1 || dsdn_chunk_is_piece(s, chunk));
    bool excused = !dsdn_protocol_is_outdated(dsdn_head(s)->version) && dsdn_object_blocked(s, o);
    return liable && !excused ? DSDN_LOSS_STAKE : DSDN_LOSS_DATA;
}

static bool is_erasable(const struct dsdn_denial *d, const struct dsdn_state *s, uint32_t chunk,
                        uint32_t node)
{
    if (!dsdn_denies_chunk(d, s, chunk)) return false;
    bool replaced =
        dsdn_chunk_at(s, chunk)->live_cnt >= object_of(s, chunk)->rf || dsdn_chunk_to_go(s, chunk);
    return d->erases || (replaced && dsdn_query_replica(s, chunk, node) == DSDN_NO_ROW);
}

/* Leaves one entry for each content, the one with the greatest loss, and returns their number. */
static uint32_t merge_files(struct dsdn_denied_file *files, uint32_t cnt)
{
    uint32_t kept = 0;
    qsort(files, cnt, sizeof *files, dsdn_denial_compare);
    for (uint32_t i = 0; i < cnt; i++) {
        if (!kept || !dsdn_equal32(files[kept - 1].content, files[i].content))
            files[kept++] = files[i];
        else if (files[i].loss > files[kept - 1].loss)
            files[kept - 1] = files[i];
    }
    return kept;
}

/* Chunks on other nodes count too.  Otherwise a denied owner could declare the content of anybody's chunk,
 * and so erase its spare copies. */
static void mark_shared(const struct dsdn_denial *d, const struct dsdn_state *s, uint32_t node,
                        struct dsdn_denied_file *files, uint32_t cnt)
{
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; cnt && row < chunks->row_end; row++) {
        if (!dsdn_table_live(chunks, row)) continue;
        struct dsdn_denied_file *file = bsearch(dsdn_chunk_content(dsdn_chunk_at(s, row)), files, cnt,
                                                sizeof *files, dsdn_denial_compare);
        if (!file || dsdn_chunk_to_go(s, row) || is_erasable(d, s, row, node)) continue;
        file->shared |= dsdn_former_content(s, row) || dsdn_query_replica(s, row, node) != DSDN_NO_ROW;
    }
}

struct dsdn_denied_file *dsdn_denial_files(const struct dsdn_denial *d, const struct dsdn_state *s,
                                           uint32_t node, uint32_t *cnt)
{
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    struct dsdn_denied_file *files =
        malloc(((size_t)chunks->live_cnt + 1) * sizeof *files); /* mostly never touched */
    *cnt = 0;
    if (!files) return NULL;
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        if (!dsdn_table_live(chunks, row) || !is_erasable(d, s, row, node)) continue;
        struct dsdn_denied_file *file = &files[(*cnt)++];
        *file = (struct dsdn_denied_file){.loss = dsdn_denial_loss(s, row, node)};
        memcpy(file->content, dsdn_chunk_content(dsdn_chunk_at(s, row)), 32);
        memcpy(file->object, object_of(s, row)->object, 32);
    }
    *cnt = merge_files(files, *cnt);
    mark_shared(d, s, node, files, *cnt);
    return files;
}
