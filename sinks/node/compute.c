/* compute.c: workloads that the log gave to this node, from the assignment to the receipt.  Running them is
 * the caller's. */
#include "sinks/node/private.h"

#include "log/array.h"
#include "log/hash.h"
#include "roles/book/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"
#include "roles/registry/queries.h"
#include "roles/rent/queries.h"
#include "roles/rules.h"
#include "roles/wasm/machine.h"
#include "roles/work/failure.h"
#include "sinks/node/checks.h"

#include <stdlib.h>

enum {
    TRIES = 3,       /* that this machine fails, before another node is asked */
    PROMISED_TRIES = 7, /* to fetch the parts, if giving up costs a bond or a contract: four minutes, so their holders can restart */
    PAUSE_MS = 2000, /* doubled by each failure */
    LAST_WORD_MS = 60000, /* for a word to come into the log */
    PLAYS = 2,       /* runs for games, beside the others: a turn that is missed is lost */
    STEPS_A_SECOND = 1000000000
};

_Static_assert(DSDN_NODE_NOT_TAKEN == DSDN_WORK_REFUSAL, "the rules read this code");

/* ---- what a workload used ---- */

static uint64_t at_most(uint64_t used, uint64_t most)
{
    return used < most ? used : most;
}

/* Of a counted run everybody can compute it again: whole seconds of 10^9 steps, with the memory that was asked
 * for. Of a Linux program it is what was measured, as far as the log believes it (docs/rules/work.md).
 */
static struct dsdn_ev_usage_proof_submitted usage(const struct dsdn_row_workload *w,
                                                  const struct dsdn_row_execution *x,
                                                  const struct dsdn_node_computed *r)
{
    const struct dsdn_work_use most = dsdn_work_use_most(w, x, w->done_ms - w->assigned_ms);
    struct dsdn_ev_usage_proof_submitted u = {.workload = w->workload,
                                              .period_start = w->assigned_ms,
                                              .period_end = w->done_ms,
                                              .cycles = x->instructions};
    if (dsdn_work_counted(w)) {
        uint64_t seconds = (x->instructions + STEPS_A_SECOND - 1) / STEPS_A_SECOND;
        u.memory_byte_s = at_most(seconds * w->memory_mb << 20, most.memory_byte_s);
    } else {
        u.cycles = at_most(x->instructions, most.cycles);
        u.memory_byte_s = at_most(r->memory_byte_s, most.memory_byte_s);
        u.network_out = most.network_out;
    }
    return u;
}

/* What the log should know about us.  Whoever posts to the primary himself pays more for an event than a
 * workload brings. */
static struct dsdn_ev_worker_declared offer(const struct dsdn_node *n)
{
    const struct dsdn_node_options *o = &n->options;
    struct dsdn_ev_worker_declared e = {.node_id = o->key->public_key};
    if (!o->computes || o->direct) return e;
    /* Anybody can fill a node.  It keeps its limits then, so that clients still count it in their draws (products/compute/client/work/draw.c). */
    e.slots = n->compute.rests ? 0 : (uint8_t)o->computes;
    e.programs = o->programs || n->compute.images;
    e.images = n->compute.images;
    e.cpu = DSDN_NODE_PROCESSES_MAX;
    e.memory_mb = o->compute_mb;
    return e;
}

/* The log refuses a declaration of less than what is offered and sold, so that waits until the contracts have ended. */
static bool offer_known(const struct dsdn_node *n, const struct dsdn_state *s)
{
    const struct dsdn_ev_worker_declared e = offer(n);
    if (!dsdn_book_covered(s, &e)) return true;
    uint32_t node = dsdn_node_find(s, e.node_id);
    return !dsdn_rent_known(s) || node == DSDN_NO_ROW ||
           dsdn_node_at(s, node)->role != DSDN_NODE_ROLE_STORAGE || dsdn_worker_said(s, &e);
}

bool node_compute_fits(const struct dsdn_node *n, const struct dsdn_row_workload *w)
{
    const struct dsdn_ev_worker_declared e = offer(n);
    const struct dsdn_row_worker we = {
        .on_ring = e.slots != 0, .programs = dsdn_programs_of(e.programs, e.images), .cpu = e.cpu, .memory_mb = e.memory_mb};
    return dsdn_worker_fits(&we, w);
}

