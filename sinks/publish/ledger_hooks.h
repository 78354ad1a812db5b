/* ledger_hooks.h: what takes the place of dsdn_publisher_options.authority when the catalogue is a user's. */
#ifndef DSDN_SINKS_PUBLISH_LEDGER_HOOKS_H
#define DSDN_SINKS_PUBLISH_LEDGER_HOOKS_H

#include "sinks/publish/publisher.h"

#define DSDN_LEDGER_BUNDLE_MAX 256u /* bytes, apart from a module */

struct dsdn_ledger_hooks {
    /* Whether the sequencer itself needs a batch after this state.  A backlog of deadlines admits only new rules. */
    bool (*due)(void *self, const struct dsdn_state *s, bool backlog);
    /* The most bytes that its bundle has then; they fit in a batch. */
    size_t (*room)(void *self, const struct dsdn_state *s);
    /* Adds the sequencer's bundle to that batch, if it has one. */
    int (*add)(void *self, const struct dsdn_state *s, struct dsdn_batch_builder *builder, struct dsdn_error *error);
    /* Stands for dsdn_engine_apply, before the batch is signed: one that crashes a reducer, or publishes a
     * migration that fails, must not bind the sequencer.  The batch lists candidates (statemachine/engine/choose.h).
     * AGAIN gives up only this batch, and its transactions wait for the next. */
    int (*apply)(void *self, struct dsdn_engine *e, struct dsdn_prepared *batch, struct dsdn_error *error);
    /* Called when a batch is signed and applied, before it is posted.  The engine has its fingerprint. */
    int (*made)(void *self, const struct dsdn_engine *e, struct dsdn_error *error);
    /* Whether this process may sign now.  A standby may not, although the log would accept its batches. */
    bool (*may_sign)(const void *self);
    /* Called for each batch that will be posted, also one that an earlier process has signed. */
    void (*spends)(void *self, const struct dsdn_prepared *batch);
    /* Whether this state has overdue deadlines that are worth a batch at once.  NULL: never. */
    bool (*hurries)(void *self, const struct dsdn_state *s);
};

/* The hooks outlive the publisher, and get dsdn_publisher_options.self. */
void dsdn_publisher_set_ledger(struct dsdn_publisher *p, const struct dsdn_ledger_hooks *hooks);

/* Follows the ledger to other rules.  The engines that the pool is given from now on must have their tables. */
void dsdn_pool_set_catalogue(struct dsdn_pool *pool, const struct dsdn_catalogue *catalogue);

/* Drops a transaction that has crashed a reducer, and refuses it from now on. */
int dsdn_pool_bar(struct dsdn_pool *pool, const uint8_t id[32], struct dsdn_error *error);

#endif
