/* history.h: the history of views/lists/log_history.h in the tables of sinks/mirror/history.h. */
#ifndef DSDN_SERVICES_MIRROR_HISTORY_H
#define DSDN_SERVICES_MIRROR_HISTORY_H

#include "sinks/mirror/history.h"
#include "views/lists/log_history.h"

struct mirror_history {
    struct dsdn_mirror_history tables;
    struct log_history rows;
    bool is_wanted;
    enum dsdn_history_plan plan; /* since the mirror last began */
    uint32_t balance_cnt;        /* of the rules for which the rows are written */
};

/* The rows go to *mirror, which may be set later. */
void mirror_history_init(struct mirror_history *h, struct dsdn_mirror **mirror);

/* Sets the rules for which the rows are written, while the mirror is closed.  module: as in
 * dsdn_mirror_options. */
void mirror_history_set_rules(struct mirror_history *h, const struct dsdn_catalogue *books,
                              const uint8_t *module);
/* False: the engine follows further balances, so the rows of earlier batches may lack their movements. */
bool mirror_history_fits(const struct mirror_history *h, const struct dsdn_engine *e);

#endif
