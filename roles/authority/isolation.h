/* isolation.h: finds nodes that answer probes with blocks that they fetch from other holders
 * (docs/explanation/placement.md, "Isolation probes").
 *
 * Some probes are trials.  In an *isolated* trial the other holders first hold back the leaf that is probed.  In a *control* trial
 * the holders of another, equally random chunk do so.  A coin decides, and neither the node nor the other holders can tell the two
 * apart.  So a node that has its data fails both kinds equally often, whether the cause is its link, the coordinator, or a holder
 * that attacks it during trials.  A node that fetches fails only isolated ones.
 *
 * A node could hide that by failing many probes on purpose, so failing more than a quarter of the plain probes has the same result.
 *
 * The caller does the I/O.  For each probe of liveness.h:
 *
 *     kind = dsdn_isolation_plan(l, state, &probe, random, &held);
 *     for a trial: ask dsdn_isolation_holders to hold back a leaf of `held`, and wait for their answers
 *     run the probe; then dsdn_isolation_done(l, &probe, kind, passed), if the node was reached */
#ifndef DSDN_ROLES_AUTHORITY_ISOLATION_H
#define DSDN_ROLES_AUTHORITY_ISOLATION_H

#include "roles/tables.h"

/* The `reason` of the NodeStatusSet events.  Every coordinator lifts such a quarantine only after isolated trials. */
#define DSDN_REASON_NOT_STORED 0xFF02u

#define DSDN_ISOLATION_EVIDENCE    30u /* a node that has its data reaches this with a probability of 1.62^-30 for each failed trial */
#define DSDN_ISOLATION_PASSES      30u /* isolated trials in a row that end a quarantine */
#define DSDN_ISOLATION_HOLDERS_MAX 24u

struct dsdn_liveness;
struct dsdn_probe;

enum dsdn_trial {
    DSDN_TRIAL_NONE,     /* the result does not count: no block is requested, it is a repetition, or no holder agreed */
    DSDN_TRIAL_PLAIN,    /* an ordinary probe of a random replica */
    DSDN_TRIAL_CONTROL,
    DSDN_TRIAL_ISOLATED,
    DSDN_TRIAL_PARTLY    /* isolated, but some live holder did not agree: only a failure counts */
};

/* Part of struct dsdn_node_health. */
struct dsdn_isolation {
    uint32_t evidence; /* up by 1 for a failed isolated trial, down by 2 for a failed control trial */
    uint32_t lapses;   /* up by 3 for a failed plain probe and by 6 for a bad replica, down by 1 for a passed plain probe */
    uint32_t hurry;    /* trials that still follow a failure at short intervals */
    uint32_t passes;   /* isolated trials in a row, during a quarantine */
    bool confined;     /* it is in quarantine with DSDN_REASON_NOT_STORED */
    uint8_t spare[32]; /* a second random replica; while the node is confined it may be suspect */
    uint32_t seen;     /* weight of the replicas that the running survey has met */
};

/* dsdn_isolation_allowed: the key is the sequencer's, or that of a member of the current committee. */
bool dsdn_isolation_allowed(const struct dsdn_state *s, const uint8_t key[32]);

bool dsdn_isolation_quarantined(const struct dsdn_row_node *n);

/* For the survey of liveness.c: its start for one node, and each replica of that node. */
void dsdn_isolation_survey(struct dsdn_isolation *i, const struct dsdn_row_node *n);
void dsdn_isolation_offer(struct dsdn_isolation *i, const struct dsdn_row_chunk *k, uint64_t random);

/* dsdn_isolation_plan decides what a probe is.  For a trial, *held becomes the row of the chunk to hold back.  For a confined node it
 * may change the probe's chunk.  random: secret, and fresh for each call. */
enum dsdn_trial dsdn_isolation_plan(const struct dsdn_liveness *l, const struct dsdn_state *s, struct dsdn_probe *probe,
                                    uint64_t random, uint32_t *held);

/* A replica from which a node could get a leaf of a chunk: of the chunk itself, or of another piece of its stripe. */
struct dsdn_isolation_holder {
    uint32_t node, chunk; /* rows */
    bool live;
};

/* dsdn_isolation_holders lists those that are not on `node`, the live ones first, and returns their number. */
uint32_t dsdn_isolation_holders(const struct dsdn_state *s, uint32_t chunk, const uint8_t node[32],
                                struct dsdn_isolation_holder out[DSDN_ISOLATION_HOLDERS_MAX]);

void dsdn_isolation_done(struct dsdn_liveness *l, const struct dsdn_probe *probe, enum dsdn_trial kind, bool passed);

/* dsdn_isolation_failed: the node should be quarantined.  dsdn_isolation_cleared: its quarantine may end. */
bool dsdn_isolation_failed(const struct dsdn_liveness *l, const struct dsdn_isolation *i);
bool dsdn_isolation_cleared(const struct dsdn_isolation *i);

#endif
