/* Sixteen lanes.  The build compiles this file for AVX-512. */
#include "log/hash/backend.h"

#if defined(__x86_64__)
#define LANES 16
#include "log/hash/lane_pair.h"
#include "log/hash/lane_streams.h"

const struct dsdn_sha256_backend dsdn_sha256_avx512 = {
    .name = "avx512", .needs = DSDN_CPU_AVX512, .lanes = LANES, .many = lanes_many, .nodes = lanes_nodes, .counted = lanes_counted,
    .two = lanes_two, .streams = lanes_streams};
#endif
