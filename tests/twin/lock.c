/* lock.c: docs/rules/rent.md, "Locks": objects that a fixed lease pays for. */
#include "tests/twin/rules_v6.h"

enum { REPLICAS_MOST = 256 };
static const uint64_t longest_ms = 3653 * 86400000ull;

void twin_fixed_key(const uint8_t object[32], uint8_t key[32])
{
    dsdn_tagged("dsdn/retain/6", object, 32, key);
}

static struct fact *fixed_lease_made(struct twin *t, const struct fact *object)
{
    uint8_t key[32];
    twin_fixed_key(object->key.bytes, key);
    return row_made(t, "lease", key);
}

const uint8_t *lease_key_for(struct twin *t, const struct fact *object)
{
    return get(object, "locked_ms") ? fixed_lease_made(t, object)->key.bytes : get_bytes(object, "owner");
}

/* The nodes of the earning replicas of a complete object, by slot and node ID. */
struct earners {
    const uint8_t *nodes[REPLICAS_MOST];
    uint32_t cnt;
};

static struct earners earners_of(struct twin *t, const struct fact *object)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    struct earners e = {.cnt = 0};
    for (uint64_t index = 0; index < get(object, "chunk_count"); index++) {
        const struct fact *chunk = chunk_in_slot(t, object, index);
        for (uint32_t i = 0; i < replicas->cnt; i++)
            if (same(replicas->rows[i]->key.bytes, chunk->key.bytes) && get(replicas->rows[i], "earns"))
                e.nodes[e.cnt++] = replicas->rows[i]->key.bytes + 32;
    }
    return e;
}

/* The object's `locked_ms` has its new value already, and the sums of bytes follow from that. */
static void move(struct twin *t, const struct fact *object, const struct fact *from, const struct fact *to)
{
    struct earners e = earners_of(t, object);
    for (uint32_t i = 0; i < e.cnt; i++) {
        holding_settled(holding_made(t, from, e.nodes[i]), from);
        holding_settled(holding_made(t, to, e.nodes[i]), to);
    }
    settle_rent(t);
    settle_declared(t);
}

static bool is_complete(struct twin *t, const struct fact *object)
{
    for (uint64_t index = 0; index < get(object, "chunk_count"); index++) {
        const struct fact *chunk = chunk_in_slot(t, object, index);
        if (!chunk || is_to_go(t, chunk) || get(chunk, "open_ms")) return false;
    }
    return get(object, "chunk_rows") == get(object, "chunk_count");
}

uint64_t twin_lock_rent(struct twin *t, uint64_t now, const struct fact *object, uint64_t until)
{
    uint8_t key[32];
    twin_fixed_key(object->key.bytes, key);
    t->now = now;
    const struct fact *fixed = row_of(t, "lease", key);
    uint64_t seconds = until / 1000 - now / 1000 + setting(t, "rent_grace_ms") / 1000;
    return lacking(fixed, lease_now(t, fixed).used + (wide)get(object, "declared_bytes") *
                                                         price_in_force(t, "storage_price") * seconds);
}

static verdict may_lock(struct twin *t, const struct fact *object, uint64_t until)
{
    if (!object || is_gone(t, object)) return unmet("OBJECT_UNKNOWN");
    uint64_t replicas = get(object, "chunk_count") * get(object, "rf");
    if (replicas < 1 || replicas > REPLICAS_MOST) return LIMIT;
    if (!is_complete(t, object)) return unmet("OBJECT_INCOMPLETE");
    if (until <= larger(t->now, get(object, "locked_ms")) || until - t->now > longest_ms)
        return unmet("UNTIL_WRONG");
    if (price_in_force(t, "storage_price") && price_is_missing(t)) return unmet("STALE_PRICE");
    if (asset(t, "max_fee") != 0) return unmet("ASSET_UNKNOWN");
    uint64_t cost = later(twin_lock_rent(t, t->now, object, until), price_of(t, 1));
    if (cost > number(t, "max_fee")) return unmet("FEE_ABOVE_MAX");
    return cost > twin_spendable(t, t->now, t->author) ? unmet("BALANCE_TOO_LOW") : OK;
}

