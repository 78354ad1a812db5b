/* renewal.c: docs/rules/book.md: renewals. */
#include "tests/twin/rules_v7.h"

static const char *const shape[] = {"programs", "tier", "slots"};

static uint64_t windows(struct twin *t, uint64_t n)
{
    return setting(t, "contract_hour_ms") / 4 * n;
}

static uint64_t after_window(struct twin *t, const struct fact *contract, uint64_t window)
{
    return get(contract, "begun_ms") + windows(t, window);
}

static bool lists(const struct fact *renewal, const char *column, const uint8_t *node)
{
    for (size_t i = 0; i < set_count(renewal, column); i++)
        if (same(get_bytes(renewal, column) + 32 * i, node)) return true;
    return false;
}

static struct fact *current(struct twin *t, const struct fact *renewal)
{
    return facts_by_id(&t->facts, "contract", get_bytes(renewal, "contract"));
}

struct fact *renewal_of(struct twin *t, const struct fact *contract)
{
    const struct fact_table *renewals = facts_table(&t->facts, "renewal");
    for (uint32_t i = 0; i < renewals->cnt; i++)
        if (current(t, renewals->rows[i]) == contract) return renewals->rows[i];
    return NULL;
}

static bool is_wanted(struct twin *t, const struct fact *renewal, const uint8_t *node)
{
    const uint8_t *wallet = get_bytes(node_of(t, node), "operator");
    bool is_named = false;
    char name[47];
    if (set_count(renewal, "nodes") + get_len(renewal, "operators") + get(renewal, "recommended") == 0)
        return true;
    for (uint32_t at = 0; at < get_len(renewal, "operators"); at += 32)
        is_named |= same(get_bytes(renewal, "operators") + at, wallet);
    operator_parameter(wallet, name);
    const bool is_recommended = get(renewal, "recommended") && twin_parameter(t, name) == 1;
    if (is_named || is_recommended) saw(t, OPERATOR_WANTED);
    return is_named || is_recommended || lists(renewal, "nodes", node);
}

static bool is_acceptable(struct twin *t, const struct fact *renewal, const uint8_t *node)
{
    const struct fact *worker = row_of(t, "worker", node);
    return sells_to(t, node, get_bytes(renewal, "buyer")) && get(worker, "cpu") >= get(renewal, "cpu") &&
           get(worker, "memory_mb") >= get(renewal, "memory_mb") && is_wanted(t, renewal, node);
}

static uint64_t next_price(struct twin *t, const struct fact *renewal)
{
    return larger(get(renewal, "asked"), larger(least_reward(t), 1));
}

static bool stays(struct twin *t, const struct fact *renewal, uint64_t at)
{
    const struct fact *contract = current(t, renewal), *node = node_of(t, get_bytes(contract, "node"));
    if (at >= after_window(t, contract, get(contract, "heard") + 2)) return false;
    if (at < after_window(t, contract, 4 * get(contract, "hours") - 1))
        return get(node, "tls_not_after") > t->now && get(node, "binding_expiry") > t->now;
    for (size_t i = 0; i < 3; i++)
        if (get(contract, shape[i]) != get(renewal, shape[i])) return false;
    return get(renewal, "term") && next_price(t, renewal) <= get(renewal, "price") &&
           is_acceptable(t, renewal, node->key.bytes);
}

/* ---- the verbs ---- */

static void review(struct twin *t, struct fact *renewal, uint64_t at)
{
    deadline_drop(t, CLOCK_OBJECTION, get(renewal, "review_ms"), RENEWAL_REVIEW, renewal->key.bytes, 33);
    set(renewal, "review_ms", at);
    if (at) deadline_set(t, CLOCK_OBJECTION, at, RENEWAL_REVIEW, renewal->key.bytes, 33);
}

static void review_soon(struct twin *t, struct fact *renewal)
{
    uint64_t soon = later(clock_now(t), 1), scheduled = get(renewal, "review_ms");
    review(t, renewal, scheduled ? smaller(scheduled, soon) : soon);
}

static void watch(struct twin *t, struct fact *renewal)
{
    const struct fact *contract = current(t, renewal);
    review(t, renewal,
           after_window(t, contract, smaller(get(contract, "heard") + 2, 4 * get(contract, "hours") - 1)));
}

static void vacate(struct twin *t, struct fact *renewal)
{
    put_bytes(renewal, "contract", (const uint8_t[32]){0}, 32);
    set(renewal, "vacant_ms", clock_now(t));
}

static void leave(struct twin *t, struct fact *renewal)
{
    const struct fact_table *nodes = facts_table(&t->facts, "node");
    uint8_t avoided[17][32];
    uint32_t n = 0;
    for (uint32_t i = 0; i < nodes->cnt; i++) {
        const uint8_t *id = nodes->rows[i]->key.bytes;
        if (lists(renewal, "avoided", id) || same(id, get_bytes(current(t, renewal), "node")))
            memcpy(avoided[n++], id, 32);
    }
    if (n <= 16) put_bytes(renewal, "avoided", avoided, 32 * n);
    ends_this_hour(t, current(t, renewal));
    vacate(t, renewal);
}

