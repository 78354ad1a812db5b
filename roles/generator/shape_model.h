/* shape_model.h: what the parts of the generator of shapes share.  Private to this folder. */
#ifndef DSDN_ROLES_GENERATOR_SHAPE_MODEL_H
#define DSDN_ROLES_GENERATOR_SHAPE_MODEL_H

#include "roles/generator/model.h"
#include "roles/generator/shape.h"

#define SHAPE_TOKEN 100000000ull /* base units */

enum { SHAPE_NODES_MAX = 12, SHAPE_USERS_MAX = 32, SHAPE_VALIDATORS = 3 };

struct shape {
    const char *name;
    uint32_t nodes, users;
    uint32_t files;    /* that a user uploads in one visit */
    uint32_t visit_ms; /* from the start of one visit to the start of the next */
    /* The chance, in percent, that a user or a node with something to send gets it into the next batch. */
    uint32_t user_odds, node_odds;
};

int shape_find(const char *name, const struct shape **shape, struct dsdn_error *error);

#endif
