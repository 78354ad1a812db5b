/* trust.h: which chain of Celestia headers an audit has, and who has vouched for it.
 *
 * The record starts empty, and an empty record supports no claim about Celestia.  Whoever has done a check
 * adds its result with one of the functions below.  A saved log keeps the record between runs
 * (heights/trust_file.h), and the verdict reads nothing else about trust.
 *
 * Each header that an audit reads names the hash of the one before.  So all of them form one chain, the
 * audit's own, and whoever vouches for one header vouches for all below it. */
#ifndef DSDN_AUDIT_VERDICT_TRUST_H
#define DSDN_AUDIT_VERDICT_TRUST_H

#include "log/batch.h"

enum voucher {
    VOUCHER_BASE, /* the genesis, the trusted state, or an installed network file */
    VOUCHER_TICKET,
    VOUCHER_USER, /* with --trusted-header */
    VOUCHER_WITNESS,
    VOUCHERS
};

/* The highest header that one voucher has named.  linked <= header.height, and linked <= reach. */
struct vouch {
    struct dsdn_origin header; /* height 0: it has named none */
    uint64_t given_ms;         /* when, by this machine's clock */
    uint64_t linked;           /* up to this height, the own chain is known to lead to that header */
    /* The vouch holds up to this height, whose header has this time.  Above `linked` it rests on signatures
     * that were checked within Celestia's trusting period. */
    uint64_t reach, reach_ms;
};

enum anchor_kind {
    ANCHOR_NONE,   /* the headers have led to no trusted one */
    ANCHOR_SOURCE, /* only the source has named it, which proves nothing */
    ANCHOR_PRIOR,  /* an earlier run has reached it */
    ANCHOR_BASE,
    ANCHOR_TICKET,
    ANCHOR_USER
};

/* The trusted header.  Lower headers lead to it by their hashes, and higher ones follow by signatures. */
struct anchor {
    struct dsdn_origin header;
    enum anchor_kind kind;
};

/* A pin has shown a valid header of another chain. */
struct conflict {
    uint64_t height; /* the lowest at which the chains are known to differ; 0: there is no conflict */
    uint8_t ours[32], theirs[32];
    enum voucher by;
};

enum { TRAIL_LEN = 24 };

struct trust {
    struct dsdn_origin top; /* the highest header of the own chain; height 0: it has none */
    /* Slot k has the newest header whose height ends in k zero bits, so they thin out with age. */
    struct dsdn_origin trail[TRAIL_LEN];
    /* A run has read heights above this one again, and has stopped before it met a header that the record
     * has.  So they may be of another chain than `top`.  0: there is no such doubt. */
    uint64_t parted;
    uint64_t exact_from; /* from this height on, all misconduct was searched for; 0: at no height */
    struct anchor anchor;
    struct vouch vouches[VOUCHERS];
    struct conflict conflict;
};

#define TRUST_ALL_HEIGHTS 1u /* for exact_from */

static inline bool header_is(const struct dsdn_origin *a, const struct dsdn_origin *b)
{
    return a->height == b->height && dsdn_equal32(a->hash, b->hash);
}

struct dsdn_origin header_make(uint64_t height, uint64_t time_ms, const uint8_t hash[32]);

/* ---- adding to it ---- */

/* The own chain has this header.  One below `top` only links a vouch that names it. */
void trust_grow(struct trust *t, const struct dsdn_origin *header);

/* The own chain has this header, and the higher ones follow from it by signatures. */
void trust_anchor(struct trust *t, const struct anchor *anchor, uint64_t now_ms);

/* A voucher has named `header`.  `own` is the same header of the own chain, or a lower one that leads to it.
 */
void trust_vouch(struct trust *t, enum voucher by, const struct dsdn_origin *header,
                 const struct dsdn_origin *own, uint64_t now_ms);

/* Lets each vouch that has not expired cover the signed headers above it. */
void trust_extend(struct trust *t, uint64_t now_ms);

/* Forgets what is known above a height.  time_ms is that of its header, or an earlier time. */
void trust_cut(struct trust *t, uint64_t height, uint64_t time_ms);

/* ---- asking it ---- */

/* The nearest header of the own chain at or below a height, or at or above it.  Height 0: there is none. */
struct dsdn_origin trust_below(const struct trust *t, uint64_t height);
struct dsdn_origin trust_above(const struct trust *t, uint64_t height);

/* The header that the own chain has at a height, or must have when it gets there.  NULL: it is not known. */
const struct dsdn_origin *trust_expects(const struct trust *t, uint64_t height);

/* Whether the heights up to this one are Celestia's only on the word of whoever made a ticket. */
bool trust_rests_on_ticket(const struct trust *t, uint64_t height);

/* The vouch that reaches highest, among those that count for a verdict up to this height. */
const struct vouch *trust_best_vouch(const struct trust *t, uint64_t height);

bool trust_has_expired(uint64_t header_ms, uint64_t now_ms);

static inline uint64_t trust_witnessed(const struct trust *t)
{
    return t->vouches[VOUCHER_WITNESS].linked;
}

#endif
