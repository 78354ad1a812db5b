/* stall.h: notices that the log stands still although the DA layer makes blocks.
 *
 * An idle sequencer may be silent for minutes, so the validator asks a coordinator whether transactions wait. */
#ifndef DSDN_NETWORK_VALIDATOR_STALL_H
#define DSDN_NETWORK_VALIDATOR_STALL_H

#include "services/host/host.h"

struct stall {
    uint64_t idle_ms;            /* the longest pause so far that an idle sequencer may make */
    uint64_t sequence;           /* of the missing batch; the rest is reset when it arrives */
    const char *work;            /* what waits for it; NULL: nothing is known to */
    uint64_t work_ms;            /* when that was first seen */
    struct dsdn_http_call *call; /* GET /status */
    uint64_t ask_ms;
    uint32_t coordinator;        /* the one to ask; it changes until one is ready */
    bool found_none, pool_waits; /* of the latest request */
};

void stall_turn(struct stall *s, struct host *h, const uint8_t validator[32], uint64_t now_ms);
void stall_health(const struct stall *s, const struct host *h, struct health *health);
void stall_close(struct stall *s, struct host *h);

#endif
