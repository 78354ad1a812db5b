/* tier.h: the service tiers of storage (docs/reference/buckets.md#tiers).  No reducer knows them.
 *
 * An owner names a tier in a field of ObjectDeclared that is otherwise unused: `manifest` for a file, and
 * `rf` for the head of a bucket.  The margin of data is the number of nodes that may fail before it is
 * unreadable: its copies less one, or its parity. */
#ifndef DSDN_ROLES_DUTIES_TIER_H
#define DSDN_ROLES_DUTIES_TIER_H

#include "roles/tables.h"

enum storage_tier { TIER_NONE, TIER_BRONZE, TIER_SILVER, TIER_GOLD, TIER_END };

struct tier_terms {
    const char *name;
    uint8_t margin;
    uint16_t availability_bps;
    uint16_t credit_bps; /* of the period's rent, after a breach */
    uint64_t rpo_ms;     /* for which an acknowledged write may exist only at a gateway */
    uint64_t rto_ms;     /* until a chunk or stripe has its margin again */
};
extern const struct tier_terms tier_terms[TIER_END];

static inline uint8_t tier_copies(uint8_t tier)
{
    return (uint8_t)(tier_terms[tier].margin + 1);
}

/* ---- choosing one ---- */

/* NULL is TIER_NONE.  USAGE. */
int tier_parse(const char *name, uint8_t *tier, struct dsdn_error *error);
/* parity 0: the data is stored as copies.  USAGE: it is too little. */
int tier_check_redundancy(uint8_t tier, uint32_t copies, uint32_t parity, struct dsdn_error *error);
/* holders: the number of copies or pieces.  INCOMPLETE. */
int tier_check_network(const struct dsdn_state *s, uint8_t tier, uint32_t holders, struct dsdn_error *error);
/* How many nodes take new chunks. */
uint32_t tier_nodes(const struct dsdn_state *s);

/* ---- in the log ---- */

/* Returns `manifest`, or NULL for TIER_NONE. */
const uint8_t *tier_manifest(uint8_t tier, uint8_t manifest[32]);

static inline uint8_t tier_head_rf(uint8_t tier)
{
    return (uint8_t)(1 + tier);
}

/* The tier that a file or a head names. */
uint8_t tier_of_object(const struct dsdn_row_object *o);

/* From best to worst. */
enum tier_standing {
    TIER_ABSENT, /* deleted, blocked or not uploaded yet, or not the first piece of its stripe */
    TIER_MET,
    TIER_BELOW,    /* it was declared with less than the tier's margin */
    TIER_DEGRADED, /* it has less now */
    TIER_UNREADABLE,
};

/* Somebody who knows more about nodes than the log does. */
struct tier_witness {
    bool (*responds)(void *self, const uint8_t node[32]);
    void *self;
};

/* Judges the chunk at a position of an object (a row), or the stripe that begins there.  witness may be NULL.
 */
enum tier_standing tier_standing_at(const struct dsdn_state *s, uint32_t object, uint32_t index, uint8_t tier,
                                    const struct tier_witness *witness);

#endif
