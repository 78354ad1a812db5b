/* check.h: one health check of a node, over a connection of its own: connect, authenticate the node, and
 * request one random block of a chunk.  Nothing waits; the caller polls until the check is over. */
#ifndef DSDN_SINKS_TRANSFER_CHECK_H
#define DSDN_SINKS_TRANSFER_CHECK_H

#include "roles/authority/decline.h"
#include "sinks/transfer/client.h"
#include "sinks/transfer/pin.h"

struct dsdn_check_options {
    const uint8_t *genesis;          /* 32 bytes */
    const struct dsdn_sign_key *key; /* outlives the check */
    const uint8_t *random;           /* 64 fresh random bytes */
    const char *address;             /* HOST:PORT; outlives the check */
    struct pin pin;
    struct dialer *dialer;           /* as in dsdn_carry_options */
    struct dsdn_fetch chunk;         /* as for dsdn_client_challenge; size 0: only authenticate the node */
    bool progress;                   /* ask how much of the chunk it has, and for no block */
    bool whole_leaf;                 /* read a random leaf as a download would, and no block */
};

struct dsdn_check {
    struct dsdn_client *client;
    struct dsdn_carry *carrier;
    const char *address;
    struct pin pin;
    bool wants_block;
    bool over;
    bool reached; /* the node has proved its identity */
    bool passed;
    bool absent; /* it says that it does not have the chunk */
    struct dsdn_have have; /* with options.progress, if it passed */
    enum dsdn_decline declines;
    struct dsdn_error error; /* why it did not pass */
};

/* dsdn_check_begin fails only for local reasons (NO_MEMORY, IO).  dsdn_check_end is due in either case. */
int dsdn_check_begin(struct dsdn_check *c, const struct dsdn_check_options *o, uint64_t now_ms,
                     struct dsdn_error *error);
/* dsdn_check_poll returns true when the check is over. */
bool dsdn_check_poll(struct dsdn_check *c, uint64_t now_ms);
void dsdn_check_end(struct dsdn_check *c);

#endif
