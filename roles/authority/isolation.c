#include "roles/authority/isolation.h"

#include "roles/authority/liveness.h"
#include "roles/committee/queries.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"

enum {
    CONTROL_WEIGHT = 2,
    LAPSE_WEIGHT = 3,
    BAD_REPLICA_WEIGHT = 6,
    LAPSES_MAX = LAPSE_WEIGHT * DSDN_ISOLATION_EVIDENCE,
    HURRY_TRIALS = 32,
    CALM_TRIALS_OF_24 = 3, /* how many probes are trials */
    HURRIED_TRIALS_OF_24 = 16,
    FIRST_PROBES = 8 /* are never trials: uploads wait for them */
};

bool dsdn_isolation_allowed(const struct dsdn_state *s, const uint8_t key[32])
{
    return dsdn_equal32(key, dsdn_head(s)->authority) || dsdn_committee_seated(s, dsdn_head(s)->authority_epoch, key);
}

bool dsdn_isolation_quarantined(const struct dsdn_row_node *n)
{
    return n->status == DSDN_NODE_QUARANTINED && n->cause == DSDN_CAUSE_DECISION && n->reason == DSDN_REASON_NOT_STORED;
}

/* ---- choosing ---- */

/* A released node keeps half of the evidence, so that it is found again sooner.  One that ends its quarantine in another way, such as
 * by registering again, has all of it. */
void dsdn_isolation_survey(struct dsdn_isolation *i, const struct dsdn_row_node *n)
{
    bool released = n->status == DSDN_NODE_ACTIVE && n->cause == DSDN_CAUSE_DECISION;
    if (i->confined && !dsdn_isolation_quarantined(n) && !released && n->replica_cnt) i->evidence = DSDN_ISOLATION_EVIDENCE;
    i->confined = dsdn_isolation_quarantined(n);
    if (!i->confined) {
        i->passes = 0;
        return;
    }
    i->evidence = DSDN_ISOLATION_EVIDENCE / 2;
    i->lapses = 0;
    i->hurry = HURRY_TRIALS;
}

/* The same weights as the sample of liveness.c, and independent of it. */
void dsdn_isolation_offer(struct dsdn_isolation *i, const struct dsdn_row_chunk *k, uint64_t random)
{
    uint32_t weight = (k->size + DSDN_RENT_LEAST - 1) / DSDN_RENT_LEAST;
    i->seen += weight;
    random += i->seen * UINT64_C(0x9e3779b97f4a7c15);
    random = (random ^ random >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    random = (random ^ random >> 27) * UINT64_C(0x94d049bb133111eb);
    if ((random >> 32) * i->seen >> 32 < weight) memcpy(i->spare, k->chunk, 32);
}

/* The row of a chunk whose blocks can be requested, or DSDN_NO_ROW. */
static uint32_t testable(const struct dsdn_state *s, const uint8_t chunk[32])
{
    uint32_t row = dsdn_chunk_find(s, chunk);
    if (row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row)) return DSDN_NO_ROW;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    return dsdn_zero32(k->content) && k->leaf_size != DSDN_BLOCK ? DSDN_NO_ROW : row;
}

/* How many probes in a row the replica has failed before this one. */
static uint32_t earlier_failures(const struct dsdn_node_health *h, const struct dsdn_probe *probe)
{
    for (uint32_t i = 0; i < h->doubt_cnt; i++)
        if (dsdn_equal32(h->doubts[i].chunk, probe->chunk)) return h->doubts[i].strikes;
    return 0;
}

static enum dsdn_trial plan_confined(const struct dsdn_state *s, const struct dsdn_node_health *h, struct dsdn_probe *probe,
                                     uint32_t *held)
{
    *held = testable(s, h->isolation.spare);
    if (*held == DSDN_NO_ROW) return DSDN_TRIAL_NONE;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, *held);
    memcpy(probe->chunk, k->chunk, 32);
    memcpy(probe->leaf_root, k->leaf_root, 32);
    probe->size = k->size;
    return DSDN_TRIAL_ISOLATED;
}

enum dsdn_trial dsdn_isolation_plan(const struct dsdn_liveness *l, const struct dsdn_state *s, struct dsdn_probe *probe,
                                    uint64_t random, uint32_t *held)
{
    const struct dsdn_node_health *h = dsdn_liveness_find(l, probe->node);
    if (!h || dsdn_node_unreachable(h) || earlier_failures(h, probe)) return DSDN_TRIAL_NONE;
    if (h->isolation.confined) return plan_confined(s, h, probe, held);
    if (!probe->size) return DSDN_TRIAL_NONE;
    uint32_t share = h->isolation.hurry ? HURRIED_TRIALS_OF_24 : CALM_TRIALS_OF_24;
    if (h->probes < FIRST_PROBES || (random >> 1) % 24 >= share) return DSDN_TRIAL_PLAIN;
    /* Whether there is a trial must not depend on the coin, or one kind would be more frequent. */
    uint32_t probed = testable(s, probe->chunk), spare = testable(s, h->isolation.spare);
    if (probed == DSDN_NO_ROW || spare == DSDN_NO_ROW || dsdn_equal32(dsdn_chunk_at(s, spare)->leaf_root, probe->leaf_root))
        return DSDN_TRIAL_PLAIN;
    bool control = random & 1;
    *held = control ? spare : probed;
    return control ? DSDN_TRIAL_CONTROL : DSDN_TRIAL_ISOLATED;
}

