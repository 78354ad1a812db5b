/* pool_shares.c: which transactions of a ledger get into a batch.
 *
 * It is fair queuing on three levels: priority keys against all others, known keys against new ones, and the
 * keys of a lane against each other.  On each, the side that has been served least goes next.  A
 * transaction's work is the largest part that it takes of any limit of a batch.
 *
 * Both passes of pool_ledger.h use that order.  The first knows no fuel, and only the second is remembered.
 * While fuel is plentiful, the second keeps the order of arrival, since one key's transaction may depend on
 * another's.
 * For the same reason, what was rolled back gets batches of its own, in its former order. */
#include "sinks/publish/pool_ledger_private.h"

#include "statemachine/engine/pause.h"

#include <assert.h>
#include <stdlib.h>

enum { MISSES_MAX = 64 }; /* transactions that do not fit, after which a lane is finished */
enum { TURN_MS_MAX = 200 };

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* ---- the keys of a lane ---- */

static bool goes_before(const struct pool_claim *a, const struct pool_claim *b)
{
    return a->served != b->served ? a->served < b->served : a->arrival < b->arrival;
}

static void push(struct pool_round *r, struct pool_entry *entry, uint64_t served)
{
    if (!entry || (r->restores && !entry->was_published)) return;
    struct pool_heap *heap = &r->lanes[entry->author->share.lane];
    const struct pool_claim claim = {r->restores ? 0 : served, entry->arrival, entry};
    uint32_t at = heap->cnt++;
    for (; at && goes_before(&claim, &heap->claims[(at - 1) / 2]); at = (at - 1) / 2)
        heap->claims[at] = heap->claims[(at - 1) / 2];
    heap->claims[at] = claim;
}

static struct pool_claim pop(struct pool_heap *heap)
{
    assert(heap->cnt);
    const struct pool_claim first = heap->claims[0], last = heap->claims[--heap->cnt];
    uint32_t at = 0;
    for (uint32_t child; (child = 2 * at + 1) < heap->cnt; at = child) {
        if (child + 1 < heap->cnt && goes_before(&heap->claims[child + 1], &heap->claims[child])) child++;
        if (!goes_before(&heap->claims[child], &last)) break;
        heap->claims[at] = heap->claims[child];
    }
    heap->claims[at] = last;
    return first;
}

/* ---- the lanes ---- */

static uint64_t part_of(const struct pool_ledger *l, uint64_t amount, uint64_t limit)
{
    return limit ? (uint64_t)((double)amount / (double)limit * (double)l->policy.batch_fuel) : 0;
}

static uint64_t work_of(const struct pool_ledger *l, const struct pool_entry *entry, uint64_t fuel)
{
    const struct pool_shares *sh = &l->shares;
    uint64_t work = larger(fuel, part_of(l, entry->len, sh->bytes_max));
    work = larger(work, part_of(l, entry->events, sh->events_max));
    work = larger(work, part_of(l, 1, sh->bundles_max));
    return larger(work, part_of(l, entry->terms.weight.gas, sh->gas_max));
}

static void begin_round(struct pool_shares *sh)
{
    sh->round = (struct pool_round){.restores = sh->round.restores,
                                    .priority_work = sh->priority_work,
                                    .other_work = sh->other_work,
                                    .known_lead = sh->known_lead};
    for (int lane = 0; lane < POOL_LANE_CNT; lane++)
        sh->round.lanes[lane].claims = (void *)sh->heaps[lane].bytes;
}

/* Priority keys keep their half even if one transaction of another key has taken more than the rest. */
static bool has_fuel(const struct pool_ledger *l, enum pool_lane lane)
{
    const struct pool_shares *sh = &l->shares;
    const bool is_open = sh->fuel < l->policy.batch_fuel;
    if (lane == POOL_LANE_PRIORITY) return is_open || sh->priority_fuel < l->policy.batch_fuel / 2;
    return is_open && sh->other_fuel > 0;
}

static struct pool_heap *lane_if_ready(struct pool_ledger *l, enum pool_lane lane)
{
    struct pool_heap *heap = &l->shares.round.lanes[lane];
    return heap->cnt && has_fuel(l, lane) ? heap : NULL;
}

/* NULL: the round is over. */
static struct pool_heap *next_lane(struct pool_ledger *l)
{
    const struct pool_round *r = &l->shares.round;
    struct pool_heap *priority = lane_if_ready(l, POOL_LANE_PRIORITY);
    struct pool_heap *known = lane_if_ready(l, POOL_LANE_KNOWN);
    struct pool_heap *other = lane_if_ready(l, POOL_LANE_NEW);
    if (known && (!other || r->known_lead <= 0)) other = known;
    if (!priority || !other) return priority ? priority : other;
    return r->other_work + work_of(l, other->claims->entry, 0) <= r->priority_work ? other : priority;
}

