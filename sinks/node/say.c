/* say.c: what the node says to the log: events of what became ready, many in one bundle. */
#include "sinks/node/private.h"

#include "log/transaction.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"

#include <stdlib.h>

enum {
    EVENTS_MAX = 250,  /* of a bundle; 1.9 KB each at most, so that it can be posted directly */
    VALID_MS = 600000, /* what is not in the log by then is said in another bundle */
    DOUBLINGS =
        4, /* of that time, so that a sequencer cannot outwait forced inclusion by publishing rarely */
    TASK_GAS = 34000, /* at most, of the event of one task */
    SECTION_GAS = 16 * 32 * DSDN_SECTION_PATH, /* more for the proof of a large chunk */
    FREE_STEPS = 32,  /* of 16 KiB that can be saved up for free direct bundles (docs/rules/README.md) */
    STEP_EVENTS = 8   /* that fit into one step */
};

static uint64_t highest(const struct dsdn_state *s, const uint8_t author[32])
{
    uint32_t row = dsdn_sys_nonce_find(s, author);
    return row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->highest;
}

uint64_t node_next_nonce(const struct dsdn_node *n, const struct dsdn_state *s)
{
    uint64_t last = highest(s, n->options.key->public_key);
    return (last > n->challenges.nonce ? last : n->challenges.nonce) + 1;
}

uint64_t node_time(const struct dsdn_node_view *v)
{
    uint64_t log_ms = dsdn_head(v->state)->time_ms;
    return log_ms > v->time_ms ? log_ms : v->time_ms;
}

static uint64_t free_ms(const struct dsdn_state *s, const uint8_t author[32])
{
    uint32_t row = dsdn_sys_nonce_find(s, author);
    return row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->free_ms;
}

enum { DATA_CORRUPTION = 2 }; /* field kind of SlashEvidenceSubmitted */

void dsdn_node_evidence(struct dsdn_node *n, const uint8_t target[32], const uint8_t *bytes, size_t len)
{
    if (n->evidence.there || len > sizeof n->evidence.bytes) return;
    n->evidence.there = true;
    n->evidence.len = (uint32_t)len;
    memcpy(n->evidence.target, target, 32);
    memcpy(n->evidence.bytes, bytes, len);
}

static void forget(struct dsdn_node *n)
{
    free(n->bundle);
    n->bundle = NULL;
}

bool node_awaits_bundle(const struct dsdn_node *n, const struct dsdn_state *s)
{
    return n->bundle && !node_nonce_used(n, s, n->nonce) && dsdn_head(s)->time_ms <= n->valid_until;
}

bool node_heard(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    if (!n->bundle || node_awaits_bundle(n, v->state)) return false;
    if (node_nonce_used(n, v->state, n->nonce)) {
        forget(n);
        n->squeezed = false;
        if (free_ms(v->state, n->options.key->public_key) == n->free_ms)
            n->expired = 0;
        else if (!n->expired && !n->options.direct)
            n->expired = 1; /* it was forced in before it expired, so the next one must fit the free allowance too */
        if (n->evidence.said) n->evidence.there = n->evidence.said = false;
        return true;
    }
    forget(n); /* too late for it */
    n->squeezed = n->expired && !n->options.direct;
    n->expired += n->expired < DOUBLINGS;
    n->evidence.said = false;
    for (uint32_t i = 0; i < n->task_cnt; i++)
        if (n->tasks[i].step == STEP_SAID) node_ready(n, &n->tasks[i], v->now_ms);
    node_pay_again(n, v->now_ms);
    node_compute_again(n, v->now_ms);
    return false;
}

/* ---- what the node can afford ---- */

uint64_t node_reports_left(const struct dsdn_state *s, const uint8_t me[32])
{
    uint32_t row = dsdn_node_find(s, me);
    uint64_t time_ms = dsdn_head(s)->time_ms;
    if (row == DSDN_NO_ROW) return 0;
    return dsdn_capped_add(dsdn_quota_left(s, dsdn_node_at(s, row), time_ms), dsdn_chain_spendable(s, me, time_ms) / dsdn_proof_fee(s));
}

