/* work.c: what a node does with its store, on any thread. */
#include "sinks/node/private.h"

#include "sinks/chunks/midstates.h"
#include "sinks/transfer/frame.h"

#include <stdlib.h>

/* How many siblings the path of the first of cnt leaves has inside their own tree. */
static uint32_t inner(uint32_t cnt)
{
    uint32_t levels = 0;
    while ((1u << levels) < cnt) levels++;
    return levels;
}

/* A path that begins `levels` higher up, at the node with this hash. */
static void raise(struct dsdn_node_job *job, uint32_t levels, const uint8_t hash[32])
{
    memmove(job->path[1], job->path[1 + levels], 32 * (size_t)(job->path_cnt - 1 - levels));
    memcpy(job->path[0], hash, 32);
    job->path_cnt -= levels;
}

/* Room for one leaf and its section. */
struct leaf {
    struct dsdn_section section;
    uint8_t bytes[DSDN_LEAF_BYTES];
    size_t len;
};

/* The store finds a file by its content hash, which anybody can declare with another size or root.  The log
 * would accept a proof under a wrong size, but the file is not served under it (door.c), so the replica would
 * fail its spot checks. */
static int check_declaration(struct dsdn_node_job *job, uint32_t size, const struct leaf *l)
{
    if (size == job->size && dsdn_section_valid(&l->section, size, job->leaf_root)) return DSDN_OK;
    return dsdn_fail(&job->error, DSDN_E_MALFORMED,
                     "its owner declared a size or leaf root that the content does not have");
}

/* The log counts leaves of leaf_size, or blocks of 1,024 bytes; both are nodes of one tree. */
static int show(struct dsdn_chunks *store, struct dsdn_node_job *job, struct leaf *l)
{
    uint32_t unit = job->due.bytes ? DSDN_TREE_BLOCK : job->leaf_size;
    uint8_t hash[32];
    uint64_t at = (uint64_t)job->due.leaf * unit;
    uint32_t leaf = (uint32_t)(at / DSDN_LEAF_BYTES), within = leaf % DSDN_SECTION_LEAVES, size;
    if (at >= job->size || at >= job->have.size)
        return dsdn_fail(&job->error, DSDN_E_MALFORMED,
                         "the log asks for a leaf that the chunk does not have");
    int rc =
        dsdn_chunks_section(store, job->content, leaf / DSDN_SECTION_LEAVES, &l->section, &size, &job->error);
    if (!rc && job->work == WORK_PROVE) rc = check_declaration(job, size, l);
    if (rc) return rc;
    if (unit >= DSDN_LEAF_BYTES) { /* the hashes say it all; that the bytes are there was checked by `have` */
        uint32_t cnt = unit / DSDN_LEAF_BYTES;
        if (cnt > l->section.leaf_cnt - within) cnt = l->section.leaf_cnt - within;
        job->path_cnt = dsdn_section_leaf_path(&l->section, leaf, job->path);
        dsdn_leaves_root(l->section.hashes[within], cnt, hash);
        raise(job, inner(cnt), hash);
        return DSDN_OK;
    }
    rc = dsdn_chunks_read(store, job->content, leaf, l->bytes, &l->len, &job->error);
    if (rc) return rc;
    size_t from = at % DSDN_LEAF_BYTES, len = l->len - from < unit ? l->len - from : unit;
    job->path_cnt =
        dsdn_section_block_path(&l->section, l->bytes, l->len, (uint32_t)(at / DSDN_TREE_BLOCK), job->path);
    if (job->due.bytes) {
        memcpy(job->block, l->bytes + from, len);
        job->block_len = (uint32_t)len;
        return DSDN_OK;
    }
    dsdn_leaf_hash(l->bytes + from, len, hash);
    raise(job, inner((uint32_t)((len + DSDN_TREE_BLOCK - 1) / DSDN_TREE_BLOCK)), hash);
    return DSDN_OK;
}

/* To have the chunk, whole and on disk, and what the log wants to see of it.  A claim needs only the leaf
 * that was drawn. */
