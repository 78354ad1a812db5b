/* rule_watch.h: announces each rule before it runs, so that a test runner can name the one that never
 * returns. There is one watcher for the whole process, which must apply batches on only one thread at a time.
 */
#ifndef DSDN_STATEMACHINE_RULE_WATCH_H
#define DSDN_STATEMACHINE_RULE_WATCH_H

#include "statemachine/engine.h"

struct dsdn_rule_call {
    enum dsdn_step_kind
        step; /* EVENT, DEADLINE, SCHEDULE for a migration, or HEAD after a batch's last rule */
    const struct dsdn_context *context;
    const struct dsdn_prepared *batch; /* these three: of an event */
    const struct dsdn_prepared_bundle *bundle;
    uint32_t op;
    const struct dsdn_deadline_kind *deadline;
    const uint8_t *subject;
};

extern void (*dsdn_rule_watcher)(const struct dsdn_rule_call *call); /* NULL: nobody watches */

#define DSDN_RULE_BEGINS(...)                                                                                \
    (__builtin_expect(dsdn_rule_watcher != NULL, 0)                                                          \
         ? dsdn_rule_watcher(&(struct dsdn_rule_call){__VA_ARGS__})                                          \
         : (void)0)

#endif
