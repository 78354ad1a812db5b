/* batch_journal.h: the journal of a ledger's open and closed batches, which makes preconfirmations durable.
 *
 * A batch is a run of *records*.  Either it was open for a while (OPEN, any number of GROUP, and CLOSE unless
 * it is still open), or it was signed in one piece (CLOSE alone).  The standby has a journal of the same
 * kind, and adds the sequencer's records to it as they are.  A publisher goes on from whatever its journal
 * has, whoever wrote that (open_batch.h), so a restart and a takeover are the same thing.
 *
 * A record, little-endian, in a file of journal.h:
 *      0 kind u8    1 sequence u64    9 part u32    13 check u32
 *     17 OPEN and CLOSE only: a batch's header and signature, 289 bytes
 *     .. bundles
 * `part` is its index among the records of its batch.  The header and bundles of an OPEN are an unsigned
 * batch of the forced transactions.  A CLOSE has the signed header, and those bundles that no earlier part
 * has. `check` is the CRC-32C of a GROUP's outcomes, and otherwise 0.
 *
 * Adding is idempotent.  A record that the journal has already changes nothing.  So copying needs no
 * agreement on where to begin: each new connection sends all records again, and a crash at any point leaves a
 * journal that is good.  Records must come from one connection at a time, and in their order.
 *
 * Another record in the same place replaces all from there on.  The journal's own publisher may always do
 * that.  A copied record may only if it shows that the old batch can no longer count, because its writer
 * could have been restored from a backup, and have forgotten what it had promised.
 *
 * The records of batches that are not final are also in memory.  Not thread safe. */
#ifndef DSDN_SINKS_PUBLISH_BATCH_JOURNAL_H
#define DSDN_SINKS_PUBLISH_BATCH_JOURNAL_H

#include "log/batch.h"
#include "log/io.h"
#include "log/source.h"

#define DSDN_BATCH_RECORD_HEAD   17u
#define DSDN_BATCH_RECORD_MAX    (DSDN_BATCH_RECORD_HEAD + DSDN_BATCH_LIMIT)
#define DSDN_BATCH_JOURNAL_BYTES ((size_t)256 << 20) /* of the records in memory */

enum dsdn_batch_record_kind { DSDN_BATCH_OPEN = 1, DSDN_BATCH_GROUP = 2, DSDN_BATCH_CLOSE = 3 };

/* Its views are valid until the journal changes. */
struct dsdn_batch_record {
    uint64_t number; /* from 1, and rising with each record that this process adds or reads from its file */
    struct dsdn_view bytes;
    enum dsdn_batch_record_kind kind;
    uint64_t sequence;
    uint32_t part, check;
    struct dsdn_view head; /* header and signature; empty in a GROUP */
    struct dsdn_view bundles;
};

struct dsdn_batch_journal;

/* Reads the file, or makes one.  Errors of journal.h, and those of dsdn_batch_journal_add. */
int dsdn_batch_journal_open(const struct dsdn_io *io, const char *path, const uint8_t genesis[32],
                            struct dsdn_batch_journal **out, struct dsdn_error *error);
void dsdn_batch_journal_close(struct dsdn_batch_journal *j);

/* ---- copying ---- */

/* The oldest record with a number above `after`; NULL: there is none.  A connection begins with 0. */
const struct dsdn_batch_record *dsdn_batch_journal_after(const struct dsdn_batch_journal *j, uint64_t after);
/* The number of the newest record; 0: there is none. */
uint64_t dsdn_batch_journal_end(const struct dsdn_batch_journal *j);

/* Describes the `bytes` of another journal's record, without a number.  MALFORMED. */
int dsdn_batch_journal_parse(const struct dsdn_batch_journal *j, struct dsdn_view bytes,
                             struct dsdn_batch_record *out, struct dsdn_error *error);
/* False for a GROUP. */
bool dsdn_batch_record_header(const struct dsdn_batch_record *record, struct dsdn_header *out);

/* Adds such bytes.  They are ignored if their batch is final, or if the journal's later batches show that: a
 * sequencer that has restarted sends what it had left out as final.  The journal stays as it was after
 * MALFORMED, CHAIN (the part before it is missing), LOCKED (the record in its place can still count) and
 * TOO_LARGE (the limit above). */
int dsdn_batch_journal_add(struct dsdn_batch_journal *j, struct dsdn_view record, uint64_t origin_lag_max,
                           struct dsdn_error *error);
/* Makes all records durable.  After a failure, only a new process can use the file. */
int dsdn_batch_journal_sync(struct dsdn_batch_journal *j, struct dsdn_error *error);
/* The records up to this number are durable. */
uint64_t dsdn_batch_journal_synced(const struct dsdn_batch_journal *j);

/* Forgets the batches below `next`, and rewrites the file when most of it is dead. */
int dsdn_batch_journal_final(struct dsdn_batch_journal *j, uint64_t next, struct dsdn_error *error);

/* ---- for the publisher ---- */

/* Adds a record from its members, apart from `number` and `bytes`.  It replaces later batches in any case. */
int dsdn_batch_journal_write(struct dsdn_batch_journal *j, const struct dsdn_batch_record *record,
                             struct dsdn_error *error);

/* The records of one batch, by part. */
struct dsdn_journal_batch {
    const struct dsdn_batch_record *records;
    uint32_t cnt;
    bool is_closed;
    struct dsdn_header header; /* the signed one if it is closed */
};

/* False: the journal has nothing of that batch. */
bool dsdn_batch_journal_find(const struct dsdn_batch_journal *j, uint64_t sequence,
                             struct dsdn_journal_batch *out);
/* The same for the first batch that is not below this one. */
bool dsdn_batch_journal_find_from(const struct dsdn_batch_journal *j, uint64_t sequence,
                                  struct dsdn_journal_batch *out);
/* The hash of a closed batch. */
void dsdn_journal_batch_hash(const struct dsdn_journal_batch *batch, uint8_t hash[32]);
/* Replaces the contents of `out` by a closed batch as it was signed.  Nothing of it has been verified. */
int dsdn_journal_batch_join(const struct dsdn_journal_batch *batch, struct dsdn_buffer *out,
                            struct dsdn_error *error);

#endif
