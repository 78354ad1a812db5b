/* history.h: what is needed to prove rows against an earlier root: their old values, and the nodes of the
 * current tree. */
#ifndef DSDN_STATEMACHINE_HISTORY_H
#define DSDN_STATEMACHINE_HISTORY_H

#include "statemachine/table.h"
#include "statemachine/tree.h"

/* Called before a row is first edited or erased after a root, and for every row that is inserted (`existed`
 * is false). */
struct dsdn_recorder {
    void (*changing)(void *self, const struct dsdn_table *t, uint32_t row, bool existed);
    void *self;
};

/* dsdn_table_record follows dsdn_engine_root.  The recorder must outlive the table's last change. */
void dsdn_table_record(struct dsdn_table *t, const struct dsdn_recorder *recorder);

struct dsdn_tree_node {
    uint32_t leaves; /* 0, 1, or 2 for more */
    uint8_t hash[32];
    uint8_t leaf[64]; /* kh and vh of the only leaf */
};

/* dsdn_tree_node describes the subtree under the first `depth` bits of `position`.  The tree must be up to
 * date. */
void dsdn_tree_node(const struct dsdn_tree *t, const uint8_t position[32], unsigned depth,
                    struct dsdn_tree_node *node);

#endif