static uint64_t under_way(const struct dsdn_node *n)
{
    return (uint64_t)n->ready + n->jobs + (n->bundle ? n->bundle_tasks : 0);
}

/* Others can have an event rejected by acting first, and it then counts against the allowance.  So whatever has no deadline waits
 * until it could be rejected, with all that is under way, and still leave a quarter of the allowance for the rest. */
bool node_has_spare_gas(const struct dsdn_node *n, const struct dsdn_state *s)
{
    uint64_t task_gas = TASK_GAS + (dsdn_size_is_large(dsdn_chunk_limit(s)) ? SECTION_GAS : 0);
    uint64_t reserve = dsdn_gas_price(s) ? dsdn_whole(DSDN_SETTING(s, duty_gas)) / 4 + task_gas * (under_way(n) + 1) : 0;
    return !reserve || dsdn_gas_left(s, n->options.key->public_key) >= reserve;
}

bool node_affords(const struct dsdn_node *n, const struct task *t, const struct dsdn_state *s)
{
    const uint8_t *me = n->options.key->public_key;
    bool optional = t->aim == AIM_PROVE ? t->unasked : t->aim == AIM_REPORT || t->aim == AIM_PURGE || t->aim == AIM_REMOVE;
    if (!optional || !dsdn_gas_price(s)) return true;
    if (t->aim == AIM_REPORT && node_reports_left(s, me) <= under_way(n)) return false;
    return node_has_spare_gas(n, s);
}

/* ---- events ---- */

void node_put(struct saying *s, int event, const void *fields)
{
    uint8_t payload[50 << 10]; /* for BenchOpened */
    uint32_t len;
    const struct dsdn_event_desc *desc = &dsdn_catalogue.events->events[event];
    uint8_t version = dsdn_event_newest(desc, dsdn_head(s->v->state)->version);
    if (!s->rc) s->rc = dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, NULL);
    if (!s->rc) s->rc = dsdn_batch_builder_event(s->n->builder, desc->type, version, payload, len, NULL);
}

void node_put_bytes(struct saying *s, int event, uint8_t version, const uint8_t *payload, uint32_t len)
{
    const struct dsdn_event_desc *desc = &dsdn_catalogue.events->events[event];
    if (!s->rc) s->rc = dsdn_batch_builder_event(s->n->builder, desc->type, version, payload, len, NULL);
}

static void put_proof(struct saying *s, const struct task *t)
{
    const struct dsdn_node_job *proof = t->proof;
    const uint8_t *me = s->n->options.key->public_key;
    struct dsdn_ev_replica_added e = {.chunk = t->chunk,
                                      .node = me,
                                      .leaf_root = t->leaf_root,
                                      .proof_leaf = t->due.leaf,
                                      .proof_path = {proof->path[0], proof->path_cnt, 32 * proof->path_cnt},
                                      .block = {proof->block, proof->block_len}};
    node_put(s, dsdn_EVENT_replica_added, &e);
    s->n->counts.proofs++;
}

static void put_task(struct saying *s, const struct task *t)
{
    const uint8_t *me = s->n->options.key->public_key;
    if (t->aim == AIM_REPORT) {
        struct dsdn_ev_replica_missing_reported e = {t->chunk, me, dsdn_head(s->v->state)->time_ms};
        node_put(s, dsdn_EVENT_replica_missing_reported, &e);
        s->n->counts.reports++;
    } else if (t->declines) {
        node_put(s, dsdn_EVENT_replica_removed,
                 &(struct dsdn_ev_replica_removed){t->chunk, me, REMOVED_FAILED});
    } else if (t->aim == AIM_PROVE && t->refutes) {
        node_put(s, dsdn_EVENT_piece_rebuild_failed, &(struct dsdn_ev_piece_rebuild_failed){t->chunk, me});
    } else if (t->aim == AIM_PROVE) {
        put_proof(s, t);
    } else {
        node_put(s, dsdn_EVENT_replica_removed, &(struct dsdn_ev_replica_removed){t->chunk, me, t->reason});
    }
}

