/* payer.c: docs/rules/rent.md, "Payers": accounts that renew leases. */
#include "tests/twin/rules_v6.h"

static const uint8_t nobody[32];
static const uint64_t token = 100000000, period_ms = 30 * 86400000ull, gib = 1 << 30;

bool is_sponsored(const struct fact *lease)
{
    return !is_zero(get_bytes(lease, "payer")) && !same(get_bytes(lease, "payer"), lease->key.bytes);
}

static uint64_t available(struct twin *t, const struct fact *lease)
{
    return minus(twin_spendable(t, t->now, get_bytes(lease, "payer")), token);
}

void renew(struct twin *t, struct fact *lease)
{
    if (is_zero(get_bytes(lease, "payer")) || !is_behind(t, lease)) return;
    wide rate = (wide)larger(get(lease, "bytes"), get(lease, "declared")) * get(lease, "price");
    uint64_t seconds = setting(t, "rent_grace_ms") / 1000 + setting(t, "rent_review_ms") / 1000;
    uint64_t needed = lacking(lease, used_of(lease) + rate * seconds),
             units = smaller(needed, available(t, lease));
    less(account_of(t, get_bytes(lease, "payer")), "balance", units);
    uint64_t own = smaller(needed - units, minus(twin_spendable(t, t->now, lease->key.bytes), token));
    if (own) less(account_of(t, lease->key.bytes), "balance", own);
    more(lease, "funds", units + own);
    saw(t, units == needed ? RENEWED : PAYER_SHORT);
}

verdict limit_allows(struct twin *t, uint64_t size)
{
    const struct fact *lease = lease_of(t, t->author);
    if (!lease || !is_sponsored(lease)) return OK;
    size += larger(get(lease, "bytes"), get(lease, "declared")) + get(lease, "locked");
    wide rent = (wide)size * price_in_force(t, "storage_price");
    if ((rent + gib - 1) / gib <= get(lease, "limit")) return OK;
    saw(t, RENT_ABOVE_LIMIT);
    return unmet("EXCEEDS_LIMIT");
}

static void sponsor_repaid(struct twin *t, struct fact *lease)
{
    reprice(t, lease);
    uint64_t units = spare_v3(t, lease);
    less(lease, "funds", units);
    more(account_of(t, get_bytes(lease, "payer")), "balance", units);
    if (units) saw(t, SPONSOR_REPAID);
}

verdict payer_set(struct twin *t)
{
    const uint8_t *owner = bytes(t, "owner");
    struct fact *lease = lease_of(t, owner);
    uint64_t limit = number(t, "limit");
    if (!lease) return unmet("LEASE_UNKNOWN");
    if (asset(t, "limit") != 0) return unmet("ASSET_UNKNOWN");
    bool by_payer = same(t->author, get_bytes(lease, "payer"));
    if (!by_payer && !same(t->author, owner) &&
        !(given(t, "owner_sig") && embedded_verifies(t, "owner_sig", owner, bytes(t, "owner_sig"))))
        return BAD_SIGNATURE;
    const uint8_t *payer = limit ? t->author : nobody;
    bool unchanged = same(payer, get_bytes(lease, "payer")) && get(lease, "drawn_ms"),
         renews = limit && is_behind(t, lease);
    if (unchanged && limit == get(lease, "limit") && !renews) return NO_EFFECT;

    lease_settled(t, lease);
    if (is_sponsored(lease) && !by_payer) sponsor_repaid(t, lease);
    if (!unchanged) {
        set(lease, "drawn", 0);
        set(lease, "drawn_ms", t->now);
    }
    put_bytes(lease, "payer", payer, 32);
    set(lease, "limit", limit);
    if (limit) account_of(t, payer);
    if (renews) {
        if (get(lease, "review_ms") == 0 || get(lease, "review_ms") > clock_now(t))
            review_at(t, lease, later(clock_now(t), 1));
        saw(t, RENEWAL_ASKED);
    } else
        wake_v3(t, lease);
    return OK;
}

verdict funds_drawn(struct twin *t)
{
    struct fact *lease = lease_of(t, t->author);
    uint64_t units = number(t, "amount");
    if (!lease) return unmet("LEASE_UNKNOWN");
    if (asset(t, "amount") != 0) return unmet("ASSET_UNKNOWN");
    if (units == 0) return unmet("AMOUNT_ZERO");
    if (!is_sponsored(lease)) return unmet("PAYER_MISSING");
    uint64_t drawn = t->now >= later(get(lease, "drawn_ms"), period_ms) ? 0 : get(lease, "drawn");
    if ((wide)drawn + units > get(lease, "limit")) return unmet("EXCEEDS_LIMIT");
    if (units > available(t, lease)) return unmet("BALANCE_TOO_LOW");

    if (drawn != get(lease, "drawn")) saw(t, PERIOD_OVER);
    if (drawn == 0) set(lease, "drawn_ms", t->now);
    set(lease, "drawn", drawn + units);
    less(account_of(t, get_bytes(lease, "payer")), "balance", units);
    more(account_of(t, t->author), "balance", units);
    return OK;
}
