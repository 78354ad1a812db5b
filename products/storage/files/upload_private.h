/* upload_private.h: what the files of an upload share: upload.c asks the log, and makes and sends chunks; upload_read.c knows the
 * file from its first byte to its last; upload_stream.c handles chunks that are not kept in memory. */
#ifndef DSDN_STORAGE_FILES_UPLOAD_PRIVATE_H
#define DSDN_STORAGE_FILES_UPLOAD_PRIVATE_H

#include "log/batch.h"
#include "log/hash.h"
#include "products/storage/files/hash_thread.h"
#include "products/storage/files/make.h"
#include "sinks/transfer/away.h"

#define UPLOAD_SURVEY_MS 1000u /* between two rounds of questions to the state, and two bundles, while there is other work */

/* What the leaves of a streamed chunk were when they were hashed. */
struct leaf_list {
    uint32_t cnt;
    uint32_t sent; /* the highest leaf that has been sent, plus 1 */
    uint8_t *hashes; /* behind sums */
    uint32_t sums[]; /* CRC32C */
};

/* A pass over a streamed chunk, or over all pieces of its stripe. */
struct scan {
    uint32_t first, cnt; /* chunks; cnt 0: no pass is under way */
    uint32_t leaf, row;  /* the next one */
    struct leaf_list *lists[DSDN_STRIPE_MAX];
    const uint8_t *parity[DSDN_STRIPE_MAX]; /* the leaves of the band that is being made */
};

/* How far a chunk is, beside what the journal has of it. */
struct progress {
    uint64_t again_ms; /* not sent before */
    uint64_t say_ms;   /* not declared before */
    uint64_t given;    /* first bytes of the node that took it; 0: not known */
    uint64_t awaits;   /* ... of the one that is to have it next; 0: none */
    uint32_t lapse_min; /* when another one is to, if that one does not get it */
    uint32_t sum;      /* CRC32C of what it holds of the file */
    uint16_t tries;
    uint8_t live, planned;
    bool declared, busy; /* busy: in a slot */
    bool promised;       /* it was sent before the log assigned it */
    bool unplaced;       /* again_ms only waits for an assignment */
    struct leaf_list *leaves; /* of a streamed chunk; NULL: it takes a scan first */
};

struct slot {
    enum { FREE, FILLING, READY, SENDING } state;
    uint32_t leaves; /* that are there and hashed */
    uint32_t nodes;  /* who could get it when that was asked */
    uint64_t took[DSDN_UPLOAD_NODES]; /* first bytes of those who have it from here ... */
    uint32_t took_cnt;
    size_t room;
    uint8_t hashes[DSDN_LEAVES_MAX * 32];
    struct dsdn_upload_parcel parcel;
    struct midstate_list midstates;
    uint8_t *bytes;
};

struct dsdn_upload {
    struct dsdn_upload_world world;
    const struct dsdn_io *io;
    char *journal;
    const struct dsdn_sign_key *key;
    uint8_t readers[DSDN_FILE_READERS_MAX * 32]; /* the owner first */
    uint32_t reader_cnt, chunk_bytes, layout;
    struct dsdn_resume r;
    struct progress *at; /* one for each chunk */
    struct dsdn_make make;
    struct dsdn_batch_builder *builder;
    enum dsdn_upload_phase phase;
    uint64_t now_ms, through; /* bytes of the file that this pass has been through */
    uint32_t changed;
    bool resumed, changing, submitted, fresh; /* fresh: reading has not begun */
    bool read_first, early;                   /* the option; early: chunks are sent while the file is read */
    bool inherited;                           /* an earlier process may have declared the object */
    struct dsdn_error refused;

    /* READING */
    bool may_use_thread;
    struct hash_thread *hasher;      /* may be NULL */
    struct midstate_file *midstates; /* likewise */
    bool rechecks; /* a resumed upload had read the whole file, and now compares its hash: `through` says how far */
    struct dsdn_sha256 whole, content[DSDN_STRIPE_MAX]; /* by a chunk's distance from `index` */
    uint32_t index;                           /* next chunk to be read; behind the last: the second look */
    uint32_t look_index, look_leaf, look_sum; /* ... and how far that is */

