/* proof_store.h: where a peer keeps the proofs of Celestia heights that it serves.
 *
 * Each height has a proof without steps (adapters/celestia/verify/proof.h), and a few also have their step (adapters/celestia/verify/step.h).
 * A store deletes its oldest heights by itself, up to one that has a step.  An implementation embeds struct proof_store as its
 * first member. */
#ifndef DSDN_ADAPTERS_P2P_PROOF_STORE_H
#define DSDN_ADAPTERS_P2P_PROOF_STORE_H

#include "log/source.h"

enum { PROOF_STORE_PREFIX = 1040 /* bytes of a proof that contain its header, and are often read alone */ };
enum { PROOF_STORE_STEP_REACH = 1024 /* so many consecutive heights have at least one step */ };

struct dsdn_header_link;

struct height_span {
    uint64_t first, last;
};

struct proof_store {
    const struct proof_store_ops *ops;
};

struct proof_store_ops {
    /* The height is above all that it has.  step may be empty.  False: it was not stored. */
    bool (*add)(struct proof_store *s, uint64_t height, uint64_t time_ms, struct dsdn_view proof, struct dsdn_view step);
    /* False: it does not have the height, or the step was not stored. */
    bool (*add_step)(struct proof_store *s, uint64_t height, struct dsdn_view step);
    /* Appends at most `max` bytes of a proof, from `offset` on, and returns the length of the whole proof.  0: it is missing or
     * damaged, or not longer than `offset`. */
    uint32_t (*read)(struct proof_store *s, uint64_t height, uint32_t offset, uint32_t max, struct dsdn_buffer *out);
    /* Appends the step of a height.  False: there is none. */
    bool (*read_step)(struct proof_store *s, uint64_t height, struct dsdn_buffer *out);
    /* The first height with a step on the way from `from` to `to`, which may be lower; 0: none. */
    uint64_t (*find_step)(struct proof_store *s, uint64_t from, uint64_t to);
    /* Writes the newest spans, at most `cap` and the newest first, and returns their number. */
    uint32_t (*spans)(const struct proof_store *s, struct height_span *out, uint32_t cap);
    void (*close)(struct proof_store *s);
    /* Keeps the step of a height that it has until a newer one replaces it, for audits of the store.  May be NULL. */
    void (*note_step)(struct proof_store *s, uint64_t height, struct dsdn_view step);
    /* Gives a whole proof as the Zstandard frame that it has on disk, until the next call on the store, and returns the length
     * of the proof.  0: it has no frame worth sending, the height has a step, or the proof is longer than `max`.  May be NULL. */
    uint32_t (*read_packed)(struct proof_store *s, uint64_t height, uint32_t max, struct dsdn_view *frame);
};

/* proof_memory_new keeps one span, of about so many heights and bytes.  NULL: no memory. */
struct proof_store *proof_memory_new(uint32_t heights_max, size_t bytes_max);

/* Whether one of its 256 newest spans has all these heights. */
bool proof_store_holds(const struct proof_store *s, uint64_t first, uint64_t last);
/* Reads the header of a height.  False: it is missing or damaged. */
bool proof_store_link(struct proof_store *s, uint64_t height, struct dsdn_header_link *out);

static inline void proof_store_close(struct proof_store *s)
{
    if (s) s->ops->close(s);
}

#endif
