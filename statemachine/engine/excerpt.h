/* excerpt.h: runs a part of a log's transactions on a part of its state, for minimized fixtures. */
#ifndef DSDN_STATEMACHINE_EXCERPT_H
#define DSDN_STATEMACHINE_EXCERPT_H

#include "statemachine/engine.h"

/* A choice among the rows of one state: a flag for each table and row number. */
struct dsdn_row_set {
    bool *has[DSDN_STATE_TABLES_MAX];
};

/* dsdn_row_set_close adds the rows that those in the set refer to, and the owners of their groups. */
void dsdn_row_set_close(const struct dsdn_state *s, struct dsdn_row_set *set);

/* dsdn_engine_excerpt makes an engine with the options of `whole` and a closed set of its rows.  The caller
 * frees it, also after a failure. */
int dsdn_engine_excerpt(const struct dsdn_engine *whole, const struct dsdn_row_set *set,
                        struct dsdn_engine **excerpt, struct dsdn_error *error);

/* dsdn_engine_on_miss has `missed` called for every key that is looked up and not found. */
typedef void dsdn_miss_observer(void *self, uint32_t table, const uint8_t *key);
void dsdn_engine_on_miss(struct dsdn_engine *e, dsdn_miss_observer *missed, void *self);

/* Where a bundle was in its batch before others were removed. */
struct dsdn_bundle_place {
    uint32_t bundle, first_event;
};

/* dsdn_engine_keep_ordinals makes the events of the next batch keep their original ordinals.  `places` has an
 * entry for each bundle, and one for the end of the original batch. */
void dsdn_engine_keep_ordinals(struct dsdn_engine *e, const struct dsdn_bundle_place *places);

#endif
