/* witness.h: what a validator or the emergency store does with what it is asked (message.h; protocol.md, sections 3, 8
 * and 9): it follows the log itself, vouches for a batch only when it would apply it, writes it down before it signs,
 * signs at most one batch of a sequence, and serves what it has to everybody.
 *
 * It needs no list of who may ask: the authority's signature admits a batch, before anything costly is done.
 *
 * No socket and no clock.  One thread, which also feeds the follower. */
#ifndef DSDN_SINKS_FALLBACK_WITNESS_H
#define DSDN_SINKS_FALLBACK_WITNESS_H

#include "sinks/fallback/approve.h"
#include "sinks/fallback/shelf.h"
#include "sinks/publish/signer.h"
#include "statemachine/follow.h"

struct dsdn_witness_options {
    const struct dsdn_catalogue *catalogue;
    const uint8_t *genesis; /* hash */
    struct dsdn_follow *follow;
    struct dsdn_shelf *shelf;
    struct dsdn_signer_file *signer;
    const struct dsdn_sign_key *key; /* that of the signer's file */
    /* Did the operator agree to these members of the next quorum set (approve.h)?  NULL: to none. */
    bool (*agreed)(void *self, const struct dsdn_list *members);
    /* Whom the operator wants in place of a lost authority (takeover.h); false, or NULL: nobody. */
    bool (*heir)(void *self, uint8_t key[32]);
    /* It has signed a transaction of the quorum as its author, which takes the key's next nonce.  May be NULL. */
    void (*authored)(void *self);
    void *self;
    /* Bytes that readers get at once, all together, before they are slowed down; one gets no more of it than stays for all
     * others.  0: 64 MiB. */
    size_t read_most;
};

struct dsdn_witness;

/* All of the options outlive it.  NULL: no memory. */
struct dsdn_witness *dsdn_witness_new(const struct dsdn_witness_options *options);
void dsdn_witness_free(struct dsdn_witness *w);

/* dsdn_witness_answer writes the answer to one frame into out, whatever the frame is; from: a number for the address that asks;
 * time_ms: Unix time.  It fails only when nothing can be promised any more: disk, memory, a damaged log. */
int dsdn_witness_answer(struct dsdn_witness *w, uint64_t from, const uint8_t *frame, size_t len, uint64_t time_ms,
                        struct dsdn_buffer *out, struct dsdn_error *error);

/* dsdn_witness_approve is dsdn_approve with what this witness knows. */
enum dsdn_witness_answer dsdn_witness_approve(struct dsdn_witness *w, struct dsdn_view body, uint64_t time_ms, uint8_t signature[64],
                                              struct dsdn_error *why);

/* dsdn_witness_turn forgets what is settled, and looks how long the authority has been silent: call it whenever the
 * follower was fed.  away: the primary cannot be read now. */
int dsdn_witness_turn(struct dsdn_witness *w, uint64_t time_ms, bool away, struct dsdn_error *error);

/* Which set the key belongs to now; false: to none, so nothing is signed. */
bool dsdn_witness_member(const struct dsdn_witness *w, uint32_t *set);

/* dsdn_witness_saw tells of a blob of the primary, and _applied of a batch that the log got, once the follower had it: their
 * certificates say whether `signer` has all that the key signed (past.h).  _current: the log has all that the primary has, or,
 * while that is away, the other members. */
void dsdn_witness_saw(struct dsdn_witness *w, const uint8_t *bytes, size_t len);
void dsdn_witness_applied(struct dsdn_witness *w, uint64_t sequence, const uint8_t hash[32]);
void dsdn_witness_current(struct dsdn_witness *w);

struct dsdn_witness_stats {
    uint64_t signed_cnt, kept, refused, waited, read; /* answers */
    struct dsdn_error refusal;                        /* the newest */
    bool full; /* the disk had no room for what was to be signed or kept, and the log lacks that batch still */
    struct dsdn_error past; /* why nothing is signed before batch `from`: the key signed what is not known here; code 0: it is */
    uint64_t from;          /* UINT64_MAX: not known yet */
};
void dsdn_witness_stats(const struct dsdn_witness *w, struct dsdn_witness_stats *stats);

#endif
