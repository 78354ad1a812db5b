/* stream.h: stored proofs of Celestia's heights, in rising order and not verified yet: those of an archive, a data directory or
 * a folder of days.  An implementation embeds struct proof_stream as its first member.
 *
 * The functions are called one at a time, but not always from the same thread. */
#ifndef DSDN_AUDIT_HEIGHTS_STREAM_H
#define DSDN_AUDIT_HEIGHTS_STREAM_H

#include "log/source.h"

struct stored_proof {
    uint64_t height;        /* as the container says */
    struct dsdn_view proof; /* adapters/celestia/verify/proof.h; it may contain steps */
    struct dsdn_view step;  /* of this height, where it is kept beside the proof (adapters/celestia/verify/step.h); may be empty */
    const char *file;       /* or URL, for messages; may be NULL */
};

struct proof_stream {
    const struct proof_stream_ops *ops;
    uint64_t last; /* the newest height that the container claims to have; 0: not known */
};

struct proof_stream_ops {
    /* Gives the next proof, which lives until the next call.  NOT_FOUND: there are no more. */
    int (*next)(struct proof_stream *s, struct stored_proof *out, struct dsdn_error *error);
    /* Makes the first proof at or above this height the next one. */
    int (*seek)(struct proof_stream *s, uint64_t height, struct dsdn_error *error);
    /* What it gave for this height was false or missing.  True: after a seek it gives another copy.  NULL: there is only one. */
    bool (*replace)(struct proof_stream *s, uint64_t height, const struct dsdn_error *why);
    void (*close)(struct proof_stream *s);
};

static inline void proof_stream_close(struct proof_stream *s)
{
    if (s) s->ops->close(s);
}

#endif
