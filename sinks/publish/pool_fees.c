/* pool_fees.c: what bundles pay, and what that means for their admission to the pool. */
#include "sinks/publish/pool_private.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/events.h"
#include "statemachine/clock.h"

/* The most that an event takes from its author's account, apart from row and proof fees.  The common events are listed; any other
 * may take everything. */
static uint64_t spends(int event, const struct dsdn_frame *f)
{
    const uint8_t *end = f->payload + f->len;
    struct dsdn_ev_transfer transfer;
    struct dsdn_ev_rent_paid rent;
    switch (event) {
    case dsdn_EVENT_fee_offered:
    case dsdn_EVENT_reference_given:
    case dsdn_EVENT_payer_set:
    case dsdn_EVENT_funds_drawn:
    case dsdn_EVENT_object_declared:
    case dsdn_EVENT_chunk_declared:
    case dsdn_EVENT_delete_requested: return 0;
    case dsdn_EVENT_transfer:
        return dsdn_decode_transfer(f->payload, end, f->version, &transfer) ? dsdn_capped_add(transfer.amount.units, transfer.max_fee.units) : 0;
    case dsdn_EVENT_rent_paid: return dsdn_decode_rent_paid(f->payload, end, f->version, &rent) ? rent.amount.units : 0;
    default: return UINT64_MAX;
    }
}

void pool_read_terms(const struct dsdn_catalogue *catalogue, const struct dsdn_bundle *bundle, struct pool_entry *entry)
{
    const uint8_t *at = bundle->events, *end = at + bundle->events_len;
    struct dsdn_fee_terms *terms = &entry->terms;
    struct dsdn_ev_fee_offered offer;
    struct dsdn_frame frame;
    *terms = (struct dsdn_fee_terms){.weight = dsdn_weight_empty(bundle)};
    entry->spends = entry->proofs = 0;
    for (uint32_t i = 0; i < bundle->event_count && !dsdn_frame_next(bundle->events, &at, end, &frame, NULL); i++) {
        int event = dsdn_event_find(catalogue->events, frame.type);
        if (event < 0) continue; /* the bundle is refused */
        dsdn_weight_add(&terms->weight, &catalogue->reducers[event]);
        entry->spends = dsdn_capped_add(entry->spends, spends(event, &frame));
        entry->proofs += event == dsdn_EVENT_chunk_declared ? DSDN_HOLDER_MAX : 0;
        if (i || event != dsdn_EVENT_fee_offered || !dsdn_decode_fee_offered(frame.payload, at, frame.version, &offer)) continue;
        terms->offered = true;
        terms->limit = offer.limit;
        terms->price = offer.price;
    }
}

/* `pending` is the gas of the author's duties that come before it. */
static struct pool_rank rank_of(const struct dsdn_pool *pool, const struct dsdn_state *s, const uint8_t author[32],
                                const struct dsdn_fee_terms *terms, uint64_t pending)
{
    struct pool_rank rank = {.duty = terms->weight.duties && dsdn_gas_exempt(s, author, dsdn_head(s)->time_ms, pending),
                             .price = pool->least,
                             .drop_at = dsdn_capped_add(dsdn_clock_latest(s), DSDN_POOL_KEEP_MS)};
    if (rank.duty || !dsdn_gas_charged(s)) return rank;
    if (terms->offered) rank.price = terms->price;
    dsdn_fee_due(terms, pool->least, &rank.fee);
    return rank;
}

static void rank_all(struct dsdn_pool *pool, const struct dsdn_state *s)
{
    struct pool_entry *lists[] = {pool->entries.taken.first, pool->entries.waiting.first};
    for (int i = 0; i < 2; i++)
        for (struct pool_entry *entry = lists[i]; entry; entry = entry->next) {
            uint64_t others = entry->author->waiting.duty_gas - (entry->rank.duty && !entry->taken ? entry->terms.weight.gas : 0);
            struct pool_rank rank = rank_of(pool, s, entry->author->key, &entry->terms, others);
            if (entry->rank.drop_at) rank.drop_at = entry->rank.drop_at;
            pool_entries_rank(&pool->entries, entry, rank);
        }
}

bool pool_priced(struct dsdn_pool *pool, const struct dsdn_state *s)
{
    if (pool->options.catalogue->loaded) return false; /* prices are read from the network's tables */
    if (pool->priced || !pool->options.catalogue->fees || !dsdn_state_v3(s)) return pool->priced;
    pool->least = dsdn_gas_price(s);
    rank_all(pool, s);
    return pool->priced = true;
}

void pool_reprice(struct dsdn_pool *pool, const struct dsdn_state *s, uint64_t least)
{
    if (pool->least == least) return;
    pool->least = least;
    rank_all(pool, s);
}

uint64_t pool_price_at(const struct dsdn_state *s, uint64_t height)
{
    const char *name = dsdn_parameters[DSDN_PARAMETER_gas_price_min].name;
    uint64_t price = dsdn_gas_price(s);
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
    for (uint32_t row; dsdn_gas_charged(s) && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        if (dsdn_load64_be(p->effective) > height) break;
        if (p->name_len == strlen(name) && memcmp(p->name, name, p->name_len) == 0) price = dsdn_whole(p->value);
    }
    return price;
}

