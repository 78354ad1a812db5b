/* download.h: from an object back to its file, whole or a range, as a state machine without sockets or
 * clocks.
 *
 * Windows of a few leaves are fetched several at once and written in order.  Nothing is written that was not checked: the
 * leaves of a chunk against leaf_root of the log, segments of a private file by their tags, the whole file by
 * the hash in its manifest.
 *
 *     while (!(rc = dsdn_download_step(d, &next, &error)) && next != DSDN_DOWNLOAD_DONE)
 *         if (next == DSDN_DOWNLOAD_WAIT) wait for the end of a fetch
 *
 * A file gets its name only when it is complete and synced (output.h).
 *
 * Memory: 16 MiB, or 32 MiB on a long link. */
#ifndef DSDN_STORAGE_FILES_DOWNLOAD_H
#define DSDN_STORAGE_FILES_DOWNLOAD_H

#include "sinks/output/descriptor.h"
#include "products/storage/files/format/format.h"

/* Leaves of one chunk that are wanted.  Leaves have DSDN_LEAF_BYTES, the last one of a chunk perhaps fewer,
 * whatever leaf_size the log names: a tree over any leaves has the same root.  All of it stays valid until
 * dsdn_download_got. */
struct dsdn_download_want {
    struct dsdn_file_chunk chunk;
    uint8_t key[32];          /* of its row */
    uint32_t first, leaf_cnt; /* leaves that are wanted */
    uint8_t *bytes;           /* where to put them, one behind the other */
    /* Where to put the hashes of all leaves of the chunk, 32 bytes each.  NULL for a chunk above 64 MiB: the fetch alone checks it. */
    uint8_t *hashes;
    uint32_t id;      /* for dsdn_download_got; 0 for the manifest */
    uint32_t attempt; /* 0, then one more each time that something was wrong: ask another holder */
    uint32_t wrong;   /* the leaf that was wrong the last time; UINT32_MAX: the hashes, or nothing came */
};

struct dsdn_download_world {
    void *self;
    /* The object: how many chunks it has.  NOT_FOUND when it is unknown or deleted. */
    int (*object)(void *self, uint32_t *chunk_cnt, struct dsdn_error *error);
    /* One of its chunks as the log declares it, and the key of its row. */
    int (*chunk)(void *self, uint32_t index, struct dsdn_file_chunk *chunk, uint8_t key[32],
                 struct dsdn_error *error);
    /* Begins to fetch; the end is reported by dsdn_download_got, not from inside this call. */
    int (*fetch)(void *self, const struct dsdn_download_want *want, struct dsdn_error *error);
    /* Takes the next bytes of the file or range, in order.  AGAIN: not now, the same bytes come again.  Used
     * when path is NULL. */
    int (*write)(void *self, const uint8_t *bytes, size_t len, struct dsdn_error *error);
};

struct dsdn_download_options {
    const struct dsdn_io *io;
    /* Where the file goes, copied.  Ends it in a slash, it is a folder, and the file gets the name that
     * stands in its manifest.  NULL: to world->write. */
    const char *path;
    bool replace;       /* else EXISTS when something is there */
    uint8_t object[32]; /* what its owner calls it: bound to the encryption */
    const struct dsdn_sign_key
        *reader;          /* for private files; outlives the download.  NULL: public ones only */
    uint64_t offset, len; /* the range; what is behind the end is left out.  len UINT64_MAX: to the end */
    uint32_t parallel;    /* windows, 1 to 16; 0: 4.  An interleaved stripe has two for each piece */
    uint32_t attempts;    /* for each window, before the download fails; 0: 8 */
    bool may_use_thread;  /* for the hash of the file (hash_thread.h) */
    struct dsdn_waiter waiter; /* for a path that is a pipe */
};

struct dsdn_download;

int dsdn_download_open(const struct dsdn_download_options *options, const struct dsdn_download_world *world,
                       struct dsdn_download **download, struct dsdn_error *error);
/* No fetch may be under way any more.  An unfinished file is discarded. */
void dsdn_download_free(struct dsdn_download *download);

enum dsdn_download_next { DSDN_DOWNLOAD_WORK, DSDN_DOWNLOAD_WAIT, DSDN_DOWNLOAD_DONE };

/* dsdn_download_step does the next piece of work: at most 1 MiB is checked, decrypted and written. NOT_FOUND:
 * no such object, or not for this reader.  PROOF: no holder gave the right bytes of a chunk; when none gave
 * any, the code of the last fetch.  MALFORMED, CHECKSUM: every chunk is what its owner declared, and the
 * manifest says otherwise.  USAGE: the range begins behind the end.  Stepped again after a failure it tries
 * once more. */
int dsdn_download_step(struct dsdn_download *download, enum dsdn_download_next *next,
                       struct dsdn_error *error);

/* dsdn_download_got: the fetch with this id came to its end.  code 0: all that was wanted is there. */
void dsdn_download_got(struct dsdn_download *download, uint32_t id, int code);

/* dsdn_download_decoded takes the place of dsdn_download_got when the fetch decoded the chunk from other pieces of its stripe.  It
 * has then checked what can be checked, and need not give the hashes.  code is not 0 if the stripe is inconsistent. */
void dsdn_download_decoded(struct dsdn_download *download, uint32_t id, int code);

/* dsdn_download_file: what the manifest says, or NULL before it was read (a first step or two). */
const struct dsdn_file *dsdn_download_file(const struct dsdn_download *download);

/* dsdn_download_unusable: the last step failed because chunk 0, as its owner declared it, is not a manifest that this reader can
 * open.  No retry and no other holder will change that. */
bool dsdn_download_unusable(const struct dsdn_download *download);

/* dsdn_download_reader_cnt: how many keys can open the file, the owner's included, once the manifest was read.  0: it is public. */
uint32_t dsdn_download_reader_cnt(const struct dsdn_download *download);

/* dsdn_download_path: where the file goes, or NULL: before its name is known, or when it goes to
 * world->write. */
const char *dsdn_download_path(const struct dsdn_download *download);

/* dsdn_download_warnings: those of its output (output.h). */
unsigned dsdn_download_warnings(const struct dsdn_download *download);

/* dsdn_download_widen fetches more windows at once, for a long link. */
void dsdn_download_widen(struct dsdn_download *download);

/* dsdn_download_written: bytes of the file or range that were written, and how many there will be. */
void dsdn_download_written(const struct dsdn_download *download, uint64_t *written, uint64_t *total);

#endif
