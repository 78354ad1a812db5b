/* pool_order.c: chooses the bundles of a batch under protocol 3.0.0: duties first, then by price and arrival. */
#include "sinks/publish/pool_private.h"

#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"

enum {
    MISSES_MAX = 64,    /* bundles that do not fit, after which a batch that is half full is finished */
    ROWS_PER_EVENT = 32 /* more than any event pays row_fee for */
};

/* The next bundle of each author, in order.  It merges the pool's tree of lowest nonces, which it leaves unchanged, with the
 * successors of the bundles that it has passed. */
struct lane {
    struct pool_node *heads, *head, *successors;
};

struct filling {
    struct dsdn_pool *pool;
    const struct dsdn_state *s;
    const struct dsdn_pool_batch *batch;
    struct lane lanes[2]; /* paying bundles, duties */
    struct dsdn_pool_filled *filled;
    size_t size, bytes_max, hard_max, duty_bytes;
    uint32_t duty_cnt, duty_events;
    uint64_t gas, duty_gas;
};

static struct pool_entry *lane_first(const struct lane *lane)
{
    struct pool_node *first = pool_tree_after(lane->successors, NULL, pool_by_rank);
    if (lane->head && (!first || pool_by_rank(lane->head, first))) first = lane->head;
    return first ? POOL_ENTRY_OF(first, by_rank) : NULL;
}

static void lane_pop(struct lane *lane, struct pool_entry *entry)
{
    if (&entry->by_rank == lane->head) lane->head = pool_tree_after(lane->heads, lane->head, pool_by_rank);
    else pool_tree_remove(&lane->successors, &entry->by_rank, pool_by_rank);
}

/* Duties have priority until they have a quarter of any limit of the batch. */
static bool duties_first(const struct filling *f)
{
    return f->duty_bytes < f->bytes_max / 4 && f->duty_events <= f->batch->events_max / 4 &&
           dsdn_batch_holds(f->s, 4 * (uint64_t)f->duty_cnt + 1, 4 * f->duty_gas + 1);
}

static struct pool_entry *next_entry(struct filling *f)
{
    struct pool_entry *paying = lane_first(&f->lanes[0]), *duty = lane_first(&f->lanes[1]);
    struct pool_entry *entry = duty && (!paying || duties_first(f)) ? duty : paying;
    if (entry) lane_pop(&f->lanes[entry->rank.duty], entry);
    return entry;
}

static void begin_turn(const struct filling *f, struct pool_author *a)
{
    if (a->turn_number == f->pool->entries.turns) return;
    uint32_t row = dsdn_sys_nonce_find(f->s, a->key);
    a->turn_number = f->pool->entries.turns;
    a->picked = 0;
    a->filled = (struct pool_turn){.nonce = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(f->s, row)->highest};
}

enum verdict {
    TAKE,
    PASS,  /* the author's next bundle may be taken without it */
    HOLD,  /* it waits, and so do those behind it */
    SPEND, /* its nonce or its reference is used, or it cannot pay */
};

/* Earlier bundles of the author in this batch are assumed to spend all that they can, and their duties to be rejected. */
static enum verdict judge_fee(const struct filling *f, const struct pool_entry *entry, uint64_t *fee)
{
    const struct pool_author *a = entry->author;
    uint64_t time_ms = f->batch->time_ms;
    *fee = 0;
    if (!dsdn_gas_charged(f->s)) return TAKE;
    if (entry->terms.weight.duties && dsdn_gas_exempt(f->s, a->key, time_ms, a->filled.duty_gas)) return TAKE;
    if (dsdn_fee_due(&entry->terms, f->pool->least, fee)) return SPEND;
    if (*fee <= dsdn_capped_sub(dsdn_chain_spendable(f->s, a->key, time_ms), a->filled.spent)) return TAKE;
    return a->filled.spent || a->picked ? HOLD : SPEND;
}

static bool behind_gap(const struct filling *f, struct pool_entry *entry)
{
    if (entry->nonce <= dsdn_capped_add(entry->author->filled.nonce, 1)) return false;
    if (!entry->gap_ms) entry->gap_ms = f->batch->time_ms;
    return f->batch->time_ms < entry->gap_ms + DSDN_POOL_GAP_MS;
}

/* It leaves no gap to wait for.  While the first one is only proposed, it stays. */
static enum verdict pass_repetition(const struct filling *f, const struct pool_entry *entry)
{
    struct pool_turn *turn = &entry->author->filled;
    if (entry->nonce == turn->nonce + 1) turn->nonce++;
    return pool_reference_is_used(f->s, entry) ? SPEND : PASS;
}

static enum verdict judge(const struct filling *f, struct pool_entry *entry, uint64_t *fee)
{
    const uint8_t *author = entry->author->key;
    enum dsdn_pool_answer nonce = pool_judge_nonce(f->s, author, entry->nonce);
    if (nonce == DSDN_POOL_NONCE_USED) return SPEND;
    if (pool_expired(entry->valid_until, f->batch->time_ms)) return PASS;
    if (pool_repeats(f->pool, f->s, entry)) return pass_repetition(f, entry);
    if (f->batch->backlog && !dsdn_backlog_admits(f->s, author)) return HOLD;
    if (f->batch->backlog && !entry->terms.weight.governance) return PASS;
    if (nonce == DSDN_POOL_NONCE_FAR || pool_throttled(f->pool, f->s, entry, f->batch->time_ms) || behind_gap(f, entry)) return HOLD;
    return judge_fee(f, entry, fee);
}

