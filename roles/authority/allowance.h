/* allowance.h: how much of the network's space an owner may reserve for chunks that have not been uploaded yet.
 *
 * Declaring a chunk is cheap, and its nodes keep room for it once it is assigned.  So an owner may have reserved
 *
 *     as much as it has stored, plus 1/64 of the free space or 4 GiB, whichever is less
 *     at most a quarter of the free space
 *     a sixteenth of that for chunks that it did not upload the first time
 *     but always one small chunk, and two large chunks or stripes
 *
 * What all owners reserve beyond what they have stored is at most a quarter of the free space.  A chunk counts as its size, at
 * least 1 MiB, times its copies.  Chunks above 64 MiB take hours, so they are counted apart and hold up no small ones.
 *
 * This decides only when a chunk is assigned, and followers do not check it.  Sizes are bytes, and chunks are row numbers. */
#ifndef DSDN_ROLES_AUTHORITY_ALLOWANCE_H
#define DSDN_ROLES_AUTHORITY_ALLOWANCE_H

#include "roles/tables.h"

#define DSDN_ALLOWANCE_START ((uint64_t)4 << 30)
#define DSDN_ALLOWANCE_CHUNK (1u << 20) /* a smaller one counts as this */

enum { DSDN_SMALL_CHUNKS, DSDN_LARGE_CHUNKS, DSDN_CHUNK_CLASSES };

/* Zeroed before the first use. */
struct dsdn_allowance {
    struct dsdn_allowance_owner {
        uint64_t brought; /* chunks with a live copy */
        struct dsdn_reserved {
            uint64_t bytes[DSDN_CHUNK_CLASSES];
            uint64_t shares; /* large chunks, in parts */
        } open, planned;     /* in the state; with what was taken in `look` */
        uint64_t look;
    } *owners; /* by row of `nonce` plus 1; the first stands for all without such a row */
    struct dsdn_allowance_chunk {
        uint32_t owner, size;
        uint8_t holders, pieces;
        bool stored;
    } *chunks; /* as each is counted */
    uint32_t owner_cap, chunk_cap;
    uint64_t unfilled, unbacked[DSDN_CHUNK_CLASSES]; /* reserved in the state: all; beyond what the owners have stored */

    uint64_t look;
    uint32_t nodes; /* on the ring */
    uint64_t free, lent[DSDN_CHUNK_CLASSES]; /* including `unfilled`; `unbacked` with what was taken */
};

/* Makes room for the rows of a state; false: no memory.  dsdn_allowance_free leaves it zeroed. */
bool dsdn_allowance_reserve(struct dsdn_allowance *a, const struct dsdn_state *s);
void dsdn_allowance_free(struct dsdn_allowance *a);

/* Called for each chunk at first, and again whenever its row was changed or erased. */
void dsdn_allowance_see(struct dsdn_allowance *a, const struct dsdn_state *s, uint32_t chunk);

/* Begins a look: forgets what was taken, and counts the free space. */
void dsdn_allowance_begin(struct dsdn_allowance *a, const struct dsdn_state *s);

/* Says whether `copies` of a chunk that no node has may be assigned now, and reserves them.  again: an assignment has expired. */
bool dsdn_allowance_take(struct dsdn_allowance *a, uint32_t chunk, uint32_t copies, bool again);

#endif
