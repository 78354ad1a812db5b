/* simd.c: SHA-256 in eight lanes, which are two vectors of WebAssembly. */
#include "products/audit/browser/verifier.h"

#include "log/hash/plan.h"

#define LANES 8
#include "log/hash/lanes.h"

void verifier_use_simd(void)
{
    static const struct dsdn_sha256_backend simd = {
        .name = "simd128", .lanes = LANES, .many = lanes_many, .nodes = lanes_nodes, .counted = lanes_counted};
    static struct dsdn_hash_plan plan;
    plan = dsdn_hash_plan_make(NULL, &simd); /* runs the self-test */
    dsdn_hash_plan_use(&plan);
}
