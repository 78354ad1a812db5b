/* Eight lanes.  The build compiles this file for AVX2. */
#include "log/hash/backend.h"

#if defined(__x86_64__)
#define LANES 8
#include "log/hash/lane_streams.h"

const struct dsdn_sha256_backend dsdn_sha256_avx2 = {
    .name = "avx2", .needs = DSDN_CPU_AVX2, .lanes = LANES, .many = lanes_many, .nodes = lanes_nodes, .counted = lanes_counted,
    .streams = lanes_streams};
#endif