static void charge_lane(struct pool_round *r, enum pool_lane lane, uint64_t work)
{
    *(lane == POOL_LANE_PRIORITY ? &r->priority_work : &r->other_work) += work;
    if (lane == POOL_LANE_KNOWN && r->lanes[POOL_LANE_NEW].cnt) r->known_lead += (int64_t)work;
    if (lane == POOL_LANE_NEW && r->lanes[POOL_LANE_KNOWN].cnt) r->known_lead -= (int64_t)work;
}

/* A long turn counts only in part.  On a slow machine, each batch would otherwise earn the fuel for the next,
 * and leave no time for anything else. */
void pool_shares_refill(struct pool_ledger *l, uint64_t now_ms)
{
    struct pool_shares *sh = &l->shares;
    const int64_t half = (int64_t)l->policy.batch_fuel / 2;
    uint64_t passed_ms = now_ms > sh->refilled_ms ? now_ms - sh->refilled_ms : 0;
    if (passed_ms > TURN_MS_MAX) passed_ms = TURN_MS_MAX;
    sh->refilled_ms = now_ms;
    sh->other_fuel += half * (int64_t)passed_ms / DSDN_POOL_REFILL_MS;
    if (sh->other_fuel > half) sh->other_fuel = half;
}

/* ---- proposing ---- */

struct proposal {
    struct dsdn_pool *pool;
    const struct dsdn_engine *e;
    uint64_t time_ms;
    struct dsdn_batch_builder *builder;
    struct dsdn_pool_filled *filled;
    size_t hard_max;
    struct dsdn_batch_load before; /* the earlier groups of an open batch */
    uint64_t gas, other_bytes;
    uint32_t misses[POOL_LANE_CNT];
};

static struct pool_entry **candidates_of(const struct pool_shares *sh)
{
    return (void *)sh->candidates.bytes;
}

/* A key earns no credit while it has nothing to send. */
static void enter_author(struct dsdn_pool *pool, const struct dsdn_state *s, struct pool_author *a)
{
    struct pool_shares *sh = &pool->ledger->shares;
    if (sh->round.restores && !a->lowest->was_published) return;
    const enum pool_lane lane = sh->round.restores ? POOL_LANE_PRIORITY : pool_lane_of(pool, s, a->key);
    if (lane != a->share.lane) a->share = (struct pool_share){.lane = lane};
    if (!a->share.is_active) a->share.served = larger(a->share.served, sh->clock[lane]);
    a->share.is_active = true;
    a->share.candidate_cnt = 0;
    a->picked = 0;
    sh->active[lane]++;
    push(&sh->round, a->lowest, a->share.served);
}

static void leave_author(struct pool_shares *sh, struct pool_author *a)
{
    sh->active[a->share.lane] -= a->share.is_active;
    a->share.is_active = false;
}

/* The tree has the lowest nonce of each author who waits.  The pool remembers many more authors than those.
 */
static void enter_tree(struct dsdn_pool *pool, const struct dsdn_state *s, const struct pool_node *node)
{
    for (; node; node = node->child[1]) {
        enter_tree(pool, s, node->child[0]);
        enter_author(pool, s, POOL_ENTRY_OF(node, by_rank)->author);
    }
}

static int enter_authors(struct dsdn_pool *pool, const struct dsdn_state *s, struct dsdn_error *error)
{
    struct pool_shares *sh = &pool->ledger->shares;
    const struct pool_entries *entries = &pool->entries;
    int rc = dsdn_buffer_reserve(&sh->candidates, entries->waiting.cnt * sizeof(struct pool_entry *), error);
    for (int lane = 0; !rc && lane < POOL_LANE_CNT; lane++)
        rc = dsdn_buffer_reserve(&sh->heaps[lane], entries->authors.cnt * sizeof(struct pool_claim), error);
    if (rc) return rc;
    begin_round(sh);
    memset(sh->active, 0, sizeof sh->active);
    for (size_t i = 0; i < sizeof entries->heads / sizeof *entries->heads; i++)
        enter_tree(pool, s, entries->heads[i]);
    return DSDN_OK;
}

static bool counts_as_cost(const struct pool_entry *entry)
{
    return entry->author->share.lane != POOL_LANE_PRIORITY && !entry->was_published;
}

static bool is_above_ceiling(const struct proposal *p, const struct pool_entry *entry)
{
    const struct dsdn_pool_policy *policy = &p->pool->ledger->policy;
    return policy->ceiling && !entry->was_published &&
           entry->nonce > policy->ceiling(p->pool->options.self, dsdn_engine_state(p->e), entry->author->key);
}