static enum dsdn_pool_answer judge_replacement(const struct pool_entry *offer, const struct pool_entry *old, struct dsdn_error *error)
{
    uint64_t needed = dsdn_capped_add(old->rank.price, old->rank.price ? (old->rank.price - 1) / 10 + 1 : 1);
    if (offer->rank.price >= needed && offer->rank.price > old->rank.price) return DSDN_POOL_ACCEPTED;
    dsdn_fail(error, DSDN_E_USAGE, "%s; a gas price of %llu or more replaces it", dsdn_pool_answer_text(DSDN_POOL_NONCE_TAKEN),
              (unsigned long long)needed);
    return DSDN_POOL_NONCE_TAKEN;
}

enum dsdn_pool_answer pool_judge_fee(const struct dsdn_pool *pool, const struct dsdn_state *s, const uint8_t author[32],
                                     struct pool_entry *offer, const struct pool_entry *old, struct dsdn_error *error)
{
    const struct pool_author *a = pool_entries_author(&pool->entries, author);
    const struct dsdn_fee_terms *terms = &offer->terms;
    uint64_t promised = (a ? a->waiting.fees : 0) - (old ? old->rank.fee : 0);
    offer->rank = rank_of(pool, s, author, terms, a ? a->waiting.duty_gas : 0);
    if (old && judge_replacement(offer, old, error)) return DSDN_POOL_NONCE_TAKEN;
    if (offer->rank.duty || !dsdn_gas_charged(s)) return DSDN_POOL_ACCEPTED;
    if (offer->rank.price < pool->least) {
        dsdn_fail(error, DSDN_E_USAGE, "the transaction offers a gas price of %llu, but the network's minimum is %llu; offer at least that (--gas-price)",
                  (unsigned long long)offer->rank.price, (unsigned long long)pool->least);
        return DSDN_POOL_FEE_TOO_LOW;
    }
    if (terms->offered && terms->weight.gas > terms->limit) {
        dsdn_fail(error, DSDN_E_USAGE, "the transaction needs %llu gas, but its limit is %llu", (unsigned long long)terms->weight.gas,
                  (unsigned long long)terms->limit);
        return DSDN_POOL_OUT_OF_GAS;
    }
    uint64_t spendable = dsdn_chain_spendable(s, author, dsdn_head(s)->time_ms);
    if (offer->rank.fee <= dsdn_capped_sub(spendable, promised)) return DSDN_POOL_ACCEPTED;
    dsdn_fail(error, DSDN_E_USAGE, "%sthe fee is %llu base units, but the author can spend %llu and owes %llu for pending transactions; add tokens to the account",
              terms->weight.duties ? "this key has no free allowance for duties, or has used it up; " : "",
              (unsigned long long)offer->rank.fee, (unsigned long long)spendable, (unsigned long long)promised);
    return DSDN_POOL_FEE_TOO_LOW;
}

static bool yields_to(const struct pool_entry *entry, const struct pool_rank *rank)
{
    return entry && !entry->rank.duty && (rank->duty || entry->rank.price < rank->price);
}

/* Of the other authors' last bundles, the next in the order of eviction; the first if `after` is NULL. */
static struct pool_entry *next_tail(struct dsdn_pool *pool, const uint8_t author[32],
                                    const struct pool_entry *after)
{
    struct pool_node *tails = pool_entries_tails(&pool->entries);
    struct pool_node *node = pool_tree_after(tails, after ? &after->by_cheapness : NULL, pool_by_cheapness);
    if (node && dsdn_equal32(POOL_ENTRY_OF(node, by_cheapness)->author->key, author))
        node = pool_tree_after(tails, node, pool_by_cheapness);
    return node ? POOL_ENTRY_OF(node, by_cheapness) : NULL;
}

bool pool_can_make_room(struct dsdn_pool *pool, const uint8_t author[32], const struct pool_rank *rank,
                        uint32_t bundles, size_t bytes)
{
    if (!pool_full(pool, rank->duty, bundles, bytes)) return true;
    bundles += pool_pending(pool, rank->duty).cnt;
    bytes += pool_pending(pool, rank->duty).bytes;
    const struct pool_entry *tail = next_tail(pool, author, NULL);
    for (; yields_to(tail, rank); tail = next_tail(pool, author, tail))
        for (const struct pool_entry *entry = tail; yields_to(entry, rank); entry = entry->lower) {
            bundles--;
            bytes -= entry->len;
            if (bundles <= pool->options.bundles_max && bytes <= pool->options.bytes_max) return true;
        }
    return false;
}

void pool_evict(struct dsdn_pool *pool, const uint8_t author[32], bool duty)
{
    while (pool_full(pool, duty, 0, 0)) pool_drop(pool, next_tail(pool, author, NULL), "EVICTED");
}
