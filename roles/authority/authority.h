/* authority.h: what the authority of a log has to say of its own: who is to hold which chunk, who copies it
 * to whom, on networks without money which nodes take part, and which committee follows (rotation.h).
 *
 * What it says follows from the state: reducers refuse an assignment that is not the plan's (placement.h), so
 * an authority can be late, and cannot choose.  Pacing decides only when:
 *
 *   chunks that were never live    all their nodes at once, because somebody waits for his upload; but an owner
 *                                  may not book more room than he is good for (allowance.h)
 *   chunks that lost replicas      fewest live copies first; at most `heals_node` copies under way out of a
 *                                  node and as many into one, so that healing leaves room for users
 *   replicas that are leaving      after those, at the same pace, once their nodes have had their receipts (moves.h)
 *   chunks that nobody brought     while they were assigned: again, behind all others; within bring_ms: for a
 *                                  last minute, and then the row goes
 *   workloads (feature level 2)    at once, to the planned node, for as long as they should take (dispatch.h)
 *   replicas that are to go        once their nodes had leave_ms to say so themselves (feature level 2: they are paid for)
 *   nodes that fail their probes   are given nothing, and are quarantined so that their replicas are rebuilt (repair.h)
 *   receipts                       signed with the next batch (receipts.h), some hundred of them
 *
 * What is said and not carried out comes again by itself: an assignment lapses, and the chunk is short again.  That takes three
 * minutes, and a second for each 64 KiB that the node was given before and does not have yet: a node that died does not hold up an
 * upload for long, and one at the end of a slow line keeps what it is given.
 * A chunk without a live replica is assigned only while a node may still have it (repair.h, departed.h); otherwise its owner deletes it, or declares it anew.
 *
 * No clock, thread or socket.  One look reads every row of chunk, some 50 ns each; and again for each kind of
 * chunks that nobody has brought, while there are any. */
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
    uint64_t assignment_ms; /* how long a node has at most to fetch a chunk, or for a workload; 0: an hour */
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
    bool upgrade;        /* on a network without founders: adopt protocol 5.0.0 */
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

/* dsdn_authority_conclude is called when the batch has all its other bundles.  It completes the handovers among them
 * (rebalance.h). */
int dsdn_authority_conclude(const struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                            struct dsdn_batch_builder *builder, struct dsdn_error *error);

/* dsdn_authority_burden is how many bytes of others an event that counted brings into the log, at the
 * authority's cost: where rows have no price whoever asks for a replica pays nothing for the answer, which is
 * ten times as long.  event: its index in the catalogue. */
uint32_t dsdn_authority_burden(const struct dsdn_state *s, uint16_t event);

#endif
