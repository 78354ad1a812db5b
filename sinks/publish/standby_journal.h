/* standby_journal.h: what a ledger's standby keeps for its sequencer: the batches that may not be on Celestia yet, and whether it
 * still acknowledges them.
 *
 * The sequencer sends records, and the standby appends them unchanged to a journal (journal.h).  Only the last kind is the
 * standby's own:
 *
 *     u8 1, batch                           a closed batch, whole and signed
 *     u8 2, header[225], end of the body    the open batch.  The header's counts are those of the body so far, and the record
 *                                           has either all of that, or what was added since the previous one.
 *     u8 3, epoch u64, key[32], stance u8   see enum dsdn_stance
 *
 * The newest record of a sequence counts, and later batches that do not descend from it are dropped.  Each record leaves a
 * state that keeps every preconfirmation, so the standby may crash or take over between any two.
 *
 * Only the form of a record is checked.  Whoever posts or signs a batch from here verifies it first.  Not thread safe. */
#ifndef DSDN_SINKS_PUBLISH_STANDBY_JOURNAL_H
#define DSDN_SINKS_PUBLISH_STANDBY_JOURNAL_H

#include "log/batch.h"
#include "log/io.h"
#include "log/source.h"

#define DSDN_STANDBY_RECORD_MAX (1u + DSDN_BATCH_LIMIT)
/* A sequencer has fewer batches in flight, so any older one is on Celestia. */
#define DSDN_STANDBY_BATCHES 64u

enum dsdn_standby_record { DSDN_STANDBY_CLOSED = 1, DSDN_STANDBY_OPEN = 2, DSDN_STANDBY_STANCE = 3 };

/* Of one key, as the standby for one epoch.  It only ever rises. */
enum dsdn_stance {
    DSDN_STANCE_NEW,     /* no sequencer has connected yet */
    DSDN_STANCE_SERVING, /* one has, so its silence means something */
    DSDN_STANCE_REFUSING /* a takeover has begun, and nothing is acknowledged any more */
};

struct dsdn_standby_batch {
    struct dsdn_header header;
    bool is_closed;
    uint8_t hash[32];         /* of a closed one */
    struct dsdn_buffer bytes; /* the whole batch; an open one has zeros for its signature */
};

struct dsdn_standby_journal;

/* Reads the file, or makes one.  Errors of journal.h. */
int dsdn_standby_journal_open(const struct dsdn_io *io, const char *path, const uint8_t genesis[32],
                              struct dsdn_standby_journal **out, struct dsdn_error *error);
void dsdn_standby_journal_close(struct dsdn_standby_journal *j);

/* Takes a record of the sequencer; it is durable after the next sync.  MALFORMED or CHAIN: the record is refused, and nothing has
 * changed.  After any other error the journal must be closed. */
int dsdn_standby_journal_add(struct dsdn_standby_journal *j, struct dsdn_view record, struct dsdn_error *error);
int dsdn_standby_journal_sync(struct dsdn_standby_journal *j, struct dsdn_error *error);

/* NULL: it is not here.  Valid until the next call that is not const. */
const struct dsdn_standby_batch *dsdn_standby_journal_find(const struct dsdn_standby_journal *j, uint64_t sequence);
/* All batches here are in [*first, *end); both are 0 if there are none. */
void dsdn_standby_journal_range(const struct dsdn_standby_journal *j, uint64_t *first, uint64_t *end);
/* Forgets the batches below `next`, and rewrites the file when most of it is dead. */
int dsdn_standby_journal_final(struct dsdn_standby_journal *j, uint64_t next, struct dsdn_error *error);

enum dsdn_stance dsdn_standby_journal_stance(const struct dsdn_standby_journal *j, uint64_t epoch, const uint8_t key[32]);
/* The stance is durable when this returns.  A lower one than the present has no effect. */
int dsdn_standby_journal_raise(struct dsdn_standby_journal *j, uint64_t epoch, const uint8_t key[32], enum dsdn_stance stance,
                               struct dsdn_error *error);

#endif
