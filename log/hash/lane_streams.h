/* lane_streams.h: lanes.h, and a running hash in each lane. */
#ifndef DSDN_LOG_HASH_LANE_STREAMS_H
#define DSDN_LOG_HASH_LANE_STREAMS_H

#include "log/hash/lanes.h"

static void lanes_streams(uint32_t (*states)[8], const uint8_t *const *bytes, size_t cnt, size_t blocks)
{
    const uint8_t *at[LANES];
    vector state[8];
    for (size_t l = 0; l < LANES; l++) {
        const size_t stream = l < cnt ? l : 0; /* an idle lane repeats the first */
        at[l] = bytes[stream];
        for (size_t i = 0; i < 8; i++) state[i][l] = states[stream][i];
    }
    hash_blocks(state, at, blocks);
    for (size_t l = 0; l < cnt; l++)
        for (size_t i = 0; i < 8; i++) states[l][i] = state[i][l];
}

#endif
