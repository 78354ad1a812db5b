/* upload.h: from a file to "stored", as a state machine without sockets or clocks.
 *
 *     READING    encrypts and hashes every chunk, and notes it in the resume journal.  What is noted of a private file is declared
 *                and handed over at once; then the file is looked at once more.  A public file is only read: its end makes its name
 *     SENDING    encrypts each chunk that nobody has again and hands it over if it is the same
 *     WAITING    every chunk was handed over; nodes copy it among themselves and say so in the log
 *     STORED     every chunk has rf live replicas in the projected state, at the finality that the caller looks at
 *
 * The caller gives it a table of functions and steps it whenever it has time, or something was reported:
 *
 *     while (!(rc = dsdn_upload_step(u, now_ms, &next, &error)) && next != DSDN_UPLOAD_DONE)
 *         if (next == DSDN_UPLOAD_WAIT) wait for a report, a change of the state, or a second
 *
 * Changed files.  What is stored is one state of the file.  When the second look, or whoever makes a chunk again, finds other bytes
 * than the first time, nothing of them leaves, and the upload begins anew with another key and, if private, another object; the old
 * one is deleted if it was declared.
 *
 * Killed programs.  The journal has all that was found out and no secret: the file key stands in it as in the manifest, locked for
 * the owner.  Opened again with the same journal the upload goes on, and sends what no node confirmed; the file is read
 * again first, because it may have changed since.
 *
 * Coded files are read to the end before anything is declared, and each piece is sent once the log has assigned it: its node
 * depends on where the other pieces of its stripe go.
 *
 * Memory: at most `parallel` chunks, the parity of one stripe, and 100 bytes for each chunk of the file.  Chunks above 64 MiB and
 * interleaved pieces are streamed instead: the file is read to the end for their leaf hashes, and each leaf is made again when it
 * is sent. */
#ifndef DSDN_STORAGE_FILES_UPLOAD_H
#define DSDN_STORAGE_FILES_UPLOAD_H

#include "log/io.h"
#include "products/storage/files/format/format.h"

#define DSDN_UPLOAD_NODES 16u

/* What the projected state says about one chunk; filled by the caller's `look`, zeroed before. */
struct dsdn_upload_seen {
    bool object;      /* the object is declared and not deleted */
    bool deleted;     /* it was declared, and its owner deleted it */
    bool declared;    /* the chunk stands in its place, with just these bytes */
    bool conflict;    /* something else stands in its place: this upload cannot go on */
    uint8_t rf;       /* copies that the object asks for, when it is declared; 0: not known */
    uint8_t live;     /* live replicas ... */
    uint8_t planned;  /* nodes that hold it or are to hold it; below rf: the network has no more for now */
    uint8_t assigned; /* nodes that wait for the bytes ... */
    uint64_t lapse_ms; /* ... and how long until another one gets the copy of the first that is too late; 0: there is no other */
    uint8_t node_cnt; /* who may be given the bytes, best first: the assigned ones, then those of the plan */
    uint8_t node[DSDN_UPLOAD_NODES][32];
    uint8_t key[32]; /* of the chunk's row, or what it will be: dsdn_chunk_key */
};

/* A chunk on its way to a node.  Everything stays valid until dsdn_upload_sent for its index. */
struct dsdn_upload_parcel {
    struct dsdn_file_chunk chunk;
    uint8_t key[32];       /* of its row */
    uint8_t node[32];      /* who gets it */
    bool others;           /* when this one is silent, others are there: it need not be waited for */
    const uint8_t *bytes;  /* chunk.size; NULL: they come from dsdn_upload_leaf */
    const uint8_t *hashes; /* of its leaves of DSDN_LEAF_BYTES, 32 bytes each */
    uint32_t leaf_cnt;
    const struct midstate_list *midstates;
};

/* What the upload needs of the world.  Each function returns 0 or a code of log/error.h, and none may call
 * back into the upload. AGAIN is never a failure: the call is repeated at a later step. */
