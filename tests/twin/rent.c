/* rent.c: docs/rules/rent.md, "Rent": what owners pay for their data, and nodes earn by it. */
#include "tests/twin/rules_v6.h"

enum { CHUNK_LEAST = 262144 };

/* So many bytes in so many chunks are paid for as if each chunk had 256 KiB at least. */
uint64_t paid_bytes(uint64_t size, uint64_t chunks)
{
    return size < chunks * CHUNK_LEAST ? chunks * CHUNK_LEAST : size;
}

bool work_is_paid(struct twin *t)
{
    return v2(t) && get(head(t), "feature_level") >= 2;
}

struct fact *lease_of(struct twin *t, const uint8_t *owner)
{
    return facts_by_id(&t->facts, "lease", owner);
}

/* ---- up to date ---- */

wide used_of(const struct fact *row)
{
    return (wide)get(row, "used_high") << 64 | get(row, "used_low");
}

void set_used(struct fact *row, wide used)
{
    set(row, "used_high", (uint64_t)(used >> 64));
    set(row, "used_low", (uint64_t)used);
}

/* What a lease is at this moment.  Who only asks does not write it down. */
struct lease_now lease_now(struct twin *t, const struct fact *lease)
{
    static const uint64_t longest = 1ull << 30;
    uint64_t s = t->now / 1000, d = s - get(lease, "since_s"), price = get(lease, "price");
    if (d > longest) d = longest;
    return (struct lease_now){
        .used = used_of(lease) + (wide)d * get(lease, "bytes") * price,
        .index = get(lease, "index") + d * price,
        .since_s = s,
        .price = is_fixed(lease) ? price : get(lease, "over") ? 0 : smaller(price_in_force(t, "storage_price"), v3(t) ? price : UINT64_MAX),
    };
}

void lease_settled(struct twin *t, struct fact *lease)
{
    struct lease_now now = lease_now(t, lease);
    set_used(lease, now.used);
    set(lease, "index", now.index);
    set(lease, "since_s", now.since_s);
    set(lease, "price", now.price);
}

/* What a holding has earned when its lease has come to that index. */
wide earned_until(const struct fact *holding, uint64_t index)
{
    return used_of(holding) + (wide)get(holding, "bytes") * (index - get(holding, "index"));
}

void holding_settled(struct fact *holding, const struct fact *lease)
{
    set_used(holding, earned_until(holding, get(lease, "index")));
    set(holding, "index", get(lease, "index"));
}

wide left_of(struct twin *t, const struct fact *lease)
{
    wide funds = (wide)get(lease, "funds") * parts, used = lease_now(t, lease).used;
    return funds > used ? funds - used : 0;
}

/* What a lease must have left to keep so many bytes for a while. */
static wide kept(struct twin *t, const struct fact *lease, wide size)
{
    return size * lease_now(t, lease).price * (setting(t, "rent_grace_ms") / 1000);
}

/* Base units that its owner can take back. */
static uint64_t spare(struct twin *t, const struct fact *lease)
{
    if (v3(t)) return spare_v3(t, lease);
    wide left = left_of(t, lease), needed = kept(t, lease, get(lease, "bytes"));
    return left > needed ? (uint64_t)((left - needed) / parts) : 0;
}

uint64_t twin_rent_spare(struct twin *t, uint64_t now, const uint8_t owner[32])
{
    const struct fact *lease = lease_of(t, owner);
    t->now = now;
    return lease ? spare(t, lease) : 0;
}

void wake(struct twin *t, struct fact *lease)
{
    if (v3(t)) wake_v3(t, lease);
    if (v3(t) || get(lease, "look_ms") != 0) return;
    uint64_t due = later(t->now, setting(t, "rent_look_ms"));
    set(lease, "look_ms", due);
    deadline_set(t, CLOCK_TIME, due, LEASE_LOOK, lease->key.bytes, 32);
}

/* ---- data and its payer ---- */

verdict rent_lasts(struct twin *t, uint64_t size, uint64_t chunks, uint64_t copies)
{
    if (!work_is_paid(t) || price_in_force(t, "storage_price") == 0) return OK;
    if (v3(t)) return rent_covers(t, (wide)paid_bytes(size, chunks) * copies);
    const struct fact *lease = lease_of(t, t->author);
    if (!lease || get(lease, "over")) return unmet("RENT_MISSING");
    wide all = (wide)get(lease, "bytes") + (wide)paid_bytes(size, chunks) * copies;
    return left_of(t, lease) > kept(t, lease, all) ? OK : unmet("RENT_MISSING");
}

bool is_gone(struct twin *t, const struct fact *object)
{
    const struct fact *lease = lease_of(t, get_bytes(object, "owner"));
    if (v3(t)) return get(object, "deleted") || (lease && get(lease, "generation") != get(object, "generation") && !get(object, "locked_ms"));
    return get(object, "deleted") || (lease && get(lease, "ended_ms") > get(object, "declared_ms"));
}