/* ---- bundles ---- */

int node_seal(struct saying *s, uint8_t **bundle, size_t *len)
{
    struct dsdn_node *n = s->n;
    struct dsdn_view made;
    if (!s->rc) s->rc = dsdn_transaction_sign(n->builder, n->genesis, n->options.key, &made, NULL);
    if (s->rc) return s->rc;
    uint8_t *bytes = malloc(made.len);
    if (!bytes) return DSDN_E_NO_MEMORY;
    free(*bundle);
    *len = made.len;
    *bundle = memcpy(bytes, made.bytes, made.len);
    return DSDN_OK;
}

static bool has_move(const struct dsdn_node *n)
{
    for (uint32_t i = 0; i < n->compute.cnt; i++)
        if (n->compute.errands[i].purpose == ERRAND_PLAY && n->compute.errands[i].put) return true;
    return false;
}

/* A turn is too short for a move to expire several times. */
static bool has_turn(const struct dsdn_node *n)
{
    for (uint32_t i = 0; i < n->compute.cnt; i++)
        if (n->compute.errands[i].purpose == ERRAND_PLAY && n->compute.errands[i].step == STEP_READY) return true;
    return false;
}

/* The proof of a last replica is ready.  It is made as if the node were left out already, because a sequencer could otherwise let the
 * large bundles expire and include only the small ones. */
static bool has_last_proof(const struct dsdn_node *n)
{
    for (uint32_t i = 0; i < n->task_cnt; i++)
        if (n->tasks[i].pressing && n->tasks[i].step == STEP_READY) return true;
    return false;
}

/* A node that is left out posts directly, and its key may have no tokens: the bundle has to fit its free allowance.  If even
 * that did not get it into the log, the budgets for posting may have only their reserve left, which is for small bundles.
 * A move goes with few proofs, so that they do not use up what the next moves need. */
static uint32_t events_max(const struct dsdn_node *n, const struct dsdn_state *s, uint64_t time_ms, bool left_out)
{
    if (n->squeezed || has_move(n)) return STEP_EVENTS;
    if (!left_out || n->options.direct || n->free_ms <= time_ms) return EVENTS_MAX;
    uint64_t step_ms = (uint64_t)DSDN_SETTING(s, direct_free_ms);
    uint64_t used = step_ms ? (n->free_ms - time_ms + step_ms - 1) / step_ms : 0;
    uint32_t events = STEP_EVENTS * (used < FREE_STEPS ? FREE_STEPS - (uint32_t)used : 1);
    return events < EVENTS_MAX ? events : EVENTS_MAX;
}

/* Adds up to `most` tasks that are ready, the pressing ones first, and returns their number. */
static uint32_t put_tasks(struct saying *s, uint32_t most, uint32_t chosen[EVENTS_MAX])
{
    uint32_t cnt = 0;
    for (int pressing = 1; pressing >= 0; pressing--)
        for (uint32_t i = 0; i < s->n->task_cnt && cnt < most && !s->rc; i++) {
            const struct task *t = &s->n->tasks[i];
            if (t->step != STEP_READY || t->pressing != pressing) continue;
            put_task(s, t);
            chosen[cnt++] = i;
        }
    return cnt;
}

