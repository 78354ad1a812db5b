/* versions_private.h: how versions are kept.
 *
 *     versions_entry.c   IDs, attributes and keys       versions_write.c    from edits to a transaction
 *     versions_index.c   where a key's versions lie     versions_replay.c   from a transaction to a commit
 *     versions_read.c    lookups and listings
 *
 * A key has a set of versions, and their places in the index follow from that set.  A transaction records
 * what is added to the set, removed or changed (enum change_role).  The moves that this causes are worked out
 * twice: for the spool to show them, and again for each commit, on whatever other writers and upkeep have
 * left. */
#ifndef DSDN_STORAGE_BUCKETS_VERSIONS_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_VERSIONS_PRIVATE_H

#include "products/storage/buckets/draft.h"
#include "products/storage/buckets/lock.h"
#include "products/storage/buckets/read.h"
#include "products/storage/buckets/versions.h"

/* ---- versions_entry.c ---- */

enum { VERSION_STAMPS_PER_MS = 1000 };

/* What the attributes say.  A null version has an ID too, which is zero if it is from before versioning. */
struct version_state {
    struct version_id id;
    bool is_null, is_marker;
    uint64_t replaced_ms;
};
struct version_state version_state_of(const struct bucket_entry *entry);

/* An entry with other attributes. */
struct version_copy {
    struct bucket_entry entry;
    char id[VERSION_TEXT_CAP], replaced[21];
    struct lock_text lock;
    struct bucket_attribute attributes[BUCKET_ATTRIBUTES_MAX + 8];
};
/* `stored` is the same version as the index has it, or NULL for a new one. */
void version_with_state(const struct bucket_entry *entry, const struct version_state *state,
                        const struct bucket_entry *stored, struct version_copy *copy);
/* Leaves out what a copy does not inherit, and adds this lock. */
void version_as_new(const struct bucket_entry *entry, const struct version_lock *lock,
                    struct version_copy *copy);
bool version_has_id(const struct bucket_entry *entry);

static inline int version_id_compare(struct version_id a, struct version_id b)
{
    return memcmp(a.bytes, b.bytes, VERSION_ID_LEN);
}

static inline uint64_t version_stamp(struct version_id id)
{
    return dsdn_load64_be(id.bytes);
}

/* 0xff ‖ table ‖ key ‖ 0, and the inverted ID unless that is NULL. */
struct dsdn_view version_key(enum bucket_internal table, struct dsdn_view key, const struct version_id *id,
                             uint8_t out[BUCKET_RAW_KEY_MAX]);
/* The reverse, for a key of that table.  Otherwise the result is empty.  id may be NULL. */
struct dsdn_view version_key_parse(enum bucket_internal table, struct dsdn_view index_key,
                                   struct version_id *id);

/* ---- versions_index.c; entries are for free(), or NULL if there is none ---- */

int versions_latest(struct draft *d, struct dsdn_view key, struct bucket_entry **latest,
                    struct dsdn_error *error);
/* By the ID of its version_state. */
int versions_find(struct draft *d, struct dsdn_view key, struct version_id id, struct bucket_entry **found,
                  struct dsdn_error *error);
int versions_find_null(struct draft *d, struct dsdn_view key, struct bucket_entry **found,
                       struct dsdn_error *error);
int versions_older(struct draft *d, const struct bucket_entry *version, struct bucket_entry **older,
                   struct dsdn_error *error);

/* An ID after that of `latest`, which may be NULL.  It is the same whenever the draft is made again. */
struct version_id versions_next_id(const struct draft *d, struct dsdn_view key,
                                   const struct bucket_entry *latest);

/* `latest` is the result of versions_latest.  The new version is the draft's last change. */
int versions_add(struct draft *d, const struct bucket_entry *latest, const struct bucket_entry *entry,
                 struct version_state state, struct dsdn_error *error);
/* The entry is a user's: a deletion becomes a marker, and an object is taken as by version_as_new. */
int versions_add_new(struct draft *d, const struct bucket_entry *latest, const struct bucket_entry *entry,
                     struct version_state state, const struct version_lock *lock, struct dsdn_error *error);
int versions_remove(struct draft *d, const struct bucket_entry *version, struct dsdn_error *error);
/* Of `wanted` only the attributes count.  The version is the draft's last change. */
int versions_change(struct draft *d, const struct bucket_entry *version, const struct bucket_entry *wanted,
                    struct dsdn_error *error);

/* ---- versions_read.c ---- */

/* `commit` is as in read.h. */
struct version_cursor *version_cursor_over(struct bucket *b, const struct bucket_commit *commit,
                                           struct dsdn_view prefix);

/* ---- versions_write.c ---- */

/* Whether bucket_write has to call versions_write instead. */
bool versions_concern(const struct bucket *b, const struct bucket_change *changes, uint32_t cnt,
                      unsigned flags);
int versions_write(struct bucket *b, const struct bucket_change *changes, uint32_t cnt, unsigned flags,
                   uint64_t *serial, struct dsdn_error *error);

/* ---- versions_replay.c ---- */

/* Whether versions_replay takes care of this change. */
bool versions_replays(const struct change *c);
/* Makes a transaction's changes in the draft of a commit, except those with OUTCOME_DROPPED.  It sets
 * t->loses if a condition fails.  With `rescues`, the objects of a loser become older versions.  After a
 * failure the draft is as before. */
int versions_replay(struct draft *d, struct transaction *t, bool rescues, uint64_t *conflicts,
                    struct dsdn_error *error);

#endif
