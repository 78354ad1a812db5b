#include "roles/storage/hints.h"

#include "log/hash.h"
#include "roles/storage/queries.h"
#include "statemachine/prepare.h"

_Static_assert(sizeof(struct dsdn_proof_hint) <= sizeof(struct dsdn_hint) && sizeof(struct dsdn_key_hint) <= sizeof(struct dsdn_hint),
               "room for a hint");

enum { LANES = DSDN_PATHS_MAX };

/* ---- proofs of possession ---- */

struct proofs {
    uint32_t cnt;
    struct dsdn_ev_replica_added events[LANES];
    struct dsdn_proof_hint *hints[LANES];
};

static void follow_paths(const struct proofs *q)
{
    struct dsdn_path paths[LANES];
    for (uint32_t i = 0; i < q->cnt; i++) {
        const struct dsdn_ev_replica_added *e = &q->events[i];
        paths[i] = (struct dsdn_path){
            .list = &e->proof_path, .at = e->proof_leaf, .leaves = dsdn_leaf_path_tree(e->proof_leaf, e->proof_path.count)};
    }
    dsdn_paths_follow(paths, q->cnt);
    for (uint32_t i = 0; i < q->cnt; i++) q->hints[i]->path_good = paths[i].whole && dsdn_equal32(paths[i].root, q->events[i].leaf_root);
}

static void hash_proofs(struct proofs *q)
{
    static const uint8_t block_prefix = 0;
    struct dsdn_sha256_job blocks[LANES], draws[LANES];
    uint8_t texts[LANES][DSDN_STORAGE_TEXT_MAX], block_hashes[LANES][32], draw_hashes[LANES][32];
    uint32_t block_cnt = 0, draw_cnt = 0;
    if (!q->cnt) return;
    follow_paths(q);
    for (uint32_t i = 0; i < q->cnt; i++) {
        const struct dsdn_ev_replica_added *e = &q->events[i];
        struct dsdn_proof_hint *hint = q->hints[i];
        hint->block_good = hint->path_good && e->block.len;
        if (hint->block_good) blocks[block_cnt++] = (struct dsdn_sha256_job){&block_prefix, e->block.bytes, 1, e->block.len, block_hashes[i]};
        if (!hint->drawn) continue;
        size_t len = dsdn_leaf_draw_text(hint->origin_hash, e->chunk, e->node, texts[i]);
        draws[draw_cnt++] = (struct dsdn_sha256_job){texts[i], NULL, len, 0, draw_hashes[i]};
    }
    if (block_cnt) dsdn_sha256_many(blocks, block_cnt);
    if (draw_cnt) dsdn_sha256_many(draws, draw_cnt);
    for (uint32_t i = 0; i < q->cnt; i++) {
        struct dsdn_proof_hint *hint = q->hints[i];
        hint->block_good = hint->block_good && dsdn_equal32(block_hashes[i], q->events[i].proof_path.items);
        if (hint->drawn) memcpy(hint->draw, draw_hashes[i], sizeof hint->draw);
    }
    q->cnt = 0;
}

/* origin_hash: a guess at that of the replica; NULL: none. */
static void add_proof(struct proofs *q, struct dsdn_op *op, struct dsdn_hint *room, const uint8_t *origin_hash)
{
    struct dsdn_ev_replica_added *e = &q->events[q->cnt];
    if (!dsdn_decode_replica_added(op->payload, op->payload + op->len, op->version, e)) return;
    if (e->proof_path.count <= 1 && !e->block.len) return; /* nothing to hash */
    struct dsdn_proof_hint *hint = q->hints[q->cnt] = (struct dsdn_proof_hint *)room;
    op->hint = room;
    hint->drawn = origin_hash && e->proof_path.count > 1;
    if (hint->drawn) memcpy(hint->origin_hash, origin_hash, 32);
    if (++q->cnt == LANES) hash_proofs(q);
}

/* A first proof is drawn from the origin of the batch that assigned the replica, which is seldom far back.  This remembers
 * the batch by the hash of the replica's key; entries may displace each other. */
enum { ASSIGNED_MAX = 1024, TOUCH_REPLICA = 2 };

struct assigned {
    uint16_t tag, batch; /* batch + 1; 0: none */
};

static void note_assignment(struct assigned *all, const struct dsdn_op *op, uint32_t batch)
{
    uint64_t hash = op->hash[TOUCH_REPLICA];
    all[hash % ASSIGNED_MAX] = (struct assigned){(uint16_t)(hash >> 16), (uint16_t)(batch + 1)};
}

