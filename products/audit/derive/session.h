/* session.h: an engine at the right place of a source: after genesis, or after a checkpoint, with the source
 * standing at the next batch. */
#ifndef DSDN_AUDIT_SESSION_H
#define DSDN_AUDIT_SESSION_H

#include "products/audit/options.h"
#include "products/audit/progress.h"
#include "products/audit/derive/source.h"
#include "statemachine/checkpoint.h"
#include "statemachine/replay.h"

/* What may differ from run to run without a difference in any result. */
struct conditions {
    unsigned jobs;
    uint64_t hash_seed;
    uint32_t initial_rows;
    bool fingerprint, changes;
};

struct session {
    struct input *input;
    struct dsdn_engine *engine;
    uint64_t begin;       /* batches that the state held at the start */
    bool exhausted;       /* the source holds no batch behind the state */
    bool unverified;      /* it began at a checkpoint that nothing vouches for */
    char checkpoint[DSDN_CHECKPOINT_PATH]; /* the checkpoint's file, "" without one */
    uint8_t root[32];     /* its root */
};

/* conditions_make: the threads asked for and a random hash seed. */
struct conditions conditions_make(const struct audit_options *options);
struct dsdn_engine_options conditions_engine(const struct conditions *conditions);

/* session_begin makes an engine that stands at the start: after the checkpoint `from` names, or at the newest
 * verified checkpoint of a log directory that is not behind `latest`, or at genesis.  latest 0: genesis,
 * whatever there is; an audit passes nothing else.
 * On failure there is nothing to end.  INCOMPLETE when the source begins later than that.
 * If `from` is NULL, --from checkpoint:FILE applies. */
int session_begin(struct session *s, struct input *input, const struct conditions *conditions,
                  const struct place *from, uint64_t latest, struct dsdn_error *error);
/* session_begin_cached starts at a checkpoint that this program wrote after the batch with this hash.  Only checksums are checked. */
int session_begin_cached(struct session *s, struct input *input, const struct conditions *conditions, const char *path,
                         const uint8_t batch_hash[32], struct dsdn_error *error);
/* Turns a checkpoint of the input's network into the sequence of the batch after it.  Other places stay as they are. */
int checkpoint_place(const struct input *input, struct place *place, struct dsdn_error *error);
/* WRONG_GENESIS unless the checkpoint at `path`, which has this genesis hash, is of the input's network. */
int session_check_network(const struct input *input, const uint8_t genesis[32], const char *path, struct dsdn_error *error);
/* session_adopt takes *state, if there is one, and goes on from it.  The session, which may be zeroed, keeps its beginning. */
int session_adopt(struct session *s, struct input *input, struct dsdn_engine **state, struct dsdn_error *error);
void session_end(struct session *s);

/* session_next is the sequence of the batch that comes next. */
uint64_t session_next(const struct session *s);

/* session_reaches fails with NOT_FOUND if the session began later than the state before batch `end`. */
int session_reaches(const struct session *s, uint64_t end, struct dsdn_error *error);

/* session_arrived fails with NOT_FOUND if the source has ended before `end`, which may be UINT64_MAX. */
int session_arrived(const struct session *s, uint64_t end, struct dsdn_error *error);

/* session_forward replays, checking `checks`, up to sequence `end` (not included), or to the end of the
 * source when end is UINT64_MAX.  NOT_FOUND when the source ends before, or starts later. */
int session_forward(struct session *s, unsigned jobs, uint32_t checks, uint64_t end,
                    struct progress *progress, struct dsdn_error *error);

/* session_replay replays the source, once, or with --follow until a signal: then `idle` is called with the
 * options' self whenever all that is there was replayed.  Their `end` always counts, as with `has_end`. */
int session_replay(struct session *s, const struct dsdn_replay_options *replay, const struct audit_options *options,
                   int (*idle)(void *self, struct dsdn_error *error), struct dsdn_error *error);

/* ---- for commands that answer from a log without auditing it ---- */

/* session_begin_checked passes over a directory's checkpoints, because whoever wrote its batches wrote those too.  The exceptions
 * are the one from which a pruned log starts, and those of a log that this program has derived from a DA layer. */
int session_begin_checked(struct session *s, struct input *input, const struct place *from, uint64_t latest, struct dsdn_error *error);

/* session_checked gives the options of a replay up to `end` that checks every hash and signature.  A failover batch needs its
 * quorum certificate, unless --require asks only for `consistent`.  A follower has checked the signatures of a proven log already,
 * so the caller must pass each batch to verified_check. */
struct dsdn_replay_options session_checked(const struct input *input, uint64_t end);

#endif
