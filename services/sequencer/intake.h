/* intake.h: bundles that come in, from a file, from peers or over HTTP, one behind the other (docs/explanation/publishing.md). */
#ifndef DSDN_SERVICES_SEQUENCER_INTAKE_H
#define DSDN_SERVICES_SEQUENCER_INTAKE_H

#include "net/server/server.h"
#include "sinks/publish/pool.h"

struct sequencer;

/* Requests whose bundles are being judged: some at a turn, those of all requests in turn, so that a large one
 * stops nobody. */
struct intake_job;
struct intake_queue {
    struct sequencer *sequencer;
    bool has_ledger_pool; /* sinks/publish/pool_ledger.h: priority keys go first, and signatures are verified in groups */
    struct intake_job *first, *last;
};

struct intake_listener {
    /* Called for each bundle, in order.  If nothing can be read there, `bundle` is empty, `id` is zero, and no call follows. */
    void (*judged)(void *self, struct dsdn_view bundle, const uint8_t id[32], enum dsdn_pool_answer answer,
                   const struct dsdn_error *why);
    /* Called last, when the job is gone.  What was accepted is durable, unless `unsynced` has a code. */
    void (*done)(void *self, const struct dsdn_error *unsynced);
    /* Called before that, and before the sync.  `is_whole`: all were judged, and no key was stopped (intake_keep_order).  It may submit
     * jobs, which then share the sync.  May be NULL. */
    void (*judged_all)(void *self, bool is_whole);
};

/* intake_submit queues bundles, which must outlive the job.  NULL: out of memory. */
struct intake_job *intake_submit(struct intake_queue *queue, struct dsdn_view bundles,
                                 const struct intake_listener *listener, void *self);
/* intake_cancel ends a job that is not done.  What the pool has accepted stays. */
void intake_cancel(struct intake_job *job);

#define INTAKE_SKIPPED DSDN_POOL_ANSWER_CNT /* it was not offered to the pool */

/* Call it right after intake_submit.  Once the pool has refused a transaction that has no outcome, the job skips that
 * key's later ones, which would otherwise run before it.  `has_outcome` gets the listener's `self`. */
void intake_keep_order(struct intake_job *job, bool (*has_outcome)(void *self, struct dsdn_view bundle, const uint8_t id[32]));
const char *intake_answer_name(enum dsdn_pool_answer answer);

/* intake_request takes up a request with bundles.  It is answered when all of them are judged, and what it
 * says is accepted is durable. */
void intake_request(struct intake_queue *queue, struct dsdn_request *r);
/* intake_judge judges some bundles; returns whether there are more. */
bool intake_judge(struct intake_queue *queue);

/* intake_offer hands the first bundle of `bytes` to the pool, as dsdn_pool_offer does, and syncs nothing. */
enum dsdn_pool_answer intake_offer(struct sequencer *seq, const uint8_t *bytes, size_t len, size_t *used, uint8_t id[32],
                                   struct dsdn_error *why);
/* The same, and it goes to the other members of a group too. */
enum dsdn_pool_answer intake_offer_and_share(struct sequencer *seq, const uint8_t *bytes, size_t len, size_t *used, uint8_t id[32],
                                             struct dsdn_error *why);
/* The length of the first bundle of `bytes` if its author is among `keys`, or else 0. */
size_t intake_len_if_listed(const struct dsdn_buffer *keys, const uint8_t *bytes, size_t len);

/* intake_own takes a bundle that this process has signed, and syncs it.  The error may be shown to a client. */
int intake_own(struct sequencer *seq, struct dsdn_view bundle, uint8_t id[32], struct dsdn_error *error);

/* intake_ended reports on GET /events how a bundle left the pool; self is the sequencer. */
void intake_ended(void *self, const struct dsdn_pool_end *end);

/* A file of bundles that is read as fast as the pool has room. */
struct intake {
    int fd; /* -1: none, or at its end */
    const char *name;
    uint8_t *bytes;
    size_t len, cap;
    bool ended;
    uint64_t accepted, known, refused;
    uint64_t offset; /* of bytes[0] in the file */
};

int intake_open(struct intake *in, const char *path, struct dsdn_error *error);
void intake_close(struct intake *in);

/* intake_read takes what there is and fits.  *more: it can go on at once.  Refused bundles are counted, and
 * printed up to a number; MALFORMED when the file cannot be read on. */
int intake_read(struct intake *in, struct sequencer *seq, bool *more, struct dsdn_error *error);

#endif
