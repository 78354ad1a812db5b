#include "sinks/node/credits.h"

#include "log/hash.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "sinks/transfer/credit.h"

#include <stdlib.h>
#include <sys/param.h>

#define PAYMENT_MAX (INT64_C(1) << 44) /* a larger transfer counts as this, so that sums cannot overflow */

enum { GIB = 1 << 30, DAY_MS = 86400000 };

struct account { /* ordered by key */
    uint8_t key[32];
    int64_t bytes;
};

struct payment { /* ordered by sequence */
    struct account of;
    uint64_t sequence;
};

void dsdn_credits_free(struct dsdn_credits *c)
{
    dsdn_buffer_free(&c->accounts);
    dsdn_buffer_free(&c->payments);
    *c = (struct dsdn_credits){.settled = 0};
}

/* ---- accounts ---- */

static int by_key(const void *key, const void *account)
{
    return memcmp(key, account, 32);
}

static struct account *find(const struct dsdn_credits *c, const uint8_t key[32])
{
    return c->accounts.len ? bsearch(key, c->accounts.bytes, c->accounts.len / sizeof(struct account),
                                     sizeof(struct account), by_key)
                           : NULL;
}

static void forget_smallest(struct dsdn_credits *c)
{
    struct account *all = (void *)c->accounts.bytes, *end = all + c->accounts.len / sizeof *all, *least = all;
    for (struct account *a = all; a < end; a++)
        if (llabs(a->bytes) < llabs(least->bytes)) least = a;
    memmove(least, least + 1, (size_t)(end - least - 1) * sizeof *all);
    c->accounts.len -= sizeof *all;
}

/* NULL: there is no memory. */
static struct account *insert(struct dsdn_credits *c, const uint8_t key[32])
{
    struct account added = {.bytes = 0};
    memcpy(added.key, key, 32);
    if (c->accounts.len >= DSDN_CREDITS_MAX * sizeof added) forget_smallest(c);
    size_t at = c->accounts.len / sizeof added;
    if (dsdn_buffer_add(&c->accounts, (const uint8_t *)&added, sizeof added, NULL)) return NULL;
    struct account *all = (void *)c->accounts.bytes;
    for (; at && by_key(key, &all[at - 1]) < 0; at--) all[at] = all[at - 1];
    all[at] = added;
    return &all[at];
}

static void add(struct dsdn_credits *c, const uint8_t key[32], int64_t bytes)
{
    struct account *a = find(c, key);
    if (!a && !(a = insert(c, key))) return;
    uint64_t debt_before = (uint64_t)-MIN(a->bytes, 0);
    a->bytes = MIN(a->bytes + bytes, INT64_MAX / 2);
    c->advanced = dsdn_capped_sub(c->advanced + (uint64_t)-MIN(a->bytes, 0), debt_before);
}

int64_t dsdn_credits_of(const struct dsdn_credits *c, const uint8_t account[32])
{
    const struct account *a = find(c, account);
    return a ? a->bytes : 0;
}

static int64_t bytes_for(uint64_t units, uint64_t price)
{
    return (int64_t)MIN(dsdn_mul_div(units, GIB, price), (uint64_t)PAYMENT_MAX);
}

bool dsdn_credits_allow(struct dsdn_credits *c, const struct dsdn_state *s, const uint8_t account[32],
                        uint64_t now_ms)
{
    int64_t debt = -dsdn_credits_of(c, account);
    if (debt < 0) return true;
    c->advanced =
        dsdn_capped_sub(c->advanced, dsdn_mul_div(DSDN_ADVANCES_A_DAY, now_ms - c->advanced_ms, DAY_MS));
    c->advanced_ms = now_ms;
    int64_t payable = bytes_for(dsdn_chain_spendable(s, account, dsdn_head(s)->time_ms), dsdn_read_price(s));
    return debt < DSDN_ADVANCE_BYTES && MAX(debt, DSDN_PAYMENT_BYTES) <= payable &&
           c->advanced < DSDN_ADVANCES_A_DAY;
}

