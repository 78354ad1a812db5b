#include "adapters/p2p/soft.h"

#include "adapters/p2p/guests.h"

#include <stdlib.h>

_Static_assert((int)PROMISE_PIECE == (int)GOSSIP_PIECE_LEN && (int)PROMISE_MAX <= (int)GOSSIP_HEAD_MAX, "a promise is a gossip head");

enum {
    ENTRIES_MAX = GOSSIP_LIVE_MAX,
    DISCREDITED_MAX = 256,
    LINGER_MS = 5000, /* for which an applied batch is still served to peers whose log is behind */
    CATCH_UP_MS = 1000,
};

enum stage {
    STAGE_WAITING, /* for its body or its parent's */
    STAGE_SOFT,
    STAGE_APPLIED,
    STAGE_WITHDRAWN, /* remembered for as long as the checks would accept it again */
};

/* One signer's promise of one batch.  Several members of a committee can promise the same batch; the first true body counts. */
struct entry {
    struct soft_batch batch;
    enum stage stage;
    bool has_body;
    uint8_t prev[32];
    uint64_t origin_height, applied_ms;
    struct gossip_message *message; /* NULL: it is no longer passed on */
};

struct discredit {
    uint8_t signer[32];
    uint64_t until_ms;
};

struct soft {
    struct swarm *swarm;
    struct gossip *gossip;
    struct soft_options options;
    struct soft_listener listener;
    struct soft_counters counters;
    struct soft_head head;
    bool has_head;
    bool missed;       /* a promise was ignored that a newer log may allow */
    bool moved;        /* the log has grown since then */
    uint64_t asked_ms; /* for those promises */
    uint32_t cnt;
    struct entry entries[ENTRIES_MAX]; /* oldest first */
    struct discredit discredited[DISCREDITED_MAX];
};

#define EACH_ENTRY(e, s) for (__typeof__(&(s)->entries[0]) e = (s)->entries; e < (s)->entries + (s)->cnt; e++)

static bool is_open(const struct entry *e)
{
    return e->stage == STAGE_WAITING || e->stage == STAGE_SOFT;
}

static bool is_beyond(const struct soft *s, uint64_t origin_height, uint64_t height)
{
    return height > origin_height && height - origin_height > s->head.origin_lag_max;
}

/* Whether the parent is the log's last batch, or has an open promise; with `soft`, one that is soft. */
static bool has_parent(const struct soft *s, uint64_t sequence, const uint8_t prev[32], bool soft)
{
    if (sequence == s->head.next) return dsdn_equal32(prev, s->head.hash);
    EACH_ENTRY(e, s)
        if (e->batch.sequence + 1 == sequence && (soft ? e->stage == STAGE_SOFT : is_open(e)) && dsdn_equal32(e->batch.hash, prev)) return true;
    return false;
}

static bool is_rival(const struct entry *e, const struct promise *p)
{
    return dsdn_equal32(e->prev, p->header.prev) && !dsdn_equal32(e->batch.hash, p->hash);
}

/* ---- changes ---- */

static void stop_serving(struct soft *s, struct entry *e)
{
    if (e->message) gossip_drop(s->gossip, e->message);
    e->message = NULL;
}

static void remove_entry(struct soft *s, struct entry *e)
{
    stop_serving(s, e);
    memmove(e, e + 1, (size_t)(s->entries + --s->cnt - e) * sizeof *e);
}

/* Rivals stay in gossip, so that a peer that connects later sees both. */
static void withdraw(struct soft *s, struct entry *e, enum soft_reason reason)
{
    bool was_soft = e->stage == STAGE_SOFT;
    e->stage = STAGE_WITHDRAWN;
    e->batch.body = (struct dsdn_view){NULL, 0};
    if (reason != SOFT_RIVAL) stop_serving(s, e);
    if (!was_soft) return;
    s->counters.withdrawn[reason]++;
    guests_withdraw(s->options.guests, e->batch.sequence, e->batch.hash, soft_reason_name(reason));
    if (s->listener.withdrawn) s->listener.withdrawn(s->listener.self, &e->batch, reason);
}

static void confirm(struct soft *s, struct entry *e)
{
    EACH_ENTRY(twin, s)
        if (twin != e && twin->stage == STAGE_WAITING && dsdn_equal32(twin->batch.hash, e->batch.hash)) withdraw(s, twin, SOFT_LOST);
    e->stage = STAGE_SOFT;
    e->batch.since_ms = swarm_time(s->swarm);
    s->counters.confirmed++;
    if (e->message) guests_promise(s->options.guests, e->message->head);
    if (s->listener.confirmed) s->listener.confirmed(s->listener.self, &e->batch);
}

