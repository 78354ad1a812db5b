/* book.c: docs/rules/book.md: offers, orders, contracts and service levels. */
#include "tests/twin/rules_v5.h"
#include "tests/twin/rules_v7.h"

enum { OFFER, ORDER };
enum { RUNNING, FULFILLED, BREACHED };
enum { ROWS_MOST = 16, MEMORY_LEAST_MB = 256, WINDOWS = 4 };

static const uint64_t terms[] = {1, 24, 168, 720};
static const uint64_t failures_bps[] = {100, 50, 10}, holdback_bps[] = {500, 1000, 2500}; /* by tier */

static uint64_t term_of(uint64_t hours)
{
    return (uint64_t)(hours > 1) + (hours > 24) + (hours > 168);
}

static void refund(struct twin *t, struct fact *row, const char *whom, uint64_t units)
{
    if (units) more(account_of(t, get_bytes(row, whom)), "balance", units);
    less(row, "escrow", units);
}

/* ---- sellers ---- */

static void count_slots(struct twin *t, const struct fact *row, const char *node, const char *column)
{
    struct fact *seller = row_made(t, "seller", get_bytes(row, node));
    more(seller, column, get(row, "slots"));
    if (get(row, "programs")) more(seller, "programs", get(row, "slots"));
    if (get(row, "programs") == 2) more(seller, "images", get(row, "slots"));
}

void settle_sellers(struct twin *t)
{
    const struct fact_table *sellers = facts_table(&t->facts, "seller"), *quotes = facts_table(&t->facts, "quote");
    const struct fact_table *contracts = facts_table(&t->facts, "contract"), *workloads = facts_table(&t->facts, "workload");
    while (sellers->cnt) facts_drop(&t->facts, "seller", sellers->rows[0]);
    for (uint32_t i = 0; i < quotes->cnt; i++)
        if (get(quotes->rows[i], "side") == OFFER) count_slots(t, quotes->rows[i], "owner", "offered");
    for (uint32_t i = 0; i < contracts->cnt; i++) {
        struct fact *contract = contracts->rows[i];
        set(contract, "busy", 0);
        if (get(contract, "state") != RUNNING) continue;
        for (uint32_t k = 0; k < workloads->cnt; k++)
            more(contract, "busy", get(workloads->rows[k], "state") == WORK_ASSIGNED && same(get_bytes(workloads->rows[k], "contract"), contract->key.bytes));
        count_slots(t, contract, "node", "sold");
        more(row_made(t, "seller", get_bytes(contract, "node")), "busy", get(contract, "busy"));
    }
}

uint64_t open_slots(struct twin *t, const struct fact *worker)
{
    return get(worker, "slots") - get(row_of(t, "seller", worker->key.bytes), "sold");
}

uint64_t open_busy(struct twin *t, const struct fact *worker)
{
    return get(worker, "busy") - get(row_of(t, "seller", worker->key.bytes), "busy");
}

bool declaration_covers(struct twin *t)
{
    const struct fact *seller = facts_by_id(&t->facts, "seller", t->author);
    return !seller || (number(t, "slots") >= get(seller, "offered") + get(seller, "sold") && number(t, "cpu") &&
                       class_named(t) >= (get(seller, "images") ? 2u : get(seller, "programs") != 0) && number(t, "memory_mb") >= MEMORY_LEAST_MB);
}

bool is_admitted(struct twin *t, const uint8_t *account)
{
    char name[47];
    operator_parameter(account, name);
    return setting(t, "market_listed") == 0 || setting(t, name) == 1;
}

static verdict may_sell(struct twin *t, const struct fact *node)
{
    if (!node) return unmet("NODE_UNKNOWN");
    if (get(node, "status") != ACTIVE || get(node, "retiring")) return unmet("NODE_STATUS");
    if (get(node, "barred_until")) return unmet("NODE_COOLDOWN");
    if (get(node, "tls_not_after") <= t->now) return unmet("TLS_EXPIRED");
    if (get(node, "binding_expiry") <= t->now) return unmet("BINDING_EXPIRED");
    return is_admitted(t, get_bytes(node, "operator")) ? OK : unmet("MARKET_UNLISTED");
}

/* ---- contracts ---- */

static uint64_t end_of(const struct fact *contract)
{
    return get(contract, "begun_ms") + WINDOWS * get(contract, "hours") * get(contract, "window_ms");
}

