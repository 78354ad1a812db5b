#include "products/network/coordinator/trials.h"

#include "products/network/coordinator/coordinator.h"
#include "sinks/transfer/server.h"

#include <sys/random.h>

enum { ANSWER_MS = 2000 }; /* a holder that does not answer is given up while the others' holds are still of use */

_Static_assert(DSDN_HOLD_NODES == DSDN_ISOLATION_HOLDERS_MAX, "every holder is asked");

/* Secret random bytes for one probe. */
struct draw {
    uint64_t plan;
    uint8_t block[32], session[32];
};

static uint32_t leaf_drawn(const uint8_t random[32], const uint8_t chunk[32], const uint8_t node[32], uint32_t size)
{
    return dsdn_challenge_draw(random, chunk, node, size) / (DSDN_LEAF_BYTES / DSDN_TREE_BLOCK);
}

static struct trial *unused_trial(struct trial trials[TRIALS_AT_ONCE])
{
    for (size_t i = 0; i < TRIALS_AT_ONCE; i++)
        if (trials[i].phase == TRIAL_UNUSED) return &trials[i];
    return NULL;
}

static void name_holders(struct trial *t, const struct dsdn_state *s, uint32_t chunk, const uint8_t node[32])
{
    struct dsdn_isolation_holder holders[DSDN_ISOLATION_HOLDERS_MAX];
    t->hold.cnt = dsdn_isolation_holders(s, chunk, node, holders);
    for (uint32_t i = 0; i < t->hold.cnt; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, holders[i].node);
        struct dsdn_hold_node *to = &t->hold.nodes[i];
        memcpy(to->id, n->id, 32);
        memcpy(to->chunk, dsdn_chunk_at(s, holders[i].chunk)->chunk, 32);
        memcpy(to->address, n->address, n->address_len < sizeof n->address ? n->address_len : sizeof n->address);
        to->pin = pin_of(s, n->id);
        t->live_cnt += holders[i].live;
    }
}

/* Leaves out holders that are not probed or do not answer: waiting for them would use up the time for the setup. */
static void drop_absent(struct trial *t, const struct dsdn_liveness *l)
{
    uint32_t kept = 0, live_cnt = 0;
    for (uint32_t i = 0; i < t->hold.cnt; i++) {
        const struct dsdn_node_health *h = dsdn_liveness_find(l, t->hold.nodes[i].id);
        if (!h || h->misses) continue;
        live_cnt += i < t->live_cnt;
        t->hold.nodes[kept++] = t->hold.nodes[i];
    }
    t->hold.cnt = kept;
    t->live_cnt = live_cnt;
}

const struct dsdn_sign_key *trial_key(const struct coordinator *c)
{
    const struct dsdn_sign_key *key = c->committee ? committee_member_key(c->committee) : &c->seq.key;
    return dsdn_isolation_allowed(dsdn_engine_state(dsdn_follow_engine(c->seq.follow)), key->public_key) ? key : NULL;
}

struct trial *trial_begin(struct coordinator *c, struct dsdn_probe *probe, const uint8_t random[32], enum dsdn_trial *kind,
                          uint64_t now_ms)
{
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(c->seq.follow));
    const struct dsdn_sign_key *key = trial_key(c);
    struct trial *t = unused_trial(c->prober.trials);
    struct draw draw;
    uint32_t held;
    *kind = DSDN_TRIAL_NONE;
    if (!key || getrandom(&draw, sizeof draw, 0) != (ssize_t)sizeof draw) return NULL;
    enum dsdn_trial planned = dsdn_isolation_plan(&c->prober.liveness, s, probe, draw.plan, &held);
    if (planned == DSDN_TRIAL_PLAIN) *kind = planned;
    if (planned <= DSDN_TRIAL_PLAIN || !t) return NULL;

    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, held);
    const uint8_t *block = planned == DSDN_TRIAL_CONTROL ? draw.block : random;
    *t = (struct trial){.begun_ms = now_ms, .hold.leaf = leaf_drawn(block, k->chunk, probe->node, k->size)};
    t->hold.dialer = p2p_dialer(c->seq.host.p2p);
    name_holders(t, s, held, probe->node);
    drop_absent(t, &c->prober.liveness);
    const struct dsdn_client_options client = {
        .genesis = c->seq.genesis.hash, .key = key, .seed = draw.session, .answer_ms = ANSWER_MS, .busy_ms = ANSWER_MS, .tries = 1};
    if (dsdn_hold_begin(&t->hold, &client, now_ms, NULL)) {
        dsdn_hold_end(&t->hold);
        return NULL;
    }
    t->phase = TRIAL_ASKING;
    *kind = planned;
    return t;
}

bool trial_ready(struct trial *t, enum dsdn_trial *kind, uint64_t now_ms)
{
    uint32_t agreed = 0, live_agreed = 0;
    bool answered = dsdn_hold_poll(&t->hold, now_ms);
    if (!answered && now_ms - t->begun_ms < TRIAL_SETUP_MS - 500) return false;
    for (uint32_t i = 0; i < t->hold.cnt; i++) {
        agreed += t->hold.nodes[i].agreed;
        live_agreed += t->hold.nodes[i].agreed && i < t->live_cnt;
    }
    if (now_ms - t->begun_ms > TRIAL_SETUP_MS || (t->live_cnt && !agreed))
        *kind = DSDN_TRIAL_NONE;
    else if (*kind == DSDN_TRIAL_ISOLATED && live_agreed < t->live_cnt)
        *kind = DSDN_TRIAL_PARTLY;
    t->phase = TRIAL_HOLDING;
    return true;
}

void trial_release(struct trial *t, uint64_t now_ms)
{
    if (!t) return;
    (void)dsdn_hold_poll(&t->hold, now_ms); /* late agreements are released too */
    dsdn_hold_release(&t->hold, now_ms);
    t->phase = TRIAL_RELEASING;
}

void trials_turn(struct trial trials[TRIALS_AT_ONCE], uint64_t now_ms)
{
    for (size_t i = 0; i < TRIALS_AT_ONCE; i++) {
        if (trials[i].phase != TRIAL_RELEASING || !dsdn_hold_poll(&trials[i].hold, now_ms)) continue;
        dsdn_hold_end(&trials[i].hold);
        trials[i].phase = TRIAL_UNUSED;
    }
}

void trials_close(struct trial trials[TRIALS_AT_ONCE])
{
    for (size_t i = 0; i < TRIALS_AT_ONCE; i++) dsdn_hold_end(&trials[i].hold);
}
