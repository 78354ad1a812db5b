/* money.h: where the money was behind every batch: what became of each receipt, what each lease had, and what
 * the supply was made of.
 *
 * A receipt is one record for its whole life, which says behind which batch it got to each stage.  So a state
 * of long ago costs one pass over the records, as it does for spans (history.h), and the same records lead to
 * the events.  Without paid work there are none. */
#ifndef DSDN_VIEWS_DASHBOARD_MONEY_H
#define DSDN_VIEWS_DASHBOARD_MONEY_H

#include "roles/chain/escrow.h"
#include "views/dashboard/computing.h"

enum money_stage { MONEY_OPEN, MONEY_SIGNED, MONEY_CLAIMED, MONEY_PAID, MONEY_BACK, MONEY_STAGES };

/* Why a reward went back to who would have paid it. */
enum money_back {
    BACK_UNSIGNED = 1, /* the committee did not sign it in time */
    BACK_LOST,         /* the node lost something of that owner before the draw */
    BACK_REFUTED,      /* of computing: the result was proven wrong */
    BACK_UNCLAIMED,    /* nobody claimed it in time; `code`: what would have stood in the way at the end */
};

/* A receipt.  Batches are counted from the history's first, + 1; 0: that did not happen yet. */
struct money_receipt {
    uint64_t units;            /* the whole reward, less */
    uint64_t deducted;         /* losses and fines, */
    uint32_t deducted_at;      /* which this batch deducted */
    uint32_t node, payer;      /* rows: of a node; of a lease, or of an account where computing was paid; payer is
                                  DSDN_NO_ROW for a receipt over all holdings */
    uint32_t at[MONEY_STAGES]; /* batch behind which it got to each stage */
    uint32_t end_s;            /* Unix time at which it ends if nobody claims it */
    uint32_t work;             /* of computing: number + 1 of the workload (computing.h) */
    uint16_t code;             /* of an outcome */
    uint8_t kind, back;        /* enum dsdn_receipt_kind; enum money_back, 0: it did not go back */
    bool market;               /* of an auction or a contract */
};

/* A lease as it stood when something happened to it last: from there on it runs by itself. */
struct money_lease {
    struct span span; /* of a row */
    uint8_t over;
    bool fixed; /* of a locked object: its row is erased in the end, and names no user */
    uint8_t unused[2];
    uint64_t funds, bytes, used_high, used_low, price, since_s;
    uint64_t grace_end_ms; /* in arrears: when the grace period ends, by the outages known at the lease's last change; else 0 */
};

/* The supply behind a batch, in base units. */
struct money_supply {
    uint64_t issued, balances, staked, unbonding, treasury, shared, delegated, minted, burned;
    uint64_t deposits, row_deposits; /* of proposals; of the rows that leases pay for */
    uint64_t leases, receipts,
        workloads; /* what is promised: counted row by row, not taken from the supply's own row; bonds, orders and
                      contracts are with the workloads, and the nodes' pots with the receipts */
};

struct money {
    struct spans leases;
    struct dsdn_pages receipts, keys;                    /* by receipt; a key has 32 bytes */
    struct dsdn_pages receipt_of, held[DSDN_ESCROW_CNT]; /* by row */
    uint32_t receipt_cnt;
    struct money_supply now;
};

void money_init(struct money *m);
void money_free(struct money *m);

/* money_batch takes in what a batch did; `batch` counts from the history's first, + 1, `point` as in spans.h.
 */
int money_batch(struct money *m, const struct computing *c, const struct dsdn_state *s, uint32_t batch,
                uint32_t point, struct dsdn_error *error);

static inline const struct money_receipt *money_receipt(const struct money *m, uint32_t number)
{
    return (const struct money_receipt *)m->receipts.start + number;
}
static inline const uint8_t *money_key(const struct money *m, uint32_t number)
{
    return (const uint8_t *)m->keys.start + (size_t)32 * number;
}
/* money_units: what a receipt was worth behind a batch. */
static inline uint64_t money_units(const struct money_receipt *r, uint32_t batch)
{
    return batch < r->deducted_at ? r->units + r->deducted : r->units;
}
/* money_stage: where a receipt stood behind a batch; MONEY_STAGES: it was not made yet. */
enum money_stage money_stage(const struct money_receipt *r, uint32_t batch);
/* money_payer is the 32 bytes of who pays. */
const uint8_t *money_payer(const struct dsdn_state *s, const struct money_receipt *r);

#endif
