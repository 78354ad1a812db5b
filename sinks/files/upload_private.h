/* upload_private.h: what the files of an upload share: upload.c asks the log, and makes and sends chunks; upload_read.c knows the
 * file from its first byte to its last. */
#ifndef DSDN_SINKS_FILES_UPLOAD_PRIVATE_H
#define DSDN_SINKS_FILES_UPLOAD_PRIVATE_H

#include "log/batch.h"
#include "log/hash.h"
#include "sinks/files/make.h"
#include "sinks/transfer/away.h"

#define UPLOAD_SURVEY_MS 1000u /* between two rounds of questions to the state, and two bundles, while there is other work */

/* How far a chunk is, beside what the journal has of it. */
struct progress {
    uint64_t again_ms; /* not sent before */
    uint64_t say_ms;   /* not declared before */
    uint64_t given;    /* first bytes of the node that took it; 0: not known */
    uint64_t awaits;   /* ... of the one that is to have it next; 0: none */
    uint32_t lapse_min; /* when another one is to, if that one does not get it */
    uint32_t sum;      /* CRC32C of what it holds of the file */
    uint16_t tries;
    uint8_t live, zones, planned;
    bool declared, busy; /* busy: in a slot */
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
    uint8_t *bytes;
};

struct dsdn_upload {
    struct dsdn_upload_world world;
    const struct dsdn_io *io;
    char *journal;
    const struct dsdn_sign_key *key;
    uint8_t readers[DSDN_FILE_READERS_MAX * 32]; /* the owner first */
    uint32_t reader_cnt, chunk_bytes;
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
    bool rechecks; /* a resumed upload had read the whole file, and now compares its hash: `through` says how far */
    struct dsdn_sha256 whole, content;
    uint32_t index;                           /* next chunk to be read; behind the last: the second look */
    uint32_t look_index, look_leaf, look_sum; /* ... and how far that is */

    /* what the state was asked */
    uint32_t survey, rounds, streak; /* next chunk; full rounds; stored ones in a row */
    uint64_t survey_ms, declare_ms;
    uint32_t declare, next; /* next chunk to declare; to send */
    bool object;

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

/* upload_read_leaf: the next leaf of chunk u->index was made: `text` of the file became these bytes. */
void upload_read_leaf(struct dsdn_upload *u, bool first, struct dsdn_view text, const uint8_t *bytes, uint32_t len);
/* upload_read_chunk: all its leaves were, and their root is that of c, whose hash is filled in.  May find that the file changed. */
int upload_read_chunk(struct dsdn_upload *u, struct dsdn_file_chunk *c, struct dsdn_error *error);
/* upload_read_on does the next piece of what is left when all chunks were read.  Then the upload is SENDING. */
int upload_read_on(struct dsdn_upload *u, struct dsdn_error *error);

#endif
