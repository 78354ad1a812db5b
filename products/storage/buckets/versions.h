/* versions.h: the versions of a key (docs/formats/bucket.md#versions).  AGAIN is as in space.h.
 *
 * Once a bucket has versioning, bucket_write keeps what it replaces, and a deletion adds a delete marker.
 * While versioning is suspended, each write replaces the key's null version instead.  In a bucket that never
 * had versioning, each object is a null version, and all of these functions work too.
 *
 * A version is given as an entry under the user's key.  A marker is an empty BUCKET_OBJECT. */
#ifndef DSDN_STORAGE_BUCKETS_VERSIONS_H
#define DSDN_STORAGE_BUCKETS_VERSIONS_H

#include "products/storage/buckets/space.h"

/* ---- IDs ---- */

enum { VERSION_ID_LEN = 16, VERSION_TEXT_CAP = 2 * VERSION_ID_LEN + 1 };

/* A stamp in microseconds, big-endian, and 8 random bytes.  All zero: the null version. */
struct version_id {
    uint8_t bytes[VERSION_ID_LEN];
};

bool version_id_is_null(struct version_id id);
/* 32 hex digits, or "null". */
void version_id_text(struct version_id id, char text[VERSION_TEXT_CAP]);
/* USAGE. */
int version_id_parse(const char *text, struct version_id *id, struct dsdn_error *error);

/* ---- what an entry says about itself; also one from bucket_get or a bucket_cursor ---- */

struct version_id version_id_of(const struct bucket_entry *entry);
bool version_is_marker(const struct bucket_entry *entry);
/* When a newer version replaced it; 0: it is the latest. */
uint64_t version_replaced_ms(const struct bucket_entry *entry);

/* True for the attributes that belong to one version: its ID, its state and its lock.  A write drops them all
 * from an entry that has an ID, since that is a copy.  To give a copy a lock, leave these out and add it. */
bool version_owns_attribute(const char *name);

/* For code that reads runs, or moves bytes with BUCKET_KEEP_VERSION: the key under which the index has a
 * version, and the user's key within such a key.  The latter is empty for other internal keys. */
struct dsdn_view version_index_key(const struct bucket_entry *entry, uint8_t out[BUCKET_RAW_KEY_MAX]);
struct dsdn_view version_user_key(struct dsdn_view index_key);

/* ---- reading; entries are for free() ---- */

/* id NULL: the latest version, which may be a marker.  NOT_FOUND. */
int version_get(struct bucket *bucket, struct dsdn_view key, const struct version_id *id,
                struct bucket_entry **entry, struct dsdn_error *error);

/* Lists the versions and markers of the keys with a prefix: by key, and the newest first.  It may be kept
 * across steps and writes, also those that remove what it has listed.  NULL: no memory. */
struct version_cursor;
struct version_cursor *version_cursor_new(struct bucket *bucket, struct dsdn_view prefix);
void version_cursor_free(struct version_cursor *cursor);
/* Goes to the first key that is not less than this one, which may have any bytes.  With `after`, that key's
 * versions up to this one are left out.  It need not exist any more; if it was the null version, none is. */
void version_cursor_seek(struct version_cursor *cursor, struct dsdn_view key, const struct version_id *after);
/* Leaves out the other versions of the key that was listed last. */
void version_cursor_skip_key(struct version_cursor *cursor);
/* NOT_FOUND: the end. */
int version_cursor_next(struct version_cursor *cursor, struct bucket_entry **entry, struct dsdn_error *error);

/* *any: the bucket has a replaced version or a marker. */
int versions_exist(struct bucket *bucket, bool *any, struct dsdn_error *error);

/* ---- writing ---- */

enum version_action {
    VERSION_WRITE,  /* as bucket_write does, also to an internal key */
    VERSION_REMOVE, /* for good; the next version becomes the latest.  Of the entry only the key counts */
    VERSION_CHANGE, /* gives it the entry's attributes instead of its own.  ID, time and content stay */
};

struct version_edit {
    enum version_action action;
    /* To remove or change on a condition, expect the `version` of the entry that version_get or a cursor
     * gave. That differs once the version has been changed, replaced or made the latest again. */
    struct bucket_change change;
    bool privileged;      /* it may bypass a lock in GOVERNANCE mode */
    struct version_id id; /* to remove or change.  A write sets it to that of the new version or marker */
    bool marker;          /* set: the version that was written or removed is a marker */
    /* Set: why this removal or change was left out, while the other edits were made.  NOT_FOUND: there is no
     * such version.  EXISTS: the condition does not hold.  USAGE: a marker cannot be changed.  Otherwise the
     * refusal of lock.h. */
    int refused;
};

/* versions_edit makes the edits in order, as one transaction.  Several may be of one key.  Flags, serial and
 * errors are those of bucket_write.  If it returns 0, *error describes the last edit that was refused. */
int versions_edit(struct bucket *bucket, struct version_edit *edits, uint32_t cnt, unsigned flags,
                  uint64_t *serial, struct dsdn_error *error);

#endif
