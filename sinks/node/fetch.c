/* fetch.c: chunks on their way in: room first, then the leaves as they come. */
#include "sinks/node/private.h"

#include "roles/duties/duties.h"
#include "roles/duties/former.h"
#include "roles/storage/copies.h"
#include "sinks/node/midstates.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    FULL_MS = 60000,   /* no fetch for so long after a full disk */
    SALVAGE_TRIES = 4, /* that follow each other quickly, since other holders may be just salvaging their own copies ... */
    SALVAGE_HASTE = 20 /* ... and by this factor */
};

struct slot *node_slot(struct dsdn_node *n, const uint8_t chunk[32])
{
    for (uint32_t i = 0; i < DSDN_NODE_FETCHES_MAX; i++)
        if (n->slots[i].used && !n->slots[i].stopped && dsdn_equal32(n->slots[i].chunk, chunk))
            return &n->slots[i];
    return NULL;
}

bool node_refute(struct dsdn_node *n, struct task *t, uint64_t now_ms)
{
    t->refutes = t->rebuilds && t->aim == AIM_PROVE;
    if (t->refutes) node_ready(n, t, now_ms);
    return t->refutes;
}

/* The end of a fetch, once all its leaves are written or not. */
void node_slot_end(struct dsdn_node *n, struct slot *slot, uint64_t now_ms)
{
    if (!slot->ended || slot->jobs) return;
    struct task *t = slot->stopped ? NULL : node_task(n, slot->chunk);
    slot->used = false;
    free(slot->piece);
    free(slot->sections);
    slot->piece = NULL;
    slot->sections = NULL;
    n->news = true;
    if (!t || !node_lacks(t)) return;
    if (slot->inconsistent && t->step == STEP_FETCH && node_refute(n, t, now_ms)) return;
    if (slot->code == DSDN_E_NO_SPACE) n->full_ms = now_ms + FULL_MS;
    if (slot->follows && slot->code != DSDN_E_NO_SPACE) {
        node_follow_end(n, t, slot, now_ms);
        return;
    }
    if (slot->lengthy && slot->advanced) t->tries = 0; /* a transfer of hours may break often */
    if (!slot->code) t->have = HAVE_YES; /* to be committed */
    if (t->aim == AIM_REPORT) {          /* the log has not heard yet that it was gone */
        if (slot->code) t->next_ms = now_ms + n->options.pause_ms;
    } else if (slot->code) {
        node_fail(n, t, slot->code, slot->why, now_ms);
        if (slot->salvages && t->tries <= SALVAGE_TRIES) t->next_ms = now_ms + n->options.pause_ms / SALVAGE_HASTE;
    } else {
        t->step = STEP_REST;
        t->next_ms = 0;
    }
}

void node_slot_fail(struct slot *slot, int code, const struct dsdn_error *error)
{
    if (slot->code) return;
    slot->code = code;
    snprintf(slot->why, sizeof slot->why, "%s",
             error && *error->message ? error->message : dsdn_error_text(code));
}

/* Somebody else decided about a chunk that is on its way. */
bool node_slot_stop(struct dsdn_node *n, struct dsdn_node_out *out)
{
    for (uint32_t i = 0; i < DSDN_NODE_FETCHES_MAX; i++) {
        struct slot *slot = &n->slots[i];
        if (!slot->used || slot->stopped) continue;
        const struct task *t = node_task(n, slot->chunk);
        if (t && node_lacks(t)) continue;
        slot->stopped = true;
        bool begun = !slot->open && !slot->ended && slot->hash_cnt != UINT32_MAX;
        slot->ended = true;
        node_slot_end(n, slot, 0);
        if (!begun) continue;
        *out = (struct dsdn_node_out){.what = DSDN_NODE_STOP, .chunk = slot->chunk};
        return true;
    }
    return false;
}

void dsdn_node_leaves(struct dsdn_node *n, const uint8_t chunk[32], const uint8_t *hashes, uint32_t cnt)
{
    struct slot *slot = node_slot(n, chunk);
    if (!slot || slot->jobs || cnt > DSDN_LEAVES_MAX) return;
    memcpy(slot->hashes, hashes, 32 * (size_t)cnt);
    slot->hash_cnt = cnt;
}

