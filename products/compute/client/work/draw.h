/* draw.h: confirms that the nodes which agreed on a redundant workload are the ones that its draw selected.
 *
 * The order of the workers follows from the workload's key (roles/work/draw.c).  But once the sequencer has seen the key, it can
 * quarantine workers, fail attempts and add workers of its own.  So the client records the order before it submits, and compares
 * the result with that record.  docs/explanation/trust-model.md gives the probabilities. */
#ifndef DSDN_CLIENT_DRAW_H
#define DSDN_CLIENT_DRAW_H

#include "products/storage/client/files/probe.h"
#include "roles/tables.h"

enum {
    DRAW_PASSED_MAX = 2, /* workers that a confirmed result may have passed over; honest ones can be down or busy */
    DRAW_NODES_MAX = DRAW_PASSED_MAX + 2,
    DRAW_ORDER_MAX = 32
};

/* The operators of the first workers, by ticket.  None occurs more than DRAW_PASSED_MAX + 1 times: more would change no verdict. */
struct draw_order {
    uint8_t operators[DRAW_ORDER_MAX][32];
    uint32_t cnt;
};

/* Sets the result of each probe, as client_probe_nodes does. */
struct draw_prober {
    int (*probe)(void *self, struct probe *probes, uint32_t cnt, struct dsdn_error *error);
    void *self;
};

/* client_draw_order needs the workload's key, submitter and limits.  The order includes the staked workers that the log would not
 * draw now, unless their own operator took them out of service, or they have been silent for a week and the prober cannot reach them.
 * A worker that a slash has left below the minimum stake is listed with an operator of zeros. */
int client_draw_order(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, const struct draw_prober *prober,
                      struct draw_order *order, struct dsdn_error *error);

/* The first staked worker of each of the first operators in that order. */
struct draw_nodes {
    uint8_t ids[DRAW_NODES_MAX][32];
    bool is_available[DRAW_NODES_MAX]; /* it could be drawn now */
    uint32_t cnt;
};
int client_draw_nodes(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, const struct draw_prober *prober,
                      struct draw_nodes *nodes, struct dsdn_error *error);

/* client_draw_judge fails with PROOF if the workload's result passed over too many workers of that order. */
int client_draw_judge(const struct dsdn_state *s, const struct dsdn_row_workload *w, const struct dsdn_row_execution *x,
                      const struct draw_order *order, struct dsdn_error *error);

/* client_draw_record stores the order in the home, and must be called before the key is revealed.  It keeps an earlier record of the
 * same workload, removes those of expired ones, and does nothing for a workload without a draw. */
int client_draw_record(const char *home, const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms,
                       const struct draw_prober *prober, struct dsdn_error *error);

/* client_draw_confirm judges the result of a workload by its record.  It succeeds if there is no draw or no result to judge.
 * PROOF: the result is not confirmed.  NOT_FOUND: the home has no record. */
int client_draw_confirm(const char *home, const struct dsdn_state *s, const uint8_t workload[32], struct dsdn_error *error);

#endif
