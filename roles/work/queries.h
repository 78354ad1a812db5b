/* queries.h: workloads: pure functions of the state and a time (ms, on the batch-time axis).  Rules: docs/rules/work.md,
 * "Work". */
#ifndef DSDN_ROLES_WORK_QUERIES_H
#define DSDN_ROLES_WORK_QUERIES_H

#include "roles/events.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"
#include "statemachine/clock.h"

enum dsdn_work_state {
    DSDN_WORK_QUEUED = 0,
    DSDN_WORK_ASSIGNED = 1,
    DSDN_WORK_DONE = 2,
    DSDN_WORK_FAILED = 3,
    DSDN_WORK_CANCELLED = 4,
};
enum dsdn_work_kind { DSDN_WORK_WASM = 1, DSDN_WORK_VM = 2, DSDN_WORK_GPU = 3, DSDN_WORK_MATRIX = 4, DSDN_WORK_IMAGE = 5 };
/* The column `programs` of workers, quotes and contracts.  Each class includes those before it. */
enum dsdn_programs { DSDN_PROGRAMS_WASM = 0, DSDN_PROGRAMS_LINUX = 1, DSDN_PROGRAMS_IMAGES = 2 };
enum dsdn_work_pricing { DSDN_PRICING_TARIFF = 0, DSDN_PRICING_AUCTION = 1, DSDN_PRICING_CONTRACT = 2 };

#define DSDN_WORK_TRIES       3u            /* nodes that may fail */
#define DSDN_WORK_QUEUE       4u            /* workloads that a node is given for each of its slots */
#define DSDN_WORK_PLACES      1024u         /* places of the ring that are examined */
#define DSDN_WORK_STEPS_A_MS  4000u         /* of WebAssembly in which each step waits for memory */
#define DSDN_WORK_LIGHT_STEPS (1ull << 32)  /* of WebAssembly that is not heavy */

#define DSDN_WORK_INSTRUCTION_CYCLES 10u  /* that an instruction of an exact run counts as */
#define DSDN_WORK_INSTRUCTION_NS     200u /* that deadlines allow for emulating one */

/* dsdn_programs_of is the class that WorkerDeclared, OfferPosted or OrderPosted names with these two fields. */
static inline uint8_t dsdn_programs_of(uint8_t programs, uint8_t images)
{
    return images ? (uint8_t)DSDN_PROGRAMS_IMAGES : programs;
}

/* dsdn_programs_needed is the lowest class that runs a kind of workload. */
static inline uint8_t dsdn_programs_needed(uint8_t kind)
{
    return kind == DSDN_WORK_IMAGE ? DSDN_PROGRAMS_IMAGES : kind == DSDN_WORK_VM ? DSDN_PROGRAMS_LINUX : DSDN_PROGRAMS_WASM;
}

static inline bool dsdn_work_needs_attestation(uint8_t kind)
{
    return kind == DSDN_WORK_GPU || kind == DSDN_WORK_MATRIX;
}

/* dsdn_work_exact: it is an image that runs on the emulated machine that column `program` names. */
static inline bool dsdn_work_exact(const struct dsdn_row_workload *w)
{
    return w->kind == DSDN_WORK_IMAGE && !dsdn_zero32(w->program);
}

/* dsdn_work_counted: its cycles are counted, and so are the same on every node. */
static inline bool dsdn_work_counted(const struct dsdn_row_workload *w)
{
    return w->kind == DSDN_WORK_WASM || dsdn_work_exact(w);
}

/* dsdn_work_key: the key of what `submitter` calls `workload`. */
void dsdn_work_key(const uint8_t submitter[32], const uint8_t workload[32], uint8_t key[32]);

/* dsdn_worker_said: the log has it so already. */
bool dsdn_worker_said(const struct dsdn_state *s, const struct dsdn_ev_worker_declared *e);

/* dsdn_worker_fits: it said that it computes such a thing.  Of the workload only kind, cpu, memory_mb and gpu are looked at. */
bool dsdn_worker_fits(const struct dsdn_row_worker *worker, const struct dsdn_row_workload *w);

/* dsdn_work_heavy: nodes of class DataCenter get it before others. */
bool dsdn_work_heavy(const struct dsdn_row_workload *w);

/* dsdn_work_planned: the node (a row) that is to compute a workload (a row), or DSDN_NO_ROW: none suits, or has room now. */
uint32_t dsdn_work_planned(const struct dsdn_state *s, uint32_t workload, uint64_t time_ms);
/* dsdn_work_plan: its row `worker`, for a workload that need not be in the state, once each of these rows was `given` so many
 * more; NULL: none. */
uint32_t dsdn_work_plan(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, const uint16_t *given);

/* dsdn_work_drawn: are the nodes of this workload selected by a draw?  True of redundant workloads from protocol 3.0.0 on
 * (docs/rules/work.md). */
static inline bool dsdn_work_drawn(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return w->replicas > 1 && dsdn_state_v3(s);
}

/* dsdn_work_crew writes the workers (rows) of the next attempt at such a workload, the assigned node first, and returns their
 * number.  It returns 0 if too few are eligible to reach agreement. */
uint32_t dsdn_work_crew(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, uint32_t workers[3]);

/* The parts of that draw.  It examines DSDN_WORK_PLACES places of the ring of workers from _draw_start on, and the lowest tickets
 * win.  _eligible covers the conditions on the node, except for its status. */
uint64_t dsdn_work_draw_start(const struct dsdn_row_workload *w);
uint64_t dsdn_work_ticket(const struct dsdn_row_workload *w, const struct dsdn_row_node *n);
bool dsdn_work_eligible(const struct dsdn_state *s, const struct dsdn_row_workload *w, const struct dsdn_row_node *n, uint64_t time_ms);
bool dsdn_work_same_owner(const struct dsdn_state *s, const uint8_t a[32], const uint8_t b[32]);