/* In an auction or a contract the node has agreed to the price. */
bool node_compute_takes(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return node_compute_fits(n, w) && (w->pricing != DSDN_PRICING_TARIFF || w->escrow >= dsdn_work_worth(s, w));
}

void dsdn_node_rests(struct dsdn_node *n, bool rests)
{
    n->stale |= rests != n->compute.rests;
    n->compute.rests = rests;
}

void dsdn_node_runs_images(struct dsdn_node *n, enum dsdn_node_images ability)
{
    n->stale |= ability != n->compute.ability;
    n->compute.ability = ability;
}

bool node_takes_images(const struct dsdn_node *n, const struct dsdn_state *s)
{
    if (n->compute.ability == DSDN_NODE_IMAGES_NO || !dsdn_state_rule(s, images_are_workloads)) return false;
    uint32_t row = dsdn_worker_find(s, n->options.key->public_key);
    return n->compute.ability == DSDN_NODE_IMAGES_YES || (row != DSDN_NO_ROW && dsdn_worker_at(s, row)->programs == DSDN_PROGRAMS_IMAGES);
}

/* ---- duties ---- */

struct errand *node_errand(struct dsdn_node *n, enum purpose purpose, const uint8_t key[32])
{
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        if (e->purpose == purpose && dsdn_equal32(e->key, key)) return e;
    }
    return NULL;
}

uint32_t node_errand_count(const struct dsdn_node *n, enum purpose purpose)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < n->compute.cnt; i++) cnt += n->compute.errands[i].purpose == purpose;
    return cnt;
}

struct errand *node_errand_add(struct dsdn_node *n, enum purpose purpose, const uint8_t key[32])
{
    static const uint32_t places[ERRAND_PURPOSES] = {[ERRAND_PLAY] = ERRANDS_PLAY,
                                                     [ERRAND_BENCH] = ERRANDS_BENCH,
                                                     [ERRAND_CHECK] = ERRANDS_CHECK,
                                                     [ERRAND_OWN] = ERRANDS_OWN,
                                                     [ERRAND_FURTHER] = ERRANDS_FURTHER,
                                                     [ERRAND_WATCH] = ERRANDS_OTHERS};
    struct compute *c = &n->compute;
    if (node_errand_count(n, purpose) == places[purpose]) return NULL;
    struct errand *e = &c->errands[c->cnt++];
    *e = (struct errand){.purpose = (uint8_t)purpose, .step = STEP_REST, .until_ms = UINT64_MAX};
    memcpy(e->key, key, 32);
    memcpy(e->workload, key, 32);
    return e;
}

uint64_t node_mark(const struct dsdn_node *n, const uint8_t what[32], uint64_t number)
{
    uint8_t text[72], hash[32];
    memcpy(text, n->options.key->secret, 32);
    memcpy(text + 32, what, 32);
    dsdn_store64(text + 64, number);
    dsdn_tagged("dsdn/watch/2", text, sizeof text, hash);
    return dsdn_load64(hash);
}

/* False: no memory; then nothing is run for others. */
static bool room_to_pass(struct compute *c, const struct dsdn_state *s)
{
    return ARRAY_RESERVE_ZEROED(c->passed, c->passed_cap, s->tables[dsdn_TABLE_workload].row_end);
}

void node_errand_forget(struct errand *e)
{
    free(e->states);
    e->states = NULL;
    free(e->proof);
    e->proof = NULL;
}

/* What runs now: one run of a workload at a time, so this names it. */
static struct errand *running(struct dsdn_node *n, const uint8_t workload[32])
{
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        if (e->step == STEP_WORK && dsdn_equal32(e->workload, workload)) return e;
    }
    return NULL;
}

static bool asked(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    static const struct dsdn_node_computed
        unknown; /* what it used changes nothing about whether it is paid */
    uint64_t reward;
    uint32_t x = dsdn_execution_find(s, w->workload);
    if (n->options.direct) return false;
    if (w->state == DSDN_WORK_ASSIGNED) return true;
    if (w->state != DSDN_WORK_DONE || !dsdn_zero32(w->receipt) || x == DSDN_NO_ROW) return false;
    const struct dsdn_ev_usage_proof_submitted u = usage(w, dsdn_execution_at(s, x), &unknown);
    return !dsdn_work_reward(s, n->options.key->public_key, &u,
                             &reward); /* else it is too little to be paid */
}

