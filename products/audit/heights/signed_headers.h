/* signed_headers.h: finds double signatures among the batch headers that were published.
 *
 * Each new header of a sequencer is compared with the earlier ones of its sequence, by dsdn_equivocation.  It
 * makes one case, with the first that it contradicts.  Its body, its branch and its lateness do not matter.
 *
 * A header is kept until it is final and the only one of its sequence; from then on the log has it.  So this
 * holds one fork window of headers, and the sequences for which a sequencer has signed in vain.  Nobody else
 * can make it grow.  It is saved with the cases (evidence.h), and ranges compare it at their joints. */
#ifndef DSDN_AUDIT_HEIGHTS_SIGNED_HEADERS_H
#define DSDN_AUDIT_HEIGHTS_SIGNED_HEADERS_H

#include "products/audit/heights/watcher.h"
#include "products/audit/decide/conduct.h"

#define SIGNED_HEADERS_MAX (1u << 20) /* 360 MB; with more, an audit ends as INCOMPLETE */

struct signed_header {
    uint64_t sequence;
    uint8_t hash[32];
    uint8_t bytes[DSDN_BATCH_FIXED_LEN];
    bool applied; /* it was the last batch that the follower applied at this sequence */
};

/* A range cannot judge a header for a final batch that it lacks, and assumes that it makes no case.  That is
 * true if it is a copy of that batch, or if its key has never signed as a sequencer.  So the range notes the
 * sequence (u64), the hash and the key, which are checked when the ranges are joined.  The key is zero if it
 * is known to be a sequencer's. */
enum { LATE_HASH_AT = 8, LATE_KEY_AT = 40, LATE_HEADER_LEN = 72 };
struct range_headers {
    struct dsdn_buffer late;
    struct dsdn_buffer signers; /* the keys of all headers that were kept */
};
int range_headers_add_signer(struct range_headers *r, const uint8_t key[32], struct dsdn_error *error);
bool range_headers_has_signer(const struct range_headers *r, const uint8_t key[32]);

/* Zero it first. */
struct signed_headers {
    struct signed_header **list; /* by sequence, and then in the order of publication */
    size_t cnt, cap;
    uint64_t height;    /* the highest that was read */
    uint64_t settled;   /* the batches below were final there */
    uint64_t least_lag; /* the lowest origin_lag_max so far */

    /* These are not saved. */
    bool caught_up;          /* a follower that was opened again has passed `height` */
    struct watcher *watcher; /* may have final batches that the follower lacks; may be NULL */
    uint64_t known_from;     /* of a range: earlier ranges have the headers of the sequences below, */
    bool reaches_back;       /* and one was published that only they could judge */

    struct range_headers *range; /* NULL unless a range reads them */
};

/* The three steps after the follower has had a height: its blobs, each batch that was applied, and the number
 * of final batches. */
int signed_headers_read(struct signed_headers *s, struct dsdn_follow *follow,
                        const struct dsdn_da_height *height, struct conduct *cases, struct dsdn_error *error);
void signed_headers_applied(struct signed_headers *s, uint64_t sequence, const uint8_t hash[32]);
void signed_headers_settle(struct signed_headers *s, uint64_t settled);

/* Adds a header whose signature is known to be good. */
int signed_headers_keep(struct signed_headers *s, const uint8_t bytes[DSDN_BATCH_FIXED_LEN], bool applied,
                        struct dsdn_error *error);

/* Hashes all that decides the later cases at sequences that are not final yet. */
void signed_headers_digest(const struct signed_headers *s, uint8_t digest[32]);

void signed_headers_free(struct signed_headers *s); /* leaves it zeroed */

#endif