static uint64_t windows_over(struct twin *t, const struct fact *contract)
{
    uint64_t at = get(contract, "state") == RUNNING ? smaller(clock_now(t), end_of(contract)) : end_of(contract);
    return minus(at, get(contract, "begun_ms")) / get(contract, "window_ms");
}

/* What the windows that are over have earned, less what was collected. */
static uint64_t owed(struct twin *t, const struct fact *contract)
{
    uint64_t heard = get(contract, "heard");
    uint64_t good = get(contract, "served") - (heard > windows_over(t, contract) && heard != get(contract, "missed"));
    uint64_t earned = scaled(get(contract, "price"), get(contract, "slots") * good, WINDOWS);
    if (get(contract, "state") != FULFILLED) earned -= basis_points(earned, holdback_bps[get(contract, "tier")]);
    return earned - get(contract, "collected");
}

void contract_starts(struct twin *t, struct fact *contract)
{
    set(contract, "allowed", basis_points(WINDOWS * get(contract, "hours"), failures_bps[get(contract, "tier")]));
    set(contract, "escrow", get(contract, "slots") * get(contract, "hours") * get(contract, "price"));
    set(contract, "window_ms", setting(t, "contract_hour_ms") / WINDOWS);
    set(contract, "begun_ms", clock_now(t));
    deadline_set(t, CLOCK_OBJECTION, end_of(contract), CONTRACT_END, contract->key.bytes, 32);
}

static void contract_begins(struct twin *t, struct fact *offer, struct fact *order, uint64_t price)
{
    uint64_t slots = smaller(get(offer, "slots"), get(order, "slots")), hours = get(order, "hours");
    uint8_t text[72], key[32];
    memcpy(text, offer->key.bytes, 32);
    memcpy(text + 32, order->key.bytes, 32);
    dsdn_store64(text + 64, t->ordinal);
    dsdn_tagged("dsdn/contract/5", text, sizeof text, key);
    struct fact *contract = row_made(t, "contract", key);
    put_bytes(contract, "node", get_bytes(offer, "owner"), 32);
    put_bytes(contract, "buyer", get_bytes(order, "owner"), 32);
    put_bytes(contract, "order_key", order->key.bytes, 32);
    set(contract, "programs", get(order, "programs"));
    set(contract, "tier", get(order, "tier"));
    set(contract, "slots", slots);
    set(contract, "hours", hours);
    set(contract, "price", price);
    less(order, "escrow", slots * hours * price);
    less(order, "slots", slots);
    less(offer, "slots", slots);
    contract_starts(t, contract);
}

/* The number of the current window, counted from 1; 0 after the last. */
static uint64_t window_of(struct twin *t, const struct fact *contract)
{
    return (windows_over(t, contract) + 1) % (WINDOWS * get(contract, "hours") + 1);
}

struct fact *unheard_contract(struct twin *t, const uint8_t *node)
{
    const struct fact_table *contracts = facts_table(&t->facts, "contract");
    for (uint32_t i = 0; i < contracts->cnt && get(row_of(t, "worker", node), "on_ring"); i++)
        if (same(get_bytes(contracts->rows[i], "node"), node) && window_of(t, contracts->rows[i]) > get(contracts->rows[i], "heard"))
            return contracts->rows[i];
    return NULL;
}

static void window_excused(struct twin *t, struct fact *contract)
{
    const struct fact *node = node_of(t, get_bytes(contract, "node"));
    uint64_t last = windows_over(t, contract);
    if (!node || get(node, "heard_outage_ms") >= get(head(t), "outage_ms") || get(contract, "state") != RUNNING) return;
    if (last != get(contract, "heard") + 1 || last <= get(contract, "missed")) return;
    set(contract, "heard", last);
    more(contract, "served", 1);
}

void contracts_heard(struct twin *t, const uint8_t *node)
{
    const struct fact_table *contracts = facts_table(&t->facts, "contract");
    for (uint32_t i = 0; i < contracts->cnt && get(row_of(t, "worker", node), "on_ring"); i++)
        if (same(get_bytes(contracts->rows[i], "node"), node)) window_excused(t, contracts->rows[i]);
    for (struct fact *contract; (contract = unheard_contract(t, node));) {
        set(contract, "heard", window_of(t, contract));
        if (smaller(get(node_of(t, node), "tls_not_after"), get(node_of(t, node), "binding_expiry")) <= t->now)
            set(contract, "missed", window_of(t, contract));
        more(contract, "served", get(contract, "heard") != get(contract, "missed"));
    }
}