/* What there is to do next about a workload that is assigned, or done and not paid for. */
static void begin(const struct dsdn_node *n, struct errand *e, const struct dsdn_state *s,
                  const struct dsdn_row_workload *w)
{
    bool takes = node_compute_takes(n, s, w);
    bool known = e->known && e->state == DSDN_WORK_ASSIGNED && !e->result.failed;
    e->state = w->state;
    e->assigned_ms = w->assigned_ms;
    e->tries = 0;
    e->next_ms = 0;
    if (w->state == DSDN_WORK_ASSIGNED && !takes) {
        e->result = (struct dsdn_node_computed){.failed = DSDN_NODE_NOT_TAKEN};
        known = true;
    }
    /* After a restart only the disk knows what a Linux program used. */
    e->known = known || (w->state == DSDN_WORK_DONE && (dsdn_work_counted(w) || !takes));
    e->step = e->known ? STEP_READY : STEP_REST;
}

/* Who is silent until a workload is due stands behind others afterwards; so a node that will not be done says
 * so in time.  By the log's time and our ticks: the clock of this machine may be wrong. */
void node_errand_mind(struct errand *e, const struct dsdn_node_view *v, uint64_t due_ms, uint64_t allowed_ms)
{
    uint64_t log_ms = dsdn_clock_latest(v->state), last_ms = due_ms - at_most(allowed_ms / 3, LAST_WORD_MS);
    if (e->outage_ms != dsdn_head(v->state)->outage_ms) e->until_ms = UINT64_MAX; /* the deadline has moved */
    e->outage_ms = dsdn_head(v->state)->outage_ms;
    e->until_ms = at_most(e->until_ms, v->now_ms + (last_ms > log_ms ? last_ms - log_ms : 0));
}

/* A contract's workload has a slot of its own, and is given up when the contract has ended. */
static void mind_contract(struct errand *e, const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    e->reserved = w->pricing == DSDN_PRICING_CONTRACT;
    e->promised = (e->reserved || w->pricing == DSDN_PRICING_AUCTION) && w->due_ms - w->assigned_ms >= (uint64_t)DSDN_SETTING(s, answer_ms) / 30;
    if (dsdn_contract_lapsed(s, w)) e->until_ms = 0;
}

static uint64_t gives_up_at(const struct errand *e)
{
    bool done = e->step == STEP_SAID || (e->step == STEP_READY && !e->alone);
    return e->due && !done && !e->gave_up ? e->until_ms : UINT64_MAX;
}

void node_compute_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard)
{
    struct compute *c = &n->compute;
    const struct dsdn_state *s = v->state;
    struct dsdn_walk walk;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->cnt; i++) c->errands[i].due = false;
    c->images = node_takes_images(n, s);
    c->other = !offer_known(n, s);
    if (dsdn_rent_known(s)) {
        dsdn_work_of_node(&walk, s, n->options.key->public_key);
        for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
            const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
            if (!asked(n, s, w)) continue;
            struct errand *e = node_errand(n, ERRAND_OWN, w->workload);
            bool anew = !e || e->state != w->state || e->assigned_ms != w->assigned_ms;
            if (!e && !(e = node_errand_add(n, ERRAND_OWN, w->workload))) continue; /* when there is room */
            bool out = e->step == STEP_WORK;
            if (anew && out) e->assigned_ms = w->assigned_ms; /* it goes on: the result is the same */
            if (anew && !out) begin(n, e, s, w);
            if (anew) e->until_ms = UINT64_MAX, e->gave_up = false, e->enough_ms = 0;
            if (w->state == DSDN_WORK_ASSIGNED) node_errand_mind(e, v, dsdn_work_due(s, w), w->due_ms - w->assigned_ms);
            if (w->state == DSDN_WORK_ASSIGNED) mind_contract(e, s, w);
            e->alone = !dsdn_work_drawn(s, w) && node_further_lacks(w);
            e->due = true;
            if (!heard || e->step != STEP_SAID || anew) continue;
            e->step = STEP_READY; /* the log rejected it: once it may have been too early */
            e->next_ms = v->now_ms + ERRAND_REFUSED_MS;
        }
        node_play_look(n, v, heard);
        node_attest_look(n, v, heard);
        if ((n->options.computes || n->options.watches) && room_to_pass(c, s)) {
            node_further_look(n, v, heard);
            node_watch_look(n, v);
            node_matrix_look(n, v, heard);
        }
    }
    for (uint32_t i = 0; i < c->cnt; i++)
        if (c->errands[i].due || c->errands[i].step == STEP_WORK)
            c->errands[kept++] = c->errands[i];
        else
            node_errand_forget(&c->errands[i]);
    c->cnt = kept;
    node_challenge_look(n, v);
}

