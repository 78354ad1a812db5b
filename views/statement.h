/* statement.h: a month of one account: its invoice, or the rewards of its delegations. */
#ifndef DSDN_VIEWS_STATEMENT_H
#define DSDN_VIEWS_STATEMENT_H

#include "views/address.h"
#include "views/amounts.h"
#include "views/tiers/level.h"

enum statement_kind {
    STATEMENT_STORAGE, /* rent used in one day */
    STATEMENT_COMPUTE, /* a receipt that was paid */
    STATEMENT_FEE,     /* all fees of one transaction */
    STATEMENT_REFUND,
    STATEMENT_RENT_PAID,
    STATEMENT_RENT_WITHDRAWN,
    STATEMENT_REWARD, /* of one delegation in one validator epoch */
    STATEMENT_LOSS,   /* likewise: slashes and rounding */
    STATEMENT_KINDS
};

struct statement_line {
    enum statement_kind kind;
    uint64_t time_ms, units;
    struct usd_rate rate;       /* at that time */
    uint8_t id[32];             /* the receipt, transaction or validator; zero: none */
    char text[REPORT_NAME_LEN]; /* may be a stranger's, without control characters */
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
    struct tier_level levels[TIER_END]; /* of an invoice */
    struct statement *parts;            /* of an invoice: the other keys that the owner pays for; only `owner`, `label` and the lines are set */
    size_t part_cnt, part_cap;
    char label[REPORT_NAME_LEN]; /* of a part, such as "space 1"; may be empty */
};

/* statement_add_part sets m->failed if it returns false.  It moves the parts. */
bool statement_add_part(struct statement *m, const uint8_t owner[32], const char *label);
void statement_free(struct statement *m);

/* statement_month sets the month, in UTC, from a text such as 2026-12; NULL: the month of now_ms.  USAGE. */
int statement_month(struct statement *m, const char *text, uint64_t now_ms, struct dsdn_error *error);

/* statement_period sets any other period, from two times in UTC.  to NULL: now_ms.  USAGE. */
int statement_period(struct statement *m, const char *from, const char *to, uint64_t now_ms, struct dsdn_error *error);

/* statement_add appends a line.  It takes the place and the amount of a line with the same kind and ID from merges_from_ms or later. */
void statement_add(struct statement *m, const struct statement_line *line, uint64_t merges_from_ms);

/* report_statement prints it, and adds the same facts to r->json. */
void report_statement(const struct report *r, const struct statement *m);
int statement_write_csv(const struct statement *m, FILE *out, struct dsdn_error *error);

#endif
