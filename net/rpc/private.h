/* private.h: what the parts of the carrier share.  carrier.c has the loop and the queue, outbound.c sends requests, and
 * inbound.c serves them. */
#ifndef DSDN_NET_RPC_PRIVATE_H
#define DSDN_NET_RPC_PRIVATE_H

#include "net/link/dial.h"
#include "net/link/listener.h"
#include "net/rpc/carrier.h"
#include "net/rpc/wire.h"

#include <stdlib.h>

/* An entry of the queue.  It is part of the request that it is about, so the queue needs no memory. */
struct carrier_event {
    struct carrier_event *next;
    struct dsdn_carry_in in;
};

/* Watches one descriptor at a time.  Set the first group and zero the rest. */
struct carrier_watch {
    struct dsdn_carry *carrier;
    void (*ready)(void *self, int events); /* UV_READABLE, UV_WRITABLE, UV_DISCONNECT; all of them after an error */
    void *self;

    uv_poll_t *poll;
    int events;
};

struct dsdn_carry {
    struct dsdn_carry_options options;
    struct identity *own_identity;
    uv_loop_t loop;
    uv_timer_t tick;
    int alarm_fd; /* makes the loop's descriptor readable when a timer of the loop is due */
    struct carrier_watch alarm;
    uint64_t alarm_ms; /* UINT64_MAX: not set */
    bool running;      /* inside the loop */
    bool has_run;      /* since the queue was last found empty */
    struct carrier_event *first, **last;

    struct outbound *outbounds;

    struct listener *own_listener, *shared_listener;
    struct inbound *inbounds; /* newest first */
    uint32_t inbound_cnt, waiting_cnt, busy_cnt;
    uint64_t turns;
    struct request_slot *slots, *free_slots;
};

/* False: no memory.  End a watch before its descriptor is closed or replaced. */
bool carrier_watch(struct carrier_watch *w, int fd, int events);
void carrier_unwatch(struct carrier_watch *w);

void carrier_push(struct dsdn_carry *c, struct carrier_event *event);
/* carrier_schedule ends every call from outside that may have changed a watch or added a connection. */
void carrier_schedule(struct dsdn_carry *c);
/* carrier_need_identity makes sure that options.identity is set. */
int carrier_need_identity(struct dsdn_carry *c, struct dsdn_error *error);

/* outbound_finish frees the place of a request whose event has left the queue.  False: it was cancelled. */
bool outbound_finish(struct carrier_event *event);
void outbound_tick(struct dsdn_carry *c, uint64_t now_ms);
void outbound_close_all(struct dsdn_carry *c);

/* inbound_resume gives free slots to the requests that have waited longest. */
void inbound_resume(struct dsdn_carry *c);
void inbound_tick(struct dsdn_carry *c, uint64_t now_ms);
void inbound_close_all(struct dsdn_carry *c);

#endif
