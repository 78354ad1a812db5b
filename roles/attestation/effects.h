/* effects.h: what other features do to benchmarks and miners. */
#ifndef DSDN_ROLES_ATTESTATION_EFFECTS_H
#define DSDN_ROLES_ATTESTATION_EFFECTS_H

#include "roles/reducers.h"

/* dsdn_bench_spot_check makes a node's next benchmark due as soon as bench_retry_ms allows. */
void dsdn_bench_spot_check(struct dsdn_state *s, const uint8_t node[32]);

/* dsdn_bench_migrate makes a benchmark due for each worker that claims a GPU, when protocol 6.0.0 begins. */
void dsdn_bench_migrate(struct dsdn_context *c);

/* dsdn_miners_share divides base units among the miners by weight.  They are minted when a miner is paid. */
void dsdn_miners_share(struct dsdn_state *s, uint64_t units);

/* dsdn_miner_stop pays a node what it has mined and sets its weight to 0.  It does nothing to a node that does not mine. */
void dsdn_miner_stop(struct dsdn_state *s, const uint8_t node[32]);

#endif
