/* machine.h: a machine that runs, and the two loops that run it.
 *
 * exact.c carries out cells as they stand, one step each, and stops anywhere.  fast.c runs what translate.c
 * made of the same cells, and can stop only where the stack lies as the cells have it: at labels, at
 * functions and behind calls.  wasm_run uses fast.c while there is room, and exact.c before and behind. */
#ifndef DSDN_SINKS_WASM_MACHINE_H
#define DSDN_SINKS_WASM_MACHINE_H

#include "sinks/wasm/wasm.h"
#include "roles/wasm/machine.h"

/* Room for an area that grows, and before it a mark for each page that was written.  Takes memory as it is
 * used. */
#define WASM_MARKS (DSDN_WASM_MEMORY_MAX / DSDN_WASM_PAGE)
uint8_t *wasm_room_new(void); /* DSDN_WASM_MEMORY_MAX bytes of zeros; NULL without memory */
void wasm_room_free(uint8_t *room);
static inline uint8_t *wasm_marks(uint8_t *room)
{
    return room - WASM_MARKS;
}

struct wasm_code; /* translate.h */

/* A cell that no workload has.  It stands only in a function of four cells: enter, const, WASM_HOST, return.  It takes no step, and
 * replaces the constant by its result. */
enum { WASM_HOST = 0x1F0, WASM_HOST_AT = 2 };

#ifdef __wasm__ /* the browser verifier has no tail calls, and so neither fast.c nor translate.c */
#define WASM_HAS_FAST false
#else
#define WASM_HAS_FAST true
#endif

struct wasm_machine {
    struct dsdn_wasm_image at; /* len of STACK holds when no loop runs */
    const struct wasm_code *code;
    uint64_t until; /* fast.c's */
    bool no_memory; /* the host had none: where the machine stands is not known */
    struct dsdn_wasm_traffic traffic;
    /* Since somebody last looked: */
    uint32_t low;      /* the lowest frame that ran, a slot */
    bool vars_written; /* besides globals */
    void (*log)(void *user, uint32_t level, const uint8_t *text, size_t len);
    void *user;
    /* Carries out a cell WASM_HOST and steps past it.  It may add steps, and end the machine.  NULL: there are none. */
    void (*host)(struct wasm_machine *m);
};

static inline uint64_t *wasm_slots(const struct wasm_machine *m, enum dsdn_wasm_area area)
{
    return (uint64_t *)(void *)m->at.bytes[area]; /* areas begin on pages, or are lists of u64 */
}

/* Runs until `until` steps are done or the machine ended; a machine at step 0 first opens.  exactly: without
 * fast.c.  Returns false at a cell that no program has, which the runner of the official tests carries out
 * itself. */
bool wasm_run(struct wasm_machine *m, uint64_t until, bool exactly);

/* ---- the loops; neither looks at steps_max ---- */

/* Goes on by at least one step.  Leaves where fast.c can go on, when so many steps are left that it will. */
bool wasm_exact(struct wasm_machine *m, uint64_t until, bool exactly);
void wasm_fast(struct wasm_machine *m, uint64_t until);

/* ---- operations over many bytes ---- */

#define WASM_PIECE 64u /* bytes that one step moves */

struct wasm_long {
    uint64_t steps;
    uint32_t trap; /* enum dsdn_wasm_trap, or 0 */
    bool over;     /* all is moved */
};
/* The operation at a cell, whose operands lie below sp, for at most `steps` steps: one move, counted in
 * pieces.  What is left is in the operands; the result lies where the first one was. */
struct wasm_long wasm_long(struct wasm_machine *m, const struct dsdn_wasm_cell *cell, uint64_t *sp,
                           uint64_t steps);
/* How many operands it takes, and whether it leaves a result; 0: it is no such operation. */
uint32_t wasm_long_takes(uint16_t op);
bool wasm_long_leaves(uint16_t op);

/* Operations of one step that only exact.c knows, and what few need: returns the new top of the stack, or
 * NULL when there is no such operation.  May end the machine. */
uint64_t *wasm_rare(struct wasm_machine *m, const struct dsdn_wasm_cell *cell, uint64_t *sp);

#endif
