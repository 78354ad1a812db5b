/* midstates.h: computes the SHA-256 of a chunk in vector lanes.
 *
 * SHA-256 is serial: each block needs the state after the one before.  A *midstate* is that state at a
 * multiple of 16 KiB.  Whoever is told the midstates of a leaf can hash its sixteen spans side by side, and
 * confirm that each ends where the next begins.  The result is a *link*: from this state, the leaf leads to
 * that one.  A running hash follows a link only from that very state, so a false midstate can cost time but
 * never change a hash. */
#ifndef DSDN_LOG_MIDSTATES_H
#define DSDN_LOG_MIDSTATES_H

#include "log/chunk_tree.h"

enum { DSDN_LEAF_SPANS = 16, DSDN_SPAN_BYTES = DSDN_LEAF_BYTES / DSDN_LEAF_SPANS };

/* Of a full leaf.  Each is the eight words of FIPS 180-4, big-endian. */
struct dsdn_midstates {
    uint8_t before[DSDN_LEAF_SPANS][32];
};

struct dsdn_leaf_link {
    bool is_valid;
    uint8_t from[32], to[32];
};

/* True on a processor that has lanes and no SHA-256 instructions.  The functions below work on any. */
bool dsdn_midstates_are_faster(void);

/* Hashes a full leaf.  The link is invalid if some span does not end at the next midstate. */
struct dsdn_leaf_link dsdn_midstates_link(const struct dsdn_midstates *midstates, const uint8_t *leaf);

/* These take running hashes that have had a multiple of 64 bytes. */

void dsdn_sha256_midstate(const struct dsdn_sha256 *s, uint8_t out[32]);

/* Continues the hash with the link's leaf.  False, and no change: the link is invalid or begins elsewhere. */
bool dsdn_sha256_follow(struct dsdn_sha256 *s, const struct dsdn_leaf_link *link);

/* Continues each of up to DSDN_SHA256_LANES_MAX hashes with a span of its own. */
void dsdn_sha256_update_spans(struct dsdn_sha256 *each, const uint8_t *const *spans, size_t cnt);

#endif