/* Carries a change down the chain. */
static void review(struct soft *s)
{
    for (bool changed = true; changed;) {
        changed = false;
        EACH_ENTRY(e, s) {
            enum stage before = e->stage;
            if (!is_open(e)) continue;
            if (e->batch.sequence < s->head.next)
                withdraw(s, e, SOFT_LOST);
            else if (is_beyond(s, e->origin_height, s->head.height))
                withdraw(s, e, SOFT_EXPIRED);
            else if (!has_parent(s, e->batch.sequence, e->prev, e->stage == STAGE_SOFT))
                withdraw(s, e, SOFT_PARENT);
            else if (e->stage == STAGE_WAITING && e->has_body && has_parent(s, e->batch.sequence, e->prev, true))
                confirm(s, e);
            changed |= e->stage != before;
        }
    }
}

static bool is_over(const struct soft *s, const struct entry *e)
{
    if (e->stage == STAGE_APPLIED) return e->batch.sequence >= s->head.next || swarm_now(s->swarm) - e->applied_ms >= LINGER_MS;
    return e->stage == STAGE_WITHDRAWN && (e->batch.sequence < s->head.next || is_beyond(s, e->origin_height, s->head.height));
}

/* ---- checks ---- */

static bool is_discredited(const struct soft *s, const uint8_t signer[32])
{
    for (uint64_t i = 0; i < s->counters.discredited && i < DISCREDITED_MAX; i++)
        if (dsdn_equal32(s->discredited[i].signer, signer) && swarm_now(s->swarm) < s->discredited[i].until_ms) return true;
    return false;
}

static bool is_of_use(const struct soft *s, const struct promise *p)
{
    const struct dsdn_header *h = &p->header;
    uint32_t kept = 0;
    if (!dsdn_equal32(h->genesis, s->head.genesis) || h->sequence < s->head.next || is_beyond(s, h->origin.height, s->head.height) ||
        DSDN_BATCH_FIXED_LEN + (uint64_t)h->body_len > s->head.batch_max || is_discredited(s, p->signer))
        return false;
    EACH_ENTRY(e, s) {
        kept += e->stage != STAGE_APPLIED;
        if (dsdn_equal32(e->batch.hash, p->hash) && (e->stage == STAGE_SOFT || dsdn_equal32(e->batch.signer, p->signer))) return false;
    }
    return kept < ENTRIES_MAX;
}

/* All but the signatures.  LATER is only for the sequencer's promises, so a stranger cannot fill the room for early ones. */
static enum gossip_verdict judge(struct soft *s, const struct promise *p)
{
    const struct entry *rival = NULL;
    if (s->has_head && !is_of_use(s, p)) return GOSSIP_IGNORE;
    if (!s->has_head || p->header.sequence - s->head.next >= SOFT_WINDOW || !s->options.may_sign(s->options.self, p)) {
        s->missed = true;
        return GOSSIP_IGNORE;
    }
    EACH_ENTRY(e, s) {
        if (!is_rival(e, p)) continue;
        if (is_beyond(s, e->origin_height, p->header.origin.height)) return GOSSIP_LATER; /* it replaces one that will expire */
        if (is_beyond(s, p->header.origin.height, e->origin_height)) return GOSSIP_IGNORE; /* it has been replaced */
        if (rival && !dsdn_equal32(rival->batch.hash, e->batch.hash)) return GOSSIP_IGNORE;
        rival = e;
    }
    return has_parent(s, p->header.sequence, p->header.prev, false) ? GOSSIP_ACCEPT : GOSSIP_LATER;
}

/* ---- the topic ---- */

static enum gossip_verdict check(void *self, struct dsdn_view head, struct gossip_check *out)
{
    struct promise p;
    out->why = "it sent a malformed promise";
    if (promise_decode(head, &p, NULL)) return GOSSIP_FALSE;
    enum gossip_verdict verdict = judge(self, &p);
    if (verdict == GOSSIP_IGNORE) return verdict;
    *out = (struct gossip_check){p.header.body_len, p.hashes, SOFT_LIFETIME_MS, "it sent a promise with a false signature"};
    return promise_is_signed(&p) ? verdict : GOSSIP_FALSE;
}

static void accepted(void *self, struct gossip_message *m)
{
    struct soft *s = self;
    struct promise p;
    bool contested = false;
    (void)promise_decode(m->head, &p, NULL);
    for (struct entry *e = s->entries; s->cnt == ENTRIES_MAX; e++) /* is_of_use has seen one */
        if (e->stage == STAGE_APPLIED) remove_entry(s, e);
    EACH_ENTRY(e, s) {
        if (!is_rival(e, &p)) continue;
        contested = true;
        if (is_open(e)) withdraw(s, e, SOFT_RIVAL);
    }
    struct entry *e = &s->entries[s->cnt++];
    *e = (struct entry){.batch = {.sequence = p.header.sequence, .time_ms = p.header.time_ms, .transactions = p.header.bundle_count},
                        .stage = contested ? STAGE_WITHDRAWN : STAGE_WAITING,
                        .origin_height = p.header.origin.height,
                        .message = m};
    memcpy(e->batch.hash, p.hash, 32);
    memcpy(e->batch.signer, p.signer, 32);
    memcpy(e->prev, p.header.prev, 32);
    if (contested) review(s);
}