    /* what the state was asked */
    uint32_t survey, rounds, streak; /* next chunk; full rounds; stored ones in a row */
    uint64_t survey_ms, declare_ms;
    uint32_t declare, next; /* next chunk to declare; to send */
    bool object;
    bool placed; /* an unplaced chunk has got a node */

    struct scan scan;
    uint64_t listed;               /* leaves in the lists of all chunks */
    uint64_t streamed;             /* as in the status */
    struct dsdn_error leaf_failure; /* of dsdn_upload_leaf, for the next step */

    struct away_list away;
    bool in_vain; /* none of those that were to have a chunk answered, and nobody took one since ... */
    bool full;    /* ... or one of them has no room */

    uint32_t slot_cnt;
    struct slot *slot;
};

/* The file is not what it was: the next step begins anew. */
static inline int upload_changes(struct dsdn_upload *u)
{
    u->changed++;
    u->changing = true;
    return DSDN_OK;
}

/* upload_parity_reset discards the parity that was computed, and makes room for that of the file as it is cut now. */
int upload_parity_reset(struct dsdn_upload *u, struct dsdn_error *error);

/* upload_read_begin takes a new key, and the file from its beginning; upload_read_anew reads with the key that is there. */
int upload_read_begin(struct dsdn_upload *u, struct dsdn_error *error);
void upload_read_anew(struct dsdn_upload *u);

/* upload_read_recheck hashes the next piece of the file.  At its end the upload is SENDING, or has found that the file changed. */
int upload_read_recheck(struct dsdn_upload *u, struct dsdn_error *error);

/* upload_read_leaf: the next leaf of chunk u->index + row was made: `text` of the file became these bytes. */
void upload_read_leaf(struct dsdn_upload *u, uint32_t row, uint32_t leaf, struct dsdn_view text, const uint8_t *bytes, uint32_t len);
/* upload_read_parity does so for the full leaves of cnt rows from `first` on, which hold no text. */
void upload_read_parity(struct dsdn_upload *u, uint32_t first, uint32_t cnt, uint32_t leaf, const uint8_t *const *bytes);
/* upload_read_chunk: all leaves of chunk u->index were, and their root is that of c, whose hash is filled in.  May find that the file changed. */
int upload_read_chunk(struct dsdn_upload *u, uint32_t row, struct dsdn_file_chunk *c, struct dsdn_error *error);
/* upload_read_on does the next piece of what is left when all chunks were read.  Then the upload is SENDING. */
int upload_read_on(struct dsdn_upload *u, struct dsdn_error *error);

static inline struct midstate_list upload_midstates(const struct dsdn_upload *u, uint32_t index)
{
    return (struct midstate_list){u->midstates, (uint64_t)index * (u->r.file.chunk_bytes / DSDN_LEAF_BYTES), 1};
}

static inline bool upload_is_streamed(const struct dsdn_upload *u, uint32_t index)
{
    const struct dsdn_file *f = &u->r.file;
    return f->large && index >= dsdn_file_manifests(f) && (f->erasure.data || f->chunk_bytes > DSDN_CHUNK_MAX);
}

/* upload_scan does the next piece of the pass that gives a streamed chunk its list of leaves.  While the upload is READING, that is
 * also how the chunk is read.  May find that the file changed.  scratch has room for a leaf. */
int upload_scan(struct dsdn_upload *u, uint32_t index, uint8_t *scratch, struct dsdn_error *error);

/* upload_leaves_trim frees the list of a chunk that is in no slot, if the chunk has been sent or there are too many lists. */
void upload_leaves_trim(struct dsdn_upload *u, uint32_t index);
void upload_leaves_free(struct dsdn_upload *u);

#endif
