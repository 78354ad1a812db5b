#include "sinks/node/holdback.h"

#include "roles/authority/isolation.h"

static struct dsdn_held_leaf *find(struct dsdn_holdback *h, const uint8_t content[32], uint64_t now_ms)
{
    for (uint32_t i = 0; i < DSDN_HOLDBACK_SLOTS; i++)
        if (now_ms < h->slots[i].free_ms && dsdn_equal32(h->slots[i].content, content)) return &h->slots[i];
    return NULL;
}

static void end_at(struct dsdn_held_leaf *held, uint64_t end_ms)
{
    held->end_ms = end_ms;
    held->free_ms = end_ms + DSDN_HOLDBACK_PAUSE_MS;
}

static bool begin(struct dsdn_holdback *h, const uint8_t content[32], const struct dsdn_job *job, uint64_t now_ms)
{
    struct dsdn_held_leaf *unused = NULL;
    uint32_t running = 0;
    for (uint32_t i = 0; i < DSDN_HOLDBACK_SLOTS; i++) {
        running += now_ms < h->slots[i].end_ms;
        if (now_ms >= h->slots[i].free_ms) unused = &h->slots[i];
    }
    if (!unused || running == DSDN_HOLDBACK_AT_ONCE || job->ask.hold_ms > DSDN_HOLD_MAX_MS || find(h, content, now_ms)) return false;
    memcpy(unused->content, content, 32);
    memcpy(unused->peer, job->peer.id, 32);
    unused->leaf = job->ask.leaf;
    end_at(unused, now_ms + job->ask.hold_ms);
    return true;
}

static bool release(struct dsdn_holdback *h, const uint8_t content[32], const struct dsdn_job *job, uint64_t now_ms)
{
    struct dsdn_held_leaf *held = find(h, content, now_ms);
    if (!held || held->leaf != job->ask.leaf || !dsdn_equal32(held->peer, job->peer.id)) return false;
    if (now_ms < held->end_ms) end_at(held, now_ms);
    return true;
}

static uint32_t leaf_asked(const struct dsdn_ask *ask, const uint8_t node[32], uint32_t size)
{
    if (ask->kind == DSDN_ASK_GET) return ask->leaf;
    return dsdn_challenge_draw(ask->random, ask->chunk, node, size) / (DSDN_LEAF_BYTES / DSDN_TREE_BLOCK);
}

void dsdn_holdback_judge(struct dsdn_holdback *h, const struct dsdn_state *s, const uint8_t node[32],
                         const struct dsdn_door_visit *visit, uint64_t now_ms, struct dsdn_job *job)
{
    const struct dsdn_door_entry *e = &visit->entry;
    const struct dsdn_ask *ask = &job->ask;
    if (visit->refusal) return;
    if (ask->kind == DSDN_ASK_HOLD && e->given && ask->leaf < dsdn_leaves(e->size) && dsdn_isolation_allowed(s, job->peer.id))
        job->held = ask->hold_ms ? begin(h, e->content, job, now_ms) : release(h, e->content, job, now_ms);
    if (ask->kind != DSDN_ASK_GET && ask->kind != DSDN_ASK_CHALLENGE) return;
    const struct dsdn_held_leaf *held = find(h, e->content, now_ms);
    if (!held || now_ms >= held->end_ms || held->leaf != leaf_asked(ask, node, e->size)) return;
    /* Probes pass: otherwise the trials of two holders of one leaf would wait for each other, and both fail. */
    if (!dsdn_isolation_allowed(s, job->peer.id)) job->status = DSDN_STATUS_BUSY;
}
