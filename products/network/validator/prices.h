/* prices.h: asks a validator's price sources, all at once, in a job of the pool or for `dsdn-validator price`. */
#ifndef DSDN_NETWORK_VALIDATOR_PRICES_H
#define DSDN_NETWORK_VALIDATOR_PRICES_H

#include "services/host/host.h"
#include "products/network/validator/validator.h"
#include "sinks/validator/quote.h"

#include <stdatomic.h>

enum { PRICES_TIMEOUT_MS = 10000, PRICES_PROBLEM_CAP = 384 };

/* The result of asking each source once. */
struct price_round {
    struct dsdn_quote quotes[DSDN_QUOTE_SOURCES];
    char problems[DSDN_QUOTE_SOURCES][PRICES_PROBLEM_CAP]; /* "": none; otherwise it names the source, and is safe to print */
};

struct prices {
    struct work_item job;
    struct host *host;
    struct dsdn_quote_source sources[DSDN_QUOTE_SOURCES];
    uint64_t fixed[DSDN_QUOTE_SOURCES]; /* nano-USD of a source fixed:USD, which is not asked; otherwise 0 */
    uint32_t cnt;
    struct price_round latest;
    struct dsdn_trouble troubles[DSDN_QUOTE_SOURCES];
    uint64_t rounds, begun_ms; /* rounds that have begun, and when the last did */
    bool asking;

    /* The job's, while `asking`. */
    struct price_round next;
    uint32_t timeout_ms;
    atomic_bool cancelled;
};

/* prices_open reads the sources and checks the costs; *p is zeroed.  host is NULL for a command.  USAGE. */
int prices_open(struct prices *p, const struct validator_options *options, struct host *host, struct dsdn_error *error);

/* prices_ask begins a round, unless one is running or the last began less than max_age_ms ago. */
void prices_ask(struct prices *p, uint64_t max_age_ms, uint32_t timeout_ms, uint64_t now_ms);

void prices_write_metrics(const struct prices *p, struct dsdn_text *t);

#endif
