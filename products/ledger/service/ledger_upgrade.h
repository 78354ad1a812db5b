/* ledger_upgrade.h: how a sequencer publishes its module (statemachine/rules.h).
 *
 * One event carries the whole module, and whether it is due follows from the state alone.  So a crash leaves
 * nothing half done: a batch that was signed is posted again, and otherwise the next start decides anew.
 *
 * While the module lacks consent (statemachine/approvers.h), the process works as it does without --upgrade.
 * The consent may come at any hour.  So a process that has waited for it does not end if the migrations then
 * fail, but keeps the old rules. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_UPGRADE_H
#define DSDN_LEDGER_SERVICE_LEDGER_UPGRADE_H

#include "services/sequencer/sequencer.h"

#include "statemachine/approvers.h"

struct ledger;

struct ledger_upgrade {
    uint64_t checked_version; /* the module can follow these rules */
    bool has_waited;
    struct dsdn_error refusal; /* of the migrations, when the consent had come */
    struct dsdn_consent told;
};

/* Whether the sequencer is to move this state to its module's rules, whether nothing holds that up, and
 * whether it has yet to publish them. */
bool ledger_upgrade_wanted(const struct ledger *l, const struct dsdn_state *s);
bool ledger_upgrade_proceeds(const struct ledger *l, const struct dsdn_state *s);
bool ledger_upgrade_due(const struct ledger *l, const struct dsdn_state *s);
/* Says why the upgrade waits, whenever that changes. */
void ledger_upgrade_turn(struct ledger *l);
/* Writes the member `upgrade` of /ledger and /status. */
void ledger_upgrade_write(const struct ledger *l, struct dsdn_text *t);
/* Whether the new module runs in place of native rules that it is about to replace.  Its invariants then say
 * nothing about theirs. */
bool ledger_upgrade_hides_rules(const struct ledger *l, const struct dsdn_engine *e);
/* The most bytes of the sequencer's bundle after this state. */
size_t ledger_upgrade_room(const struct ledger *l, const struct dsdn_state *s);
/* Adds nothing if an approver whom the module needs has a word in the builder.  Fails as ledger_upgrade_check
 * does. */
int ledger_upgrade_add(struct ledger *l, const struct dsdn_state *s, struct dsdn_batch_builder *builder,
                       struct dsdn_error *error);

/* Fails if the module cannot run the ledger's newest rules, or cannot be published. */
int ledger_upgrade_check(struct ledger *l, struct dsdn_error *error);

/* The engine has applied the batch that publishes the module, which is not signed yet.  Runs the migrations
 * on a copy of its state.  CATALOGUE: one fails, or an audit would find a new breach.  AGAIN: the same, but
 * the process is to go on. */
int ledger_upgrade_try(struct ledger *l, struct dsdn_engine *e, struct dsdn_error *error);

/* GET /module */
void ledger_serve_module(void *self, struct dsdn_request *r);

#endif
