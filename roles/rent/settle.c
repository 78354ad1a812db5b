/* settle.c: leases and holdings, brought up to date. */
#include "roles/rent/rent.h"

enum { SECONDS_MAX = 1 << 30 }; /* so that nothing passes 128 bits */

uint64_t dsdn_rent_units(dsdn_u128 used, bool up)
{
    /* DSDN_RENT_Q = 2^38 * 10125.  Long division by 10125, 32 bits a step: one of 128 bits would be a call of the compiler's
     * library. */
    enum { SHIFT = 38, PART = 10125 };
    dsdn_u128 whole = used >> SHIFT;
    uint64_t rest = 0, digit[3];
    for (int i = 2; i >= 0; i--) {
        uint64_t at = rest << 32 | (uint32_t)(whole >> 32 * i);
        digit[i] = at / PART;
        rest = at % PART;
    }
    if (digit[2]) return UINT64_MAX;
    up = up && (rest || whole << SHIFT != used);
    return dsdn_capped_add(digit[1] << 32 | digit[0], up);
}

/* x is not 0. */
static int bit_len(dsdn_u128 x)
{
    return x >> 64 ? 128 - __builtin_clzll((uint64_t)(x >> 64)) : 64 - __builtin_clzll((uint64_t)x);
}

uint64_t dsdn_rent_quotient(dsdn_u128 a, dsdn_u128 b)
{
    if (a >> 64 >= b) return UINT64_MAX;
    if (!(a >> 64)) return b >> 64 ? 0 : (uint64_t)a / (uint64_t)b;
    uint64_t out = 0; /* long division, from the highest bit that the quotient can have */
    for (int bit = bit_len(a) - bit_len(b); bit >= 0; bit--) {
        bool fits = a >> bit >= b;
        a -= fits ? b << bit : 0;
        out = out << 1 | fits;
    }
    return out;
}

void dsdn_lease_settle(const struct dsdn_state *s, struct dsdn_row_lease *lease, uint64_t time_ms)
{
    uint64_t second = time_ms / 1000, passed = dsdn_capped_sub(second, lease->since_s);
    if (passed > SECONDS_MAX) passed = SECONDS_MAX;
    if (passed) {
        dsdn_u128 used = dsdn_rent_used(lease) + (dsdn_u128)lease->bytes * lease->price * passed;
        dsdn_rent_use(lease, used);
        lease->index += lease->price * passed;
        lease->since_s = second;
    }
    uint64_t before = lease->price;
    dsdn_lease_reprice(s, lease);
    if (lease->price > before && dsdn_state_v3(s)) lease->price = before;
}

dsdn_u128 dsdn_lease_deposit(const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t bytes)
{
    return (dsdn_u128)bytes * lease->price * (dsdn_whole(DSDN_SETTING(s, rent_grace_ms)) / 1000);
}

dsdn_u128 dsdn_lease_debt(const struct dsdn_state *s, const struct dsdn_row_lease *lease)
{
    if (!lease->price || dsdn_lease_fixed(lease)) return 0;
    /* Otherwise the loss of a replica would end the arrears, and its repair would start a new grace period. */
    uint64_t bytes = lease->arrears_end_ms ? dsdn_lease_committed(s, lease, 0) : lease->bytes;
    return dsdn_rent_less(dsdn_rent_used(lease) + dsdn_lease_deposit(s, lease, bytes), lease->funds * DSDN_RENT_Q);
}

uint64_t dsdn_lease_grace_end(const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t reading)
{
    uint64_t end = dsdn_time_after(reading, DSDN_SETTING(s, rent_grace_ms));
    return end > lease->notice_ms ? end : lease->notice_ms;
}

uint64_t dsdn_lease_committed(const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t bytes)
{
    if (!dsdn_state_v3(s)) return dsdn_capped_add(lease->bytes, bytes);
    uint64_t declared = dsdn_capped_add(lease->declared, bytes);
    return declared > lease->bytes ? declared : lease->bytes;
}

dsdn_u128 dsdn_lease_kept(const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t bytes)
{
    return dsdn_lease_deposit(s, lease, dsdn_lease_committed(s, lease, bytes));
}

void dsdn_holding_settle(struct dsdn_row_holding *holding, const struct dsdn_row_lease *lease)
{
    dsdn_u128 used = dsdn_rent_used(holding) + (dsdn_u128)holding->bytes * (lease->index - holding->index);
    dsdn_rent_use(holding, used);
    holding->index = lease->index;
}

uint32_t dsdn_holding_row(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t node[32])
{
    uint8_t key[dsdn_KEY_LEN_holding];
    memcpy(key, owner, 32);
    memcpy(key + 32, node, 32);
    return dsdn_holding_find(s, key);
}