static bool make(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    struct saying s = {.n = n, .v = v};
    const uint8_t *me = n->options.key->public_key;
    uint64_t time_ms = node_time(v);
    uint32_t events = 0;
    bool last = has_last_proof(n);
    n->nonce = node_next_nonce(n, v->state);
    n->free_ms = free_ms(v->state, me);
    n->valid_until = time_ms + ((uint64_t)VALID_MS << (last || has_turn(n) ? DOUBLINGS : n->expired));
    dsdn_batch_builder_reset(n->builder);
    s.rc = dsdn_batch_builder_begin(n->builder, DSDN_BUNDLE_POOL, me, n->nonce, n->valid_until, NULL);
    events += node_beat_put(n, v, &s);
    events += node_certificate_put(n, v, &s);
    if (n->evidence.there) {
        struct dsdn_ev_slash_evidence_submitted e = {n->evidence.target, DATA_CORRUPTION,
                                                     {n->evidence.bytes, n->evidence.len}};
        node_put(&s, dsdn_EVENT_slash_evidence_submitted, &e);
        events++;
    }
    if (!n->squeezed) events += node_pay_put(n, &s);
    events += node_subsidy_put(n, &s);
    events += node_offer_put(n, &s);
    events += node_handover_put(n, &s);
    events += node_give_up_put(n, &s);
    events += node_compute_put(n, v, &s);
    events += node_bid_put(n, &s);
    uint32_t chosen[EVENTS_MAX], most = s.large ? STEP_EVENTS : events_max(n, v->state, time_ms, last || n->expired);
    uint32_t tasks = put_tasks(&s, most > events ? most - events : 0, chosen);
    bool pays = !n->squeezed || !(events + tasks); /* claims must not make a small bundle large */
    if (n->squeezed && pays) events += node_pay_put(n, &s);
    if (!(events + tasks) || node_seal(&s, &n->bundle, &n->bundle_len)) return false; /* no memory: later */
    for (uint32_t i = 0; i < tasks; i++) n->tasks[chosen[i]].step = STEP_SAID;
    n->ready -= tasks;
    n->bundle_tasks = tasks;
    n->made_ms = v->now_ms;
    node_beat_said(n);
    if (pays) node_pay_said(n);
    node_compute_said(n);
    n->evidence.said = n->evidence.there;
    n->counts.bundles++;
    return true;
}

/* When what is ready has waited for long enough: only as long as there is more to come that could share its bundle. */
static uint64_t gathered(const struct dsdn_node *n)
{
    uint64_t first = node_pay_since(n), computed = node_compute_since(n);
    if (computed < first) first = computed;
    if (n->handover.due || n->handover.requested_cnt || n->subsidy.due || node_certificate_presses(n)) return 0;
    if (node_offer_presses(n) || n->bidding.cnt || n->give_up.event_cnt) return 0;
    bool more = false;
    if (n->beats.due || n->evidence.there || n->ready >= EVENTS_MAX) return 0;
    for (uint32_t i = 0; i < n->task_cnt && n->ready; i++) {
        const struct task *t = &n->tasks[i];
        if (t->step == STEP_READY && t->ready_ms < first) first = t->ready_ms;
        more |= t->aim == AIM_PROVE && t->step < STEP_READY && !t->code;
    }
    return first == UINT64_MAX || !more ? first : first + n->options.gather_ms;
}

static uint64_t duties_due(const struct dsdn_node *n)
{
    if (n->bundle) return n->said_ms + n->options.again_ms;
    uint64_t ready = gathered(n), pace = node_challenge_pace(n);
    return ready > pace ? ready : pace;
}

uint64_t node_say_due(const struct dsdn_node *n)
{
    uint64_t duties = duties_due(n), challenges = node_challenge_due(n);
    return duties < challenges ? duties : challenges;
}

bool node_say(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out)
{
    if (node_challenge_say(n, v, out)) return true;
    if (v->now_ms < duties_due(n)) return false;
    if (!n->bundle && !make(n, v)) return false;
    n->said_ms = v->now_ms;
    *out = (struct dsdn_node_out){.what = DSDN_NODE_SAY, .bundle = {n->bundle, n->bundle_len}};
    return true;
}
