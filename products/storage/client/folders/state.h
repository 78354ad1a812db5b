/* state.h: what a folder and a place in a bucket had in common when they were last synced.
 *
 * It is only used as evidence that a version may be replaced without keeping a copy.  A state that is lost,
 * damaged or out of date therefore causes needless copies, and no loss.
 *
 * The file is HOME/sync/HASH, and is replaced atomically.  Integers are little-endian:
 *
 *     "DSDNSYN2", the bucket's creation time u64, root u64, complete u8, records by name, CRC32C u32 */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_STATE_H
#define DSDN_STORAGE_CLIENT_FOLDERS_STATE_H

#include "products/storage/client/folders/private.h"

enum folder_record_flag {
    FOLDER_RECORD_SYNCED = 1,    /* md5 and stamp are set */
    FOLDER_RECORD_MULTIPART = 2, /* md5 cannot be computed from the file alone */
    FOLDER_RECORD_ACCEPTS = 4,   /* accepted is set */
    FOLDER_RECORD_MOUNT = 8,     /* a file system was mounted on this folder */
    FOLDER_RECORD_ALTERED = 16,  /* the file system did not take the attributes; difference is set */
};

/* One without flags is not saved. */
struct folder_record {
    uint8_t md5[FOLDER_MD5_LEN]; /* of the content that both sides had */
    uint8_t stamp[8];            /* of the local file then; 0: the local file is meant to replace it */
    union {
        uint8_t accepted[8];   /* the stamp of another version in the bucket that the folder may replace */
        uint8_t difference[8]; /* a hash of the attributes on both sides */
    };
    uint8_t ctime_hash[4]; /* of the local file when it had that content; 0: unknown */
    uint8_t flags;
    char name[];
};

/* Starts zeroed. */
struct folder_state {
    char path[PATH_MAX]; /* "": nothing is saved */
    bool complete;       /* a sync has run to its end, so a key without a record is new */
    bool changed;
    uint64_t root; /* folder_tree_identity of the folder */
    struct folder_record **records;
    size_t cnt, cap;
    bool unsorted;
    uint8_t *file; /* holds the records that were loaded */
    size_t file_len;
};

/* folder_stamp is a hash of a file's type, size and time.  It is never 0. */
uint64_t folder_stamp(const struct folder_file *file);

/* folder_machine_load sets f->machine, if the home can be written. */
void folder_machine_load(struct folders *f);

/* A state that cannot be read, or that is of an earlier bucket of the same name, is loaded as empty. */
void folder_state_load(struct folders *f, const struct folder_place *place,
                       const struct folder_source *sources, uint32_t cnt, struct folder_state *state);
void folder_state_free(struct folder_state *state);
/* folder_state_attach sets `record` in the items that have one. */
void folder_state_attach(struct folder_state *state, struct folder_items *list);

/* folder_state_explains: the attributes of the two differ just as the last download left them. */
bool folder_state_explains(const struct folder_item *local, const struct folder_item *remote);
/* folder_state_doubts: the file may have been rewritten even if its size and time are the same. */
bool folder_state_doubts(const struct folder_item *local);

/* These change the record of an item and its twin.  Without memory for a new one they do nothing. */
void folder_state_synced(struct folder_state *state, struct folder_item *item,
                         const struct folder_content *content, uint64_t stamp);
/* folder_state_trust follows it if the local file has that content now.  record may be NULL. */
void folder_state_trust(struct folder_state *state, struct folder_record *record,
                        const struct folder_file *local);
/* written: the file as the file system has made it. */
void folder_state_downloaded(struct folder_state *state, struct folder_item *remote,
                             const struct folder_file *written);
void folder_state_accept(struct folder_state *state, struct folder_item *item);
void folder_state_mounted(struct folder_state *state, struct folder_item *item);
/* record may be NULL. */
void folder_state_clear(struct folder_state *state, struct folder_record *record, unsigned flags);
/* folder_state_forget clears all but FOLDER_RECORD_MOUNT. */
void folder_state_forget(struct folder_state *state, struct folder_record *record);
void folder_state_complete(struct folder_state *state);

/* A failure to save is a warning.  What folder_state_stage saves takes effect with folder_state_confirm, once
 * the log has the uploads. */
void folder_state_save(struct folders *f, const struct folder_place *place, struct folder_state *state);
void folder_state_stage(struct folders *f, const struct folder_place *place, struct folder_state *state);
void folder_state_confirm(struct folders *f);

#endif
