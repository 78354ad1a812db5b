/* witness.h: tells a transfer client's owner of the holders that fail a fetch.  The fetch itself turns to
 * another holder, and ends well without a word. */
#ifndef DSDN_SINKS_TRANSFER_WITNESS_H
#define DSDN_SINKS_TRANSFER_WITNESS_H

#include <stdint.h>

struct dsdn_client;

struct dsdn_witness {
    /* The node has answered that it lacks a part of the chunk or that its disk has failed, or has sent wrong
     * bytes.  It may come many times for one copy, and must not call the client. */
    void (*failed)(void *self, const uint8_t chunk[32], const uint8_t node[32]);
    void *self;
};

void dsdn_client_witness(struct dsdn_client *client, struct dsdn_witness witness);

#endif
