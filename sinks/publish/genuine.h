/* genuine.h: tells a batch from a forged copy.  Anyone can post a blob with the header of somebody else's
 * batch, and the batch hash covers only the header, so a matching hash proves nothing about the rest. */
#ifndef DSDN_SINKS_PUBLISH_GENUINE_H
#define DSDN_SINKS_PUBLISH_GENUINE_H

#include "log/batch.h"

struct dsdn_follow;

/* Returns BODY_HASH unless the body is the one that the header names. */
int dsdn_genuine_body(const struct dsdn_batch *batch, struct dsdn_error *error);

/* Checks the publisher's signature (SIGNATURE) and then the body.  A takeover has no publisher: only its
 * body is checked. */
int dsdn_genuine_batch(const struct dsdn_batch *batch, struct dsdn_error *error);

/* Returns whether the certificate is valid for the batch under the set that `follow` would check it with. */
bool dsdn_genuine_certificate(struct dsdn_follow *follow, const struct dsdn_certificate *certificate,
                              const struct dsdn_batch *batch);

#endif
