/* signing_request.h: a draft for keys that never touch a network (docs/how-to/govern-a-network.md).
 *
 *     {"signing_request": 1, "transaction": DRAFT, "bundle": HEX, "genesis": HEX}
 *
 * The genesis is there in canonical bytes, so that a signer sees the network without trusting the file: all
 * signatures cover its hash.  The author's signature covers the others, so it comes last.  It adds `bundle`,
 * which anybody can submit. */
#ifndef DSDN_SINKS_PUBLISH_SIGNING_REQUEST_H
#define DSDN_SINKS_PUBLISH_SIGNING_REQUEST_H

#include "log/genesis.h"
#include "log/source.h"
#include "sinks/publish/draft.h"

struct signing_request {
    struct dsdn_genesis genesis;
    struct dsdn_draft draft;
    struct dsdn_buffer bundle; /* empty until the author has signed */
};

bool signing_request_is(struct dsdn_view text);

/* MALFORMED if the parts do not belong together.  Free the request after a failure too. */
int signing_request_read(struct signing_request *r, struct dsdn_view text, struct dsdn_error *error);
void signing_request_free(struct signing_request *r);
void signing_request_write(const struct signing_request *r, struct dsdn_text *t);

/* Writes a new request to a file. */
int signing_request_create(const char *path, const struct dsdn_genesis *genesis,
                           const struct dsdn_draft *draft, struct dsdn_error *error);

/* A key that can sign now, or NULL if the request is complete. */
const uint8_t *signing_request_next(const struct signing_request *r);

/* AUTHORITY: the request does not name this key.  SIGNATURE: it is the author's, and another is missing. */
int signing_request_check_signer(const struct signing_request *r, const uint8_t key[32],
                                 struct dsdn_error *error);
int signing_request_sign(struct signing_request *r, const struct dsdn_sign_key *key,
                         struct dsdn_error *error);

#endif
