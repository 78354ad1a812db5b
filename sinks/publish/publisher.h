/* publisher.h: from bundles to batches on the primary (docs/explanation/publishing.md): what the authority of a log does
 * with its pool, as a state machine without sockets, clocks or threads.  For networks with a primary.
 *
 *     follower's state + pool  --batcher-->  batch  --signer's lock-->  signed  --post-->  included  -->
 * settled
 *
 * The caller runs a follower and steps the publisher whenever something changed:
 *
 *     dsdn_publisher_step(p, &view, &error);
 *     if ((cnt = dsdn_publisher_post(p, &view, blobs, max, bytes, &error))) submit(blobs, cnt);
 *     ... and when that ended:  dsdn_publisher_posted(p, height)
 *
 * Batches are made ahead of the follower: the publisher keeps an engine of its own, a copy of the follower's
 * plus the batches that it signed and that are not applied there yet.  A batch is judged by that engine
 * before it is signed, so an invalid one is never signed.  (So the state is in memory twice.)  When the
 * follower takes another way - a rival, a rollback - the copy is made anew, what was signed beyond is taken
 * up where it still fits, and bundles go back to the pool.
 *
 * Posting.  One submission is open at a time; it holds batches in order of sequence, all with one da_origin:
 * whether an inclusion is countable (protocol.md, section 8) is then the same for all of them, so it cannot
 * happen that a batch counts while the one before it does not - a state in which the lock would forbid a
 * replacement for ever.  The next submission waits until the follower applied what the last one included. */
#ifndef DSDN_SINKS_PUBLISH_PUBLISHER_H
#define DSDN_SINKS_PUBLISH_PUBLISHER_H

#include "sinks/publish/batcher.h"
#include "sinks/publish/signer.h"

#define DSDN_PUBLISHER_FLIGHT       32u /* batches made and not applied by the follower */
#define DSDN_PUBLISHER_FLIGHT_BYTES ((size_t)32 << 20)

struct dsdn_publisher;

/* A batch that was made, for people to read. */
struct dsdn_publisher_batch {
    uint64_t sequence, time_ms, origin_height;
    uint32_t bundles, events, direct; /* of the pool; of the pool; direct bundles */
    size_t len;
    uint8_t hash[32];
    enum dsdn_batch_reason reason;
    bool resumed; /* signed before a restart or a rollback, and taken up again */
};

struct dsdn_publisher_options {
    const struct dsdn_catalogue *catalogue;
    struct dsdn_view genesis; /* canonical bytes; outlive the publisher */
    const struct dsdn_io *io;
    const char *scratch; /* path of a file that copies of the state go through; removed again */
    struct dsdn_pool *pool;
    struct dsdn_signer_file *signer;
    const struct dsdn_sign_key *key;
    struct dsdn_authority *authority; /* what it has to say goes into the batches; NULL: it only passes on */
    struct dsdn_batcher_limits limits;
    /* The key is that of a committee, and this is one of its members: the publisher makes one batch at a time, on the
     * state of the follower itself, and whoever can sign is asked elsewhere (sinks/committee/).  `signer` has what this
     * member signed of it.  `key` has the public half alone, which the caller changes when another committee's turn comes; zero:
     * none of which this is a member. */
    bool group;
    /* Nothing was ever signed with the signer's file.  If there are batches already, the one who signed them
     * may have others under way: none is made before they cannot count any more, origin_lag_max heights. */
    bool fresh_lock;
    void (*made)(void *self, const struct dsdn_publisher_batch *batch); /* NULL: nobody asks */
    void *self;
};

/* What the follower says, at the moment of the call. */
struct dsdn_publisher_view {
    struct dsdn_engine *engine;            /* its applied state */
    const struct dsdn_direct_queue *queue; /* direct bundles behind its head's cursor, kept */
    uint64_t settled;                      /* batches below are */
    struct dsdn_origin newest; /* header of the height up to which it has everything; height 0: none yet */
    uint64_t head_height;      /* newest height that is known to exist */
    uint64_t now_ms;           /* Unix time */
    /* The queue has holes and serves one batch alone (dsdn_follow_select): the next one on the head of
     * `engine`, with da_origin `newest` and this time.  Batches were read beyond that, up to `read`. */
    bool once;
    uint64_t time_ms, read;
    /* With `group`: it is this member's turn; times that applied batches were taken back. */
    bool leads;
    uint64_t rollbacks;
    /* The primary is away and batches are certified (sinks/fallback/): they carry the time of the clock, which may be
     * far ahead of the primary's newest block, and nobody waits for heights that cannot be read. */
    bool certified;
    /* A batch that comes too late for the primary may yet be certified: none is made in its place.  Witnesses sign one batch of
     * a sequence, so each one that replaces another leaves fewer who can certify it. */
    bool saves;
};

struct dsdn_follow;

