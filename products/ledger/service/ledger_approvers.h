/* ledger_approvers.h: --adopt-approvers, and keeping --standby apart from the approvers.
 *
 * A mistake in these options ends a process that starts as the sequencer.  A standby that takes over must not
 * end for it, and only warns. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_APPROVERS_H
#define DSDN_LEDGER_SERVICE_LEDGER_APPROVERS_H

#include "statemachine/approvers.h"

struct ledger;

struct ledger_approvers {
    struct dsdn_approvers to_adopt; /* cnt 0: none are chosen */
    bool is_running;                /* it has been up to date with the log */
    bool has_checked;               /* the options, as the sequencer */
    uint32_t told_set;
};

int ledger_approvers_turn(struct ledger *l, struct dsdn_error *error);
/* Whether some notice is over by Celestia's clock, which the log learns only from another batch. */
bool ledger_approvers_end_notice(const struct ledger *l, const struct dsdn_state *s);
/* Whether the batch after this state is to adopt `to_adopt`. */
bool ledger_approvers_due(const struct ledger *l, const struct dsdn_state *s);
int ledger_approvers_add(const struct ledger *l, struct dsdn_batch_builder *builder,
                         struct dsdn_error *error);
size_t ledger_approvers_room(const struct ledger *l, const struct dsdn_state *s);

#endif