struct dsdn_upload_world {
    void *self;
    /* The source file: its length now, and exactly len bytes at offset (TRUNCATED when it ends before: it
     * changed). */
    int (*size)(void *self, uint64_t *size, struct dsdn_error *error);
    int (*read)(void *self, uint64_t offset, void *bytes, size_t len, struct dsdn_error *error);
    /* The projected state, at the finality that "stored" is to mean. */
    int (*look)(void *self, const uint8_t object[32], const struct dsdn_file_chunk *chunk,
                struct dsdn_upload_seen *seen, struct dsdn_error *error);
    /* The next nonce of the owner that neither the log nor a bundle under way has used. */
    int (*nonce)(void *self, uint64_t *nonce, struct dsdn_error *error);
    /* Hands a signed bundle to the authority; the bytes are valid during the call.  It may be lost: what does
     * not show in the state after a while is submitted again.  What the log or the authority refuses for
     * good: dsdn_upload_refused. */
    int (*submit)(void *self, const uint8_t *bundle, size_t len, struct dsdn_error *error);
    /* Begins to bring a chunk to parcel->node; the end is reported by dsdn_upload_sent. */
    int (*send)(void *self, const struct dsdn_upload_parcel *parcel, struct dsdn_error *error);
};

struct dsdn_upload_options {
    const struct dsdn_io *io;
    const char *journal;    /* path, copied: one upload, one journal; removed once the file is stored */
    const uint8_t *genesis; /* 32 bytes, copied */
    const struct dsdn_sign_key *key; /* the owner's; outlives the upload */
    const char *name, *type;         /* as the manifest shall say; type may be NULL */
    uint8_t enc;                     /* enum dsdn_file_enc; DSDN_FILE_PLAIN: public */
    uint8_t rf;                      /* replicas, 1 to 16 */
    uint8_t tier;                    /* enum storage_tier */
    struct dsdn_file_erasure erasure; /* zeros: none; otherwise rf is 1 and chunk_bytes is 0 */
    const uint8_t *readers;          /* further Ed25519 keys that can read a private file, 32 bytes each */
    uint32_t reader_cnt;             /* up to DSDN_FILE_READERS_MAX - 1 */
    uint32_t parallel;               /* chunks in memory, 1 to 16; 0: 4 */
    uint32_t layout;                 /* for dsdn_file_cut_as; a resumed upload keeps its own */
    bool may_use_thread; /* for hashes (hash_thread.h) */
    bool read_first; /* nothing is sent before the hash of the file is known: the caller may have it stored */
    uint32_t
        chunk_bytes; /* of a full chunk: a power of two from 256 KiB to 64 MiB; 0: by the size of the file */
};

struct dsdn_upload;

/* dsdn_upload_open begins an upload or, when the journal is there, goes on with it.  USAGE: an option, or the
 * journal is one of another file, owner or network; the message says which.  LOCKED is not asked: the caller
 * runs one upload a journal. */
int dsdn_upload_open(const struct dsdn_upload_options *options, const struct dsdn_upload_world *world,
                     struct dsdn_upload **upload, struct dsdn_error *error);
/* No parcel may be under way any more.  The journal stays: the upload can be opened again. */
void dsdn_upload_free(struct dsdn_upload *upload);

enum dsdn_upload_next {
    DSDN_UPLOAD_WORK, /* there is more to do at once */
    DSDN_UPLOAD_WAIT, /* nothing to do before something is reported, the state changes, or a second went by */
    DSDN_UPLOAD_DONE  /* stored */
};

/* dsdn_upload_step does the next piece of work: at most 1 MiB is encrypted.  now_ms: any clock that never
 * steps back.  After a failure the upload can be stepped again once its cause is gone, unless
 * dsdn_upload_refused was called. */
int dsdn_upload_step(struct dsdn_upload *upload, uint64_t now_ms, enum dsdn_upload_next *next,
                     struct dsdn_error *error);

/* dsdn_upload_sent: the parcel of this chunk came to its end.  code 0: the node has it, synced, and signed
 * for it.  Otherwise the next node is tried, with a growing pause once all were.  AGAIN and IO: the node does not
 * answer; for a minute no chunk goes there as long as others take it. */
