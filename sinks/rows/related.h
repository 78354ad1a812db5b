/* related.h: the rows that a reader looks up after a given one, which a server proves unasked to save round
 * trips.
 *
 *     lease -> its objects, if they are few         head of a bucket -> the slots of its newest packs
 *     volume -> its slots                           slot -> chunk -> its holders, with the rows that rank
 * them
 *
 * The keys are guessed from the present state, and proven at the client's root.  A bad guess costs only
 * bytes. */
#ifndef DSDN_SINKS_ROWS_RELATED_H
#define DSDN_SINKS_ROWS_RELATED_H

#include "sinks/rows/wire.h"

enum {
    ROWS_RELATED_MAX = 256, /* keys in one answer */
    ROWS_SMALL_TABLE = 256, /* rows of a table that comes with an answer about keys */
};

/* Zeroed, except for the state. */
struct rows_related {
    const struct dsdn_state *state;
    uint32_t cnt;
    struct rows_related_key {
        uint32_t table;
        uint8_t key[64];
    } keys[ROWS_RELATED_MAX]; /* each once */
};

/* rows_related_add adds what follows from a key, while there is room. */
void rows_related_add(struct rows_related *r, uint32_t table, const uint8_t *key);

/* rows_of_holders names the rows by which a reader ranks the holders of a chunk. */
typedef void rows_each_key(void *user, uint32_t table, const uint8_t *key);
void rows_of_holders(const struct dsdn_state *s, uint32_t chunk, rows_each_key *each, void *user);

#endif
