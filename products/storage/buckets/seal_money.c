/* seal_money.c: what locks cost, and the tokens that are set aside for them. */
#include "products/storage/buckets/seal_private.h"

#include "roles/amount.h"

enum {
    TAG_SHARE = 4000,      /* encryption adds less than one byte in so many */
    ENTRY_BYTES = 256,     /* of a version in a seal */
    SEAL_BYTES = 1 << 20,  /* that are paid for a small seal and a small volume, at most */
    SEAL_TRANSACTIONS = 8, /* the most that merging and sealing take */
};

static uint64_t lock_price(const struct bucket *b, uint64_t paid_bytes, uint64_t locked_ms, uint64_t until_ms)
{
    return remote_of(b)->lock_price(remote_of(b)->self, paid_bytes, locked_ms, until_ms);
}

static uint64_t transaction_fees(const struct bucket *b)
{
    uint64_t rent, fees;
    remote_of(b)->prices(remote_of(b)->self, 1, bucket_copies(&b->settings), &rent, &fees);
    return fees;
}

/* Only large volumes are coded. */
uint64_t seal_price(const struct bucket *b, uint64_t bytes, uint64_t locked_ms, uint64_t until_ms)
{
    const struct bucket_erasure code = b->settings.features.erasure;
    uint64_t coded = code.data && bytes > VOLUME_MIN ? (bytes - VOLUME_MIN) / code.data : 0;
    uint64_t copied = dsdn_capped_mul(bytes - coded * code.data, bucket_copies(&b->settings));
    return lock_price(b, dsdn_capped_add(copied, dsdn_capped_mul(coded, (uint64_t)code.data + code.parity)),
                      locked_ms, until_ms);
}

uint64_t seal_volume_price(const struct bucket *b, const struct remote_volume *row, uint64_t until_ms)
{
    if (row->locked_ms >= until_ms) return 0;
    return remote_of(b)->lock_volume_price(remote_of(b)->self, &b->id, row->id, until_ms);
}

uint64_t seal_bytes(uint64_t size, uint64_t cnt)
{
    return dsdn_capped_add(size, size / TAG_SHARE + cnt * ENTRY_BYTES);
}

uint64_t seal_overhead(const struct bucket *b, uint64_t until_ms)
{
    return seal_price(b, SEAL_BYTES, 0, until_ms) + SEAL_TRANSACTIONS * transaction_fees(b);
}

int seal_afford(struct bucket *b, uint64_t units, uint64_t until_ms, struct dsdn_error *error)
{
    return remote_of(b)->afford_lock(remote_of(b)->self, dsdn_capped_add(units, seal_overhead(b, until_ms)),
                                     error);
}

void seal_reserve(const struct space *s)
{
    struct seal_status status;
    seal_status(s, &status);
    s->options.remote->reserve(s->options.remote->self, status.owed);
}

void seal_expect(struct bucket *b, uint64_t bytes, uint64_t files)
{
    struct version_lock lock = {0};
    struct sealer *z = sealer_of(b);
    if (!z) return;
    z->written = true;
    if ((!bytes && !files) || !lock_apply_default(b, &lock) || lock.mode != BUCKET_LOCK_COMPLIANCE) return;
    uint64_t price =
        seal_price(b, seal_bytes(bytes, files), 0, lock.until_ms) + files; /* each is rounded up */
    seal_expect_price(b, dsdn_capped_add(price, z->expected ? 0 : seal_overhead(b, lock.until_ms)),
                      lock.until_ms);
}

void seal_expect_price(struct bucket *b, uint64_t units, uint64_t until_ms)
{
    struct sealer *z = sealer_of(b);
    if (!z) return;
    z->expected = dsdn_capped_add(z->expected, units);
    z->expected_ms = until_ms;
}

void seal_hand_over(struct space *s)
{
    for (struct bucket *b = s->buckets; b; b = b->next)
        if (b->sealing.sealer) b->sealing.owed = b->sealing.sealer->expected = 0;
    seal_reserve(s);
}
