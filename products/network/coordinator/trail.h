/* trail.h: which events of the log stand behind the rows that HTTP shows, and what became of what was written
 * through it.
 *
 * The log is read once, a little at each turn, and followed from then on.  Kept are the first and the newest
 * event of each node and object, 64 bytes each, and where each batch begins, 8 bytes.  Heartbeats are left
 * out: they would always be the newest.  One thread. */
#ifndef DSDN_NETWORK_COORDINATOR_TRAIL_H
#define DSDN_NETWORK_COORDINATOR_TRAIL_H

#include "log/hash_table.h"
#include "log/source.h"
#include "statemachine/follow.h"

#define TRAIL_WRITES 4096u /* bundles that are remembered; the oldest goes first */

struct trail_event {
    uint64_t ordinal;
    uint16_t type;
};

struct trail_key {
    uint8_t key[32];
    struct trail_event first, newest;
};

enum trail_state { TRAIL_PENDING, TRAIL_APPLIED, TRAIL_FINAL };

/* A bundle that came in. */
struct trail_write {
    uint8_t id[32]; /* of its first event */
    uint8_t author[32], message[32];
    uint64_t nonce;
    enum trail_state state;
    uint64_t sequence, ordinal; /* APPLIED: of its first event ... */
    bool judged;                /* ... and the outcome of the first event that is not OK, or OK */
    dsdn_outcome outcome;
};

struct trail {
    struct dsdn_follow *follow;
    struct dsdn_buffer buffer;
    struct trail_key *keys;
    uint32_t key_cnt, key_cap;
    struct dsdn_hash_table by_key; /* places in `keys` */
    uint64_t *begins; /* ordinal of the first event of batch `first` + i */
    size_t begin_cnt, begin_cap;
    uint64_t first, next, ordinal, rollbacks;
    struct trail_write writes[TRAIL_WRITES];
    uint64_t write_cnt; /* ever */
    uint32_t pending;
    struct dsdn_hash_table by_nonce; /* the writes, by author and nonce */
    uint64_t settled;
    /* Called when a write begins, and whenever its state changes; may be NULL. */
    void (*told)(void *self, const struct trail_write *w);
    void *self;
    struct {
        uint64_t ordinal;
        dsdn_outcome outcome;
    } seen[1 << 14]; /* outcomes of late, by ordinal */
};

/* trail_open: NULL without memory.  The follower outlives it. */
struct trail *trail_open(struct dsdn_follow *follow);
void trail_close(struct trail *t);

/* trail_turn reads on, for a few milliseconds at most. */
int trail_turn(struct trail *t, struct dsdn_error *error);

/* trail_find: what is behind a key; NULL: nothing, or not read yet. */
const struct trail_key *trail_find(const struct trail *t, const uint8_t key[32]);
/* trail_sequence finds the batch of an event; false when it was not read. */
bool trail_sequence(const struct trail *t, uint64_t ordinal, uint64_t *sequence);

/* trail_wrote remembers a bundle that the pool took. */
const struct trail_write *trail_wrote(struct trail *t, const uint8_t author[32], uint64_t nonce,
                                      const uint8_t message[32]);
/* trail_write_find finds it by its own id or that of its first event. */
const struct trail_write *trail_write_find(const struct trail *t, const uint8_t id[32]);

#endif
