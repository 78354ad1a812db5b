/* results.h: what a node keeps of workloads, served as if it were chunks (sinks/transfer/server.h): to
 * anybody who knows the name, since anybody can compute it.
 *
 *     DIR/WORKLOAD/answer   products/compute/workload/answer.h        named by the workload's key
 *     DIR/WORKLOAD/after    the store afterwards       named by dsdn_answer_store_key
 *     DIR/WORKLOAD/withheld while it exists, neither is served: the other nodes of a redundant workload could copy them
 *
 * A file begins with its size (u32) and the hashes of its leaves, so that a small question costs no large
 * reading. */
#ifndef DSDN_SINKS_NODE_RESULTS_H
#define DSDN_SINKS_NODE_RESULTS_H

#include "sinks/transfer/server.h"

#define DSDN_RESULT_WITHHELD "withheld"

/* dsdn_result_write puts 1 to DSDN_CHUNK_MAX bytes, `head` and `body` one behind the other, into such a file,
 * durably. */
int dsdn_result_write(const char *path, struct dsdn_view head, struct dsdn_view body,
                      struct dsdn_error *error);

struct dsdn_results {
    struct dsdn_transfer_store store;
    const char *dir;
    const struct dsdn_transfer_store *chunks;
};

/* dsdn_results_init makes r->store a store that has what `chunks` has, and the results in dir.  Both outlive it.  Its
 * functions may run on any thread, and files may come and go. */
void dsdn_results_init(struct dsdn_results *r, const char *dir, const struct dsdn_transfer_store *chunks);

#endif
