/* replica.h: one shard on one node: its consensus (products/phantom/seat/seat.h), connected to the disk and the peers. */
#ifndef PHANTOM_NODE_REPLICA_H
#define PHANTOM_NODE_REPLICA_H

#include "products/phantom/node/log.h"
#include "products/phantom/node/outcomes.h"
#include "products/phantom/node/vertices.h"

struct phantom_node;

struct phantom_replica {
    struct phantom_node *node;
    uint8_t shard;
    struct dsdn_catalogue catalogue; /* Phantom's, with a `check` that is timed */
    struct phantom_log log;
    struct phantom_vertices *store;
    struct phantom_seat *seat;
    struct phantom_outcomes *outcomes;

    uint64_t epoch, pruned_ms;
    uint64_t grown_to, grown_ms; /* the length of the log, and since when it has that */
    bool has_grown, stalled;
    struct dsdn_buffer bitmap;
    struct dsdn_buffer unfinished; /* what is counted in the metrics once its batch is on disk */
};

int phantom_replica_open(struct phantom_node *node, uint32_t shard, const struct dsdn_genesis *genesis, struct phantom_replica **replica,
                         struct dsdn_error *error);
/* NULL is fine. */
void phantom_replica_close(struct phantom_replica *r);

/* Runs the consensus, and makes new batches durable.  After an error the node must stop. */
int phantom_replica_tick(struct phantom_replica *r, struct dsdn_error *error);

/* Submits a user's event, unless it is known to be applied or the state refuses it.  *id is set in any case.  *refusal is OK, or the
 * outcome that the event would have now.  The errors are those of phantom_seat_submit. */
int phantom_replica_submit(struct phantom_replica *r, const struct dsdn_frame *event, uint8_t id[32], dsdn_outcome *refusal,
                           struct dsdn_error *error);

/* Calls `found` for the applied events, other than derived ones, of the durable batches from *next on, and advances *next.  It reads at
 * most `most` batches, and about 1 MiB. */
int phantom_replica_scan(struct phantom_replica *r, uint64_t *next, size_t most,
                         int (*found)(void *self, const struct dsdn_prepared *batch, uint32_t op, struct dsdn_error *error), void *self,
                         struct dsdn_error *error);

static inline bool phantom_replica_is_final(const struct phantom_replica *r, const struct phantom_outcome *o)
{
    return !o->pending && o->sequence < r->log.durable;
}

static inline const struct dsdn_state *phantom_replica_state(const struct phantom_replica *r)
{
    return dsdn_engine_state(r->log.engine);
}

/* The time that this process has spent in stateless checks. */
uint64_t phantom_replica_check_ns(void);

#endif
