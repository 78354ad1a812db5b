/* index.h: the explorer's storage, in LMDB.
 *
 * It holds two kinds of data:
 *   - sets of numbers under 32-byte IDs, which can be searched by a prefix of the ID;
 *   - series of fixed-size records, ordered by a number such as a sequence or a time.
 *
 * IDs are random, so inserting them into one large tree would rewrite most of its pages in every transaction.  The sets are
 * therefore divided into runs.  Only the newest run is written, which bounds the cost of an insertion and the memory for dirty
 * pages, and a lookup visits each run once.
 *
 * The file is unlinked as soon as it is open and is never synced, so no crash can leave a damaged index behind.
 * One thread at a time may use an index.  After a failure, writes are ignored, reads find nothing, and index_status says why. */
#ifndef DSDN_VIEWS_EXPLORER_INDEX_H
#define DSDN_VIEWS_EXPLORER_INDEX_H

#include "log/base.h"
#include "log/error.h"

enum { INDEX_RUN_WRITES = 1 << 19, INDEX_SUBJECT_MAX = 64 };

enum index_set {
    INDEX_BATCH,       /* batch hash: its sequence */
    INDEX_TRANSACTION, /* transaction ID: the ordinal of its first event */
    INDEX_EVENTS,      /* address, node, file, workload or proposal: the ordinals of the events that name it */
    INDEX_ACCOUNT,     /* address: its row */
    INDEX_FILE,        /* ID of a file, and its key: its number (files.h) */
    INDEX_CHUNK,       /* key of a chunk: 0 */
    INDEX_WORKLOAD,    /* key of a workload: the ordinal of its submission, or 0 if that precedes the log */
};

enum index_series { SERIES_BATCH, SERIES_COST, SERIES_POOL, SERIES_DELEGATION, SERIES_MOVEMENT, SERIES_FILE, SERIES_CAUSE };

struct index;

/* index_open creates an empty index in a directory.  run_writes is INDEX_RUN_WRITES, except in tests. */
int index_open(const char *directory, uint32_t run_writes, struct index **index, struct dsdn_error *error);
void index_close(struct index *x);
int index_status(const struct index *x, struct dsdn_error *error);

/* ---- sets ---- */

void index_add(struct index *x, enum index_set set, const uint8_t id[32], uint64_t value);

/* index_values writes up to `cap` values below `before`, and returns how many.  They descend if they were added in ascending order. */
uint32_t index_values(struct index *x, enum index_set set, const uint8_t id[32], uint64_t before, uint64_t *values, uint32_t cap);

/* The first hex digits of an ID; the other bits are zero. */
struct id_prefix {
    uint8_t bytes[32];
    uint32_t digits;
};

/* id_prefix_parse returns false unless the text is 1 to 64 hex digits. */
bool id_prefix_parse(const char *text, struct id_prefix *prefix);
bool id_prefix_matches(const struct id_prefix *prefix, const uint8_t id[32]);

struct index_hit {
    uint8_t id[32];
    uint64_t value;
};

/* index_search writes up to `cap` values of IDs that have the prefix, from the newest run first, and returns how many. */
uint32_t index_search(struct index *x, enum index_set set, const struct id_prefix *prefix, struct index_hit *hits, uint32_t cap);

/* ---- series ---- */

/* Names one series.  All subjects of a kind have the same length, which may be 0. */
struct series {
    enum index_series kind;
    uint8_t subject[INDEX_SUBJECT_MAX];
    uint32_t len;
};

/* series_put inserts or replaces the record at a position. */
void series_put(struct index *x, const struct series *s, uint64_t at, const void *record, size_t size);

/* series_floor reads the last record at or before *at, and sets *at to its position.  False: there is none. */
bool series_floor(struct index *x, const struct series *s, uint64_t *at, void *record, size_t size);

/* series_next changes s to the next series of its kind whose subject has the same first `shared` bytes.  False: there is none. */
bool series_next(struct index *x, struct series *s, uint32_t shared);

#endif