struct dsdn_node_job *node_leaf_job(struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf,
                                    struct dsdn_view bytes, bool copies)
{
    struct slot *slot = node_slot(n, chunk);
    if (!slot || slot->ended) return NULL;
    struct dsdn_node_job *job = node_job(WORK_LEAF, NULL, n->log_ms, copies ? bytes.len : 0);
    if (!job) {
        node_slot_fail(slot, DSDN_E_NO_MEMORY, NULL);
        return NULL;
    }
    memcpy(job->chunk, chunk, 32);
    memcpy(job->content, slot->content, 32);
    job->put = copies ? memcpy(job->bytes, bytes.bytes, bytes.len) : bytes.bytes;
    job->size = slot->size;
    job->slot = slot;
    job->leaf = leaf;
    job->len = (uint32_t)bytes.len;
    slot->jobs++;
    return job;
}

struct dsdn_node_job *dsdn_node_leaf(struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf,
                                     const uint8_t *bytes, uint32_t len)
{
    return node_leaf_job(n, chunk, leaf, (struct dsdn_view){bytes, len}, false);
}

void dsdn_node_leaf_midstates(struct dsdn_node_job *job, const struct dsdn_midstates *midstates)
{
    job->midstates = midstates;
}

void dsdn_node_fetched(struct dsdn_node *n, const uint8_t chunk[32], int code, const struct dsdn_error *error,
                       uint64_t now_ms)
{
    struct slot *slot = node_slot(n, chunk);
    if (!slot) return;
    if (code) node_slot_fail(slot, code, error);
    slot->ended = true;
    node_slot_end(n, slot, now_ms);
}

void dsdn_node_decoded_leaf(struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes, uint32_t len)
{
    struct slot *slot = node_slot(n, chunk);
    const struct task *t = node_task(n, chunk);
    if (!slot || slot->ended || slot->code) return;
    if (!slot->piece && (!t || !(slot->piece = malloc(t->size)))) {
        node_slot_fail(slot, DSDN_E_NO_MEMORY, NULL);
        return;
    }
    memcpy(slot->piece + (size_t)leaf * DSDN_LEAF_BYTES, bytes, len);
    slot->decoded[leaf / 8] |= (uint8_t)(1 << leaf % 8);
}

struct dsdn_node_job *dsdn_node_decoded(struct dsdn_node *n, const uint8_t chunk[32], int code, const struct dsdn_error *error,
                                        uint64_t now_ms)
{
    struct slot *slot = node_slot(n, chunk);
    const struct task *t = node_task(n, chunk);
    if (!slot) return NULL;
    bool written = dsdn_size_is_large(slot->size);
    struct dsdn_node_job *job =
        code || written || slot->code || !t ? NULL : node_job(WORK_DECODED, t, n->log_ms, 0);
    if (job) {
        job->slot = slot;
        slot->jobs++;
    }
    slot->inconsistent |= code != 0;
    dsdn_node_fetched(n, chunk, code || written || job ? code : DSDN_E_NO_MEMORY, error, now_ms);
    return job;
}

