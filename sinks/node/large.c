/* large.c: what a node does differently for a large chunk.  It writes every leaf as it comes, copies an
 * upload while that is still under way, and tries to repair damaged leaves before it reports the replica. */
#include "sinks/node/private.h"

#include "net/backoff.h"
#include "sinks/transfer/frame.h"

#include <stdlib.h>

enum {
    MEND_MS = 3600000, /* of failed repairs, before a damaged replica is reported */
    BACKLOG = 32,      /* leaves that wait for the disk, above which no more are requested */
    STEP_MS = 5,       /* between two steps of the store */
    FOLLOW_SECTIONS = 2,
    FOLLOW_MS = 100, /* until an upload is copied further; doubled while nothing comes */
    FOLLOW_MAX_MS = 30000
};

bool node_resumes(struct dsdn_node *n, struct task *t, const struct dsdn_node_job *job, uint64_t now_ms)
{
    if (job->code != DSDN_E_AGAIN || !dsdn_size_is_large(job->size)) return false;
    t->next_ms = now_ms + STEP_MS;
    node_rest(n, t);
    return true;
}

/* ---- leaves ---- */

void dsdn_node_section(struct dsdn_node *n, const uint8_t chunk[32], uint32_t number, const uint8_t *hashes,
                       const uint8_t *path)
{
    struct slot *slot = node_slot(n, chunk);
    if (!slot || slot->ended || number >= dsdn_sections(slot->size)) return;
    if (!slot->sections) slot->sections = calloc(dsdn_sections(slot->size), sizeof *slot->sections);
    if (!slot->sections)
        node_slot_fail(slot, DSDN_E_NO_MEMORY, NULL);
    else if (!slot->sections[number].leaf_cnt)
        dsdn_section_make(&slot->sections[number], slot->size, number, hashes, path);
}

struct dsdn_node_job *dsdn_node_large_leaf(struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf,
                                           struct dsdn_view bytes, const uint8_t hash[32], bool decoded)
{
    struct dsdn_node_job *job = node_leaf_job(n, chunk, leaf, bytes, decoded);
    if (!job) return NULL;
    const struct dsdn_section *sections = job->slot->sections;
    uint32_t number = leaf / DSDN_SECTION_LEAVES;
    job->section = sections && sections[number].leaf_cnt ? &sections[number] : NULL;
    memcpy(job->hash, hash, 32);
    return job;
}

bool dsdn_node_takes_leaves(struct dsdn_node *n, const uint8_t chunk[32])
{
    const struct slot *slot = node_slot(n, chunk);
    return !slot || slot->jobs < BACKLOG;
}

bool node_slot_abort(struct dsdn_node *n, uint64_t now_ms, struct dsdn_node_out *out)
{
    for (struct slot *slot = n->slots; slot < n->slots + DSDN_NODE_FETCHES_MAX; slot++) {
        if (!slot->used || slot->ended || !slot->code || !dsdn_size_is_large(slot->size)) continue;
        slot->ended = true;
        node_slot_end(n, slot, now_ms);
        *out = (struct dsdn_node_out){.what = DSDN_NODE_STOP, .chunk = slot->chunk};
        return true;
    }
    return false;
}

/* ---- following an upload ---- */

void node_follow_begin(struct slot *slot, struct dsdn_node_out *out)
{
    uint32_t leaf = 0;
    while (leaf + 1 < dsdn_leaves(slot->size) && dsdn_leaf_bit(slot->have, leaf)) leaf++;
    out->follows = slot->follows = true;
    out->offset = leaf * DSDN_LEAF_BYTES;
    uint64_t end = ((uint64_t)leaf / DSDN_SECTION_LEAVES + FOLLOW_SECTIONS) * DSDN_CHUNK_MAX;
    out->len = end < slot->size ? (uint32_t)end - out->offset : 0;
}

/* That the others have nothing more is no trouble.  The next reservation tells whether the chunk is complete.
 */
void node_follow_end(struct dsdn_node *n, struct task *t, const struct slot *slot, uint64_t now_ms)
{
    t->idle_rounds = slot->advanced ? 0 : t->idle_rounds + 1;
    t->next_ms =
        slot->code && t->follows ? now_ms + backoff_after(t->idle_rounds + 1, FOLLOW_MS, FOLLOW_MAX_MS) : 0;
    node_rest(n, t);
}

/* ---- damage ---- */

void node_mend(struct dsdn_node *n, struct task *t, uint64_t now_ms)
{
    if (!dsdn_size_is_large(t->size)) return;
    if (t->aim == AIM_REPORT && !t->examined) { /* the next job finds out whether it has holes or is gone */
        t->aim = AIM_RESTORE;
        t->have = HAVE_UNKNOWN;
        t->examined = true;
        t->report_ms = now_ms + MEND_MS;
    }
    if (t->aim != AIM_RESTORE || !t->report_ms || t->have != HAVE_NO) return;
    if (t->mends && now_ms < t->report_ms) {
        if (t->report_ms < n->pass_due) n->pass_due = t->report_ms;
        return;
    }
    t->aim = AIM_REPORT;
    t->report_ms = t->next_ms = 0;
}