static uint32_t add_holders(const struct dsdn_state *s, uint32_t chunk, uint32_t except, bool live,
                            struct dsdn_isolation_holder *out, uint32_t cnt)
{
    uint32_t nodes[DSDN_REPLICAS_MAX];
    for (uint32_t i = dsdn_query_replicas(s, chunk, nodes); i-- && cnt < DSDN_ISOLATION_HOLDERS_MAX;) {
        bool is_live = dsdn_replica_at(s, dsdn_query_replica(s, chunk, nodes[i]))->state == DSDN_REPLICA_LIVE;
        if (nodes[i] != except && is_live == live) out[cnt++] = (struct dsdn_isolation_holder){nodes[i], chunk, live};
    }
    return cnt;
}

uint32_t dsdn_isolation_holders(const struct dsdn_state *s, uint32_t chunk, const uint8_t node[32],
                                struct dsdn_isolation_holder out[DSDN_ISOLATION_HOLDERS_MAX])
{
    struct dsdn_stripe stripe;
    uint32_t except = dsdn_node_find(s, node), cnt = 0;
    if (!dsdn_stripe_of(s, chunk, &stripe)) stripe = (struct dsdn_stripe){.n = 1, .piece = {chunk}};
    for (int live = 1; live >= 0; live--)
        for (uint32_t i = 0; i < stripe.n; i++)
            if (stripe.piece[i] != DSDN_NO_ROW) cnt = add_holders(s, stripe.piece[i], except, live, out, cnt);
    return cnt;
}

/* ---- judging ---- */

static uint32_t lowered(uint32_t value, uint32_t by)
{
    return value > by ? value - by : 0;
}

void dsdn_isolation_done(struct dsdn_liveness *l, const struct dsdn_probe *probe, enum dsdn_trial kind, bool passed)
{
    struct dsdn_node_health *h = dsdn_liveness_find(l, probe->node);
    if (!h) return;
    struct dsdn_isolation *i = &h->isolation;
    /* Otherwise a node without data is released whenever its replicas have become suspect, proves them again, and drops them again. */
    if (!passed && earlier_failures(h, probe) == DSDN_LIVENESS_STRIKES - 1 && i->lapses < LAPSES_MAX) i->lapses += BAD_REPLICA_WEIGHT;
    if (kind == DSDN_TRIAL_NONE) return;
    if (kind == DSDN_TRIAL_PLAIN) {
        i->lapses = passed ? lowered(i->lapses, 1) : i->lapses + (i->lapses < LAPSES_MAX ? LAPSE_WEIGHT : 0);
        return;
    }
    i->hurry = lowered(i->hurry, 1);
    if (passed) {
        i->passes += i->confined && kind == DSDN_TRIAL_ISOLATED;
    } else if (kind == DSDN_TRIAL_CONTROL) {
        i->evidence = lowered(i->evidence, CONTROL_WEIGHT);
    } else {
        i->evidence++;
        i->passes = 0;
        i->hurry = HURRY_TRIALS;
    }
}

/* Plain probes have no control, so they decide nothing while many nodes fail them: the coordinator's own link may be the cause. */
static bool many_lapse(const struct dsdn_liveness *l)
{
    uint32_t lapsing = 0, steady = 0;
    for (uint32_t at = 0; at < l->cnt; at++) {
        const struct dsdn_node_health *h = &l->nodes[at];
        if (!h->watched || !h->holds) continue;
        bool lapses = h->isolation.confined || h->isolation.lapses >= LAPSES_MAX / 6;
        lapsing += lapses;
        steady += !lapses;
    }
    return dsdn_liveness_too_many(lapsing, steady);
}

bool dsdn_isolation_failed(const struct dsdn_liveness *l, const struct dsdn_isolation *i)
{
    return i->evidence >= DSDN_ISOLATION_EVIDENCE || (i->lapses >= LAPSES_MAX && !many_lapse(l));
}

bool dsdn_isolation_cleared(const struct dsdn_isolation *i)
{
    return i->passes >= DSDN_ISOLATION_PASSES;
}