/* dsdn_work_awaits: is this node a selected redundant executor that has yet to post its result?  NULL: is there any? */
bool dsdn_work_awaits(const struct dsdn_row_workload *w, const uint8_t node[32]);

/* When an assigned workload and its sealed results are due, as readings of the fair clock. */
uint64_t dsdn_work_due(const struct dsdn_state *s, const struct dsdn_row_workload *w);
uint64_t dsdn_work_seals_due(const struct dsdn_row_workload *w);

/* The nodes of a result have seats: 0 is column node, 1 second, 2 third.  dsdn_work_liable has bit `seat` set for each node that
 * is liable for the result and has not lost a dispute about it. */
#define DSDN_WORK_SEATS 3u
static inline uint8_t dsdn_work_liable(const struct dsdn_row_execution *x)
{
    return (uint8_t)((1 | x->agreeing) & ~x->lost & 7);
}
static inline const uint8_t *dsdn_work_seat_node(const struct dsdn_row_workload *w, uint32_t seat)
{
    return seat == 0 ? w->node : seat == 1 ? w->second : w->third;
}
static inline const uint8_t *dsdn_work_seat_operator(const struct dsdn_row_workload *w, const struct dsdn_row_execution *x,
                                                     uint32_t seat)
{
    return seat == 0 ? x->operator : seat == 1 ? w->second_operator : w->third_operator;
}

/* dsdn_work_further writes the nodes (rows) that are to compute an assigned workload (a row) too, because its submitter asked for
 * several, and returns how many (docs/rules/work.md, "Several nodes").  Each posts dsdn_work_seal of what it found. */
uint32_t dsdn_work_further(const struct dsdn_state *s, uint32_t workload, uint64_t time_ms, uint32_t nodes[2]);
/* dsdn_work_could_further: a node (a row) of whom this is false is none of them.  It looks at no other one. */
bool dsdn_work_could_further(const struct dsdn_state *s, uint32_t workload, uint32_t node, uint64_t time_ms);

struct dsdn_work_found {
    const uint8_t *output_hash, *state_root_after, *trace_root; /* 32 bytes each */
    uint64_t output_bytes;
    uint64_t instructions; /* sealed only with a trace: without one they are a time, which differs from node to node */
};
void dsdn_work_seal(const uint8_t node[32], const uint8_t workload[32], const struct dsdn_work_found *found, uint8_t result[32]);

/* What further nodes said about a result. */
enum dsdn_work_consent {
    DSDN_WORK_UNASKED, /* one node computes it */
    DSDN_WORK_ALONE,   /* too few said anything yet */
    DSDN_WORK_DIFFERS, /* too few say the same */
    DSDN_WORK_AGREES,
};
enum dsdn_work_consent dsdn_work_consent(const struct dsdn_row_workload *w, const struct dsdn_work_found *found);
/* dsdn_work_alone: it would be ALONE, whatever the result. */
bool dsdn_work_alone(const struct dsdn_row_workload *w);

/* dsdn_work_finders lists the nodes that came to the result of a workload that is done, column node before the others; returns how many. */
uint32_t dsdn_work_finders(const struct dsdn_row_workload *w, const struct dsdn_row_execution *x, const uint8_t *nodes[3]);

/* dsdn_work_until: until when the result of a workload can be challenged, on the fair clock; 0: it cannot, or not any more. */
uint64_t dsdn_work_until(const struct dsdn_state *s, const uint8_t workload[32]);

/* dsdn_work_voted_on: is a dispute about its result decided by the validators' vote? */
static inline bool dsdn_work_voted_on(const struct dsdn_row_workload *w)
{
    return w->pricing == DSDN_PRICING_AUCTION && (w->kind == DSDN_WORK_VM || w->kind == DSDN_WORK_GPU);
}

/* dsdn_work_inputs_gone: is the object of its program, input or store gone? */
bool dsdn_work_inputs_gone(const struct dsdn_state *s, const struct dsdn_row_workload *w);

/* dsdn_work_depends_on: has this node sealed or committed a result of the workload that it may yet have to defend? */
bool dsdn_work_depends_on(const struct dsdn_state *s, const struct dsdn_row_workload *w, const uint8_t node[32]);

/* dsdn_work_least: the minimum reward of one node for a workload, in base units. */
uint64_t dsdn_work_least(const struct dsdn_state *s);

/* dsdn_work_worth: the price of all cycles that a workload asks for, or the least that is paid, for all its nodes, in base units.
 * Only kind, steps_max, cpu and replicas are looked at. */
uint64_t dsdn_work_worth(const struct dsdn_state *s, const struct dsdn_row_workload *w);

/* dsdn_work_use_most: the most that a node can have used for a result in so many ms: fields of UsageProofSubmitted. */
struct dsdn_work_use {
    uint64_t cycles, memory_byte_s, network_out, gpu_cycles;
};
struct dsdn_work_use dsdn_work_use_most(const struct dsdn_row_workload *w, const struct dsdn_row_execution *x, uint64_t ms);

/* dsdn_work_reward says what a node gets a receipt for, in base units, and why it would be refused: as UsageProofSubmitted by
 * this author does. */
dsdn_outcome dsdn_work_reward(const struct dsdn_state *s, const uint8_t author[32],
                              const struct dsdn_ev_usage_proof_submitted *usage, uint64_t *reward);

/* dsdn_work_of_submitter and _of_node begin a walk (dsdn_walk_next) through rows `workload`.  The first makes an index. */
void dsdn_work_of_submitter(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t submitter[32]);
void dsdn_work_of_node(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32]);

#endif