static struct entry *entry_of(struct soft *s, const struct gossip_message *m)
{
    EACH_ENTRY(e, s)
        if (e->message == m) return e;
    return NULL;
}

static void discredit(struct soft *s, const struct promise *p)
{
    struct discredit *d = &s->discredited[s->counters.discredited++ % DISCREDITED_MAX];
    memcpy(d->signer, p->signer, 32);
    d->until_ms = swarm_now(s->swarm) + SOFT_DISCREDIT_MS;
    if (s->options.discredited) s->options.discredited(s->options.self, p);
}

static void delivered(void *self, struct gossip_message *m)
{
    struct soft *s = self;
    struct entry *e = entry_of(s, m);
    struct promise p;
    if (!e || e->stage != STAGE_WAITING) return;
    (void)promise_decode(m->head, &p, NULL);
    e->has_body = promise_fits_body(&p, m->body);
    e->batch.body = m->body;
    if (!e->has_body) {
        discredit(s, &p);
        withdraw(s, e, SOFT_LOST);
    }
    review(s);
}

static void expired(void *self, struct gossip_message *m)
{
    struct entry *e = entry_of(self, m);
    if (!e) return;
    e->message = NULL;
    if (!is_open(e)) return;
    withdraw(self, e, SOFT_EXPIRED);
    review(self);
}

static const struct gossip_topic topic = {0, check, accepted, delivered, expired};

/* ---- the owner ---- */

int soft_open(struct swarm *swarm, struct gossip *gossip, const struct soft_options *options, struct soft **soft, struct dsdn_error *error)
{
    struct soft *s = *soft = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for promises");
    s->swarm = swarm;
    s->gossip = gossip;
    s->options = *options;
    gossip_join(gossip, &topic, s);
    return DSDN_OK;
}

void soft_close(struct soft *s)
{
    if (s) gossip_leave(s->gossip, &topic);
    free(s);
}

void soft_listen(struct soft *s, const struct soft_listener *listener)
{
    s->listener = listener ? *listener : (struct soft_listener){.self = NULL};
}

void soft_applied(struct soft *s, uint64_t sequence, const uint8_t hash[32])
{
    EACH_ENTRY(e, s) {
        if (e->batch.sequence != sequence || !is_open(e) || !dsdn_equal32(e->batch.hash, hash)) continue;
        s->counters.applied += e->stage == STAGE_SOFT;
        e->stage = STAGE_APPLIED;
        e->applied_ms = swarm_now(s->swarm);
    }
}

void soft_update(struct soft *s, const struct soft_head *head)
{
    bool moved = !s->has_head || !dsdn_equal32(head->hash, s->head.hash), changed = moved || head->height != s->head.height;
    s->moved = s->missed && (s->moved || moved);
    s->head = *head;
    s->has_head = true;
    if (changed) review(s);
    for (uint32_t i = s->cnt; i--;)
        if (is_over(s, &s->entries[i])) remove_entry(s, &s->entries[i]);
    if (!s->moved || (s->asked_ms && swarm_now(s->swarm) - s->asked_ms < CATCH_UP_MS)) return;
    s->missed = s->moved = false;
    s->asked_ms = swarm_now(s->swarm);
    gossip_catch_up(s->gossip);
}

int soft_promise(struct soft *s, const struct dsdn_batch *batch, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    uint8_t head[PROMISE_MAX];
    struct promise p = {.header = batch->header, .signer = key->public_key};
    memcpy(p.hash, batch->hash, 32);
    if (judge(s, &p) != GOSSIP_ACCEPT) return DSDN_OK;
    size_t len = promise_make(batch, key, head);
    int rc = gossip_publish(s->gossip, &topic, (struct dsdn_view){head, len}, (struct dsdn_view){batch->body, batch->header.body_len}, error);
    s->counters.promised += !rc;
    return rc;
}

const struct soft_batch *soft_at(const struct soft *s, uint32_t index)
{
    EACH_ENTRY(e, s)
        if (e->stage == STAGE_SOFT && e->batch.sequence == s->head.next + index) return &e->batch;
    return NULL;
}

uint32_t soft_count(const struct soft *s)
{
    uint32_t cnt = 0;
    EACH_ENTRY(e, s) cnt += e->stage == STAGE_SOFT;
    return cnt;
}

const struct soft_counters *soft_counters(const struct soft *s)
{
    return &s->counters;
}

const char *soft_reason_name(enum soft_reason reason)
{
    static const char *const names[SOFT_REASON_CNT] = {"lost", "expired", "rival", "parent"};
    return names[reason];
}