void renewal_ends(struct twin *t, struct fact *renewal)
{
    review(t, renewal, 0);
    facts_drop(&t->facts, "renewal", renewal);
}

static bool buy(struct twin *t, struct fact *renewal, const uint8_t *node, uint64_t price, uint64_t term)
{
    const uint8_t *buyer = get_bytes(renewal, "buyer");
    bool new_period = clock_now(t) >= get(renewal, "period_end");
    uint64_t spent = new_period ? 0 : get(renewal, "spent"), fee = setting(t, "row_fee");
    uint64_t budget =
        smaller(minus(get(renewal, "limit"), spent), minus(twin_spendable(t, t->now, buyer), 100000000));
    uint64_t hours = smaller(get(renewal, "hours"), term);
    for (; hours && fee + hours * get(renewal, "slots") * price > budget; hours--) saw(t, BUDGET_SHORT);
    if (hours == 0) return false;
    uint8_t text[48], key[32];
    memcpy(text, renewal->key.bytes, 32);
    dsdn_store64(text + 32, get(renewal, "ordinal"));
    dsdn_store64(text + 40, get(renewal, "bought"));
    dsdn_tagged("dsdn/contract/7", text, sizeof text, key);
    struct fact *contract = row_made(t, "contract", key);
    put_bytes(contract, "node", node, 32);
    put_bytes(contract, "buyer", buyer, 32);
    put_bytes(contract, "order_key", renewal->key.bytes, 32);
    for (size_t i = 0; i < 3; i++) set(contract, shape[i], get(renewal, shape[i]));
    set(contract, "hours", hours);
    set(contract, "price", price);
    contract_starts(t, contract);
    pay_fee(t, buyer, fee);
    less(account_of(t, buyer), "balance", get(contract, "escrow"));
    set(renewal, "spent", spent + fee + get(contract, "escrow"));
    if (new_period) set(renewal, "period_end", later(clock_now(t), 720 * windows(t, 4)));
    put_bytes(renewal, "contract", key, 32);
    more(renewal, "bought", 1);
    set(renewal, "asked", price);
    set(renewal, "term", term);
    watch(t, renewal);
    return true;
}

/* ---- deadlines ---- */

void renewal_goes_on(struct twin *t, struct fact *contract)
{
    struct fact *renewal = renewal_of(t, contract);
    if (!renewal) return;
    bool staying = stays(t, renewal, after_window(t, contract, 4 * get(contract, "hours")));
    if (staying &&
        buy(t, renewal, get_bytes(contract, "node"), next_price(t, renewal), get(renewal, "term"))) {
        set_empty(renewal, "avoided");
        saw(t, CONTRACT_CONTINUED);
        return;
    }
    (staying ? vacate : leave)(t, renewal);
    review_soon(t, renewal);
}

static bool serves_sibling(struct twin *t, const struct fact *renewal, const uint8_t *node)
{
    const struct fact_table *renewals = facts_table(&t->facts, "renewal");
    for (uint32_t i = 0; i < renewals->cnt; i++) {
        const struct fact *contract = current(t, renewals->rows[i]);
        if (!contract || !same(renewals->rows[i]->key.bytes, renewal->key.bytes)) continue;
        const struct fact *a = node_of(t, node), *b = node_of(t, get_bytes(contract, "node"));
        if (a == b || (get(renewal, "apart") && same(get_bytes(a, "operator"), get_bytes(b, "operator")))) {
            saw(t, SIBLING_AVOIDED);
            return true;
        }
    }
    return false;
}

/* No log of the twin has more than 256 offers. */
static struct fact *best_offer(struct twin *t, const struct fact *renewal)
{
    const struct fact_table *quotes = facts_table(&t->facts, "quote");
    struct fact *best = NULL;
    for (uint32_t i = 0; i < quotes->cnt && set_count(renewal, "avoided") < 16; i++) {
        struct fact *q = quotes->rows[i];
        const uint8_t *node = get_bytes(q, "owner");
        if (get(q, "side") != 0 || get(q, "programs") != get(renewal, "programs") ||
            get(q, "tier") != get(renewal, "tier"))
            continue;
        if (get(q, "hours") < get(renewal, "hours") || get(q, "price") > get(renewal, "price")) continue;
        if (get(q, "slots") < get(renewal, "slots") || get(q, "expiry") <= t->now) continue;
        if (!is_acceptable(t, renewal, node) || lists(renewal, "avoided", node) ||
            serves_sibling(t, renewal, node))
            continue;
        const char *by = best && get(q, "price") == get(best, "price") ? "ordinal" : "price";
        if (!best || get(q, by) < get(best, by)) best = q;
    }
    return best;
}

