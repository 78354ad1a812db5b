/* challenge.c: submits challenges in a transaction of their own (docs/reference/node.md, "Censorship").
 *
 * A challenge must not wait for a transaction that the sequencer holds back.  And it is not a duty, so no validator relays it, and
 * duties must not wait for it either.  The two transactions take consecutive nonces, which the log accepts in any order. */
#include "sinks/node/private.h"

#include "roles/dsdn.h"
#include "statemachine/nonces.h"

#include <stdlib.h>

enum {
    VALID_MS = 160 * 60000, /* longer than the sequencer can delay forced inclusion */
    /* While a challenge is pending, the node makes one transaction in this time.  Otherwise the sequencer could give it so much to
     * submit that the challenge's nonce becomes stale within the two hours for which it can delay forced inclusion. */
    PACE_MS = 120000
};

bool node_nonce_used(const struct dsdn_node *n, const struct dsdn_state *s, uint64_t nonce)
{
    return dsdn_nonce_is_spent(dsdn_nonces_of(s, n->options.key->public_key), nonce);
}

static bool is_challenge(const struct errand *e, enum step step)
{
    return e->purpose == ERRAND_WATCH && e->step == step && e->due;
}

void node_challenge_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    struct challenges *c = &n->challenges;
    if (!c->bundle) return;
    bool over = node_nonce_used(n, v->state, c->nonce) || dsdn_head(v->state)->time_ms > c->valid_until, wanted = false;
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        if (!is_challenge(e, STEP_SAID)) continue;
        wanted = true;
        if (!over) continue;
        e->step = STEP_READY;
        e->next_ms = v->now_ms + ERRAND_REFUSED_MS;
    }
    if (wanted && !over) return;
    free(c->bundle);
    c->bundle = NULL;
}

uint64_t node_challenge_pace(const struct dsdn_node *n)
{
    return n->challenges.bundle ? n->made_ms + PACE_MS : 0;
}

/* When a new transaction is made.  It replaces a pending one only after that was posted, and the duties have had a turn. */
static uint64_t next_made(const struct dsdn_node *n)
{
    uint64_t first = UINT64_MAX, pace = node_challenge_pace(n), turn = n->challenges.made_ms + 3 * (uint64_t)PACE_MS;
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        const struct errand *e = &n->compute.errands[i];
        if (is_challenge(e, STEP_READY) && e->next_ms < first) first = e->next_ms;
    }
    if (!n->challenges.bundle) return first;
    if (pace < turn) pace = turn;
    return first > pace ? first : pace;
}

uint64_t node_challenge_due(const struct dsdn_node *n)
{
    uint64_t made = next_made(n), again = n->challenges.bundle ? n->challenges.said_ms + n->options.again_ms : UINT64_MAX;
    return made < again ? made : again;
}

/* It repeats the pending challenges, because only the newest transaction is submitted again. */
static void make(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    struct challenges *c = &n->challenges;
    struct saying s = {.n = n, .v = v};
    uint64_t nonce = node_next_nonce(n, v->state), valid_until = node_time(v) + VALID_MS;
    uint32_t events = 0;
    if (n->bundle && nonce <= n->nonce) nonce = n->nonce + 1;
    dsdn_batch_builder_reset(n->builder);
    s.rc = dsdn_batch_builder_begin(n->builder, DSDN_BUNDLE_POOL, n->options.key->public_key, nonce, valid_until, NULL);
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        bool ready = is_challenge(e, STEP_READY) && e->next_ms <= v->now_ms;
        e->put = (ready || is_challenge(e, STEP_SAID)) && node_play_put(n, e, v, &s);
        events += e->put;
        if (ready) e->next_ms = v->now_ms + ERRAND_REFUSED_MS;
    }
    if (!events || node_seal(&s, &c->bundle, &c->len)) return;
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        n->counts.doubted += e->put && e->step == STEP_READY;
        if (e->put) e->step = STEP_SAID;
    }
    c->nonce = nonce;
    c->valid_until = valid_until;
    c->made_ms = n->made_ms = v->now_ms;
    n->counts.bundles++;
}

bool node_challenge_say(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out)
{
    struct challenges *c = &n->challenges;
    if (v->now_ms < node_challenge_due(n)) return false;
    if (v->now_ms >= next_made(n)) make(n, v);
    if (!c->bundle) return false;
    c->said_ms = v->now_ms;
    *out = (struct dsdn_node_out){.what = DSDN_NODE_SAY, .bundle = {c->bundle, c->len}, .challenges = true};
    return true;
}