static const struct fact *object_with(struct twin *t, const struct fact *replica)
{
    return object_of(t, get_bytes(chunk_of(t, replica->key.bytes), "object"));
}

const uint8_t *payer_of(struct twin *t, const struct fact *replica)
{
    return lease_key_for(t, object_with(t, replica));
}

struct fact *holding_made(struct twin *t, const struct fact *lease, const uint8_t *node)
{
    struct key k = key_pair(lease->key.bytes, node);
    struct fact *holding = facts_find(&t->facts, "holding", &k);
    if (holding) return holding;
    holding = facts_make(&t->facts, "holding", &k);
    set(holding, "index", get(lease, "index"));
    set(holding, "paid_ms", t->now);
    return holding;
}

void holding_joined(struct twin *t, struct fact *replica)
{
    struct fact *lease = lease_of(t, payer_of(t, replica));
    lease_settled(t, lease);
    holding_settled(holding_made(t, lease, replica->key.bytes + 32), lease);
    set(replica, "earns", 1);
    if (is_fixed(lease)) saw(t, LOCKED_REPAIRED);
}

void earning_begins(struct twin *t, struct fact *replica)
{
    const uint8_t *owner = get_bytes(object_with(t, replica), "owner"), *node = replica->key.bytes + 32;
    struct fact *lease = lease_of(t, payer_of(t, replica));
    if (get(replica, "earns") || !lease || (!v3(t) && get(lease, "look_ms") == 0) || get(lease, "over")) return;
    if (same(owner, get_bytes(node_of(t, node), "operator"))) return;
    holding_joined(t, replica);
    if (!v3(t)) return;
    pot_made(t, node, t->now);
    set(replica, "earns_ms", t->now);
    wake(t, lease);
}

void earning_ends(struct twin *t, struct fact *replica, bool lost)
{
    if (!get(replica, "earns")) return;
    const uint8_t *owner = payer_of(t, replica);
    struct fact *lease = lease_of(t, owner);
    struct fact *holding = facts_by_pair(&t->facts, "holding", owner, replica->key.bytes + 32);
    set(replica, "earns", 0);
    lease_settled(t, lease);
    holding_settled(holding, lease);
    if (lost) set(holding, "lost_ms", t->now);
    if (v3(t)) pot_loses(t, replica, lost);
    if (v3(t) || !lost) return;
    uint64_t since = get(replica, "since_ms"), paid = get(holding, "paid_ms");
    uint64_t seconds = t->now / 1000 - (since > paid ? since : paid) / 1000;
    wide back = (wide)paid_bytes(get(chunk_of(t, replica->key.bytes), "size"), 1) * get(lease, "price") * seconds;
    if (back > used_of(holding)) back = used_of(holding);
    set_used(lease, used_of(lease) - back);
    set_used(holding, used_of(holding) - back);
    if (back) saw(t, BYTES_LOST);
}

void settle_rent(struct twin *t)
{
    const struct fact_table *leases = facts_table(&t->facts, "lease");
    const struct fact_table *holdings = facts_table(&t->facts, "holding");
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    if (leases->cnt == 0) return; /* nobody earns */
    for (uint32_t i = 0; i < leases->cnt; i++) {
        set(leases->rows[i], "bytes", 0);
        set(leases->rows[i], "holdings", 0);
    }
    for (uint32_t i = 0; i < holdings->cnt; i++) {
        set(holdings->rows[i], "bytes", 0);
        more(lease_of(t, holdings->rows[i]->key.bytes), "holdings", 1);
    }
    for (uint32_t i = 0; i < replicas->cnt; i++) {
        const struct fact *replica = replicas->rows[i];
        if (!get(replica, "earns")) continue;
        const uint8_t *owner = payer_of(t, replica);
        uint64_t size = paid_bytes(get(chunk_of(t, replica->key.bytes), "size"), 1);
        more(lease_of(t, owner), "bytes", size);
        more(facts_by_pair(&t->facts, "holding", owner, replica->key.bytes + 32), "bytes", size);
    }
    for (uint32_t i = 0; i < holdings->cnt; i++) { /* one that has nothing left ends, once */
        struct fact *holding = holdings->rows[i];
        if (get(holding, "bytes"))
            set(holding, "end_ms", 0);
        else if (get(holding, "end_ms") == 0)
            set(holding, "end_ms", later(t->now, setting(t, "claim_ms")));
    }
}

/* ---- events ---- */

