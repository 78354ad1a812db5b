/* statement.h: a period of one account: its statement of usage, which is the invoice, or the rewards of its delegations.
 * statement/meter.h computes the first from the log.  Amounts are base units.
 *
 * A key has a balance, and the network holds more for it: unused rent, the deposits of rows, and escrow.  Each line of an
 * invoice says how it changes the two, and the lines of a key lead from its opening position to its closing one. */
#ifndef DSDN_VIEWS_STATEMENT_H
#define DSDN_VIEWS_STATEMENT_H

#include "views/address.h"
#include "views/amounts.h"
#include "views/tiers/level.h"

enum statement_kind {
    STATEMENT_STORAGE, /* rent that one bucket used in one day, or the whole rent of a lock */
    STATEMENT_COMPUTE, /* a receipt that was paid */
    STATEMENT_FEE,     /* all fees of one transaction */
    STATEMENT_REFUND,
    STATEMENT_RENT_PAID,
    STATEMENT_RENT_WITHDRAWN,
    STATEMENT_REWARD, /* of one delegation in one validator epoch */
    STATEMENT_LOSS,   /* likewise: slashes and rounding */

    /* These move tokens, and are no costs. */
    STATEMENT_PAYMENT,
    STATEMENT_INCOME,
    STATEMENT_EARNING,
    STATEMENT_INTERNAL_OUT, /* to another key of the same invoice */
    STATEMENT_INTERNAL_IN,
    STATEMENT_ESCROW,
    STATEMENT_ESCROW_RETURNED,
    STATEMENT_DEPOSIT,
    STATEMENT_DEPOSIT_RETURNED,
    STATEMENT_STAKE, /* also a delegation or a bond */
    STATEMENT_STAKE_RETURNED,
    STATEMENT_PENALTY,
    STATEMENT_PART_JOINED, /* what a key had when it became a part */
    STATEMENT_PART_LEFT,

    /* These move nothing, and explain what later lines pay for. */
    STATEMENT_RUN,     /* a workload got its result */
    STATEMENT_METERED, /* one resource of a run at the tariff */
    STATEMENT_RENTED,  /* a contract began */
    STATEMENT_BILLED,  /* a receipt was made */
    STATEMENT_KINDS
};

/* Each has a unit in which it is counted, and a larger one that prices are for. */
enum statement_measure {
    MEASURE_NONE,
    MEASURE_STORED,  /* byte-seconds; a GiB for 30 days */
    MEASURE_SENT,    /* bytes; a GiB */
    MEASURE_SLOT,    /* milliseconds; an hour */
    MEASURE_TIME,    /* milliseconds; a second */
    MEASURE_CYCLES,  /* cycles; 10^9 */
    MEASURE_GPU,     /* likewise */
    MEASURE_MEMORY,  /* byte-seconds; a GiB for an hour */
};

struct statement_quantity {
    enum statement_measure measure;
    dsdn_u128 count;
    uint64_t price; /* 0: none */
};

/* How many of the small unit make the large one. */
dsdn_u128 statement_measure_size(enum statement_measure measure);

enum { STATEMENT_BUCKET_LEN = 16 }; /* the part of a head's name that all objects of its bucket have; zero: single files */

struct statement_line {
    enum statement_kind kind;
    uint64_t time_ms, units;
    struct usd_rate rate;       /* at that time */
    uint8_t id[32];             /* the receipt, transaction, validator or other account; zero: none */
    char text[REPORT_NAME_LEN]; /* may be a stranger's, without control characters */
    dsdn_u128 balance_change, held_change; /* two's complement */
    struct statement_quantity quantity;
    uint8_t bucket[STATEMENT_BUCKET_LEN], run[32], slot[32]; /* what it is for; zero: nothing */
    uint64_t steps;                                          /* of a run */
};