verdict object_locked(struct twin *t)
{
    struct fact *object = own_object(t, bytes(t, "object"));
    uint64_t until = number(t, "until");
    verdict v = may_lock(t, object, until);
    if (v) return v;
    uint64_t rent = twin_lock_rent(t, t->now, object, until);
    struct fact *fixed = fixed_lease_made(t, object), *own = lease_of(t, t->author);
    bool extends = get(object, "locked_ms") != 0;
    if (get(fixed, "over")) saw(t, LOCKED_AGAIN);
    pay_fee(t, t->author, price_of(t, 1));
    if (rent) less(account_of(t, t->author), "balance", rent);
    lease_settled(t, fixed);
    put_bytes(fixed, "fixed_for", t->author, 32);
    set(fixed, "over", 0);
    set(fixed, "price", price_in_force(t, "storage_price"));
    more(fixed, "funds", rent);
    set(object, "locked_ms", until);
    if (extends) {
        deadline_drop(t, CLOCK_OBJECTION, get(fixed, "notice_ms"), RETENTION_END, object->key.bytes, 32);
        saw(t, LOCK_EXTENDED);
    } else {
        lease_settled(t, own);
        move(t, object, own, fixed);
        wake_v3(t, own);
    }
    set(fixed, "notice_ms", larger(get(fixed, "notice_ms"), reading(t, until)));
    deadline_set(t, CLOCK_OBJECTION, get(fixed, "notice_ms"), RETENTION_END, object->key.bytes, 32);
    wake_v3(t, fixed);
    return OK;
}

/* Inserts the first holding that the lease lacks for the object, and returns whether it has them all now. */
static bool holdings_ready(struct twin *t, const struct fact *object, const struct fact *lease)
{
    struct earners e = earners_of(t, object);
    bool inserted = false;
    for (uint32_t i = 0; i < e.cnt; i++) {
        if (facts_by_pair(&t->facts, "holding", lease->key.bytes, e.nodes[i])) continue;
        if (inserted) return false;
        holding_made(t, lease, e.nodes[i]);
        inserted = true;
    }
    return true;
}

void retention_end(struct twin *t, const uint8_t *subject)
{
    struct fact *object = object_of(t, subject), *fixed = fixed_lease_made(t, object),
                *own = lease_of(t, get_bytes(object, "owner"));
    lease_settled(t, own);
    lease_settled(t, fixed);
    if (!holdings_ready(t, object, own)) {
        deadline_set(t, CLOCK_OBJECTION, get(fixed, "notice_ms"), RETENTION_END, subject, 32);
        saw(t, UNLOCK_CONTINUED);
        return;
    }
    if (get(object, "generation") != get(own, "generation")) saw(t, LEASE_OUTLIVED);
    if (get(fixed, "price") != price_in_force(t, "storage_price")) saw(t, PRICE_KEPT);
    uint64_t unused = (uint64_t)(left_of(t, fixed) / parts);
    set(object, "locked_ms", 0);
    set(object, "generation", get(own, "generation"));
    move(t, object, fixed, own);
    less(fixed, "funds", unused);
    more(own, "funds", unused);
    set(fixed, "over", 1);
    set(fixed, "price", 0);
    set(fixed, "notice_ms", 0);
    lease_opened(t, own->key.bytes);
}

bool fixed_lease_erased(struct twin *t, struct fact *lease)
{
    if (!is_fixed(lease) || !get(lease, "over")) return false;
    settle_rent(t);
    if (get(lease, "holdings")) return false;
    struct fact *own = lease_of(t, get_bytes(lease, "fixed_for"));
    more(own, "funds", get(lease, "funds"));
    facts_drop(&t->facts, "lease", lease);
    wake_v3(t, own);
    saw(t, FIXED_ERASED);
    return true;
}
