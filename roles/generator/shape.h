/* shape.h: generates the log of a working storage network, for benchmarks and for tests that need an old network.
 *
 * Users pay rent and upload files of 16 KiB, the sequencer assigns three replicas, nodes prove them, and every fifth file is
 * deleted.  Nodes send heartbeats, roots are declared, and an idle sequencer publishes an empty batch every minute.  No event is
 * rejected.  The proportions are those of the simulator's scenario `typical`, which runs the real services:
 *
 *     shape   nodes  uploads                  events per batch       signatures per event  bytes per event
 *     quiet   12     15 an hour               2 (60 % are empty)     0.9                   550
 *     busy    6      32 users without pause   30                     0.3                   410
 *
 * With `committee`, it is a public network with the parameters of the profile mainnet.  Four validators report
 * in every window, and their coordinators make a new key for the sequencer every six hours.
 *
 * The same options and the same headers of the primary give the same bytes.  All keys follow from the seed. */
#ifndef DSDN_ROLES_GENERATOR_SHAPE_H
#define DSDN_ROLES_GENERATOR_SHAPE_H

#include "log/batch.h"
#include "roles/generator/generator.h"

#define DSDN_SHAPE_PROTOCOL DSDN_PROTOCOL(5, 0, 0) /* the oldest that has shapes, and that of the published measurements */

/* The DA layer on which the log is published. */
struct dsdn_shape_primary {
    const char *chain_id;
    const uint8_t *ns;        /* 29 bytes */
    struct dsdn_origin start; /* the header that the genesis names */
    /* Called before each batch.  It should let the chain advance to time_ms, and must give the newest header, whose time becomes
     * that of the batch.  A batch belongs in a block after that header.  Not every call is followed by a batch. */
    int (*origin)(void *self, uint64_t time_ms, struct dsdn_origin *origin, struct dsdn_error *error);
};

struct dsdn_shape_options {
    const char *shape; /* "quiet", "busy", or "idle": without nodes and users */
    uint64_t seed;
    uint64_t events;                          /* exactly this many are written */
    const struct dsdn_shape_primary *primary; /* NULL: a network without a DA layer */
    /* Takes each batch, in order.  An error from this or from `origin` stops the generator, which returns it. */
    int (*emit)(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error);
    void *self; /* for both functions */
    bool committee;
    uint64_t protocol;    /* DSDN_SHAPE_PROTOCOL or later, and with a committee 6.0.0; 0: the newest */
    uint64_t fork_window; /* with a committee: heights until a batch is final; 0: the default */
};

/* dsdn_shape_genesis makes the genesis of the log; the caller frees it.  USAGE for an unknown shape. */
int dsdn_shape_genesis(const struct dsdn_shape_options *options, struct dsdn_genesis *genesis, struct dsdn_error *error);

/* dsdn_shape_sequencer gives the key that signs the first batch.  Without a committee, a coordinator can continue the log with it. */
void dsdn_shape_sequencer(uint64_t seed, struct dsdn_sign_key *key);

int dsdn_shape_generate(const struct dsdn_shape_options *options, struct dsdn_error *error);

#endif
