/* heights_keep.c: which heights and steps are stored and announced.
 *
 * A step has 12 KB with 100 validators, an empty height less than 2 KB.  So only the newest step is held for those who follow the
 * head, and few are stored.  When the validator set has moved away from that of the last stored step, two consecutive steps are
 * stored.  Every set between two stored steps is then close to the later one's, or directly precedes it, so a receiver can verify
 * the next stored step from any earlier header, whoever gave it that one. */
#include "adapters/p2p/heights_private.h"

#include <stdlib.h>

enum {
    /* A step is stored at least so often. */
    STORE_HEIGHTS = 256,
    STORE_BYTES = 4 << 20,
    STORE_MS = 3600000,
    /* A step is announced with blobs, and when the time of the headers reaches a multiple of ANNOUNCE_MS.  All peers with a
     * Celestia node thus choose the same heights, and hearing several costs no more than hearing one. */
    ANNOUNCE_MS = 18000,
    ANNOUNCE_HEIGHTS = 8, /* on a fast chain */
    QUIET_MS = 10000,     /* on one that has stopped */
    PROMPT_MS = 60000,
};

static const struct dsdn_view nothing = {NULL, 0};

bool step_set(struct step *s, struct dsdn_view bytes)
{
    struct dsdn_header_link link;
    s->height = s->bytes.len = 0;
    if (!dsdn_step_link_read(bytes, &link) || dsdn_buffer_add(&s->bytes, bytes.bytes, bytes.len, NULL)) return false;
    s->height = link.height;
    s->time_ms = link.time_ms;
    memcpy(s->hash, link.hash, 32);
    return true;
}

void keep_open(struct heights *h)
{
    struct proof_store *store = h->options.store;
    struct dsdn_buffer bytes = {NULL, 0, 0};
    struct height_span span;
    if (!store || !store->ops->spans(store, &span, 1)) return;
    h->end = span.last;
    h->due = true;
    uint64_t at = store->ops->find_step(store, span.last, span.first);
    if (at && store->ops->read_step(store, at, &bytes) && step_set(&h->stored, (struct dsdn_view){bytes.bytes, bytes.len}))
        (void)step_set(&h->announced, step_view(&h->stored));
    dsdn_buffer_free(&bytes);
}

/* A Celestia node's commit is checked before it is passed on, or peers would ban us for it. */
static bool verify_candidate(struct heights *h)
{
    struct dsdn_light_trusted unused;
    if (!h->candidate.height || h->candidate_verified) return h->candidate.height != 0;
    h->status.steps_verified++;
    h->candidate_verified = dsdn_step_anchor(step_view(&h->candidate), h->candidate.hash, NULL, NULL, &unused, NULL) == DSDN_LIGHT_VERIFIED;
    if (!h->candidate_verified) h->candidate.height = 0;
    return h->candidate_verified;
}

static void announce_candidate(struct heights *h)
{
    if (h->candidate.height > h->end || !verify_candidate(h)) return;
    const struct step older = h->announced;
    h->announced = h->candidate;
    h->candidate = (struct step){.bytes = older.bytes};
    h->due = false;
    struct proof_store *store = h->options.store;
    if (store && store->ops->note_step && h->announced.height > h->stored.height)
        store->ops->note_step(store, h->announced.height, step_view(&h->announced));
    heights_announce(h);
}

static void note_stored(struct heights *h, const struct step *s)
{
    (void)step_set(&h->stored, step_view(s));
    h->unsigned_bytes = 0;
}

static void store_step(struct heights *h, const struct step *s)
{
    struct proof_store *store = h->options.store, *spare = h->options.spare;
    if (s->height <= h->stored.height) return;
    if ((store && store->ops->add_step(store, s->height, step_view(s))) || (spare && spare->ops->add_step(spare, s->height, step_view(s))))
        note_stored(h, s);
}

/* Moves on to the store what the spare took while it failed.  False: it still fails. */
static bool close_gap(const struct heights *h, const struct dsdn_da_height *height)
{
    struct proof_store *store = h->options.store, *spare = h->options.spare;
    struct dsdn_buffer proof = {NULL, 0, 0}, step = {NULL, 0, 0};
    struct height_span span;
    bool stored = true;
    if (!spare || !store->ops->spans(store, &span, 1)) return true;
    for (uint64_t at = span.last + 1; stored && at < height->height && spare->ops->read(spare, at, 0, UINT32_MAX, &proof); at++) {
        (void)spare->ops->read_step(spare, at, &step);
        stored = store->ops->add(store, at, height->time_ms, (struct dsdn_view){proof.bytes, proof.len}, (struct dsdn_view){step.bytes, step.len});
        proof.len = step.len = 0;
    }
    dsdn_buffer_free(&proof);
    dsdn_buffer_free(&step);
    return stored;
}

static void store_height(struct heights *h, const struct dsdn_da_height *height, bool with_step)
{
    struct proof_store *store = h->options.store, *spare = h->options.spare;
    struct dsdn_view step = with_step ? height->step : nothing;
    if (!store || !close_gap(h, height) || !store->ops->add(store, height->height, height->time_ms, height->proof, step)) {
        h->status.not_stored += store != NULL;
        if (!spare || !spare->ops->add(spare, height->height, height->time_ms, height->proof, step)) return;
    }
    h->end = height->height;
    h->unsigned_bytes += height->proof.len;
    h->new_bytes += height->proof.len;
    if (with_step) note_stored(h, &h->candidate);
}