/* ---- running them ---- */

/* A workload for which the node was drawn is as urgent as one of its own. */
static int urgency(const struct errand *e)
{
    return e->drawn ? ERRAND_OWN : e->purpose;
}

static bool is_check(const struct errand *e)
{
    return e->purpose == ERRAND_CHECK || e->purpose == ERRAND_WATCH;
}

/* Games run in the order in which they are due, and workloads in that in which they came. */
static bool precedes(const struct errand *a, const struct errand *b)
{
    return is_check(a) ? node_check_precedes(a, b) : a->due_ms < b->due_ms;
}

/* The next one to run, by purpose. */
static struct errand *pick(struct dsdn_node *n, uint64_t now_ms)
{
    struct compute *c = &n->compute;
    uint32_t runs[ERRAND_PURPOSES] = {0};
    for (uint32_t i = 0; i < c->cnt; i++) runs[c->errands[i].purpose] += c->errands[i].step == STEP_WORK;
    uint32_t others = runs[ERRAND_OWN] + runs[ERRAND_FURTHER] + runs[ERRAND_WATCH];
    uint32_t unreserved = 0;
    uint32_t open = n->options.computes > n->offers.sold ? n->options.computes - n->offers.sold : 1; /* draws ignore what is sold */
    for (uint32_t i = 0; i < c->cnt; i++)
        unreserved += c->errands[i].step == STEP_WORK && c->errands[i].purpose >= ERRAND_OWN && !c->errands[i].reserved;
    for (int purpose = 0; purpose < ERRAND_PURPOSES; purpose++) {
        bool room = purpose < ERRAND_OWN /* benchmarks are few, and checks have slots of their own */
                        ? purpose != ERRAND_PLAY || runs[purpose] < PLAYS
                        : others < (n->options.computes ? n->options.computes : n->options.watches != 0);
        struct errand *first = NULL;
        for (uint32_t i = 0; i < c->cnt && room; i++) {
            struct errand *e = &c->errands[i];
            if (purpose >= ERRAND_OWN && !e->reserved && unreserved >= open) continue;
            if (urgency(e) == purpose && e->due && e->step == STEP_REST && e->next_ms <= now_ms &&
                (!first || precedes(e, first)) && !running(n, e->workload) && (purpose != ERRAND_CHECK || node_check_has_slot(n, e)))
                first = e;
        }
        if (first) return first;
    }
    return NULL;
}

/* A check that nobody asked for gives its slot to paid work, and starts again later. */
static struct errand *interrupt_watch(struct dsdn_node *n, uint64_t now_ms)
{
    struct errand *watch = NULL;
    bool work_waits = false;
    if (!n->options.watch_unasked) return NULL;
    for (struct errand *e = n->compute.errands; e < n->compute.errands + n->compute.cnt; e++) {
        if (e->purpose == ERRAND_WATCH && e->step == STEP_WORK) watch = e;
        work_waits |= (e->purpose == ERRAND_OWN || e->purpose == ERRAND_FURTHER) && e->due && e->step == STEP_REST &&
                      e->next_ms <= now_ms && !running(n, e->workload);
    }
    if (!watch || !work_waits) return NULL;
    watch->step = STEP_REST;
    return watch;
}

