/* ledger_pool.h: gives a ledger's pool its policy, and counts what keys without priority cost on Celestia.
 *
 * The cost is computed from the batches, so a standby arrives at the same sum.  Each batch counts once, when
 * it is signed or applied, in the hour of its own time.  DATA/spent keeps the sums, because a restart reads
 * only the batches that are not final.
 *
 * A batch that is hurried for deadlines counts too, but only on the host that made it. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_POOL_H
#define DSDN_LEDGER_SERVICE_LEDGER_POOL_H

#include "products/ledger/service/ledger_hurry.h"
#include "services/sequencer/sequencer.h"

struct ledger;

enum { LEDGER_COST_HOURS = 25 }; /* the present hour and the 24 before it */

struct ledger_pool {
    struct ledger_spent {
        uint64_t time_ms, next; /* the last batch that was counted: its time, and the sequence after it */
        uint64_t utia[LEDGER_COST_HOURS]; /* a ring */
    } spent;
    uint64_t limit_utia; /* UINT64_MAX: none */
    struct ledger_hurry hurry;
    uint64_t hurried_next; /* 1 + the sequence of the batch that was last hurried */
    bool unsaved;
    struct dsdn_trouble running_out;
    char spent_path[PATH_MAX], spill_dir[PATH_MAX];
};

/* The pool must be open. */
int ledger_pool_open(struct ledger *l, struct dsdn_error *error);
void ledger_pool_count(void *self, const struct dsdn_prepared *batch);
/* Whether the batch after this state is wanted at once for its deadlines, and the daily cost has room for it.
 */
bool ledger_pool_hurries(void *self, const struct dsdn_state *s);
int ledger_pool_turn(struct ledger *l, struct dsdn_error *error);
void ledger_pool_metrics(const struct ledger *l, struct dsdn_text *t);

#endif
