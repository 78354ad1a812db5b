/* report.h: the report on abuses (docs/contributing/simulator.md, "The report on abuses").
 *
 * A trial is played twice: once without the abuse and once with it.  The tokens of the player and of everybody else are added up
 * after each batch, and a row of the report is the difference between the two runs. */
#ifndef DSDN_TESTS_SIMULATOR_ABUSES_REPORT_H
#define DSDN_TESTS_SIMULATOR_ABUSES_REPORT_H

#include "roles/tables.h"
#include "tests/simulator/scenario.h"

#define MILLION (1000000 * TOKEN)
#define DUST    (TOKEN / 1000) /* the report does not show less */

enum side { SIDE_PLAYER, SIDE_OTHERS, SIDES };

/* What one run measured.  The trial decides what `figure` and `count` mean. */
struct run {
    uint64_t owned[SIDES], received[SIDES], paid[SIDES]; /* base units */
    uint64_t length_ms, figure, count;
    bool begun;
};

/* run_observe adds up each side's balances, stakes, delegations, rent, deposits, escrow and bonds, and books the change since the last call. */
void run_observe(struct run *run, const struct dsdn_state *s, enum side (*side_of)(const uint8_t key[32]));

struct row {
    struct run without, with;
    uint64_t cost;  /* what the player paid more, and what it received less */
    uint64_t gain;  /* what it received more, and what it paid less */
    int64_t others; /* what everybody else has more at the end; the treasury is not included */
};

/* `terms` is passed through from row_measure. */
typedef struct run trial(bool abuse, const void *terms);

struct row row_measure(trial *play, const void *terms);
struct row row_of(struct run without, struct run with);
/* The format describes what the abuse achieved besides tokens. */
void row_print(const char *abuse, const struct row *row, const char *format, ...) __attribute__((format(printf, 3, 4)));

static inline int64_t row_net(const struct row *row)
{
    return (int64_t)row->gain - (int64_t)row->cost;
}

static inline bool row_pays(const struct row *row)
{
    return row_net(row) >= (int64_t)DUST;
}

static inline double tokens(uint64_t units)
{
    return (double)units / (double)TOKEN;
}

/* Whether `units` is within one percent of `expected`. */
static inline bool about(uint64_t units, uint64_t expected)
{
    return units >= expected - expected / 100 && units <= expected + expected / 100;
}

/* The sections of the report.  Each prints its rows, and fails the run if a row breaks its bound. */
void abuse_governance(void);
void abuse_reports(void);
void abuse_delegation(void);
void abuse_money(void);
void abuse_subsidy_end(void);
void abuse_prices(void);
void abuse_market(void);
void abuse_benchmarks(void);
void abuse_partitions(uint64_t seed);

#endif