/* A rollback may have taken back the rules for which a transaction was accepted. */
static bool must_wait(const struct proposal *p, const struct pool_entry *entry)
{
    if (counts_as_cost(entry) && p->other_bytes + entry->len > p->pool->ledger->other_bytes) return true;
    return is_above_ceiling(p, entry) ||
           pool_throttled(p->pool, dsdn_engine_state(p->e), entry, p->time_ms) ||
           pool_decode(p->pool, p->e, entry->bytes, entry->len, NULL) != DSDN_POOL_ACCEPTED;
}

static bool fits(const struct proposal *p, const struct pool_entry *entry)
{
    const struct pool_shares *sh = &p->pool->ledger->shares;
    const size_t size = p->before.bytes + dsdn_batch_builder_size(p->builder) + entry->len;
    const uint64_t bundles = (uint64_t)p->before.pool_bundles + p->filled->bundles;
    const uint64_t events = (uint64_t)p->before.pool_events + p->filled->events + entry->events;
    if (!bundles) return size <= p->hard_max;
    return size <= sh->bytes_max && events <= sh->events_max &&
           dsdn_batch_holds(dsdn_engine_state(p->e), bundles + 1,
                            p->before.pool_gas + p->gas + entry->terms.weight.gas);
}

static int add_candidate(struct proposal *p, struct pool_claim claim, struct dsdn_error *error)
{
    struct pool_shares *sh = &p->pool->ledger->shares;
    struct pool_entry *entry = claim.entry;
    struct pool_author *a = entry->author;
    const uint64_t work = work_of(p->pool->ledger, entry, 0);
    if (!a->share.candidate_cnt++) a->turn = entry;
    a->picked += entry->len;
    pool_entries_claim(&p->pool->entries, entry);
    entry->candidate = sh->candidate_cnt;
    candidates_of(sh)[sh->candidate_cnt++] = entry;
    p->filled->bundles++;
    p->filled->events += entry->events;
    p->gas += entry->terms.weight.gas;
    if (counts_as_cost(entry)) p->other_bytes += entry->len;
    charge_lane(&sh->round, a->share.lane, work);
    push(&sh->round, entry->higher, claim.served + work);
    return dsdn_batch_builder_bundle(p->builder, entry->bytes, entry->len, error);
}

/* A transaction that stays behind keeps its author's later ones back. */
static int propose_next(struct proposal *p, struct pool_heap *lane, struct dsdn_error *error)
{
    struct pool_shares *sh = &p->pool->ledger->shares;
    const struct pool_claim claim = pop(lane);
    struct pool_entry *entry = claim.entry;
    const enum dsdn_pool_answer nonce =
        pool_judge_nonce(dsdn_engine_state(p->e), entry->author->key, entry->nonce);
    if (nonce == DSDN_POOL_NONCE_USED || pool_expired(entry->valid_until, p->time_ms) ||
        pool_repeats(p->pool, dsdn_engine_state(p->e), entry)) {
        pool_entries_spend(&p->pool->entries, entry);
        push(&sh->round, entry->higher, claim.served);
    } else if (nonce == DSDN_POOL_NONCE_FAR || must_wait(p, entry)) {
        leave_author(sh, entry->author);
    } else if (fits(p, entry)) {
        return add_candidate(p, claim, error);
    } else {
        sh->is_full = true;
        if (++p->misses[entry->author->share.lane] == MISSES_MAX) lane->cnt = 0;
    }
    return DSDN_OK;
}

static int propose(struct proposal *p, bool restores, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(p->e);
    p->pool->ledger->shares.round.restores = restores;
    int rc = enter_authors(p->pool, s, error);
    for (struct pool_heap *lane; !rc && (lane = next_lane(p->pool->ledger));)
        rc = propose_next(p, lane, error);
    pool_put_aside(p->pool, s, p->time_ms, pool_next_of(p->e));
    return rc;
}

/* Begins the fair order, with the candidates that are left. */
static void contend(struct pool_shares *sh)
{
    sh->is_contended = true;
    begin_round(sh);
    for (uint32_t i = 0; i < sh->candidate_cnt; i++) {
        struct pool_entry *entry = candidates_of(sh)[i];
        if (entry == entry->author->turn) push(&sh->round, entry, entry->author->share.served);
    }
}

