/* link.h: a multiplexer on a libuv loop, over a dsdn-svc/1 connection or a guest's channel.
 *
 * A link sends once for each turn of the loop.  When it ends, its streams are reset with MUX_LOST, or MUX_UNREACHED if it never
 * connected, and then `ended` is called.  A command without a loop makes one, and runs it while it waits (call.h).  One thread. */
#ifndef DSDN_NET_MUX_LINK_H
#define DSDN_NET_MUX_LINK_H

#include "net/link/dial.h"
#include "net/mux/mux.h"

#include <uv.h>

#define MUX_LINK_SILENCE_MS 30000u
#define MUX_LINK_PATIENT    UINT32_MAX /* as silence_ms: no pings, and no limit */

struct mux_link;

struct mux_link_options {
    uv_loop_t *loop;
    uint32_t streams_max;  /* as in mux_options */
    mux_accept_fn *accept; /* as in mux_options */
    /* It ends after so long without a byte or a connection, and pings after a third of it.  0: MUX_LINK_SILENCE_MS. */
    uint32_t silence_ms;
    bool prompt; /* replies leave as soon as the input is handled, and not in the loop's next turn */
    /* Called at most once, from the loop.  The owner still has to call mux_link_close, here or later.  May be NULL. */
    void (*ended)(void *self, const char *why);
    void *self;
};

struct mux_target {
    uint8_t key[32];           /* of the node that must answer */
    const char *address;       /* HOST:PORT; may be NULL or empty if the dialer has a finder */
    struct identity *identity; /* what the node sees as the caller; must live until the link is closed */
    struct dialer *dialer;     /* one with a finder also reaches nodes behind NAT.  NULL: its own */
};

/* These return NULL without memory.  They own the connection or descriptor in any case. */
struct mux_link *mux_link_dial(const struct mux_link_options *options, const struct mux_target *target);
/* For the handler of listener_handle(CONNECTION_SERVICE). */
struct mux_link *mux_link_accept(const struct mux_link_options *options, struct connection *c);
struct mux_link *mux_link_over(const struct mux_link_options *options, int fd, bool initiator);
/* mux_link_close may be called from any callback; `accept` and `ended` are not called after it.  The loop must run once more: the link
 * then sends what it can without waiting, and resets the streams that are left.  NULL is fine. */
void mux_link_close(struct mux_link *l);

/* mux_link_open is mux_open, and works while the link is still connecting.  NULL also when the link has ended. */
struct mux_stream *mux_link_open(struct mux_link *l, uint8_t kind, const void *head, size_t head_len);
/* mux_link_flush sends what it can at once, for an owner that is about to block.  It may call `ended`.  Not from a callback of the link. */
void mux_link_flush(struct mux_link *l);
/* The other end, with the key that it proved.  NULL: there is no connection. */
const struct connection_remote *mux_link_remote(const struct mux_link *l);
/* NULL, or why it has ended. */
const char *mux_link_failure(const struct mux_link *l);
size_t mux_link_stream_count(const struct mux_link *l);
/* Opening and closing streams have no flow control.  Whoever does so for strangers must stop while this is true, or the link fails. */
bool mux_link_is_congested(const struct mux_link *l);
uv_loop_t *mux_link_loop(const struct mux_link *l);

#endif