static void cease(struct compute *c, const struct errand *e, struct dsdn_node_out *out)
{
    memcpy(c->told, e->workload, 32);
    *out = (struct dsdn_node_out){.what = DSDN_NODE_CEASE, .workload = c->told};
}

bool node_compute_next(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out)
{
    struct compute *c = &n->compute;
    for (uint32_t i = 0; i < c->cnt; i++) {
        struct errand *e = &c->errands[i];
        if (e->step != STEP_WORK || e->due) continue;
        cease(c, e, out);
        node_errand_forget(e);
        *e = c->errands[--c->cnt];
        return true;
    }
    struct errand *e = pick(n, v->now_ms);
    if (!e) {
        const struct errand *slow = node_check_interrupt(n, v);
        if (!slow) slow = interrupt_watch(n, v->now_ms);
        if (slow) cease(c, slow, out);
        return slow != NULL;
    }
    e->step = STEP_WORK;
    if (is_check(e)) node_check_started(n, e, v->now_ms);
    memcpy(c->told, e->workload, 32);
    *out = (struct dsdn_node_out){.what = e->purpose == ERRAND_PLAY ? DSDN_NODE_REPLAY : DSDN_NODE_COMPUTE,
                                  .workload = c->told,
                                  .question = e->question};
    return true;
}

void dsdn_node_computed(struct dsdn_node *n, const struct dsdn_node_computed *result, uint64_t now_ms)
{
    struct errand *e = running(n, result->workload);
    if (!e || e->purpose == ERRAND_PLAY) return;
    e->result = *result;
    e->known = true;
    e->step = STEP_READY;
    e->next_ms = now_ms;
    n->counts.computed += !result->failed && e->purpose == ERRAND_OWN && e->state == DSDN_WORK_ASSIGNED;
    n->stale = true;
}

void dsdn_node_not_computed(struct dsdn_node *n, const uint8_t workload[32], enum dsdn_node_failed why,
                            uint64_t now_ms)
{
    struct errand *e = running(n, workload);
    if (!e) return;
    e->tries++;
    uint64_t again_ms = now_ms + ((uint64_t)PAUSE_MS << (e->tries < 8 ? e->tries : 8));
    bool persists = e->promised && why == DSDN_NODE_UNREADABLE && again_ms < e->until_ms;
    if (e->tries < (persists ? PROMISED_TRIES : TRIES) || e->purpose == ERRAND_PLAY) {
        e->step = STEP_REST;
        e->next_ms = again_ms;
        return;
    }
    struct dsdn_node_computed failed = {.failed = (uint16_t)why};
    memcpy(failed.workload, workload, 32);
    dsdn_node_computed(n, &failed, now_ms);
}

/* ---- events ---- */

uint64_t node_compute_since(const struct dsdn_node *n)
{
    uint64_t first = n->compute.other || n->compute.attest.describes || n->compute.attest.weighs ? 0 : UINT64_MAX;
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        const struct errand *e = &n->compute.errands[i];
        if (e->purpose == ERRAND_WATCH) continue;
        if (e->step == STEP_READY && e->due && !e->gave_up) first = at_most(first, e->next_ms);
        first = at_most(first, gives_up_at(e));
    }
    return first;
}

static bool put(struct errand *e, const struct dsdn_node_view *v, struct saying *saying)
{
    const struct dsdn_state *s = v->state;
    const struct dsdn_node_computed *r = &e->result;
    uint32_t row = dsdn_workload_find(s, e->workload), x = dsdn_execution_find(s, e->workload);
    if (row == DSDN_NO_ROW) return false;
    if (!r->failed && node_further_awaited(e, v, row)) {
        e->next_ms = v->now_ms + 1000;
        return false;
    }
    if (e->state == DSDN_WORK_DONE) {
        if (x == DSDN_NO_ROW) return false;
        const struct dsdn_ev_usage_proof_submitted u =
            usage(dsdn_workload_at(s, row), dsdn_execution_at(s, x), r);
        node_put(saying, dsdn_EVENT_usage_proof_submitted, &u);
    } else if (r->failed) {
        node_put(saying, dsdn_EVENT_workload_failed,
                 &(struct dsdn_ev_workload_failed){e->workload, r->failed});
    } else {
        const struct dsdn_ev_execution_committed committed = {.workload = e->workload,
                                                              .input_hash = r->input_hash,
                                                              .output_hash = r->output_hash,
                                                              .state_root_before = r->store_before,
                                                              .state_root_after = r->store_after,
                                                              .trace_root = r->trace_root,
                                                              .output_bytes = r->output_bytes,
                                                              .instructions = r->steps,
                                                              .runtime = dsdn_workload_at(s, row)->kind};
        node_put(saying, dsdn_EVENT_execution_committed, &committed);
    }
    return true;
}