int pool_fill_by_shares(struct dsdn_pool *pool, const struct dsdn_engine *e,
                        const struct dsdn_pool_batch *batch, struct dsdn_batch_builder *builder,
                        struct dsdn_pool_filled *filled, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    struct pool_shares *sh = &pool->ledger->shares;
    struct proposal p = {
        .pool = pool, .e = e, .time_ms = batch->time_ms, .builder = builder, .filled = filled};
    sh->is_group = dsdn_engine_load(e) != NULL;
    if (sh->is_group) p.before = *dsdn_engine_load(e);
    if (!p.before.pool_bundles) sh->fuel = sh->priority_fuel = sh->priority_work = sh->other_work = 0;
    p.hard_max = (size_t)DSDN_SETTING(s, batch_max) - DSDN_BATCH_FIXED_LEN;
    sh->bytes_max = batch->bytes_max < p.hard_max ? batch->bytes_max : p.hard_max;
    sh->events_max = batch->events_max;
    sh->bundles_max = (uint64_t)DSDN_SETTING(s, batch_bundles);
    sh->gas_max = (uint64_t)DSDN_SETTING(s, batch_gas);
    sh->candidate_cnt = 0;
    sh->arrivals = pool->entries.arrivals;
    sh->is_full = false;
    sh->running = NULL;

    if (batch->backlog) return DSDN_OK;

    const struct pool_entry *oldest = pool->entries.waiting.first;
    int rc = oldest && oldest->was_published ? propose(&p, true, error) : DSDN_OK;
    if (!rc && !sh->candidate_cnt) rc = propose(&p, false, error);
    pool->held_bytes = pool->entries.waiting.bytes;
    pool->held_events = pool->entries.waiting.events;
    if (sh->candidate_cnt)
        qsort((void *)candidates_of(sh), sh->candidate_cnt, sizeof(struct pool_entry *),
              pool_compare_arrivals);
    if (sh->is_contended || sh->is_full) contend(sh);
    return rc;
}

/* ---- choosing ---- */

static void charge_author(struct pool_shares *sh, struct pool_author *a, uint64_t work)
{
    const enum pool_lane lane = a->share.lane;
    sh->clock[lane] = larger(sh->clock[lane] + work / larger(sh->active[lane], 1), a->share.served);
    a->share.served += work;
    charge_lane(&sh->round, lane, work);
    sh->known_lead = sh->round.known_lead;
    sh->priority_work = sh->round.priority_work;
    sh->other_work = sh->round.other_work;
    push(&sh->round, a->turn, a->share.served);
}

static void count_run(struct pool_ledger *l, const struct pool_entry *entry, uint64_t fuel)
{
    struct pool_shares *sh = &l->shares;
    sh->fuel += fuel;
    /* The owner counts the cost of a batch only when it is signed. */
    if (sh->is_group && counts_as_cost(entry) && l->other_bytes != UINT64_MAX) l->other_bytes -= entry->len;
    if (entry->author->share.lane == POOL_LANE_PRIORITY)
        sh->priority_fuel += fuel;
    else
        sh->other_fuel -= (int64_t)fuel;
    if (sh->is_contended)
        charge_author(sh, entry->author, work_of(l, entry, fuel));
    else if (sh->fuel >= l->policy.batch_fuel / 4 || sh->other_fuel <= 0)
        contend(sh);
    if (!entry->higher) leave_author(sh, entry->author);
}

static struct pool_entry *next_to_run(struct pool_ledger *l, uint32_t chosen_cnt)
{
    const struct pool_shares *sh = &l->shares;
    if (chosen_cnt == sh->candidate_cnt) return NULL;
    if (!sh->is_contended) return candidates_of(sh)[chosen_cnt]->author->turn;
    struct pool_heap *lane = next_lane(l);
    return lane ? pop(lane).entry : NULL;
}

bool dsdn_pool_choose(struct dsdn_pool *pool, uint64_t fuel, uint32_t *candidate)
{
    struct pool_shares *sh = &pool->ledger->shares;
    if (sh->running) count_run(pool->ledger, sh->running, fuel);
    if (!sh->is_group) dsdn_pool_pause(pool, sh->running ? sh->running->len : 0);
    struct pool_entry *entry = sh->running = next_to_run(pool->ledger, pool->entries.picked_cnt);
    if (!entry) {
        const bool took_all = pool->entries.picked_cnt == sh->candidate_cnt;
        sh->is_contended = !took_all || sh->other_fuel <= 0;
        /* Only what was left for lack of room makes the next batch due at once. */
        if (took_all && sh->is_full) pool->held_bytes = pool->held_events = 0;
        return false;
    }
    struct pool_author *a = entry->author;
    assert(entry == a->turn && a->share.candidate_cnt);
    a->turn = --a->share.candidate_cnt ? entry->higher : NULL;
    while (a->turn && a->turn->arrival >= sh->arrivals) a->turn = a->turn->higher;
    pool_entries_pick(&pool->entries, entry);
    pool->held_bytes -= entry->len;
    pool->held_events -= entry->events;
    *candidate = entry->candidate;
    return true;
}
