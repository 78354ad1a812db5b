/* authority.h: the planner, which makes the sequencer's own events (docs/explanation/placement.md).
 *
 * Reducers refuse an assignment that is not the plan's (placement.h), so the planner decides only when and for how long:
 *
 *   status changes, withdrawals    have the first claim on a batch (repair.h)
 *   repairs and moves              have a claim on half of it; the most endangered first, and a few at a time for each node
 *   uploads                        all nodes of a chunk at once, within the owner's allowance (allowance.h)
 *   workloads, receipts            at once (dispatch.h, receipts.h)
 *   what is deleted or expired     replicas after an hour, and rows after a week
 *   the next committee             one event at a time (rotation.h)
 *
 * On an outdated network (roles/protocol.h) it still repairs, but it neither challenges, moves nor withdraws replicas, and it
 * leaves suspect ones alone.
 *
 * It uses no clock, thread or socket, and can be given any state at any time.  A look reads the nodes, the assignments in
 * flight, the chunks that have changed and a bounded number of others.  Only the first look at a state reads all chunks. */
#ifndef DSDN_ROLES_AUTHORITY_AUTHORITY_H
#define DSDN_ROLES_AUTHORITY_AUTHORITY_H

#include "log/batch.h"
#include "roles/authority/rotation.h"
#include "roles/tables.h"

struct dsdn_ev_receipt_signed;
struct dsdn_liveness;

struct dsdn_authority_options {
    uint32_t events_max;    /* of one look; 0: 1,000 */
    uint32_t heals_node;    /* 0: 2 */
    uint64_t assignment_ms; /* how long a node has at most to fetch up to 64 MiB, or for a workload; 0: an hour */
    bool admit;             /* at feature level 0, without money: a node that waits for a decision is Active */
    /* What the authority knows from elsewhere and wants to say behind state s: an event (dsdn_EVENT_*) and its struct, which lives
     * until the next call; false: nothing.  NULL: nobody is asked. */
    bool (*also)(void *self, const struct dsdn_state *s, uint16_t *event, const void **fields);
    void *self;
    /* Signs a receipt (receipts.h): has `signers` and `signature` point at what lives until the next call.  False: not yet; it is
     * asked again with the next batch.  NULL: no receipt is signed here. */
    bool (*sign)(void *signer, struct dsdn_ev_receipt_signed *e);
    void *signer;
    /* The results of probing the nodes (liveness.h); it outlives the authority.  NULL: every node is taken to be healthy. */
    struct dsdn_liveness *liveness;
    bool upgrade;        /* on a network without founders: adopt the newest protocol */
    uint32_t heal_bytes; /* a copy counts against heals_node once for each heal_bytes of its size; 0: once */
};

struct dsdn_authority;

struct dsdn_authority *dsdn_authority_new(const struct dsdn_authority_options *options); /* NULL: no memory */
void dsdn_authority_free(struct dsdn_authority *a);

/* dsdn_authority_look finds out what is to be said after state s, in a batch of time_ms, and keeps it;
 * returns how many events.  Looking again at the same batch within a second costs nothing.  NO_MEMORY leaves
 * nothing to say. */
int dsdn_authority_look(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                        uint32_t *events, struct dsdn_error *error);

/* dsdn_authority_anew has the next look look again: what `sign` was asked for is there. */
void dsdn_authority_anew(struct dsdn_authority *a);

/* dsdn_authority_awaits_probes: a batch that is due should wait, for two seconds at most, because the last look has asked for probes.
 * A committee member looks only in its turn, so with transactions waiting, every turn would end before its probes do. */
bool dsdn_authority_awaits_probes(struct dsdn_authority *a, uint64_t sequence, uint64_t now_ms);

/* dsdn_authority_say adds a bundle of the authority with what the last look found to a batch that is being
 * built; none when there is nothing.  The caller leaves room: dsdn_authority_bytes. */
int dsdn_authority_say(const struct dsdn_authority *a, struct dsdn_batch_builder *builder,
                       struct dsdn_error *error);
size_t dsdn_authority_bytes(const struct dsdn_authority *a);

/* dsdn_authority_burden is how many bytes of others an event that counted brings into the log, at the
 * authority's cost: where rows have no price whoever asks for a replica pays nothing for the answer, which is
 * ten times as long.  event: its index in the catalogue. */
uint32_t dsdn_authority_burden(const struct dsdn_state *s, uint16_t event);

#endif