/* ---- workloads in contracts ---- */

verdict contract_covers(struct twin *t)
{
    const struct fact *contract = facts_by_id(&t->facts, "contract", bytes(t, "contract"));
    uint64_t kind = number(t, "kind");
    if (!contract) return unmet("CONTRACT_UNKNOWN");
    if (!same(t->author, get_bytes(contract, "buyer"))) return NOT_AUTHORISED;
    if (window_of(t, contract) == 0) return unmet("CONTRACT_ENDED");
    return number(t, "max_fee") || number(t, "replicas") > 1 || kind == KIND_GPU || class_needed(kind) > get(contract, "programs")
               ? unmet("CONTRACT_UNSUITED")
               : OK;
}

const struct fact *running_contract(struct twin *t, const struct fact *workload)
{
    const struct fact *contract = facts_by_id(&t->facts, "contract", get_bytes(workload, "contract"));
    return contract && get(contract, "state") == RUNNING ? contract : NULL;
}

const struct fact *contract_plans(struct twin *t, const struct fact *workload)
{
    const struct fact *contract = running_contract(t, workload);
    if (!contract || get(contract, "busy") >= get(contract, "slots")) return NULL;
    const struct fact *node = node_of(t, get_bytes(contract, "node"));
    if (!get(row_of(t, "worker", node->key.bytes), "on_ring")) return NULL;
    return is_fit(t, node, workload) && is_attested_for(t, node->key.bytes, workload) ? node : NULL;
}

void contract_missed(struct twin *t, const struct fact *workload)
{
    struct fact *contract = facts_by_id(&t->facts, "contract", get_bytes(workload, "contract"));
    uint64_t window = contract ? window_of(t, contract) : 0;
    if (window == 0 || window == get(contract, "missed")) return;
    if (get(workload, "due_ms") - get(workload, "assigned_ms") < setting(t, "answer_ms") / 30) return;
    set(contract, "missed", window);
    less(contract, "served", get(contract, "heard") == window);
    saw(t, LEFT_DUE);
}

/* ---- payment ---- */

verdict contract_collected(struct twin *t)
{
    struct fact *contract = facts_by_id(&t->facts, "contract", bytes(t, "contract"));
    if (!contract) return unmet("CONTRACT_UNKNOWN");
    if (!same(t->author, get_bytes(contract, "node"))) return NOT_AUTHORISED;
    uint64_t hours = windows_over(t, contract) / WINDOWS;
    struct debt debt = {2, owed(t, contract), t->now, contract->key.bytes, t->author, get_bytes(contract, "buyer")};
    if (debt.reward == 0 || (get(contract, "state") == RUNNING && hours == get(contract, "billed"))) return NO_EFFECT;
    if (receipt_known(t, &debt)) return LIMIT;
    struct fact *receipt = receipt_new(t, &debt);
    put_bytes(receipt, "commitment", contract->key.bytes, 32);
    set(receipt, "market", 1);
    less(contract, "escrow", debt.reward);
    more(contract, "collected", debt.reward);
    set(contract, "billed", hours);
    return OK;
}

verdict ends_this_hour(struct twin *t, struct fact *contract)
{
    uint64_t hours = windows_over(t, contract) / WINDOWS + 1;
    if (hours >= get(contract, "hours")) return NO_EFFECT;
    deadline_drop(t, CLOCK_OBJECTION, end_of(contract), CONTRACT_END, contract->key.bytes, 32);
    uint64_t back = (get(contract, "hours") - hours) * get(contract, "slots") * get(contract, "price");
    struct fact *renewal = renewal_of(t, contract);
    refund(t, contract, "buyer", back);
    if (renewal) set(renewal, "spent", minus(get(renewal, "spent"), back));
    set(contract, "hours", hours);
    deadline_set(t, CLOCK_OBJECTION, end_of(contract), CONTRACT_END, contract->key.bytes, 32);
    return OK;
}

verdict contract_cancelled(struct twin *t)
{
    struct fact *contract = facts_by_id(&t->facts, "contract", bytes(t, "contract"));
    if (!contract) return unmet("CONTRACT_UNKNOWN");
    if (!same(t->author, get_bytes(contract, "buyer"))) return NOT_AUTHORISED;
    if (get(contract, "state") != RUNNING) return unmet("CONTRACT_ENDED");
    if (!renewal_of(t, contract)) return ends_this_hour(t, contract);
    renewal_ends(t, renewal_of(t, contract));
    ends_this_hour(t, contract);
    return OK;
}

