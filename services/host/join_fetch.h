/* join_fetch.h: one attempt to get a verified checkpoint, or a recent Celestia header, from a coordinator or a peer.  It
 * works on a copy of what the follower trusts, so it can run in another thread. */
#ifndef DSDN_SERVICES_HOST_JOIN_FETCH_H
#define DSDN_SERVICES_HOST_JOIN_FETCH_H

#include "services/host/offer.h"
#include "statemachine/follow.h"

struct join_need {
    const struct dsdn_catalogue *catalogue;
    struct dsdn_signers signers;
    uint64_t log_end; /* batches that the log has */
    uint64_t height;  /* of Celestia, to be read next */
    uint64_t now_ms;  /* Unix time */
    bool pruned;      /* false: the heights may exist, but the trusted header is too old */
    /* A later state of this history records the first root, and no other one than the second.  Zero roots: none. */
    struct dsdn_declared recorded, computed;
    struct dsdn_declared pinned; /* the user trusts it; a zero root: none */
    /* NULL, or where the state of the last checkpoint that was restored is left.  The caller frees it, also after an error. */
    struct dsdn_engine **restored;
    struct dsdn_engine_options engine;
};

struct join_found {
    bool checkpoint; /* false: only a header */
    struct dsdn_declared declared;
    uint32_t signed_cnt, validator_cnt;
    struct dsdn_origin header;
    bool pinned; /* it is need->pinned, and no declarations were counted */
    bool forged; /* after an error: no honest source would have sent that */
};

/* join_need_of describes a follower.  The caller frees need->signers. */
int join_need_of(struct dsdn_follow *follow, struct join_need *need, struct dsdn_error *error);

/* join_need_validators replaces the validators with these keys, which all weigh the same. */
int join_need_validators(struct join_need *need, const uint8_t (*keys)[32], uint32_t cnt, struct dsdn_error *error);

/* join_is_useful: can the follower continue from a state whose Celestia origin is this? */
bool join_is_useful(const struct join_need *need, uint64_t height, uint64_t time_ms);

/* Such a failure is this machine's, and does not mean that nothing newer is offered. */
static inline bool join_lacks_room(int code)
{
    return code == DSDN_E_NO_SPACE || code == DSDN_E_NO_MEMORY;
}

/* join_fetch leaves the checkpoint in `path`.  INCOMPLETE: nothing newer is offered; UNVERIFIED: it is stale or too
 * few declared it; CHAIN: it is of another history; others: it is forged or damaged, or the request failed. */
int join_fetch(const struct offer_source *source, const struct join_need *need, const char *path,
               struct join_found *found, struct dsdn_error *error);

#endif
