/* signer.h: the authority's key and its lock (protocol.md, section 9): no header is signed that was not
 * written down before, durably, together with its signature; after a crash the very same bytes are sent
 * again.
 *
 * The file is a journal (journal.h) of records:
 *     u8 1, batch          a signed batch, whole
 *     u8 2, batch[0, 225)  only its header: it was seen on the primary and need not be sent again
 *     u8 3, sequence u64   batches below are settled: nothing is ever signed for them again
 * A new file begins with the last kind and sequence 0: all that was signed since is in it.  A second one of
 * sequence 0 says that there is nothing else: the log had no batches then, or none that was signed before can count any more.
 * The newest record of a sequence counts.  Whoever copies a key to another machine copies this file with it:
 * without it a second header could be signed.  Not thread safe. */
#ifndef DSDN_SINKS_PUBLISH_SIGNER_H
#define DSDN_SINKS_PUBLISH_SIGNER_H

#include "log/io.h"
#include "log/signer_lock.h"

struct dsdn_follow;
struct dsdn_signer_file;

struct dsdn_signer_options {
    const struct dsdn_io *io;
    const char *path;
    const uint8_t *genesis;          /* genesis hash */
    const struct dsdn_sign_key *key; /* of the authority; outlives the file */
    bool witness; /* of a validator or the emergency store: batches are in the file, and not in memory */
};

struct dsdn_signer_report {
    bool created;
    uint64_t locks; /* sequences that something was signed for */
    uint64_t cut;   /* bytes of a record that was being written at a crash; it was never used */
    bool fresh;     /* nothing was ever signed with this file, in this life or an earlier one */
};

/* dsdn_signer_open reads the file, or makes one.  Errors of journal.h; CHAIN for records that contradict each
 * other. */
int dsdn_signer_open(const struct dsdn_signer_options *options, struct dsdn_signer_file **out,
                     struct dsdn_signer_report *report, struct dsdn_error *error);
void dsdn_signer_close(struct dsdn_signer_file *f);

/* dsdn_signer_fresh: there may be batches under way that the key signed without this file: nothing was ever signed with
 * it, and nobody said dsdn_signer_begins: that the log has no batches yet, or that enough heights have passed.  (One member of a committee may sign its first
 * batch late.) */
bool dsdn_signer_fresh(const struct dsdn_signer_file *f);
int dsdn_signer_begins(struct dsdn_signer_file *f, struct dsdn_error *error);

/* What was signed for a sequence. */
struct dsdn_signed {
    struct dsdn_signer_lock lock;
    struct dsdn_header header;
    uint8_t *bytes; /* the batch, owned by the file; NULL: seen, and not kept */
    size_t len;
    bool included;  /* a countable inclusion was seen */
    bool certified; /* a valid certificate for it was seen */
    bool lost;      /* it stands behind a batch that lost for ever, so none of that can make it count */
};

/* dsdn_signer_find: NULL when nothing was signed for it (or it is settled).  Valid until the next call that
 * is not const. */
const struct dsdn_signed *dsdn_signer_find(const struct dsdn_signer_file *f, uint64_t sequence);
/* The highest sequence something was signed for, + 1; 0: none. */
uint64_t dsdn_signer_end(const struct dsdn_signer_file *f);
/* Batches below are settled. */
uint64_t dsdn_signer_floor(const struct dsdn_signer_file *f);

/* dsdn_signer_sign signs the batch being built for `header` (its counts and hash are filled in), if the rule
 * allows: *answer LOCK: signed, and durable before this returns; RESEND: this very header was signed before;
 * REFUSE: not now. *batch: the bytes, owned by the file, valid until the sequence is signed again or settles;
 * empty with REFUSE, and with RESEND when they are not kept any more.  complete, settled_next,
 * origin_lag_max: as in struct dsdn_signer_facts; what was seen of the old header is known here. */
int dsdn_signer_sign(struct dsdn_signer_file *f, struct dsdn_batch_builder *builder,
                     struct dsdn_header *header, uint64_t complete, uint64_t origin_lag_max,
                     enum dsdn_signer_answer *answer, struct dsdn_view *batch, struct dsdn_error *error);

/* dsdn_signer_hold is for a member of a committee, who signs as one of several: it writes the batch down as _sign does,
 * by the same rule, and signs nothing.  The signature under it is not looked at, and may be zero. */
int dsdn_signer_hold(struct dsdn_signer_file *f, const struct dsdn_batch *batch, uint64_t complete,
                     uint64_t origin_lag_max, enum dsdn_signer_answer *answer, struct dsdn_error *error);

/* dsdn_signer_vouch is for a validator or the emergency store, whose key the file's is: it writes down somebody's batch,
 * durably, and signs that it is kept, for a certificate of the set `set`.  facts: what the rule asks beside what the file
 * knows.  *answer REFUSE: another batch of this sequence was signed; then there is no signature. */
int dsdn_signer_vouch(struct dsdn_signer_file *f, const struct dsdn_batch *batch, uint32_t set,
                      const struct dsdn_signer_facts *facts, enum dsdn_signer_answer *answer, uint8_t signature[64],
                      struct dsdn_error *error);

/* dsdn_signer_allows: would a header with this origin be signed for the sequence?  For waiting without
 * building. */
bool dsdn_signer_allows(const struct dsdn_signer_file *f, uint64_t sequence, uint64_t origin_height,
                        uint64_t complete, uint64_t origin_lag_max);

/* dsdn_signer_saw reports a blob on the primary, with the number and header time of its height.  It counts only
 * if followers count it: signature, body and certificate are verified.  Call it after `follow` was fed that height,
 * which may have changed the set that certifies. */
void dsdn_signer_saw(struct dsdn_signer_file *f, struct dsdn_follow *follow, const uint8_t *bytes, size_t len,
                     uint64_t height, uint64_t time_ms, uint64_t origin_lag_max);

/* dsdn_signer_certified: the batch that was signed for this sequence is certified and lies in the log: no other is signed for
 * it, and its bytes are not kept in memory any more. */
void dsdn_signer_certified(struct dsdn_signer_file *f, uint64_t sequence);

/* dsdn_signer_behind: the batch before `next` is settled, and has this hash.  What was signed behind another one is lost: a
 * rival of the same key won, as when two operators had it. */
void dsdn_signer_behind(struct dsdn_signer_file *f, uint64_t next, const uint8_t settled[32]);

/* dsdn_signer_final: the batches below `next` are final, so none of them is posted again.  Their locks stay until they are
 * settled, but their bytes go, and the file is rewritten when most of it is dead. */
int dsdn_signer_final(struct dsdn_signer_file *f, uint64_t next, struct dsdn_error *error);

/* dsdn_signer_settled: batches below `next` are settled and forgotten.  Rewrites the file when most of it is
 * dead. */
int dsdn_signer_settled(struct dsdn_signer_file *f, uint64_t next, struct dsdn_error *error);

#endif