void contract_unserved(struct twin *t, const struct fact *workload)
{
    if (!running_contract(t, workload) || class_needed(get(workload, "kind")) || input_is_gone(t, workload)) return;
    if (get(workload, "due_ms") - get(workload, "assigned_ms") < setting(t, "answer_ms") / 30) return;
    struct fact *renewal = renewal_of(t, running_contract(t, workload));
    if (renewal) set(renewal, "term", 0);
    ends_this_hour(t, facts_by_id(&t->facts, "contract", get_bytes(workload, "contract")));
}

void contract_end(struct twin *t, const uint8_t *subject)
{
    struct fact *contract = facts_by_id(&t->facts, "contract", subject);
    window_excused(t, contract);
    uint64_t failed = WINDOWS * get(contract, "hours") - get(contract, "served");
    bool breached = failed > get(contract, "allowed");
    if (breached) reputation_adds(t, get_bytes(contract, "node"), "bad", scaled(get(contract, "price"), get(contract, "slots") * failed, WINDOWS));
    set(contract, "state", breached ? BREACHED : FULFILLED);
    saw(t, breached ? CONTRACT_BREACHED : CONTRACT_FULFILLED);
    refund(t, contract, "buyer", get(contract, "escrow") - owed(t, contract));
    deadline_set(t, CLOCK_TIME, later(t->now, setting(t, "claim_ms")), CONTRACT_GONE, subject, 32);
    renewal_goes_on(t, contract);
}

void contract_gone(struct twin *t, const uint8_t *subject)
{
    struct fact *contract = facts_by_id(&t->facts, "contract", subject);
    refund(t, contract, "buyer", get(contract, "escrow"));
    facts_drop(&t->facts, "contract", contract);
}

/* ---- the book ---- */

void quote_goes(struct twin *t, struct fact *quote)
{
    deadline_drop(t, CLOCK_TIME, get(quote, "expiry"), QUOTE_END, quote->key.bytes, 32);
    refund(t, quote, "owner", get(quote, "escrow"));
    facts_drop(&t->facts, "quote", quote);
}

/* The waiting quote that this event meets first; NULL if there is none. */
static struct fact *best_match(struct twin *t, uint64_t side)
{
    const struct fact_table *quotes = facts_table(&t->facts, "quote");
    uint64_t hours = number(t, "hours"), price = number(t, "price");
    struct fact *best = NULL;
    for (uint32_t i = 0; i < quotes->cnt; i++) {
        struct fact *q = quotes->rows[i];
        if (get(q, "side") == side || get(q, "programs") != class_named(t) || get(q, "tier") != number(t, "tier")) continue;
        if (side == ORDER ? get(q, "hours") < hours || get(q, "price") > price : get(q, "hours") > hours || get(q, "price") < price) continue;
        if (side == ORDER && !is_zero(bytes(t, "node")) && !same(bytes(t, "node"), get_bytes(q, "owner"))) continue;
        if (!best || get(q, "rank") < get(best, "rank") || (get(q, "rank") == get(best, "rank") && get(q, "ordinal") < get(best, "ordinal")))
            best = q;
    }
    return best;
}

bool sells_to(struct twin *t, const uint8_t *id, const uint8_t *buyer)
{
    const struct fact *node = node_of(t, id);
    const uint8_t *operator= get_bytes(node, "operator");
    return may_sell(t, node) == OK && is_admitted(t, buyer) && !same(operator, buyer) && !(affinity_of(t, operator, buyer) & 1);
}

struct key quote_key(struct twin *t)
{
    struct key name = key_pair(t->author, bytes(t, "id")), k = {.len = 32};
    dsdn_tagged("dsdn/quote/5", name.bytes, name.len, k.bytes);
    return k;
}

static verdict quote_fits(struct twin *t)
{
    uint64_t hours = number(t, "hours"), expiry = number(t, "expiry");
    if (facts_by_id(&t->facts, "quote", quote_key(t).bytes)) return CONFLICT;
    if (asset(t, "price") != 0) return unmet("ASSET_UNKNOWN");
    if (number(t, "slots") == 0 || hours == 0 || hours > 720 || number(t, "price") > 1ull << 48 ||
        (expiry && (expiry <= t->now || expiry > later(t->now, setting(t, "claim_ms")))))
        return unmet("QUOTE_SHAPE");
    return number(t, "price") < larger(least_reward(t), 1) ? unmet("REWARD_TOO_SMALL") : OK;
}