void dsdn_upload_sent(struct dsdn_upload *upload, uint32_t index, int code);

/* dsdn_upload_leaf makes a leaf of a parcel that has no bytes.  If it fails, the parcel is to end, and the next step deals with the
 * cause. */
int dsdn_upload_leaf(struct dsdn_upload *upload, uint32_t index, uint32_t leaf, uint8_t *out, struct dsdn_error *error);

/* dsdn_upload_make makes a chunk from the file again, into chunk->size bytes, while no parcel is under way.  It returns false if
 * the upload has no such chunk or the file cannot be read.  The file may have changed, so the caller checks the bytes. */
bool dsdn_upload_make(struct dsdn_upload *upload, const struct dsdn_file_chunk *chunk, uint8_t *bytes);

/* dsdn_upload_make_leaf does the same for one leaf of a chunk above 64 MiB. */
bool dsdn_upload_make_leaf(struct dsdn_upload *upload, const struct dsdn_file_chunk *chunk, uint32_t leaf, uint8_t *out);

/* dsdn_upload_restart abandons what was done, as if the file had changed: a private file gets a new object. */
void dsdn_upload_restart(struct dsdn_upload *upload);

/* dsdn_upload_widen raises `parallel` for a long link (dsdn_file_parallel). */
void dsdn_upload_widen(struct dsdn_upload *upload);

/* dsdn_upload_refused: the authority or the log refused a bundle for good (BALANCE_TOO_LOW, say).  The next
 * step returns this. */
void dsdn_upload_refused(struct dsdn_upload *upload, const struct dsdn_error *why);

enum dsdn_upload_phase { DSDN_UPLOAD_READING, DSDN_UPLOAD_SENDING, DSDN_UPLOAD_WAITING, DSDN_UPLOAD_STORED };

struct dsdn_upload_status {
    enum dsdn_upload_phase phase;
    uint8_t object[32];      /* what its owner calls it; zeros as long as nobody knows that */
    uint64_t size;           /* bytes of the file */
    uint64_t read;           /* ... that this pass has been through */
    uint64_t streamed;       /* bytes of leaves that were hashed or sent; it only grows */
    uint64_t delivered;      /* about how many bytes of the file nodes have */
    uint32_t chunks;         /* of the object */
    uint32_t sent;           /* ... that a node confirmed or holds */
    uint32_t declared;       /* ... that the log has */
    uint32_t stored;         /* ... that have rf live replicas */
    uint8_t rf, live;        /* live replicas of the chunk that has the fewest */
    uint8_t planned;         /* nodes that it has or is to have */
    bool awaits;             /* a node is to have that chunk next ... */
    uint8_t node[8];         /* ... whose id begins like this */
    bool silent;             /* ... and which did not answer us ... */
    uint32_t lapse_min;      /* ... so that its copy is planned anew in so many minutes; 0: nobody knows */
    bool away;               /* no node answers that is to have a chunk which nobody has */
    bool full;               /* no node has room for it that is to have such a chunk */
    uint8_t hash[32];        /* SHA-256 of the file; zeros in READING */
    uint32_t changed;        /* how often the file changed while it was read */
    bool resumed;            /* a journal was there */
    bool coded;              /* the chunks are pieces of stripes */
    bool asked;              /* the state was, about every chunk: before, nothing is known of copies and nodes */
};
void dsdn_upload_status(const struct dsdn_upload *upload, struct dsdn_upload_status *status);

/* dsdn_upload_words gives an English text, or format, in the user's language, with the same places to fill in. */
typedef const char *dsdn_upload_words(const char *english);

/* dsdn_upload_say writes the status as a sentence without a full stop: "stored", or "stored 2 of 3, waiting for a node in a
 * third zone".  in NULL: in English. */
void dsdn_upload_say(const struct dsdn_upload_status *status, dsdn_upload_words *in, char *out, size_t cap);

#endif
