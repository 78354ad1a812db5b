/* lock.h: the retention and the legal hold of a version (docs/explanation/locks.md).  AGAIN is as in space.h.
 *
 * These rules bind every writer that runs this code.  A retention in COMPLIANCE mode is also sealed (seal.h),
 * and the log then enforces it against anybody. */
#ifndef DSDN_STORAGE_BUCKETS_LOCK_H
#define DSDN_STORAGE_BUCKETS_LOCK_H

#include "products/storage/buckets/space.h"

#define LOCK_DAY_MS         UINT64_C(86400000)
#define LOCK_MAX_DEFAULT_MS (366 * LOCK_DAY_MS)
#define LOCK_MAX_LOG_MS     (3653 * LOCK_DAY_MS) /* the log takes no longer lock */

struct version_lock {
    uint8_t mode;      /* enum bucket_lock_mode */
    uint64_t until_ms; /* 0 without a mode */
    bool hold;
};

/* ---- attributes ---- */

/* Also of the entry of a snapshot. */
struct version_lock lock_of(const struct bucket_entry *entry);
bool lock_owns_attribute(const char *name);
/* "GOVERNANCE", "COMPLIANCE" or "". */
const char *lock_mode_name(uint8_t mode);

/* Holds the text of attributes. */
struct lock_text {
    char until[24], since[96];
};
enum { LOCK_ATTRIBUTES_MAX = 3 };
/* Returns how many it has set. */
uint32_t lock_attributes(const struct version_lock *lock, struct lock_text *text,
                         struct bucket_attribute out[LOCK_ATTRIBUTES_MAX]);

/* A version that is moved or changed gets a new generation, and would count as unsealed until the next seal.
 * If lock_carry returns true for the old entry, the new one gets *out in place of any attribute of that name.
 */
bool lock_carry(const struct bucket_entry *old, struct lock_text *text, struct bucket_attribute *out);
/* The generation since which the entry has its retention; 0: only the spool has it. */
uint64_t lock_generation(const struct bucket_entry *entry);

/* ---- rules; the checks are pure ---- */

/* The time by which locks end: that of the log, or of the clock if it is at most ten minutes ahead. */
uint64_t lock_now(const struct bucket *bucket);
/* The time from which a new lock counts.  It trusts the clock for a day, since a late end loses no data. */
uint64_t lock_start(const struct bucket *bucket);
enum { LOCK_DATE_CAP = 32 };
/* As in 2030-01-31T12:00:00Z, rounded up. */
const char *lock_date(uint64_t time_ms, char text[LOCK_DATE_CAP]);
/* lock_apply_default gives a new version without a mode the bucket's default.  False: nothing has changed. */
bool lock_apply_default(const struct bucket *bucket, struct version_lock *lock);
bool lock_is_active(const struct version_lock *lock, uint64_t now_ms);

/* Both fail with LOCKED.  `privileged` bypasses GOVERNANCE. */
int lock_check_remove(const struct version_lock *lock, uint64_t now_ms, bool privileged,
                      struct dsdn_error *error);
int lock_check_change(const struct version_lock *old, const struct version_lock *wanted, uint64_t now_ms,
                      bool privileged, struct dsdn_error *error);

/* lock_check_new says whether a version of this size may get a lock.  `old` is NULL for a new version.
 * USAGE: the bucket has no object lock.  TOO_LARGE: COMPLIANCE for more than space_options.lock_max_ms.
 * INCOMPLETE: the space cannot pay for it and for the locks that it has accepted. */
int lock_check_new(struct bucket *bucket, const struct version_lock *old, const struct version_lock *wanted,
                   uint64_t size, struct dsdn_error *error);
/* lock_accept is due once such a write is in the spool.  It reserves the price, and schedules the seal. */
void lock_accept(struct bucket *bucket, const struct version_lock *old, const struct version_lock *wanted,
                 uint64_t size);

/* lock_check_unlocked fails with LOCKED, and names it, if a version or snapshot is locked.  AGAIN. */
int lock_check_unlocked(struct bucket *bucket, struct dsdn_error *error);

/* The group of packs for the content of a version with this lock; 0: the ordinary one. */
uint32_t lock_group(const struct version_lock *lock);

/* ---- seals ---- */

/* lock_follow reads the bucket's newest seal.  It returns 0 or AGAIN, and is cheap once it has read that. */
int lock_follow(struct bucket *bucket, struct dsdn_error *error);
/* True if the log holds this version's retention.  Without lock_follow, it may be false for a moment. */
bool lock_is_sealed(struct bucket *bucket, const struct bucket_entry *entry);

#endif