static verdict trade(struct twin *t, uint64_t side, uint64_t escrow)
{
    static const char *const copied[] = {"tier", "slots", "hours", "price", "expiry"};
    if (!best_match(t, side) && number(t, "expiry") == 0) return NO_EFFECT;
    if (side == OFFER) reputation_begins(t, t->author);
    if (side == ORDER) pay(t, number(t, "slots"));
    if (side == ORDER) less(account_of(t, t->author), "balance", escrow);
    struct fact *quote = row_made(t, "quote", quote_key(t).bytes), *other;
    for (size_t i = 0; i < sizeof copied / sizeof *copied; i++) set(quote, copied[i], number(t, copied[i]));
    put_bytes(quote, "owner", t->author, 32);
    set(quote, "side", side);
    set(quote, "escrow", escrow);
    set(quote, "ordinal", t->ordinal);
    set(quote, "rank", side == OFFER ? number(t, "price") : UINT64_MAX - number(t, "price"));
    set(quote, "programs", class_named(t));
    set(quote, "shelf", 128 * side + 16 * class_named(t) + 4 * number(t, "tier") + term_of(number(t, "hours")));
    for (unsigned met = 0; met < ROWS_MOST && get(quote, "slots") && (other = best_match(t, side)); met++) {
        struct fact *offer = side == OFFER ? quote : other, *order = side == OFFER ? other : quote;
        bool trades = get(other, "expiry") > t->now && sells_to(t, get_bytes(offer, "owner"), get_bytes(order, "owner"));
        saw(t, !trades ? QUOTE_REMOVED : side == OFFER ? OFFER_MATCHED : ORDER_MATCHED);
        if (trades) contract_begins(t, offer, order, get(other, "price"));
        if (!trades || get(other, "slots") == 0) quote_goes(t, other);
    }
    if (get(quote, "slots") == 0 || get(quote, "expiry") == 0 || best_match(t, side)) {
        quote_goes(t, quote);
        return OK;
    }
    refund(t, quote, "owner", minus(get(quote, "escrow"), get(quote, "slots") * get(quote, "hours") * get(quote, "price")));
    deadline_set(t, CLOCK_TIME, get(quote, "expiry"), QUOTE_END, quote->key.bytes, 32);
    return OK;
}

verdict offer_posted(struct twin *t)
{
    const struct fact *worker = row_of(t, "worker", t->author), *seller = row_of(t, "seller", t->author);
    verdict v = quote_fits(t);
    if (v) return v;
    if (number(t, "hours") != terms[term_of(number(t, "hours"))]) return unmet("QUOTE_SHAPE");
    if ((v = may_sell(t, node_of(t, t->author)))) return v;
    if (get(seller, "offered") + get(seller, "sold") + number(t, "slots") > get(worker, "slots") || get(worker, "cpu") == 0 ||
        class_named(t) > get(worker, "programs") || get(worker, "memory_mb") < MEMORY_LEAST_MB)
        return unmet("SLOTS_COMMITTED");
    return trade(t, OFFER, 0);
}

verdict order_posted(struct twin *t)
{
    uint64_t escrow = capped((wide)number(t, "slots") * number(t, "hours") * number(t, "price"));
    verdict v = quote_fits(t);
    if (v) return v;
    if (number(t, "expiry") && !is_zero(bytes(t, "node"))) return unmet("QUOTE_SHAPE");
    if (!is_admitted(t, t->author)) return unmet("MARKET_UNLISTED");
    if (later(escrow, price_of(t, number(t, "slots"))) > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");
    return trade(t, ORDER, escrow);
}

verdict quote_cancelled(struct twin *t)
{
    struct fact *quote = facts_by_id(&t->facts, "quote", bytes(t, "quote"));
    if (!quote) return unmet("QUOTE_UNKNOWN");
    if (!same(t->author, get_bytes(quote, "owner"))) return NOT_AUTHORISED;
    quote_goes(t, quote);
    return OK;
}

void quote_end(struct twin *t, const uint8_t *subject)
{
    quote_goes(t, facts_by_id(&t->facts, "quote", subject));
}