static int prove(struct dsdn_chunks *store, struct dsdn_node_job *job)
{
    const struct dsdn_chunk_have *have = &job->have;
    int rc = dsdn_chunks_have(store, job->content, &job->have, &job->error);
    if (rc) return rc;
    bool partial = have->there_cnt < have->leaf_cnt;
    if (have->place == DSDN_CHUNK_ABSENT || (partial && !dsdn_size_is_large(have->size)))
        return DSDN_E_NOT_FOUND;
    if (have->place == DSDN_CHUNK_STAGED || (partial && job->work == WORK_PROVE))
        rc = dsdn_chunks_commit(store, job->content, 1, job->time_ms, NULL, &job->error);
    if (rc || !job->due.leaves) return rc;
    struct leaf *leaf = malloc(sizeof *leaf);
    if (!leaf) return dsdn_fail(&job->error, DSDN_E_NO_MEMORY, "no memory for a proof");
    rc = show(store, job, leaf);
    free(leaf);
    return rc;
}

/* Stages the intact leaves of a small chunk's damaged file.  Then only the others have to be fetched, and holders whose copies are
 * damaged in different leaves can complete each other.  Whatever fails here is fetched too. */
static void salvage(struct dsdn_chunks *store, struct dsdn_node_job *job)
{
    struct leaf *l = malloc(sizeof *l);
    uint32_t size;
    job->salvages = l && !dsdn_chunks_trash_section(store, job->content, 0, &l->section, &size, NULL) && size == job->size &&
                    !dsdn_chunks_give_leaves(store, job->content, l->section.hashes[0], l->section.leaf_cnt, NULL);
    for (uint32_t i = 0; job->salvages && i < l->section.leaf_cnt; i++)
        if (!dsdn_leaf_bit(job->have.there, i) && !dsdn_chunks_trash_read(store, job->content, i, l->bytes, &l->len, NULL))
            (void)dsdn_chunks_put(store, job->content, i, l->bytes, l->len, l->section.hashes[i], NULL);
    free(l);
}

static int reserve(struct dsdn_chunks *store, struct dsdn_node_job *job)
{
    enum dsdn_chunk_place place;
    int rc = dsdn_chunks_claim(store, job->content, job->size, job->leaf_root, job->time_ms, &place, &job->error);
    /* Somebody offered these bytes with leaves of his own invention, before the log had the chunk. */
    if (rc == DSDN_E_USAGE && !dsdn_chunks_abandon(store, job->content, NULL))
        rc = dsdn_chunks_claim(store, job->content, job->size, job->leaf_root, job->time_ms, &place, &job->error);
    if (!rc) rc = dsdn_chunks_have(store, job->content, &job->have, &job->error);
    if (rc || place != DSDN_CHUNK_STAGED || dsdn_size_is_large(job->size)) return rc;
    salvage(store, job);
    return job->salvages ? dsdn_chunks_have(store, job->content, &job->have, &job->error) : DSDN_OK;
}

static int put_fetched(struct dsdn_chunks *store, struct dsdn_node_job *job, const uint8_t hash[32])
{
    const struct dsdn_leaf_put leaf = {job->leaf, {job->put, job->len}, hash, job->midstates};
    return dsdn_chunks_put_leaf(store, job->content, &leaf, &job->error);
}

/* Leaves may overtake the hashes that they are checked by: whoever comes first brings them. */
static int put(struct dsdn_chunks *store, struct dsdn_node_job *job)
{
    const struct slot *slot = job->slot;
    struct dsdn_chunk_have have;
    int rc = dsdn_chunks_have(store, job->content, &have, &job->error);
    if (!rc && !have.leaves_known && slot->hash_cnt)
        rc = dsdn_chunks_give_leaves(store, job->content, slot->hashes[0], slot->hash_cnt, &job->error);
    if (!rc) rc = put_fetched(store, job, slot->hashes[job->leaf]);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    /* Its owner may have brought it meanwhile. */
    return dsdn_chunks_have(store, job->content, &have, NULL) || have.place != DSDN_CHUNK_STORED ? rc : DSDN_OK;
}