static const uint8_t *guess_origin(const struct assigned *all, const struct dsdn_op *op, struct dsdn_prepared *const *batches)
{
    uint64_t hash = op->hash[TOUCH_REPLICA];
    const struct assigned *a = &all[hash % ASSIGNED_MAX];
    return a->batch && a->tag == (uint16_t)(hash >> 16) ? batches[a->batch - 1]->batch.header.origin.hash : NULL;
}

/* ---- keys of objects and chunks ---- */

struct keys {
    uint32_t cnt, chunk_cnt;
    struct dsdn_sha256_job jobs[2 * LANES];
    uint8_t texts[2 * LANES][DSDN_STORAGE_TEXT_MAX];
    struct dsdn_ev_chunk_declared chunks[2 * LANES]; /* their keys wait for those of their objects */
    struct dsdn_key_hint *chunk_hints[2 * LANES];
};

static void hash_keys(struct keys *q)
{
    if (q->cnt) dsdn_sha256_many(q->jobs, q->cnt);
    for (uint32_t i = 0; i < q->chunk_cnt; i++) {
        struct dsdn_key_hint *hint = q->chunk_hints[i];
        size_t len = dsdn_chunk_key_text(hint->object, 0, &q->chunks[i], q->texts[i]);
        q->jobs[i] = (struct dsdn_sha256_job){q->texts[i], NULL, len, 0, hint->chunk};
    }
    if (q->chunk_cnt) dsdn_sha256_many(q->jobs, q->chunk_cnt);
    q->cnt = q->chunk_cnt = 0;
}

/* What the author calls the object of an event; NULL if it names none. */
static const uint8_t *object_named(const struct dsdn_op *op, struct dsdn_ev_chunk_declared *chunk)
{
    const uint8_t *end = op->payload + op->len;
    struct dsdn_ev_object_declared object;
    struct dsdn_ev_delete_requested request;
    switch (op->event) {
    case dsdn_EVENT_object_declared: return dsdn_decode_object_declared(op->payload, end, op->version, &object) ? object.object : NULL;
    case dsdn_EVENT_chunk_declared: return dsdn_decode_chunk_declared(op->payload, end, op->version, chunk) ? chunk->object : NULL;
    default: return dsdn_decode_delete_requested(op->payload, end, op->version, &request) && request.kind == 0 ? request.target : NULL;
    }
}

static void add_keys(struct keys *q, struct dsdn_op *op, struct dsdn_hint *room)
{
    struct dsdn_key_hint *hint = (struct dsdn_key_hint *)room;
    const uint8_t *object = object_named(op, &q->chunks[q->chunk_cnt]);
    if (!object) return;
    op->hint = room;
    if (op->event == dsdn_EVENT_chunk_declared) q->chunk_hints[q->chunk_cnt++] = hint;
    size_t len = dsdn_object_key_text(op->author, object, q->texts[q->cnt]);
    q->jobs[q->cnt] = (struct dsdn_sha256_job){q->texts[q->cnt], NULL, len, 0, hint->object};
    if (++q->cnt == 2 * LANES) hash_keys(q);
}

/* ---- batches ---- */

void dsdn_storage_hint(struct dsdn_prepared *const *batches, uint32_t cnt)
{
    struct assigned assigned[ASSIGNED_MAX] = {{0}};
    struct proofs proofs;
    struct keys keys;
    bool derives = false; /* protocol 1 derives no keys, and only the events tell of the version here */
    proofs.cnt = keys.cnt = keys.chunk_cnt = 0;
    for (uint32_t b = 0; b < cnt; b++) derives |= batches[b]->since >= DSDN_PROTOCOL(2, 0, 0);
    for (uint32_t b = 0; b < cnt; b++) {
        struct dsdn_prepared *p = batches[b];
        for (uint32_t i = 0; i < p->op_cnt; i++) {
            struct dsdn_op *op = &p->ops[i];
            switch (op->event) {
            case dsdn_EVENT_replica_assigned:
            case dsdn_EVENT_heal_assigned: note_assignment(assigned, op, b); break;
            case dsdn_EVENT_replica_added: add_proof(&proofs, op, &p->hints[i], guess_origin(assigned, op, batches)); break;
            case dsdn_EVENT_object_declared:
            case dsdn_EVENT_chunk_declared:
            case dsdn_EVENT_delete_requested:
                if (derives) add_keys(&keys, op, &p->hints[i]);
                break;
            default: break;
            }
        }
    }
    hash_proofs(&proofs);
    hash_keys(&keys);
}
