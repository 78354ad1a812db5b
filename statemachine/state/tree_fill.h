/* tree_fill.h: dsdn_tree_set in two steps, for a caller whose own threads compute the hashes. */
#ifndef DSDN_STATEMACHINE_STATE_TREE_FILL_H
#define DSDN_STATEMACHINE_STATE_TREE_FILL_H

#include "statemachine/tree.h"

/* Gives rows their hashes.  Several threads may do that at a time, for different rows. */
void dsdn_tree_write(struct dsdn_tree *t, const uint32_t *rows, const uint8_t *kh, const uint8_t *vh,
                     uint32_t cnt);

/* A row's part is the first byte of its key hash without the last bit, or this. */
enum { TREE_NO_PART = 0xff };
static inline uint8_t tree_part_of(const uint8_t kh[32])
{
    return kh[0] >> 1;
}

/* Puts the rows that were written into the tree, before anything else uses it.  It passes over those with
 * TREE_NO_PART. */
void dsdn_tree_place(struct dsdn_tree *t, const uint32_t *rows, const uint8_t *parts, uint32_t cnt,
                     unsigned threads);

#endif