/* PROOF: a decoded leaf is not the declared one. */
static int put_large(struct dsdn_chunks *store, struct dsdn_node_job *job)
{
    int rc =
        job->section ? dsdn_chunks_give_section(store, job->content, job->section, &job->error) : DSDN_OK;
    if (!rc) rc = put_fetched(store, job, job->hash);
    return rc == DSDN_E_CHECKSUM && !job->section ? DSDN_E_PROOF : rc;
}

/* Unless a holder or an earlier attempt gave the leaf hashes, every leaf was decoded.  PROOF: they are not the declared ones. */
static int put_decoded(struct dsdn_chunks *store, struct dsdn_node_job *job)
{
    const struct slot *slot = job->slot;
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    struct dsdn_chunk_have have;
    uint32_t cnt = dsdn_leaves(job->size);
    int rc = dsdn_chunks_have(store, job->content, &have, &job->error);
    if (rc || have.place == DSDN_CHUNK_STORED) return rc;
    bool computed = !have.leaves_known && !slot->hash_cnt;
    for (uint32_t i = 0; i < cnt && computed; i++) {
        if (!(slot->decoded[i / 8] >> i % 8 & 1)) return dsdn_fail(&job->error, DSDN_E_NOT_FOUND, "the leaves fetched earlier are gone");
        dsdn_leaf_hash(slot->piece + (size_t)i * DSDN_LEAF_BYTES, dsdn_leaf_size(job->size, i), hashes[i]);
    }
    if (!have.leaves_known) rc = dsdn_chunks_give_leaves(store, job->content, computed ? hashes[0] : slot->hashes[0], cnt, &job->error);
    for (uint32_t i = 0; i < cnt && !rc; i++) {
        if (!(slot->decoded[i / 8] >> i % 8 & 1)) continue;
        rc = dsdn_chunks_put(store, job->content, i, slot->piece + (size_t)i * DSDN_LEAF_BYTES, dsdn_leaf_size(job->size, i),
                             computed ? hashes[i] : NULL, &job->error);
        if (rc == DSDN_E_CHECKSUM) return DSDN_E_PROOF;
        job->len += dsdn_leaf_size(job->size, i);
    }
    return rc;
}

/* Leaves of the list what is not there. */
static void check(struct dsdn_chunks *store, struct dsdn_node_job *job)
{
    uint32_t gone = 0;
    if (job->lists) job->code = dsdn_chunks_reconcile(store, &job->error);
    for (uint32_t i = 0; i < job->len; i++) {
        struct dsdn_chunk_have have;
        const uint8_t *content = job->bytes + 32 * (size_t)i;
        if (dsdn_chunks_have(store, content, &have, NULL) ||
            (have.place == DSDN_CHUNK_STORED && have.there_cnt == have.leaf_cnt))
            continue;
        memmove(job->bytes + 32 * (size_t)gone++, content, 32);
    }
    job->len = gone;
}

void dsdn_node_work(struct dsdn_chunks *store, struct dsdn_node_job *job)
{
    switch (job->work) {
    case WORK_CHECK: check(store, job); break;
    case WORK_PROVE:
    case WORK_CLAIM: job->code = prove(store, job); break;
    case WORK_RESERVE: job->code = reserve(store, job); break;
    case WORK_LEAF:
        job->code = dsdn_size_is_large(job->size) ? put_large(store, job) : put(store, job);
        break;
    case WORK_DECODED: job->code = put_decoded(store, job); break;
    case WORK_PURGE:
        job->code = dsdn_chunks_drop(store, job->content, DSDN_DROP_PURGE, job->time_ms, &job->error);
        break;
    case WORK_TRASH:
        job->code = dsdn_chunks_drop(store, job->content, DSDN_DROP_TRASH, job->time_ms, &job->error);
        break;
    }
}
