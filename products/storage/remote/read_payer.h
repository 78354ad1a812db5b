/* read_payer.h: pays nodes for what a transfer client reads, within a monthly budget
 * (docs/reference/rent.md#downloads).  Nodes serve on credit, so no download waits for a payment.  Amounts
 * are base units.  One thread; every function accepts a NULL payer. */
#ifndef DSDN_STORAGE_REMOTE_READ_PAYER_H
#define DSDN_STORAGE_REMOTE_READ_PAYER_H

#include "products/storage/remote/payer.h"

#define READ_BUDGET_DEFAULT UINT64_C(25000000000)
enum { READ_PREPAID_MIN = 16 << 20 }; /* bytes; less costs about as much as the gas of its payment */

struct coordinators;
struct dsdn_client;
struct read_payer;

/* What the options point to outlives the payer. */
struct read_payer_options {
    struct payer payer;
    bool is_space; /* the key is that of a space */
    struct dsdn_client *transfers;
    struct coordinators *coordinators;           /* the owner calls coordinators_turn */
    const char *dir;                             /* for the ledger */
    uint64_t budget;                             /* 0: the default */
    void (*slow)(void *self, const char *why);   /* nodes throttle the reads; at most once an hour */
    bool (*approve)(void *self, uint64_t units); /* before each payment; false ends all.  May be NULL */
    void *self;
};

/* read_budget_parse reads a number of tokens, where 0 means that nothing is paid. */
bool read_budget_parse(const char *text, uint64_t *budget);

/* Sets *budget if DSDN_READ_BUDGET is set. */
int read_budget_from_environment(uint64_t *budget, struct dsdn_error *error);
/* A `slow` for services; self is their struct dsdn_lines. */
void read_payer_log_slow(void *self, const char *why);

int read_payer_open(const struct read_payer_options *options, struct read_payer **payer,
                    struct dsdn_error *error);
/* It records what is still owed, and uses neither the follower nor the network. */
void read_payer_close(struct read_payer *p);

void read_payer_applied(struct read_payer *p, const struct dsdn_prepared *batch);
/* While the follower has a state. */
void read_payer_turn(struct read_payer *p, uint64_t now_ms);

/* read_payer_prepay raises the account's credit with a node to so many bytes, which others will read, but by
 * no more than `most`.  It first asks the node what is left.  read_payer_is_prepaying is true while a node has not answered, or its
 * payment has not been sent.  It fails if nothing can be paid, such as with an empty budget. */
int read_payer_prepay(struct read_payer *p, const uint8_t node[32], uint64_t bytes, uint64_t most, struct dsdn_error *error);
bool read_payer_is_prepaying(const struct read_payer *p);

/* read_payer_flush pays at once what is due.  read_payer_is_sending is true until a coordinator has answered.
 */
void read_payer_flush(struct read_payer *p);
bool read_payer_is_sending(const struct read_payer *p);

struct read_payer_counts {
    uint64_t paid; /* since the start, with fees */
    uint64_t charged_bytes, throttled_bytes;
};
struct read_payer_counts read_payer_counts(const struct read_payer *p);

#endif
