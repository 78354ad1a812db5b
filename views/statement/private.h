/* private.h: what the files of the meter share.
 *
 * The meter mirrors what every key of the network has, because any key may become a part in the middle of a
 * batch that it sees only afterwards.  Lines are written only for keys that have an open tab. */
#ifndef DSDN_VIEWS_STATEMENT_PRIVATE_H
#define DSDN_VIEWS_STATEMENT_PRIVATE_H

#include "log/hash_table.h"
#include "roles/tables.h"
#include "statemachine/movements.h"
#include "views/statement/meter.h"

enum { METER_DAY_MS = 86400000 };

struct meter_key {
    uint8_t id[32]; /* first, for meter_find */
    uint64_t balance, deposits, escrow;
    struct dsdn_row_lease lease; /* as of the last batch; zero: it has none, or one of a lock */
    struct meter_tab *tabs;
    struct meter_tab *own; /* NULL: its own statement is not wanted */
    struct meter_bucket **buckets;
    size_t bucket_cnt, bucket_cap;
};

/* One key on the statement of one account. */
struct meter_tab {
    struct meter_key *key, *account;
    struct meter_tab *next; /* of the key */
    struct statement *statement;
    size_t part; /* counted from 1; 0: the account itself */
    bool is_named, renews, has_work;
    uint64_t funded_ms; /* when the account last funded the key for its workloads; 0: never */
    bool is_open;
    int64_t rent; /* unused rent, as the lines so far have it; below 0 if a gain was withdrawn before it was
                     billed */
    dsdn_u128 *paid; /* by bucket: the byte-seconds that those lines cover */
    size_t paid_cap;
};

struct meter_bucket {
    uint8_t id[32 + STATEMENT_BUCKET_LEN]; /* the owner and the tag */
    size_t number;                         /* among the owner's buckets */
    struct statement_stock stock;
    dsdn_u128 byte_s; /* of stock.bytes, up to since_s */
    uint64_t since_s;
};

/* A set of records that begin with their keys.  It owns them. */
struct meter_set {
    struct dsdn_hash_table table;
    size_t key_len, size;
};

struct statement_meter {
    struct statement period;
    const struct dsdn_state *s;
    bool wants_all, no_memory;
    enum { METER_BEFORE, METER_WITHIN, METER_OVER } stage;
    uint64_t now_ms, cut_ms;                   /* storage is next billed at cut_ms */
    uint64_t batch_ms, batches, storage_price; /* as of the last batch */
    struct usd_rate rate, cut_rate, late_rate; /* now, at that cut, and a day after it */

    struct meter_set keys, buckets, receipts;
    struct meter_tab **tabs;
    size_t tab_cnt, tab_cap;
    struct meter_account {
        struct statement *statement;
        bool is_ours;
    } *accounts;
    size_t account_cnt, account_cap;

    struct meter_object *objects; /* by row */
    struct meter_chunk *chunks;   /* by row */
    size_t object_cap, chunk_cap;
};

/* ---- meter.c ---- */

void *meter_find(const struct meter_set *set, const uint8_t *key);
/* These two add a zeroed record if there is none.  NULL: no memory, which the meter has noted. */
void *meter_need(struct statement_meter *m, struct meter_set *set, const uint8_t *key);
struct meter_key *meter_key(struct statement_meter *m, const uint8_t id[32]);

/* Valid until a part is added. */
static inline struct statement *meter_sheet(const struct meter_tab *t)
{
    return t->part ? &t->statement->parts[t->part - 1] : t->statement;
}

/* NULL if the event failed, or is of another type. */
const struct dsdn_op *meter_applied(const struct dsdn_prepared *batch, uint32_t op, uint32_t event);

/* ---- tabs.c ---- */

void meter_add_tabs(struct statement_meter *m, struct meter_key *account, struct statement *statement);
/* The first comes before the lines of a batch and opens tabs; the second comes after them and closes tabs. */
void meter_tie(struct statement_meter *m, const struct dsdn_prepared *batch, bool is_new_day);
void meter_untie(struct statement_meter *m, bool is_new_day);
/* Could the first state lack a tie that an earlier start would have found? */
bool meter_may_lack_ties(const struct statement_meter *m);
void meter_open_period(struct statement_meter *m);
void meter_close_period(struct statement_meter *m, uint64_t time_ms);

/* ---- storage.c ---- */

void meter_bucket_of(const struct dsdn_row_object *object, uint8_t tag[STATEMENT_BUCKET_LEN]);
/* Follows the changed rows of chunks and objects. */
void meter_count_stock(struct statement_meter *m);
/* Storage up to this time is not the tab's. */
void meter_begin_storage(struct statement_meter *m, struct meter_tab *t, uint64_t time_ms);
void meter_bill_storage(struct statement_meter *m, struct meter_tab *t, uint64_t until_ms, uint64_t dated_ms);
void meter_list_stock(const struct meter_tab *t);

/* ---- postings.c ---- */

/* A receipt for computing that is not paid yet.  Its tokens are still its payer's escrow. */
struct meter_receipt {
    uint8_t id[32], subject[32]; /* the workload or contract */
    struct meter_key *payer;
    bool is_of_contract;
    uint64_t left;
};

/* `batch` is NULL for the balances of the first state. */
void meter_post(struct statement_meter *m, const struct dsdn_prepared *batch,
                const struct dsdn_movement *movement);
void meter_note_runs(struct statement_meter *m, const struct dsdn_prepared *batch);

#endif
