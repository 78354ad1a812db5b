/* signing_request.h: a draft for keys that never touch a network (docs/reference/governance.md).
 *
 *     {"signing_request": 1, "transaction": DRAFT, "bundle": HEX, "genesis": HEX}
 *
 * The genesis is there in canonical bytes, so that a signer sees the network without trusting the file: all
 * signatures cover its hash.  The author's signature covers the others, so it comes last.  It adds `bundle`,
 * which anybody can submit.
 *
 * A parameter change names the exact height at which it takes effect, and nobody knows how long the
 * signatures will take.  So a request of version 2 also has `sooner`, an array of {"transaction", "bundle"}:
 * the same transaction for earlier heights, in rising order.  Each signer signs them all, and the sender
 * takes the first that can still reach the log in time.  They share one nonce, so at most one of them is
 * applied. */
#ifndef DSDN_SINKS_PUBLISH_SIGNING_REQUEST_H
#define DSDN_SINKS_PUBLISH_SIGNING_REQUEST_H

#include "log/genesis.h"
#include "log/source.h"
#include "sinks/publish/draft.h"

enum { SIGNING_REQUEST_HEIGHTS_MAX = 64 };

struct signing_request {
    struct dsdn_genesis genesis;
    struct dsdn_draft draft;
    struct dsdn_buffer bundle;      /* empty until the author has signed */
    struct signing_request *sooner; /* these have only a draft and a bundle */
    uint32_t sooner_cnt;
};

bool signing_request_is(struct dsdn_view text);

/* MALFORMED if the parts do not belong together.  Free the request after a failure too. */
int signing_request_read(struct signing_request *r, struct dsdn_view text, struct dsdn_error *error);
void signing_request_free(struct signing_request *r);
void signing_request_write(const struct signing_request *r, struct dsdn_text *t);

/* Writes a new request to a file. */
int signing_request_create(const char *path, const struct dsdn_genesis *genesis,
                           const struct dsdn_draft *draft, struct dsdn_error *error);

/* The same for a request that is made already; its own genesis is not used. */
int signing_request_save(const char *path, const struct dsdn_genesis *genesis,
                         const struct signing_request *r, struct dsdn_error *error);

/* Makes a request, without a genesis, for these rising heights from an unsigned draft of parameter changes.
 * Free it after a failure too. */
int signing_request_at_heights(struct signing_request *r, const struct dsdn_draft *draft,
                               const uint64_t *heights, uint32_t cnt, struct dsdn_error *error);
/* The height of all its events; 0 unless they are parameter changes for one height. */
uint64_t signing_request_height(const struct signing_request *r);
/* Whether two drafts have only parameter changes, and differ at most in their heights and signatures. */
bool signing_request_same_changes(const struct dsdn_draft *a, const struct dsdn_draft *b);
/* The first of its transactions for this height or a later one, or else the last. */
const struct signing_request *signing_request_choose(const struct signing_request *r, uint64_t height);

/* A key that can sign now, or NULL if the request is complete. */
const uint8_t *signing_request_next(const struct signing_request *r);

/* AUTHORITY: the request does not name this key.  SIGNATURE: it is the author's, and another is missing. */
int signing_request_check_signer(const struct signing_request *r, const uint8_t key[32],
                                 struct dsdn_error *error);
int signing_request_sign(struct signing_request *r, const struct dsdn_sign_key *key,
                         struct dsdn_error *error);

#endif
