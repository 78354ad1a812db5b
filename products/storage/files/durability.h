/* durability.h: what stored data survives (docs/explanation/placement.md, "Durability").  Pure functions.
 *
 * Data is `cnt` pieces, of which any `needed` give it back; for copies that is 1.  All nodes of an operator
 * vanish together, operators do so independently, and nothing is repaired meanwhile. */
#ifndef DSDN_STORAGE_FILES_DURABILITY_H
#define DSDN_STORAGE_FILES_DURABILITY_H

#include "log/base.h"

enum { DURABILITY_PIECES_MAX = 32 };

struct durability {
    int32_t may_vanish; /* operators, whichever they are; -1: there are too few pieces already */
    double loss;        /* the chance of it, if each operator vanishes with a chance of a tenth */
};

/* `operators` has the key of each piece's operator; NULL: they all differ. */
struct durability durability_of(const uint8_t *const *operators, uint32_t cnt, uint32_t needed);
/* The worse of each figure. */
struct durability durability_weakest(struct durability a, struct durability b);

#endif
