/* proven.h: the record of evidence, from which alone the assurance is computed (docs/protocol.md, section
 * 13).
 *
 * It says which heights Celestia's proofs cover, which chain of headers they belong to and who has vouched
 * for it (trust.h), and from which state the batches were applied.  Zero is "not shown" throughout. */
#ifndef DSDN_AUDIT_VERDICT_PROVEN_H
#define DSDN_AUDIT_VERDICT_PROVEN_H

#include "products/audit/heights/certified.h"
#include "products/audit/decide/pins.h"
#include "log/sequencer.h"

#define DA_WARNINGS_MAX 5u
#define DA_WARNING_CAP  480u

struct da_facts {
    uint64_t da_start;
    uint64_t start, complete;         /* namespace data is proved complete in [start, complete]; complete is
                                         DSDN_HEIGHT_NONE when nothing is */
    uint64_t time_ms;                 /* header time of `complete` */
    uint64_t heights;                 /* proved in this run: less than that with --state */
    uint64_t next, included, settled; /* batches below: canonical, on the primary, settled */
    uint8_t root[32];       /* state root behind batch next - 1, as the follower has it; zero: unknown */
    uint64_t closed_end;    /* the batch before it is the last of --to, and became final at `complete`; 0: the
                               period is open */
    uint64_t closed_height; /* by which the batch after a period by time was final too; 0: there is none */
    uint64_t opened_next;   /* `next` before the height of --from, plus 1; 0: that height was not followed */
    uint64_t rollbacks, refused;
    /* The batches of an archive or a directory that the proofs do not show.  `gap` says why. */
    struct unproven {
        uint64_t from, cnt;
        bool is_read; /* they count all the same, in place of the follower's from there on */
    } unproven;
    /* The first height that was wanted and that the reading key does not open; zero: there is none. */
    struct key_end {
        uint64_t height, time_ms;
        uint32_t last_day; /* of the key */
    } key_end;
    struct trust trust;
    uint8_t hash[32]; /* of the header of `complete` */
    uint64_t lag_ms; /* by which the source is normally behind the chain, for the warning about an old head */
    char warnings[DA_WARNINGS_MAX][DA_WARNING_CAP];
    uint32_t warning_cnt;
    char gap[160];           /* why no more is proven; may be "" */
    struct dsdn_error alarm; /* the first one of the follower that is about the log; code 0: none */
    struct certified certified;
};

/* The state to which the audit has applied its first batch. */
struct base {
    enum {
        BASE_UNKNOWN,
        BASE_GENESIS,
        BASE_TRUSTED_STATE, /* the one before a log that lacks its beginning */
        BASE_CHECKPOINT     /* of --from, where the source cannot show that it is true */
    } kind;
    uint64_t next;    /* the first batch after it */
    uint8_t root[32]; /* zero: it is the genesis, or the root is not known */
};

struct proven {
    enum { PROVEN_ARCHIVE, PROVEN_STORY, PROVEN_DIRECTORY, PROVEN_NETWORK } kind;
    const struct da_facts *da; /* NULL: no proofs were read */
    struct base base;
    uint64_t first;         /* the first batch of the source */
    const char *unverified; /* why the source cannot vouch for its batches, or NULL */
    bool on_celestia;       /* the genesis names such a chain */
    bool derived;           /* the log was computed again from whatever ordered it */
    bool saved;             /* earlier runs may have added batches */
};

/* Whether the batches below `next` are all the follower's.  Then their signatures were checked on the way in.
 */
static inline bool proven_below(const struct da_facts *da, uint64_t next)
{
    return da && da->complete != DSDN_HEIGHT_NONE && (!da->unproven.is_read || next <= da->unproven.from);
}

static inline bool proven_whole(const struct da_facts *da)
{
    return proven_below(da, UINT64_MAX);
}

/* Whether it is a directory that is read from its own checkpoint. */
static inline bool proven_is_pruned(const struct proven *source)
{
    return source->kind == PROVEN_DIRECTORY && source->first && source->base.kind != BASE_CHECKPOINT;
}

/* Whether the proven heights are Celestia's, and were searched for misconduct, if only by an earlier release.
 */
static inline bool proven_is_anchored(const struct da_facts *da)
{
    return da->trust.anchor.kind > ANCHOR_SOURCE && da->trust.exact_from;
}

/* Whether a vouch reaches the last height.  Otherwise former validators may have signed its header. */
static inline bool proven_is_vouched(const struct da_facts *da)
{
    return trust_best_vouch(&da->trust, da->complete)->reach >= da->complete;
}

/* The source's batches below are on Celestia; 0: none is known to be. */
static inline uint64_t proven_canonical_end(const struct proven *source)
{
    const struct da_facts *da = source->da;
    if (!da || !proven_is_anchored(da)) return 0;
    const uint64_t end = proven_below(da, da->included) ? da->included : da->unproven.from;
    return end > source->first ? end : 0;
}

#endif