/* Whom to ask: the source that the log names, the other live holders; when there is none, whoever had it. */
static uint32_t sources(struct dsdn_node *n, const struct dsdn_state *s, const uint8_t chunk[32],
                        uint8_t out[DSDN_NODE_SOURCES][32])
{
    uint32_t row = dsdn_chunk_find(s, chunk), cnt = 0, first = DSDN_NO_ROW;
    uint32_t me = dsdn_node_find(s, n->options.key->public_key);
    if (row == DSDN_NO_ROW || me == DSDN_NO_ROW) return 0;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    const struct task *t = node_task(n, chunk);
    uint32_t own = dsdn_query_replica(s, row, me);
    if (own != DSDN_NO_ROW) first = dsdn_replica_at(s, own)->heal_from;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        uint32_t replica = dsdn_query_replica(s, row, k->holders[i]);
        if (k->holders[i] == me || replica == DSDN_NO_ROW ||
            (dsdn_replica_at(s, replica)->state != DSDN_REPLICA_LIVE && !(t && t->follows)))
            continue;
        uint32_t at = cnt++;
        if (k->holders[i] == first && at) {
            memcpy(out[at], out[0], 32);
            at = 0;
        }
        memcpy(out[at], dsdn_node_at(s, k->holders[i])->id, 32);
    }
    /* The live ones may all be on nodes that left and were switched off, or that withhold the chunk.  And a
     * suspect holder of a large chunk may have the leaves that they lack. */
    bool doubtful = dsdn_size_is_large(k->size) || !cnt || !dsdn_copies_staying(s, row) || (t && t->tries);
    for (uint32_t i = 0; i < k->suspects_cnt && doubtful && cnt < DSDN_NODE_SOURCES; i++)
        if (k->suspects[i] != me) memcpy(out[cnt++], dsdn_node_at(s, k->suspects[i])->id, 32);
    uint32_t departed[DSDN_NODE_SOURCES], more = dsdn_follow_departed(s, row, departed, DSDN_NODE_SOURCES - cnt);
    if (dsdn_chunk_lost(s, row)) more += dsdn_former_holders(s, row, departed + more, DSDN_NODE_SOURCES - cnt - more);
    for (uint32_t i = 0; i < more; i++) memcpy(out[cnt++], dsdn_node_at(s, departed[i])->id, 32);
    return cnt;
}

/* Room is reserved: the transfer can begin. */
bool node_slot_begin(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out)
{
    for (uint32_t i = 0; i < DSDN_NODE_FETCHES_MAX; i++) {
        struct slot *slot = &n->slots[i];
        struct task *t = slot->used && slot->open ? node_task(n, slot->chunk) : NULL;
        if (!t || !node_lacks(t)) continue;
        slot->open = false;
        *out = (struct dsdn_node_out){.what = DSDN_NODE_FETCH,
                                      .chunk = slot->chunk,
                                      .leaf_root = t->leaf_root,
                                      .size = t->size,
                                      .have = slot->have};
        if (t->follows) node_follow_begin(slot, out);
        out->source_cnt = sources(n, v->state, slot->chunk, out->sources);
        if (t->rebuilds || t->gleans) out->stripe = dsdn_stripe_sources(v->state, dsdn_chunk_find(v->state, slot->chunk), &n->stripe);
        if (out->stripe) n->stripe.piece[n->stripe.row].doubtful = false; /* a copy costs a k-th of decoding, so it is worth a try */
        if (out->source_cnt || out->stripe) return true;
        node_slot_fail(slot, DSDN_E_NOT_FOUND, NULL);
        slot->ended = true;
        node_slot_end(n, slot, v->now_ms);
    }
    return false;
}

void node_leaf_done(struct dsdn_node *n, const struct dsdn_node_job *job, uint64_t now_ms)
{
    struct slot *slot = &n->slots[job->slot - n->slots];
    slot->jobs--;
    slot->inconsistent |=
        (job->work == WORK_DECODED || dsdn_size_is_large(job->size)) && job->code == DSDN_E_PROOF;
    slot->advanced |= !job->code;
    if (job->code)
        node_slot_fail(slot, job->code, &job->error);
    else
        n->counts.fetched_bytes += job->len;
    node_slot_end(n, slot, now_ms);
}

/* Room for a chunk, or none.  Its task may have become another one meanwhile. */
void node_reserved(struct dsdn_node *n, const struct dsdn_node_job *job, uint64_t now_ms)
{
    struct slot *slot = node_slot(n, job->chunk);
    if (!slot || slot->hash_cnt != UINT32_MAX) return; /* a stopped slot's job has answered for it */
    slot->hash_cnt = 0;
    slot->salvages = job->salvages;
    memcpy(slot->have, job->have.there, sizeof slot->have);
    slot->ended = job->code || (job->have.place == DSDN_CHUNK_STORED && !dsdn_size_is_large(job->size)) ||
                  job->have.there_cnt == job->have.leaf_cnt;
    slot->open = !slot->ended;
    if (job->code) node_slot_fail(slot, job->code, &job->error);
    node_slot_end(n, slot, now_ms);
}
