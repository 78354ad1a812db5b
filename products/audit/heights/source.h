/* source.h: where an audit gets Celestia's heights: a node, peers, or stored proofs.
 *
 * Every source is read once, upward.  A height that it gives is proved complete against its own header, and that header links
 * to the one below.  Whether the headers are Celestia's is known only when the trusted header has been reached, so the verdict
 * waits for `conclude`.  No source compares a pin with the saved log, or asks a witness: confirm.h does that for all of them.
 * An implementation embeds struct height_source as its first member. */
#ifndef DSDN_AUDIT_HEIGHTS_SOURCE_H
#define DSDN_AUDIT_HEIGHTS_SOURCE_H

#include "products/audit/heights/linker.h"
#include "products/audit/derive/source.h"
#include "statemachine/follow.h"

struct height_source {
    const struct height_source_ops *ops;
    uint64_t last; /* the last height to follow; `get` may end earlier */
    uint64_t closed_below; /* for `conclude`: higher heights were only read ahead, and their faults do not count; 0: all count */
    bool is_live;  /* a node or peers: with --follow, the follower is kept for the next look */
    struct linker linker;  /* may be zero; it may be used after `conclude`, and then `get` may not */
    const struct shared_source_ops *shared; /* for ranges in other processes (shared.h); may be NULL */
};

struct height_source_ops {
    /* Sees the follower before the first height, for example to go on where an earlier run stopped.  May be NULL. */
    int (*begin)(struct height_source *s, struct dsdn_follow *follow, struct dsdn_error *error);
    /* Waits for a height, which lives until the next call.  A follower may go back.  NOT_FOUND: the source ends below it. */
    int (*get)(struct height_source *s, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error);
    /* Hands over the one allocation that holds the blobs of the height that was given last, or returns NULL.  May be NULL. */
    void *(*take_blobs)(struct height_source *s, const struct dsdn_da_height *given);
    /* Reads on as far as is needed to link the heights to the trusted header, and makes it the facts' anchor.  It gets and
     * may replace the outcome of following.  Heights below *trusted_end follow from the trusted header.  If higher ones were
     * followed, the caller starts again and stops below it. */
    int (*conclude)(struct height_source *s, int rc, struct da_facts *facts, uint64_t *trusted_end, struct dsdn_error *error);
    void (*close)(struct height_source *s);
};

static inline void height_source_close(struct height_source *s)
{
    if (s) s->ops->close(s);
}

/* heights_follow derives the log from a source in in->dir, and fills in->da and in->conduct.
 * If in->source is open already, the derived log is not kept, and only in->watcher sees it. */
int heights_follow(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source, struct dsdn_error *error);

#endif
