/* lease.c: deposits, arrears and reviews of leases under protocol 3.0.0. */
#include "tests/twin/rules_v6.h"

static uint64_t current_price(struct twin *t, const struct fact *lease)
{
    return get(lease, "over") ? 0 : price_in_force(t, "storage_price");
}

void reprice(struct twin *t, struct fact *lease)
{
    if (!is_fixed(lease)) set(lease, "price", current_price(t, lease));
}

static wide deposit(struct twin *t, wide size, uint64_t price)
{
    return size * price * (setting(t, "rent_grace_ms") / 1000);
}

static wide own_deposit(struct twin *t, const struct fact *lease)
{
    return deposit(t, get(lease, "bytes"), get(lease, "price"));
}

bool is_behind(struct twin *t, const struct fact *lease)
{
    uint64_t size = larger(get(lease, "bytes"), get(lease, "arrears_end_ms") ? get(lease, "declared") : 0);
    struct lease_now now = lease_now(t, lease);
    return !is_fixed(lease) && now.price && now.used + deposit(t, size, now.price) > (wide)get(lease, "funds") * parts;
}

/* The reading at which this amount is used up, or that of the next regular review if it is earlier. */
static uint64_t spent(struct twin *t, const struct fact *lease, wide amount)
{
    wide rate = (wide)get(lease, "bytes") * get(lease, "price");
    if (rate == 0 || amount >= rate * (setting(t, "rent_review_ms") / 1000)) return clock_after(t, "rent_review_ms");
    return later(clock_now(t), (uint64_t)(amount / rate + 1) * 1000);
}

void review_at(struct twin *t, struct fact *lease, uint64_t due)
{
    if (get(lease, "review_ms")) deadline_drop(t, CLOCK_OBJECTION, get(lease, "review_ms"), LEASE_REVIEW, lease->key.bytes, 32);
    set(lease, "review_ms", due);
    deadline_set(t, CLOCK_OBJECTION, due, LEASE_REVIEW, lease->key.bytes, 32);
}

void wake_v3(struct twin *t, struct fact *lease)
{
    settle_rent(t); /* bytes and holdings may just have changed */
    lease_settled(t, lease);
    if (get(lease, "review_ms") == 0) reprice(t, lease);
    if (is_fixed(lease)) {
        if (get(lease, "review_ms") == 0) review_at(t, lease, clock_after(t, "rent_review_ms"));
        return;
    }
    bool behind = is_behind(t, lease);
    if (!behind && get(lease, "arrears_end_ms")) saw(t, ARREARS_PAID);
    if (!behind) set(lease, "arrears_end_ms", 0);
    if (get(lease, "arrears_end_ms") || (get(lease, "bytes") == 0 && get(lease, "holdings") == 0)) return;
    wide left = left_of(t, lease), kept = own_deposit(t, lease);
    uint64_t due = behind ? later(clock_now(t), 1) : spent(t, lease, left > kept ? left - kept : 0);
    if (get(lease, "review_ms") == 0 || due < get(lease, "review_ms")) review_at(t, lease, due);
}

struct fact *lease_opened(struct twin *t, const uint8_t *owner)
{
    struct key k = key_of(owner, 32);
    struct fact *lease = facts_make(&t->facts, "lease", &k);
    if (get(lease, "over")) saw(t, LEASE_REOPENED);
    lease_settled(t, lease);
    set(lease, "over", 0);
    reprice(t, lease);
    wake_v3(t, lease);
    return lease;
}

verdict rent_covers(struct twin *t, wide size)
{
    const struct fact *lease = lease_of(t, t->author);
    if (!lease) return unmet("RENT_MISSING");
    size += get(lease, "declared");
    if (size < get(lease, "bytes")) size = get(lease, "bytes");
    return left_of(t, lease) > deposit(t, size, price_in_force(t, "storage_price")) ? OK : unmet("RENT_MISSING");
}

uint64_t spare_v3(struct twin *t, const struct fact *lease)
{
    wide left = left_of(t, lease);
    wide kept = deposit(t, larger(get(lease, "bytes"), get(lease, "declared")), current_price(t, lease));
    return left > kept ? (uint64_t)((left - kept) / parts) : 0;
}

/* An object that is gone keeps the value that it had last. */
void settle_declared(struct twin *t)
{
    const struct fact_table *leases = facts_table(&t->facts, "lease"), *objects = facts_table(&t->facts, "object");
    const struct fact_table *chunks = facts_table(&t->facts, "chunk");
    if (!work_is_paid(t)) return;
    for (uint32_t i = 0; i < leases->cnt; i++) set(leases->rows[i], "declared", 0);
    for (uint32_t i = 0; i < objects->cnt; i++)
        if (!is_gone(t, objects->rows[i])) set(objects->rows[i], "declared_bytes", 0);
    for (uint32_t i = 0; i < chunks->cnt; i++) {
        if (is_to_go(t, chunks->rows[i])) continue;
        struct fact *object = object_of(t, get_bytes(chunks->rows[i], "object"));
        uint64_t size = paid_bytes(get(chunks->rows[i], "size"), 1) * get(object, "rf");
        more(object, "declared_bytes", size);
        more(lease_of(t, lease_key_for(t, object)), "declared", size);
    }
}

void lease_review(struct twin *t, const uint8_t *subject)
{
    struct fact *lease = lease_of(t, subject), *holding;
    set(lease, "review_ms", 0);
    lease_settled(t, lease);
    for (uint32_t i = 0; i < HOLDINGS_AT_ONCE && (holding = first_over(t, lease)); i++) holding_expires(t, holding);
    if (fixed_lease_erased(t, lease)) return;
    reprice(t, lease);
    renew(t, lease);
    if (is_behind(t, lease)) {
        if (get(lease, "arrears_end_ms") == 0)
            set(lease, "arrears_end_ms", larger(clock_after(t, "rent_grace_ms"), get(lease, "notice_ms")));
        if (clock_now(t) < get(lease, "arrears_end_ms")) {
            saw(t, IN_ARREARS);
            review_at(t, lease, smaller(get(lease, "arrears_end_ms"), clock_after(t, "rent_review_ms")));
            return;
        }
        if (left_of(t, lease)) {
            review_at(t, lease, spent(t, lease, left_of(t, lease)));
            return;
        }
        saw(t, LEASE_ENDED);
        set(lease, "over", 1);
        set(lease, "ended_ms", t->now);
        more(lease, "generation", 1);
        set(lease, "price", 0);
        set(lease, "arrears_end_ms", 0);
    }
    wake_v3(t, lease);
}
