/* petition.h: a bundle with one event that several members of a quorum set have to sign before the log takes
 * it (docs/rules/README.md, "Quorum agrees"): all but one inside the event, as its `approvals`, and then
 * the last one, its author, the bundle.
 *
 * Whoever wants it begins it, hands its bytes to the members (message.h, APPROVE), and gives back what they
 * sign.  No socket, no clock. */
#ifndef DSDN_SINKS_FALLBACK_PETITION_H
#define DSDN_SINKS_FALLBACK_PETITION_H

#include "log/batch.h"
#include "log/codec.h"
#include "log/source.h"

#define DSDN_PETITION_SIGNERS 255u

/* Zeroed: none. */
struct dsdn_petition {
    uint8_t genesis[32];       /* hash */
    struct dsdn_buffer bundle; /* as it will stand in the log; signatures that are missing are zero */
    size_t approvals;          /* where in it the list of {key, signature} begins */
    uint32_t cnt;              /* entries of that list */
    bool done;
    struct dsdn_error refusal; /* why a member did not sign; code 0: none refused */
};

/* The list of approvals in a decoded event; NULL: it has none. */
struct dsdn_list *dsdn_petition_approvals(uint32_t event, void *fields);

/* dsdn_petition_begin takes the place of the one before.  event: its index in dsdn_event_table; fields: its
 * struct, whose `approvals` are filled in here.  signers: cnt keys, ascending, the first one is the author.
 * TOO_LARGE, NO_MEMORY; USAGE for an event without approvals. */
int dsdn_petition_begin(struct dsdn_petition *p, const uint8_t genesis[32], uint32_t event, void *fields,
                        uint64_t nonce, uint64_t valid_until, const uint8_t *signers, uint32_t cnt,
                        struct dsdn_error *error);
void dsdn_petition_end(struct dsdn_petition *p);

/* dsdn_petition_wants: is it this key's turn to sign?  The author's is the last one. */
bool dsdn_petition_wants(const struct dsdn_petition *p, const uint8_t key[32]);

/* dsdn_petition_take puts in what the key signed; a signature that does not verify counts as a refusal. */
void dsdn_petition_take(struct dsdn_petition *p, const uint8_t key[32], const uint8_t signature[64]);
void dsdn_petition_refused(struct dsdn_petition *p, const char *who, const char *why);

/* Initializes a struct dsdn_certify_petition (adapters/fallback/certify.h). */
#define DSDN_PETITION_CALLBACKS(p) {(p), &(p)->bundle, dsdn_petition_wants, dsdn_petition_take, dsdn_petition_refused}

#endif