/* dsdn_publisher_look is the usual view of a follower; head_height and now_ms as above. */
struct dsdn_publisher_view dsdn_publisher_look(struct dsdn_follow *follow, uint64_t head_height, uint64_t now_ms,
                                               bool certified);

/* The batch for which the follower reads direct bundles again; zero at the start. */
struct dsdn_publisher_once {
    uint8_t prev[32];
    struct dsdn_origin origin;
    uint64_t time_ms;
};

/* dsdn_publisher_follow steps with what dsdn_publisher_look said, and has the follower read again what is missing for it.  Errors
 * of dsdn_publisher_step. */
int dsdn_publisher_follow(struct dsdn_publisher *p, struct dsdn_follow *follow, struct dsdn_publisher_once *once,
                          struct dsdn_publisher_view view, struct dsdn_error *error);

int dsdn_publisher_new(const struct dsdn_publisher_options *options, struct dsdn_publisher **out,
                       struct dsdn_error *error);
void dsdn_publisher_free(struct dsdn_publisher *p);

/* What keeps it from making batches.  name, text */
#define DSDN_PUBLISHER_STATE_LIST(X)                                                                         \
    X(PUBLISHING, "publishing batches as they become due")                                                   \
    X(CATCHING_UP, "catching up with the DA layer")                                                          \
    X(FULL, "the limit of batches in flight is reached; waiting for their inclusion")                        \
    X(LOCKED, "it already signed a different header for the next batch; waiting until that expires")         \
    X(FRESH_LOCK, "the signer lock is new but the log is not; waiting origin_lag_max heights")               \
    X(AWAITS_STANDBY, "it has just started, and first compares its journal with the standby's")              \
    X(NO_AUTHORITY, "this key is not the current sequencer")                                                 \
    X(NEEDS_DIRECT, "a forced-inclusion transaction must be read again")                                     \
    X(HALTED, "the log requires a newer release")

enum dsdn_publisher_state {
#define X(name, text) DSDN_PUBLISHER_##name,
    DSDN_PUBLISHER_STATE_LIST(X)
#undef X
};
const char *dsdn_publisher_state_name(enum dsdn_publisher_state state);
const char *dsdn_publisher_state_text(enum dsdn_publisher_state state);

/* dsdn_publisher_step looks at what changed and makes the batches that are due.  A failure (disk, memory)
 * leaves everything as it can be stepped again; with HALTED it says why. */
int dsdn_publisher_step(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                        struct dsdn_error *error);

/* dsdn_publisher_post names the batches to submit now, in one transaction, in this order; they are the
 * signer's and stay until its next change.  0: none.  From then on a submission is open. */
uint32_t dsdn_publisher_post(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                             struct dsdn_view *blobs, uint32_t blobs_max, size_t bytes_max);

/* dsdn_publisher_proposal is the batch that the group is to sign, with a signature of zero bytes, while it is this
 * member's turn; empty: none is due.  Valid until the next step.  dsdn_publisher_signed takes the batch that it did
 * sign, this one or another for the same place, to be posted. */
struct dsdn_view dsdn_publisher_proposal(const struct dsdn_publisher *p);
int dsdn_publisher_signed(struct dsdn_publisher *p, const struct dsdn_batch *batch, struct dsdn_error *error);

/* dsdn_publisher_applied: the batch was applied, and the state is that of e: who made the authority pay for events that
 * do not count, or for answers, waits.  Called for every batch of the log where members make them in turn; a publisher
 * alone knows its own. */
void dsdn_publisher_applied(struct dsdn_publisher *p, const struct dsdn_engine *e, const struct dsdn_prepared *batch);

/* dsdn_publisher_first is the first batch that was made and is not applied yet, to be certified; empty: none. */
struct dsdn_view dsdn_publisher_first(const struct dsdn_publisher *p);

/* dsdn_publisher_posting: a submission of an earlier process is open (resumed).  _posted: the open one ended;
 * height: where its blobs are, 0: nowhere.  What is then not applied when the follower has read that height
 * is posted again. */
void dsdn_publisher_posting(struct dsdn_publisher *p);
void dsdn_publisher_posted(struct dsdn_publisher *p, uint64_t height);

struct dsdn_publisher_status {
    enum dsdn_publisher_state state;
    uint64_t next;       /* sequence of the next batch to make */
    uint32_t flight;     /* batches made and not applied by the follower ... */
    size_t flight_bytes; /* ... and their bytes */
    uint32_t posted;     /* of those, in the open submission */
    bool posting;
    bool is_open;        /* the next batch has begun (open_batch.h) */
    bool late;           /* the first of them cannot count on the primary any more, unless it is certified */
    uint64_t made, resumed, included, copies; /* since it was opened; copies of the state */
    uint64_t abandoned; /* batches that were signed and cannot count any more, or lost against a rival */
};
void dsdn_publisher_status(const struct dsdn_publisher *p, struct dsdn_publisher_status *status);

#endif