/* Makes the step of a height the candidate.  True: it is to be stored. */
static bool take_step(struct heights *h, const struct dsdn_da_height *height, bool verified)
{
    bool begins = !h->stored.height || height->height > h->end + 1;
    bool moved = !begins && !dsdn_steps_are_close(step_view(&h->stored), height->step);
    if (moved) store_step(h, verify_candidate(h) ? &h->candidate : &h->announced);
    if (!step_set(&h->candidate, height->step)) return false;
    h->candidate_verified = verified;
    if (h->swarm) h->candidate_ms = swarm_now(h->swarm);
    bool needed = begins || moved || height->height - h->stored.height >= STORE_HEIGHTS ||
                  h->unsigned_bytes + height->proof.len >= STORE_BYTES || height->time_ms - h->stored.time_ms >= STORE_MS;
    return needed && verify_candidate(h);
}

void heights_keep_nothing(struct heights *h)
{
    h->options.store = h->options.spare = NULL;
}

void keep_height(struct heights *h, const struct dsdn_da_height *height, bool step_verified)
{
    if (!h->options.store && !h->options.spare) return;
    if (height->height < h->end || height->height <= h->announced.height || !height->proof.len) return;
    bool stores_step = height->step.len && take_step(h, height, step_verified);
    if (height->height == h->end && stores_step)
        store_step(h, &h->candidate);
    else if (stores_step || (h->end && height->height == h->end + 1)) /* a span begins with a step */
        store_height(h, height, stores_step);
    h->due = h->due || height->blob_cnt || height->time_ms / ANNOUNCE_MS != h->end_time_ms / ANNOUNCE_MS ||
             height->height - h->announced.height >= ANNOUNCE_HEIGHTS || (h->swarm && swarm_now(h->swarm) < h->prompt_until_ms);
    h->end_time_ms = height->time_ms;
    if (stores_step || (height->step.len && step_verified)) announce_candidate(h);
}

struct dsdn_view heights_newest_step(const struct heights *h)
{
    return step_view(&h->announced);
}

void keep_flush(struct heights *h)
{
    if (h->due) announce_candidate(h);
}

/* A member of the committee signs a batch only once it has read the leader's newest height, and a turn is shorter than ANNOUNCE_MS. */
void keep_note_follower(struct heights *h, const struct swarm_peer *peer)
{
    if (peer->standing.roles >> ROLE_COORDINATOR & 1) h->prompt_until_ms = swarm_now(h->swarm) + PROMPT_MS;
}

void keep_tick(struct heights *h)
{
    if (h->candidate.height && swarm_now(h->swarm) - h->candidate_ms >= QUIET_MS) announce_candidate(h);
}

void keep_close(struct heights *h)
{
    if (h->options.store) store_step(h, h->candidate.height <= h->end && verify_candidate(h) ? &h->candidate : &h->announced);
}

/* ---- heights that the store lacks ---- */

struct heights_gap {
    struct heights kept; /* for its choice of steps; it never announces */
    uint64_t last;
};

bool heights_find_gap(struct heights *h, uint64_t start, uint32_t most, uint64_t *first, struct dsdn_origin *above)
{
    struct proof_store *store = h->options.store;
    struct height_span spans[2];
    struct dsdn_header_link link;
    uint32_t cnt = store ? store->ops->spans(store, spans, 2) : 0;
    if (cnt == 2 && start <= spans[1].last) start = spans[1].last + 1;
    if (!cnt || start >= spans[0].first || !proof_store_link(store, spans[0].first, &link)) return false;
    *first = link.height - start > most ? link.height - most : start;
    *above = (struct dsdn_origin){.height = link.height, .time_ms = link.time_ms};
    memcpy(above->hash, link.hash, 32);
    return true;
}

struct heights_gap *heights_gap_new(const struct heights *h, struct proof_store *into, uint64_t last)
{
    struct heights_gap *g = malloc(sizeof *g);
    if (g) *g = (struct heights_gap){.kept = {.swarm = h->swarm, .options.store = into}, .last = last};
    return g;
}

/* The last height has its step too, so the first one of the span above verifies as its direct successor. */
bool heights_gap_add(struct heights_gap *g, const struct dsdn_da_height *height, bool from_node)
{
    struct heights *h = &g->kept;
    if (!height->proof.len || (from_node && !height->step.len)) return false;
    bool stores_step = from_node ? take_step(h, height, false) || (height->height == g->last && verify_candidate(h))
                                 : height->step.len && step_set(&h->candidate, height->step);
    if (stores_step || !from_node || height->height == h->end + 1) store_height(h, height, stores_step);
    return h->end == height->height;
}

void heights_gap_free(struct heights_gap *g)
{
    if (!g) return;
    dsdn_buffer_free(&g->kept.stored.bytes);
    dsdn_buffer_free(&g->kept.candidate.bytes);
    free(g);
}