static void search(struct twin *t, struct fact *renewal)
{
    uint64_t clock = clock_now(t), v = minus(clock, get(renewal, "vacant_ms"));
    if (v >= windows(t, 4)) set_empty(renewal, "avoided");
    struct fact *offer = best_offer(t, renewal);
    if (offer && buy(t, renewal, get_bytes(offer, "owner"), get(offer, "price"), get(offer, "hours"))) {
        if (set_count(renewal, "avoided")) saw(t, CONTRACT_MOVED);
        less(offer, "slots", get(renewal, "slots"));
        if (get(offer, "slots") == 0) quote_goes(t, offer);
    } else if (v >= 720 * windows(t, 4) || clock == UINT64_MAX) {
        saw(t, VACANCY_ENDED);
        renewal_ends(t, renewal);
    } else {
        uint64_t at = later(clock, larger(v / 4, windows(t, 1))), end = get(renewal, "period_end");
        review(t, renewal, end < at && end > clock ? end : at);
    }
}

void renewal_review(struct twin *t, const uint8_t *subject)
{
    struct key k = key_of(subject, 33);
    struct fact *renewal = facts_find(&t->facts, "renewal", &k), *contract = current(t, renewal);
    uint64_t due = get(renewal, "review_ms");
    set(renewal, "review_ms", 0);
    if (contract && !stays(t, renewal, due)) leave(t, renewal);
    if (!current(t, renewal))
        search(t, renewal);
    else if (due < after_window(t, contract, 4 * get(contract, "hours") - 1))
        watch(t, renewal);
}

/* ---- events ---- */

static verdict terms_fit(struct twin *t, const struct fact *renewal, const struct fact *contract)
{
    uint64_t hours = number(t, "hours");
    if (number(t, "slots") == 0 || hours == 0 || hours > 720 || number(t, "price") > 1ull << 48)
        return unmet("QUOTE_SHAPE");
    if (number(t, "price") < larger(least_reward(t), 1)) return unmet("REWARD_TOO_SMALL");
    if (!is_admitted(t, t->author)) return unmet("MARKET_UNLISTED");
    for (size_t i = 0; i < count(t, "nodes"); i++)
        if (!node_of(t, bytes(t, "nodes") + 32 * i)) return unmet("NODE_UNKNOWN");
    if (is_zero(bytes(t, "contract"))) return OK;
    if (!contract) return unmet("CONTRACT_UNKNOWN");
    if (!same(get_bytes(contract, "order_key"), quote_key(t).bytes)) return NOT_AUTHORISED;
    if (get(contract, "state") != 0) return unmet("CONTRACT_ENDED");
    if (renewal && current(t, renewal) == contract) return OK;
    return renewal_of(t, contract) || get(contract, "declined") ? CONFLICT : OK;
}

verdict renewal_set(struct twin *t)
{
    static const char *const copied[] = {"limit", "price", "programs",  "tier",  "slots",
                                         "hours", "cpu",   "memory_mb", "apart", "recommended"};
    struct key k = quote_key(t);
    key_number(&k, number(t, "place"), 1);
    struct fact *renewal = facts_find(&t->facts, "renewal", &k);
    const struct fact *contract = facts_by_id(&t->facts, "contract", bytes(t, "contract"));
    if (asset(t, "limit") || asset(t, "price")) return unmet("ASSET_UNKNOWN");
    if (number(t, "limit") == 0) {
        if (!renewal) return NO_EFFECT;
        renewal_ends(t, renewal);
        return OK;
    }
    verdict v = terms_fit(t, renewal, contract);
    if (!v) v = pay(t, 1);
    if (v) return v;
    if (!renewal) {
        renewal = facts_make(&t->facts, "renewal", &k);
        put_bytes(renewal, "buyer", t->author, 32);
        set(renewal, "ordinal", t->ordinal);
    }
    for (size_t i = 0; i < sizeof copied / sizeof *copied; i++) set(renewal, copied[i], number(t, copied[i]));
    put_bytes(renewal, "nodes", bytes(t, "nodes"), 32 * count(t, "nodes"));
    put_bytes(renewal, "operators", bytes(t, "operators"), 32 * count(t, "operators"));
    if (contract && contract != current(t, renewal)) {
        uint64_t hours = get(contract, "hours");
        put_bytes(renewal, "contract", contract->key.bytes, 32);
        set(renewal, "asked", get(contract, "price"));
        set(renewal, "term", hours > 168 ? 720 : hours > 24 ? 168 : hours > 1 ? 24 : 1);
        saw(t, CONTRACT_ADOPTED);
    }
    set(renewal, "vacant_ms", clock_now(t));
    review_soon(t, renewal);
    return OK;
}

verdict renewal_declined(struct twin *t)
{
    struct fact *contract = facts_by_id(&t->facts, "contract", bytes(t, "contract"));
    if (!contract) return unmet("CONTRACT_UNKNOWN");
    if (!same(t->author, get_bytes(contract, "node"))) return NOT_AUTHORISED;
    if (asset(t, "price")) return unmet("ASSET_UNKNOWN");
    if (get(contract, "state") != 0) return unmet("CONTRACT_ENDED");
    struct fact *renewal = renewal_of(t, contract);
    if (get(contract, "declined") && (!renewal || get(renewal, "asked") == number(t, "price")))
        return NO_EFFECT;
    set(contract, "declined", 1);
    if (!renewal) return OK;
    if (number(t, "price"))
        set(renewal, "asked", number(t, "price"));
    else
        leave(t, renewal);
    review_soon(t, renewal);
    return OK;
}
