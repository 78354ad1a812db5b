/* kept.h: the index of the chunk store: what lies in objects/, trash/ and bad/, without looking there.
 *
 * Derived from the names and sizes of files: whenever it is missing or damaged it is made again.  One LMDB
 * table. Key: table u8, then the fields named below, integers big-endian.  Value: fields little-endian, then
 * crc32c u32 over key and value (which is what dsdn_index_check_file checks). 0 head   - format u32 = 1,
 * store id[32], {count u64, bytes u64} of each kind 1 file   kind u8, chunk[32]                 size u32,
 * leaf_cnt u32, time_ms u64, stored_ms u64, leaf hashes 2 order  kind u8, time_ms u64, chunk[32]    -
 *
 * Reads come from any thread.  Changes come one at a time; each is one durable transaction, counters
 * included. */
#ifndef DSDN_SINKS_CHUNKS_KEPT_H
#define DSDN_SINKS_CHUNKS_KEPT_H

#include "log/chunk_sections.h"
#include "log/error.h"

enum kept_kind { KEPT_STORED, KEPT_TRASH, KEPT_BAD, KEPT_KINDS };

/* What only the row of a large chunk has. */
struct kept_health {
    uint32_t section;  /* the next one to scrub */
    uint64_t begun_ms; /* when section 0 was scrubbed */
    uint8_t holes[DSDN_LARGE_LEAVES_MAX / 8];
};

struct kept_row {
    uint32_t size;
    uint32_t leaf_cnt; /* of `leaves`; 0: they are not known yet */
    uint64_t time_ms;  /* stored: last checked; trash, bad: put there */
    uint64_t stored_ms;
    uint8_t leaves[DSDN_LEAVES_MAX][32]; /* of a large chunk: the roots of its sections */
    struct kept_health health;
};

struct kept_entry {
    uint8_t chunk[32];
    uint32_t size;
    uint64_t time_ms, stored_ms;
};

struct kept_total {
    uint64_t cnt, bytes;
};

enum kept_op {
    KEPT_PUT,    /* the row, in place of the one that was there */
    KEPT_REMOVE, /* not there is fine */
    KEPT_TOUCH,  /* another time_ms, and stored_ms when it is not known; not there is fine */
    KEPT_FORGET  /* an entry of dsdn_kept_oldest that belongs to no row: a damaged row was replaced */
};

struct kept_change {
    enum kept_op op;
    enum kept_kind kind;
    const uint8_t *chunk;
    const struct kept_row *row; /* PUT */
    uint64_t time_ms;           /* TOUCH, FORGET */
};

struct kept;

/* dsdn_kept_open opens the index in dir, made when it is not there, of the store with this id.  `check` looks
 * at every page first, which takes as long as reading the index.  CHECKSUM, TRUNCATED, MALFORMED, FORMAT:
 * drop it and make it again.  *fresh: it is empty. */
int dsdn_kept_open(const char *dir, const uint8_t store[32], bool check, struct kept **out, bool *fresh,
                   struct dsdn_error *error);
void dsdn_kept_close(struct kept *kept);

/* dsdn_kept_get copies a row.  NOT_FOUND; CHECKSUM when it is damaged: a PUT replaces it. */
int dsdn_kept_get(struct kept *kept, enum kept_kind kind, const uint8_t chunk[32], struct kept_row *row,
                  struct dsdn_error *error);

/* dsdn_kept_list copies up to cap entries behind chunk `after` (NULL: the first) in the order of chunks.
 * Damaged rows have size 0. */
int dsdn_kept_list(struct kept *kept, enum kept_kind kind, const uint8_t *after, struct kept_entry *entries,
                   uint32_t cap, uint32_t *cnt, struct dsdn_error *error);

/* dsdn_kept_oldest does so in the order of time_ms; only chunk and time_ms are filled in. */
int dsdn_kept_oldest(struct kept *kept, enum kept_kind kind, struct kept_entry *entries, uint32_t cap,
                     uint32_t *cnt, struct dsdn_error *error);

/* dsdn_kept_change makes all cnt changes or none. */
int dsdn_kept_change(struct kept *kept, const struct kept_change *changes, size_t cnt,
                     struct dsdn_error *error);

void dsdn_kept_totals(struct kept *kept, struct kept_total totals[KEPT_KINDS]);

#endif
