/* outcomes.h: what became of the latest events of a shard, by their id.  The oldest entry makes room for a new one. */
#ifndef PHANTOM_NODE_OUTCOMES_H
#define PHANTOM_NODE_OUTCOMES_H

#include "statemachine/catalogue.h"

enum { PHANTOM_OUTCOMES_KEPT = 1 << 18 };

struct phantom_outcome {
    uint8_t id[32];
    bool pending;         /* it was submitted here, and no batch has contained it since */
    dsdn_outcome outcome; /* unless it is pending */
    uint64_t sequence, index;
    uint64_t submitted_ms;
};

struct phantom_outcomes;

/* BLAKE3 of the type (u16) and the payload. */
void phantom_event_id(uint16_t type, struct dsdn_view payload, uint8_t id[32]);

/* capacity: a power of two.  NULL: no memory. */
struct phantom_outcomes *phantom_outcomes_new(uint32_t capacity);
void phantom_outcomes_free(struct phantom_outcomes *o);

/* An entry is valid until the next add.  NULL: there is none. */
struct phantom_outcome *phantom_outcomes_find(struct phantom_outcomes *o, const uint8_t id[32]);
/* Adds a zeroed entry for an id that has none. */
struct phantom_outcome *phantom_outcomes_add(struct phantom_outcomes *o, const uint8_t id[32]);

#endif
