/* ledger_upgrade.h: how a sequencer publishes its module (statemachine/rules.h).
 *
 * One event carries the whole module, and whether it is due follows from the state alone.  So a crash leaves
 * nothing half done: a batch that was signed is posted again, and otherwise the next start decides anew. */
#ifndef DSDN_SERVICES_LEDGER_LEDGER_UPGRADE_H
#define DSDN_SERVICES_LEDGER_LEDGER_UPGRADE_H

#include "services/sequencer/sequencer.h"

struct ledger;

/* Whether the sequencer is to move this state to its module's rules, and whether it has yet to publish them.
 */
bool ledger_upgrade_wanted(const struct ledger *l, const struct dsdn_state *s);
bool ledger_upgrade_due(const struct ledger *l, const struct dsdn_state *s);
/* Whether the new module runs in place of native rules that it is about to replace.  Its invariants then say
 * nothing about theirs. */
bool ledger_upgrade_hides_rules(const struct ledger *l, const struct dsdn_engine *e);
/* The most bytes of the sequencer's bundle after this state. */
size_t ledger_upgrade_room(void *self, const struct dsdn_state *s);
/* Fails as ledger_upgrade_check does. */
int ledger_upgrade_add(struct ledger *l, const struct dsdn_state *s, struct dsdn_batch_builder *builder,
                       struct dsdn_error *error);

/* Fails if the module cannot run the ledger's newest rules, or cannot be published. */
int ledger_upgrade_check(struct ledger *l, struct dsdn_error *error);

/* The engine has applied the batch that publishes the module, which is not signed yet.  Runs the migrations
 * on a copy of its state.  CATALOGUE: one fails, or an audit would find a new breach. */
int ledger_upgrade_try(const struct ledger *l, struct dsdn_engine *e, const struct dsdn_batch *publishing,
                       struct dsdn_error *error);

/* GET /module */
void ledger_serve_module(void *self, struct dsdn_request *r);

#endif
