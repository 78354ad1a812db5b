/* bucket_ahead.h: which rows of volumes a light client fetches together (products/storage/buckets/volume_brief.h).
 * It only announces lookups, so an outdated list costs requests and changes no answer. */
#ifndef DSDN_STORAGE_REMOTE_BUCKET_AHEAD_H
#define DSDN_STORAGE_REMOTE_BUCKET_AHEAD_H

#include "roles/tables.h"
#include "products/storage/buckets/names.h"

struct known_volume {
    uint8_t name[32], object[32];
    uint64_t declared_ms;
    uint32_t chunk_cnt;
    bool expected; /* by the last volumes_expect_newest */
};

/* It starts zeroed.  The owner frees `items`. */
struct known_volumes {
    struct known_volume *items; /* of one owner, by bucket and id */
    size_t cnt;
    size_t last, streak; /* the place of the last lookup, and how many in a row have moved a little forward */
    size_t expected_end; /* the volumes before this place were announced ... */
    uint64_t sequence;   /* ... in this state */
};

/* volumes_note replaces the list.  False: the state has all chunks, or memory is short. */
bool volumes_note(struct known_volumes *all, const struct dsdn_state *s, const uint8_t owner[32]);
bool known_volume_is_of(const struct known_volume *volume, const struct bucket_id *bucket);
void volumes_expect_newest(struct known_volumes *all, const struct dsdn_state *s,
                           const struct bucket_id *bucket);
/* volumes_expect comes before the lookup of a volume. */
void volumes_expect(struct known_volumes *all, const struct dsdn_state *s, const struct bucket_id *bucket,
                    uint64_t id);
/* The first slots of any object, with their chunks. */
void slots_expect(const struct dsdn_state *s, const uint8_t object[32], uint32_t cnt);

#endif
