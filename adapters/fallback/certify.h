/* certify.h: what anybody does with the witnesses of a set: gathers their signatures for a batch, one batch at a time;
 * brings those up to date that lack earlier ones, so that any of them can serve the log; and reads from them what he
 * lacks himself.  No socket, no clock:
 *
 *     dsdn_certify_begin(c, &batch, id, &set);
 *     while (dsdn_certify_next(c, now, &out)) send(out.member, out.head, out.body);
 *     an answer came:  dsdn_certify_take(c, member, bytes, len, now)     none came:  dsdn_certify_lost(c, member, why, now)
 *     if (dsdn_certify_done(c, certificate, &len)) ...
 *
 * Members are numbered as the caller has their addresses; who is behind one is learned from what it signs. */
#ifndef DSDN_ADAPTERS_FALLBACK_CERTIFY_H
#define DSDN_ADAPTERS_FALLBACK_CERTIFY_H

#include "log/source.h"
#include "log/state_view.h"
#include "log/fallback_message.h"

#define DSDN_CERTIFY_MEMBERS 256u

struct dsdn_certify_options {
    const uint8_t *genesis; /* hash; outlives it */
    uint32_t members;       /* addresses, at most DSDN_CERTIFY_MEMBERS */
    /* Writes the DSDC of an earlier batch; false: it has no certificate here. */
    bool (*earlier)(void *self, uint64_t sequence, struct dsdn_buffer *out);
    void *self;
};

struct dsdn_certify;

struct dsdn_certify *dsdn_certify_new(const struct dsdn_certify_options *options); /* NULL: no memory */
void dsdn_certify_free(struct dsdn_certify *c);

/* dsdn_certify_begin takes up a batch and the set that is to sign it, both copied; the one before is given up.  The same
 * batch again changes nothing. */
int dsdn_certify_begin(struct dsdn_certify *c, const struct dsdn_batch *batch, uint32_t id,
                       const struct dsdn_signer_set *set, struct dsdn_error *error);

/* dsdn_certify_end forgets the batch: it is done with. */
void dsdn_certify_end(struct dsdn_certify *c);

/* dsdn_certify_batch is the batch that was begun; empty: none. */
struct dsdn_view dsdn_certify_batch(const struct dsdn_certify *c);

/* dsdn_certify_have: batches below `next` are in the caller's log.  bring: members are to have them too.  Those from
 * `next` on are asked for where a member has them; each is asked how far it is every look_ms. */
void dsdn_certify_have(struct dsdn_certify *c, uint64_t next, bool bring, uint32_t look_ms);

/* dsdn_certify_read hands out what a member sent of them: the body of BATCHES, valid until the next call with c.  The first
 * may be one that the caller has: whoever is asked how far it is sends its newest batch along, to be compared.  False:
 * nothing new. */
bool dsdn_certify_read(struct dsdn_certify *c, struct dsdn_view *batches);

struct dsdn_certify_out {
    uint32_t member;
    struct dsdn_view head, body; /* until the next call */
    enum dsdn_witness_ask ask;
};

/* dsdn_certify_blame: what dsdn_certify_read handed out last is false. */
void dsdn_certify_blame(struct dsdn_certify *c, const char *why);

/* dsdn_certify_next names a frame to send; one is under way to a member at a time.  False: nothing now. */
bool dsdn_certify_next(struct dsdn_certify *c, uint64_t now_ms, struct dsdn_certify_out *out);
void dsdn_certify_take(struct dsdn_certify *c, uint32_t member, const uint8_t *frame, size_t len, uint64_t now_ms);
void dsdn_certify_lost(struct dsdn_certify *c, uint32_t member, const char *why, uint64_t now_ms);

/* dsdn_certify_done: enough have signed the batch that was begun; writes the certificate. */
bool dsdn_certify_done(const struct dsdn_certify *c, uint8_t certificate[DSDN_CERTIFICATE_MAX], size_t *len);

/* A transaction that members are to sign, and the functions of sinks/fallback/petition.h that collect its signatures. */
struct dsdn_petition;
struct dsdn_certify_petition {
    struct dsdn_petition *self; /* outlives c, or the next call */
    const struct dsdn_buffer *bundle;
    bool (*wants)(const struct dsdn_petition *self, const uint8_t key[32]);
    void (*take)(struct dsdn_petition *self, const uint8_t key[32], const uint8_t signature[64]);
    void (*refused)(struct dsdn_petition *self, const char *who, const char *why);
};

/* dsdn_certify_petition has members sign it before anything else; NULL: none. */
void dsdn_certify_petition(struct dsdn_certify *c, const struct dsdn_certify_petition *petition);

/* dsdn_certify_lacks: the lowest sequence from `from` on that a member lacks, that `earlier` has no certificate for and that
 * lies below what the caller has: it wants to be certified first.  UINT64_MAX: none. */
uint64_t dsdn_certify_lacks(const struct dsdn_certify *c, uint64_t from);

struct dsdn_certify_member {
    bool known;          /* it answered once */
    uint8_t key[32];
    uint64_t next, height; /* as it says */
    uint64_t heard_ms;   /* when it answered last; 0: never */
    bool lost;           /* it did not answer last time */
    bool vain;           /* it says that it has more than the caller, and gives nothing of use */
    uint64_t took_ms;    /* its newest answer */
    uint64_t lies;       /* signatures that do not verify, and batches that the caller found wrong */
    struct dsdn_error trouble; /* why it did not sign or answer last time; code 0: it did */
};
const struct dsdn_certify_member *dsdn_certify_member(const struct dsdn_certify *c, uint32_t member);
/* How many keys of the set have answered within a minute and a half. */
uint32_t dsdn_certify_present(const struct dsdn_certify *c, const struct dsdn_signer_set *set,
                              uint64_t now_ms);
/* How many signatures a certificate of the newest set needs. */
uint32_t dsdn_certify_needed(const struct dsdn_certify *c);

#endif