void dsdn_credits_charge(struct dsdn_credits *c, const uint8_t account[32], uint32_t bytes)
{
    add(c, account, -(int64_t)bytes);
}

/* ---- payments ---- */

static void take_back_from(struct dsdn_credits *c, uint64_t sequence)
{
    const struct payment *all = (const void *)c->payments.bytes;
    for (size_t cnt = c->payments.len / sizeof *all; cnt && all[cnt - 1].sequence >= sequence; cnt--) {
        add(c, all[cnt - 1].of.key, -all[cnt - 1].of.bytes);
        c->payments.len -= sizeof *all;
    }
}

bool dsdn_credits_applied(struct dsdn_credits *c, const struct dsdn_state *s,
                          const struct dsdn_prepared *batch, const uint8_t node[32])
{
    struct payment payment = {.sequence = batch->batch.header.sequence};
    uint64_t price = dsdn_read_price(s);
    bool paid = false;
    if (payment.sequence < c->settled) return false;
    take_back_from(c, payment.sequence);
    for (uint32_t i = 0; price && i < batch->op_cnt; i++) {
        const struct dsdn_op *op = &batch->ops[i];
        struct dsdn_ev_transfer e;
        if (batch->outcomes[i] != DSDN_OUTCOME_OK || op->event != dsdn_EVENT_transfer ||
            !dsdn_decode_transfer(op->payload, op->payload + op->len, op->version, &e) ||
            !dsdn_equal32(e.to, node))
            continue;
        memcpy(payment.of.key, op->author, 32);
        payment.of.bytes = bytes_for(e.amount.units, price);
        if (dsdn_buffer_add(&c->payments, (const uint8_t *)&payment, sizeof payment, NULL)) continue;
        add(c, op->author, payment.of.bytes);
        paid = true;
    }
    return paid;
}

void dsdn_credits_settle(struct dsdn_credits *c, uint64_t sequence)
{
    struct payment *all = (void *)c->payments.bytes;
    size_t final = 0;
    c->settled = MAX(c->settled, sequence);
    while (final < c->payments.len / sizeof *all && all[final].sequence < c->settled) final++;
    c->payments.len -= final * sizeof *all;
    if (final) memmove(all, all + final, c->payments.len);
}

/* ---- the file: this header, the accounts, the payments ---- */

struct header {
    uint8_t checksum[32]; /* of all that follows */
    uint64_t settled, accounts_len;
};

static void checksum_of(struct dsdn_view file, uint8_t checksum[32])
{
    dsdn_sha256(file.bytes + 32, file.len - 32, checksum);
}

int dsdn_credits_encode(const struct dsdn_credits *c, struct dsdn_buffer *out, struct dsdn_error *error)
{
    const struct header header = {.settled = c->settled, .accounts_len = c->accounts.len};
    int rc = dsdn_buffer_add(out, (const uint8_t *)&header, sizeof header, error);
    if (!rc) rc = dsdn_buffer_add(out, c->accounts.bytes, c->accounts.len, error);
    if (!rc) rc = dsdn_buffer_add(out, c->payments.bytes, c->payments.len, error);
    if (!rc) checksum_of((struct dsdn_view){out->bytes, out->len}, out->bytes);
    return rc;
}

int dsdn_credits_decode(struct dsdn_credits *c, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct header header;
    uint8_t checksum[32];
    if (bytes.len < sizeof header) return dsdn_fail(error, DSDN_E_CHECKSUM, "the file is truncated");
    memcpy(&header, bytes.bytes, sizeof header);
    checksum_of(bytes, checksum);
    size_t len = bytes.len - sizeof header;
    if (!dsdn_equal32(checksum, header.checksum) || header.accounts_len > len)
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the file is damaged");
    c->settled = header.settled;
    int rc = dsdn_buffer_add(&c->accounts, bytes.bytes + sizeof header, header.accounts_len, error);
    return rc ? rc
              : dsdn_buffer_add(&c->payments, bytes.bytes + sizeof header + header.accounts_len,
                                len - header.accounts_len, error);
}