verdict rent_paid(struct twin *t)
{
    uint64_t units = number(t, "amount");
    struct key owner = key_of(bytes(t, "owner"), 32);
    if (asset(t, "amount") != 0) return unmet("ASSET_UNKNOWN");
    if (units == 0) return unmet("AMOUNT_ZERO");
    uint64_t price = price_of(t, !facts_find(&t->facts, "lease", &owner));
    if (later(units, price) > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");
    pay_fee(t, t->author, price);
    struct fact *lease = facts_make(&t->facts, "lease", &owner);
    lease_settled(t, lease);
    if (!v3(t)) {
        set(lease, "over", 0);
        reprice(t, lease);
    }
    less(account_of(t, t->author), "balance", units);
    more(lease, "funds", units);
    wake(t, lease);
    return OK;
}

verdict rent_withdrawn(struct twin *t)
{
    uint64_t units = number(t, "amount");
    struct fact *lease = lease_of(t, t->author);
    if (!lease) return unmet("LEASE_UNKNOWN");
    if (asset(t, "amount") != 0) return unmet("ASSET_UNKNOWN");
    if (units == 0) return unmet("AMOUNT_ZERO");
    if (units > spare(t, lease)) return unmet("RENT_TOO_LOW");
    if (!facts_by_id(&t->facts, "account", t->author)) saw(t, RENT_BACK_ANEW);
    lease_settled(t, lease);
    less(lease, "funds", units);
    more(account_of(t, is_sponsored(lease) ? get_bytes(lease, "payer") : t->author), "balance", units);
    if (!v3(t)) return OK;
    reprice(t, lease);
    wake(t, lease);
    return OK;
}

verdict rent_collected(struct twin *t)
{
    const uint8_t *owner = bytes(t, "owner");
    const struct fact *node = node_of(t, t->author);
    if (v3(t)) return unmet("RENT_POOLED");
    if (!node) return unmet("NODE_UNKNOWN");
    if (get(node, "status") == CLOSED) return unmet("NODE_CLOSED");
    if (get(node, "status") == BANNED) return unmet("NODE_BANNED");
    struct fact *lease = lease_of(t, owner), *holding = facts_by_pair(&t->facts, "holding", owner, t->author);
    if (!holding) return unmet("HOLDING_UNKNOWN");
    struct lease_now now = lease_now(t, lease);
    wide funds = get(lease, "funds"), earned = earned_until(holding, now.index);
    bool lacks = funds * parts < now.used;
    if (lacks && !get(lease, "over")) return unmet("RENT_BEHIND");
    wide reward = earned / parts;
    if (lacks)
        reward = funds * reward / ((now.used + parts - 1) / parts); /* as much of it as all others get */
    struct debt debt = {.kind = 1,
                        .reward = (uint64_t)reward,
                        .since_ms = get(holding, "paid_ms"),
                        .workload = owner,
                        .node = t->author,
                        .payer = owner};
    if (reward == 0 || reward < setting(t, "receipt_min")) return unmet("REWARD_TOO_SMALL");
    if (receipt_known(t, &debt)) return LIMIT;
    lease_settled(t, lease);
    holding_settled(holding, lease);
    wide settled = lacks ? earned : reward * parts;
    set_used(lease, used_of(lease) - settled);
    set_used(holding, used_of(holding) - settled);
    less(lease, "funds", debt.reward);
    receipt_new(t, &debt);
    set(holding, "paid_ms", t->now);
    if (lacks) saw(t, RENT_SHORT);
    return OK;
}

/* ---- looking at a lease ---- */

/* Of the holdings of a lease that are over the one that was so first, and of these the one of the lowest
 * node. */
struct fact *first_over(struct twin *t, const struct fact *lease)
{
    const struct fact_table *holdings = facts_table(&t->facts, "holding");
    struct fact *first = NULL;
    for (uint32_t i = 0; i < holdings->cnt; i++) {
        struct fact *holding = holdings->rows[i];
        uint64_t end = get(holding, "end_ms");
        if (!same(holding->key.bytes, lease->key.bytes) || end == 0 || end > t->now) continue;
        if (!first || end < get(first, "end_ms")) first = holding;
    }
    return first;
}

void lease_look(struct twin *t, const uint8_t *subject)
{
    struct fact *lease = lease_of(t, subject), *holding;
    if (!lease) return;
    lease_settled(t, lease);
    for (uint32_t i = 0; i < HOLDINGS_AT_ONCE && (holding = first_over(t, lease)); i++) {
        if (used_of(holding)) saw(t, NOT_COLLECTED);
        set_used(lease, used_of(lease) - used_of(holding));
        facts_drop(&t->facts, "holding", holding);
    }
    if (!get(lease, "over") && get(lease, "price") && left_of(t, lease) == 0) {
        bool silent = get(head(t), "resumed_ms") >= get(lease, "look_ms");
        saw(t, silent ? RENT_SPARED : RENT_ENDED);
        if (!silent) {
            set(lease, "over", 1);
            set(lease, "ended_ms", t->now);
            set(lease, "price", 0);
        }
    }
    set(lease, "look_ms", 0);
    settle_rent(t); /* how many holdings are left */
    if (get(lease, "funds") || get(lease, "holdings")) wake(t, lease);
}
