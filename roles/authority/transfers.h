/* transfers.h: the progress of assignments that may last a day, as the nodes report it in answer to HAVE.
 *
 * The survey of liveness.h finds the assignments.  The caller does the I/O:
 *
 *     while (there is room && dsdn_transfers_next(t, now_ms, key)) ask that node about that chunk;
 *     ... and then, with 0 for no answer:  dsdn_transfers_done(t, key, leaves, now_ms);
 *
 * Times are network time, which stands still during an outage.  Nothing is persistent. */
#ifndef DSDN_ROLES_AUTHORITY_TRANSFERS_H
#define DSDN_ROLES_AUTHORITY_TRANSFERS_H

#include "roles/tables.h"

/* Zeroed before the first use.  `items` is freed by its owner. */
struct dsdn_transfers {
    struct dsdn_watched_transfer {
        uint8_t key[64]; /* of the replica: chunk, node */
        uint8_t owner[32];
        uint64_t ordinal; /* of the assignment */
        uint64_t asked_ms, answered_ms, idle_ms;
        uint32_t leaves, all_leaves;
        bool has_source; /* other nodes serve the bytes; otherwise only the uploader has them */
        bool noted;
    } * items; /* sorted by key */
    uint32_t cnt, cap;
};

/* Whether an assignment of the chunk may last a day: its node has to fetch more than 64 MiB, and it can be
 * withdrawn. */
bool dsdn_transfer_is_long(const struct dsdn_state *s, uint32_t chunk);

/* For the survey: each such assignment, and its end, which forgets those that were not noted. */
void dsdn_transfers_note(struct dsdn_transfers *t, const struct dsdn_state *s, uint32_t chunk,
                         const struct dsdn_row_replica *r, bool has_source);
void dsdn_transfers_prune(struct dsdn_transfers *t);

bool dsdn_transfers_next(struct dsdn_transfers *t, uint64_t now_ms, uint8_t key[64]);
void dsdn_transfers_done(struct dsdn_transfers *t, const uint8_t key[64], uint32_t leaves, uint64_t now_ms);

/* True after ten minutes in which none of the node's transfers made progress, although this one has a source.
 * Without a source, after an hour in which none of the owner's did. */
bool dsdn_transfer_stalled(const struct dsdn_transfers *t, const struct dsdn_row_replica *r);

#endif