static bool put_errand(struct dsdn_node *n, struct errand *e, struct saying *saying)
{
    switch (e->purpose) {
    case ERRAND_BENCH: return node_bench_put(n, e, saying);
    case ERRAND_CHECK: return node_matrix_put(n, e, saying);
    case ERRAND_OWN: return put(e, saying->v, saying);
    case ERRAND_FURTHER: return node_further_put(n, e, saying);
    default: return false;
    }
}

/* A submitter can arrange that answers about its workloads come too late, and rejected duties use up the node's allowance.  So the
 * second half of it is kept for proofs, heartbeats and disputes, where silence costs money. */
static void withhold_answer(struct errand *e, uint64_t now_ms)
{
    bool answers = e->purpose == ERRAND_FURTHER || (e->purpose == ERRAND_CHECK && !e->proof);
    if (!answers && (e->purpose != ERRAND_OWN || e->state != DSDN_WORK_ASSIGNED)) return;
    if (e->promised) return; /* there is time to answer, and silence would fail a window of the contract or lose a bond */
    e->gave_up |= gives_up_at(e) <= now_ms;
    if (e->step == STEP_READY && e->next_ms <= now_ms) e->next_ms = now_ms + ERRAND_REFUSED_MS;
}

uint32_t node_compute_put(struct dsdn_node *n, const struct dsdn_node_view *v, struct saying *saying)
{
    uint32_t events = n->compute.other;
    struct errand *move = NULL; /* it can have 66 KB: one for each bundle, that which is due first */
    const struct dsdn_ev_worker_declared offered = offer(n);
    bool spare = dsdn_gas_to_spare(v->state, n->options.key->public_key);
    if (n->compute.other) node_put(saying, dsdn_EVENT_worker_declared, &offered);
    events += node_attest_put(n, saying);
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        if (!spare) withhold_answer(e, v->now_ms);
        e->gives_up = gives_up_at(e) <= v->now_ms;
        if (e->gives_up)
            node_put(saying, dsdn_EVENT_workload_failed,
                     &(struct dsdn_ev_workload_failed){e->workload, DSDN_NODE_TOO_SLOW});
        bool ready = e->step == STEP_READY && e->due && e->next_ms <= v->now_ms && !e->gives_up && !e->gave_up,
             plays = e->purpose == ERRAND_PLAY;
        if (ready && plays && (!move || e->due_ms < move->due_ms)) move = e;
        e->put = ready && put_errand(n, e, saying);
        events += e->put || e->gives_up;
    }
    if (move) events += move->put = node_play_put(n, move, v, saying);
    return events;
}

void node_compute_said(struct dsdn_node *n)
{
    n->compute.other = false;
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        e->gave_up |= e->gives_up;
        if (e->put) e->step = STEP_SAID;
    }
}

void node_compute_again(struct dsdn_node *n, uint64_t now_ms)
{
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        if (e->purpose == ERRAND_WATCH) continue;
        e->gave_up = false;
        if (e->step != STEP_SAID) continue;
        e->step = STEP_READY;
        e->next_ms = now_ms;
    }
}

void node_compute_counts(const struct dsdn_node *n, struct dsdn_node_counts *counts)
{
    counts->poor = n->compute.poor;
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        counts->computing += n->compute.errands[i].step == STEP_WORK;
        counts->playing += n->compute.errands[i].purpose == ERRAND_PLAY;
    }
}

void node_compute_free(struct dsdn_node *n)
{
    for (uint32_t i = 0; i < n->compute.cnt; i++) node_errand_forget(&n->compute.errands[i]);
    free(n->compute.passed);
}