/* What one key or several have at one time.  The forecast of `dsdn rent` is made of the same figures. */
struct statement_position {
    uint64_t balance, unused_rent, deposits, escrow;
    uint64_t bytes, locked_bytes; /* that rent is paid for, each copy counted; locks have prepaid theirs */
};

/* statement_position_add adds a lease as it is at a time that is not before its last change. */
struct dsdn_row_lease;
void statement_position_add(struct statement_position *p, const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t time_ms);
/* statement_next_month is the rent of its bytes for 30 days at a storage price. */
uint64_t statement_next_month(const struct statement_position *p, uint64_t price);

/* The sum of the lines about one bucket, run or contract. */
struct statement_item {
    enum statement_subject { SUBJECT_BUCKET, SUBJECT_RUN, SUBJECT_SLOT } subject;
    uint8_t id[32];
    char name[REPORT_NAME_LEN]; /* of a bucket, if the reader can know it */
    uint64_t time_ms;           /* of its first line */
    uint64_t cost, billed;
    struct statement_quantity quantity; /* stored, run for, or rented; at the latest price */
    uint64_t results, steps;            /* of a run, or of those in a contract */
    uint8_t slot[32];                   /* of a run */
    struct statement_stock {
        uint64_t bytes, locked_bytes;         /* as in a position, but only the copies that are live */
        uint64_t data_bytes, encrypted_bytes; /* one copy of what is not deleted, without parity */
    } stock;                                  /* of a bucket, at the end */
};

struct statement {
    enum statement_type { STATEMENT_INVOICE, STATEMENT_REWARDS } type;
    uint8_t owner[32];
    char month[sizeof "2026-12"];
    uint64_t start_ms, end_ms;
    uint64_t until_ms, batches; /* how far the log covers the month, and with how many batches from its start */
    bool final;                 /* the month is over, and its batches are final */
    bool failed;                /* memory ran out */
    struct statement_line *lines; /* by time */
    size_t cnt, cap;
    bool is_period; /* it is not a calendar month, and begins in `month` */

    /* The rest is for invoices. */
    struct statement_position opening, closing;
    uint64_t storage_price;       /* at the end */
    struct statement_item *items; /* by subject; buckets by ID, and the others by time */
    size_t item_cnt, item_cap;
    struct tier_level levels[TIER_END];
    struct statement *parts; /* the other keys that the owner pays for; only `owner`, `label`, the lines, positions and items are set */
    size_t part_cnt, part_cap;
    char label[REPORT_NAME_LEN]; /* of a part, such as "space 1"; may be empty */
};

#define STATEMENT_WORK_LABEL "workloads"

/* statement_add_part sets m->failed if it returns false.  It moves the parts. */
bool statement_add_part(struct statement *m, const uint8_t owner[32], const char *label);
void statement_free(struct statement *m);

/* statement_month sets the month, in UTC, from a text such as 2026-12; NULL: the month of now_ms.  USAGE. */
int statement_month(struct statement *m, const char *text, uint64_t now_ms, struct dsdn_error *error);

/* statement_period sets any other period, from two times in UTC.  to NULL: now_ms.  USAGE. */
int statement_period(struct statement *m, const char *from, const char *to, uint64_t now_ms, struct dsdn_error *error);

/* statement_add appends a line.  It takes the place and the amounts of a line from merges_from_ms or later that is about the same. */
void statement_add(struct statement *m, const struct statement_line *line, uint64_t merges_from_ms);

/* statement_sum_items adds the lines to the items, which so far are the stock of buckets. */
void statement_sum_items(struct statement *m);
/* statement_bucket then finds the item of a bucket, or returns NULL. */
struct statement_item *statement_bucket(const struct statement *m, const uint8_t bucket[STATEMENT_BUCKET_LEN]);

/* report_statement prints it, and adds the same facts to r->json. */
void report_statement(const struct report *r, const struct statement *m);
int statement_write_csv(const struct statement *m, FILE *out, struct dsdn_error *error);

#endif
