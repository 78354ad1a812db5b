/* shape_model.h: what the parts of the generator of shapes share.  Private to this folder. */
#ifndef DSDN_ROLES_GENERATOR_SHAPE_MODEL_H
#define DSDN_ROLES_GENERATOR_SHAPE_MODEL_H

#include "log/frost.h"
#include "roles/dsdn.h"
#include "roles/generator/model.h"
#include "roles/generator/shape.h"

#define SHAPE_TOKEN 100000000ull /* base units */

enum { SHAPE_NODES_MAX = 12, SHAPE_USERS_MAX = 32, SHAPE_VALIDATORS_MAX = 4 };

struct shape {
    const char *name;
    uint32_t nodes, users;
    uint32_t files;    /* that a user uploads in one visit */
    uint32_t visit_ms; /* from the start of one visit to the start of the next */
    /* The chance, in percent, that a user or a node with something to send gets it into the next batch. */
    uint32_t user_odds, node_odds;
};

int shape_find(const char *name, const struct shape **shape, struct dsdn_error *error);

static inline uint64_t shape_protocol(const struct dsdn_shape_options *o)
{
    return o->protocol ? o->protocol : dsdn_catalogue.version;
}

static inline uint32_t shape_validators(const struct dsdn_shape_options *o)
{
    return o->committee ? SHAPE_VALIDATORS_MAX : 3;
}

/* ---- shape_committee.c ---- */

/* The random bytes that a member brings to its ceremonies. */
void shape_dealer_secret(uint64_t seed, const uint8_t member[32], uint8_t secret[32]);
/* The whole key of the ceremony that has just ended. */
bool shape_group_secret(uint64_t seed, const struct dsdn_state *s, struct dsdn_frost_secret_share *group);
/* Writes the signature into an encoded batch. */
bool shape_group_sign(const struct dsdn_frost_secret_share *group, uint8_t *batch);

#endif