static bool fits(const struct filling *f, const struct pool_entry *entry)
{
    if (!f->filled->bundles) return f->size + entry->len <= f->hard_max;
    return f->size + entry->len <= f->bytes_max && (uint64_t)f->filled->events + entry->events <= f->batch->events_max &&
           dsdn_batch_holds(f->s, f->filled->bundles + 1, f->gas + entry->terms.weight.gas);
}

static bool half_full(const struct filling *f)
{
    return f->size >= f->bytes_max / 2 || f->filled->events >= f->batch->events_max / 2 ||
           !dsdn_batch_holds(f->s, 2 * (uint64_t)f->filled->bundles, 2 * f->gas);
}

static void pick(struct filling *f, struct pool_entry *entry, uint64_t fee)
{
    struct pool_turn *turn = &entry->author->filled;
    uint64_t gas = entry->terms.weight.gas;
    uint64_t rows = dsdn_row_price(f->s, (uint64_t)ROWS_PER_EVENT * entry->events);
    uint64_t proofs = dsdn_capped_mul(dsdn_proof_fee(f->s), entry->proofs);
    pool_entries_pick(&f->pool->entries, entry);
    pool_entries_claim(&f->pool->entries, entry);
    turn->events += entry->events;
    turn->spent = dsdn_capped_add(dsdn_capped_add(turn->spent, fee), dsdn_capped_add(entry->spends, dsdn_capped_add(rows, proofs)));
    if (entry->terms.weight.duties) turn->duty_gas += gas;
    if (turn->nonce < entry->nonce) turn->nonce = entry->nonce;
    f->size += entry->len;
    f->gas += gas;
    f->filled->bundles++;
    f->filled->events += entry->events;
    if (!entry->rank.duty) return;
    f->duty_bytes += entry->len;
    f->duty_events += entry->events;
    f->duty_gas += gas;
    f->duty_cnt++;
}

static void hold(struct dsdn_pool *pool, const struct pool_author *a)
{
    pool->held_bytes += a->waiting.bytes - a->picked;
    pool->held_events += a->waiting.events - a->filled.events;
}

/* Direct bundles run first, and may spend everything that their authors have. */
static void note_direct(struct filling *f)
{
    const struct dsdn_direct_selection *direct = f->batch->direct;
    for (uint32_t i = 0; direct && i < direct->cnt; i++) {
        struct pool_author *a = pool_entries_author(&f->pool->entries, direct->blobs[i]->author);
        if (!a) continue;
        begin_turn(f, a);
        a->filled.spent = UINT64_MAX;
    }
}

static void clear_spent(struct dsdn_pool *pool, const struct dsdn_state *s)
{
    for (struct pool_entry *entry; (entry = pool_entries_spent(&pool->entries));)
        if (pool_judge_nonce(s, entry->author->key, entry->nonce) == DSDN_POOL_NONCE_USED)
            pool_entries_take(&pool->entries, entry, dsdn_head(s)->sequence);
        else
            pool_drop(pool, entry, entry->repeats ? "REFERENCE_USED" : "FEE_TOO_LOW");
}

int pool_fill_by_price(struct dsdn_pool *pool, const struct dsdn_state *s, const struct dsdn_pool_batch *batch,
                       struct dsdn_batch_builder *builder, struct dsdn_pool_filled *filled, struct dsdn_error *error)
{
    struct filling f = {.pool = pool, .s = s, .batch = batch, .filled = filled, .size = dsdn_batch_builder_size(builder)};
    int rc = DSDN_OK;
    f.hard_max = (size_t)DSDN_SETTING(s, batch_max) - DSDN_BATCH_FIXED_LEN;
    f.bytes_max = batch->bytes_max < f.hard_max ? batch->bytes_max : f.hard_max;
    pool_reprice(pool, s, pool_price_at(s, batch->height));
    pool_start_timeouts(pool, s);
    pool_expire(pool, s);
    for (int i = 0; i < 2; i++)
        f.lanes[i] = (struct lane){pool->entries.heads[i], pool_tree_after(pool->entries.heads[i], NULL, pool_by_rank), NULL};
    note_direct(&f);

    uint32_t misses = 0;
    for (struct pool_entry *entry; (misses < MISSES_MAX || !half_full(&f)) && (entry = next_entry(&f));) {
        uint64_t fee = 0;
        begin_turn(&f, entry->author);
        enum verdict verdict = judge(&f, entry, &fee);
        if (verdict == HOLD) {
            hold(pool, entry->author);
            continue;
        }
        if (verdict == TAKE && !fits(&f, entry)) {
            misses++;
            continue;
        }
        if (verdict == TAKE && (rc = dsdn_batch_builder_bundle(builder, entry->bytes, entry->len, error))) break;
        if (verdict == TAKE) pick(&f, entry, fee);
        if (verdict == SPEND) pool_entries_spend(&pool->entries, entry);
        if (entry->higher) pool_tree_insert(&f.lanes[entry->higher->rank.duty].successors, &entry->higher->by_rank, pool_by_rank);
    }
    clear_spent(pool, s);
    return rc;
}
