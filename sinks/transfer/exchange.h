/* exchange.h: a client at work over a carrier: what every program that fetches or sends chunks does between
 * the two.
 *
 *     the carrier's descriptor can be read, timer:
 *         while (dsdn_carry_next(carrier, &in)) {
 *             dsdn_exchange_take(&x, &in, now);      ANSWER and LOST; REQUEST is a node's own
 *             dsdn_carry_release(carrier, &in);
 *         }
 *         set the timer to dsdn_exchange_step(&x, now)
 *
 * and dsdn_exchange_step again after a transfer was begun or stopped. */
#ifndef DSDN_SINKS_TRANSFER_EXCHANGE_H
#define DSDN_SINKS_TRANSFER_EXCHANGE_H

#include "sinks/transfer/client.h"
#include "sinks/transfer/pin.h"

/* The caller's memory; plain. */
struct dsdn_exchange {
    struct dsdn_client *client;
    struct dsdn_carry *carrier;
    /* Writes HOST:PORT of a node, as the log has it; false: it has none. */
    bool (*address)(void *self, const uint8_t node[32], char *out, size_t cap);
    /* Takes LEAVES, LEAF, EVIDENCE and DONE.  May begin and stop transfers once it has used *out. */
    void (*take)(void *self, const struct dsdn_client_out *out);
    void *self;
    /* NULL: no node is pinned. */
    struct pin (*pin)(void *self, const uint8_t node[32]);
};

/* dsdn_exchange_take gives an ANSWER or LOST to the client, and hands out what comes of it: the bytes of *in
 * are not needed afterwards.  Anything else is left alone. */
void dsdn_exchange_take(struct dsdn_exchange *x, const struct dsdn_carry_in *in, uint64_t now_ms);

/* dsdn_exchange_step does all that there is to do now; returns when to call it again at the latest,
 * UINT64_MAX: after the next event. */
uint64_t dsdn_exchange_step(struct dsdn_exchange *x, uint64_t now_ms);

#endif
