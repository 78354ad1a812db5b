/* hashes.h: roots of a machine that runs, from what changed since the last one.
 *
 * With a thread beside the run, pages that changed are copied and hashed there while the machine goes on; the
 * roots are the same.  One state is on its way at a time: a run that changes more than can be hashed waits,
 * and keeps no memory for it. */
#ifndef DSDN_SINKS_WASM_HASHES_H
#define DSDN_SINKS_WASM_HASHES_H

#include <pthread.h>

#include "sinks/wasm/program.h"

/* A state, and the pages that it has other than the one before. */
struct wasm_change {
    struct dsdn_wasm_state state; /* its roots come when the pages are hashed */
    uint8_t status;
    uint32_t code;
    WASM_LIST(struct wasm_page) pages; /* by area, then by number */
    uint32_t cnt[DSDN_WASM_AREAS];
    uint8_t last[DSDN_WASM_PAGE]; /* of the stack, filled up with zeros */
};

struct wasm_hashes {
    struct dsdn_wasm_extent areas[DSDN_WASM_AREAS]; /* as hashed last */
    uint64_t stack_len;                             /* as collected last */
    struct wasm_tree trees[DSDN_WASM_AREAS];        /* those of CODE and CONST are the program's */
    uint32_t globals;
    struct wasm_change change;

    bool beside; /* there is a thread: */
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t turn;
    bool busy, quit; /* `change` is the thread's */
    uint8_t *root;   /* where its root goes */
    uint8_t *copies; /* room for WASM_COPIES pages */
};
#define WASM_COPIES 2048u

/* wasm_hashes_begin hashes a machine at step 0, sets its store_before, and may start a thread.  False without
 * memory. */
bool wasm_hashes_begin(struct wasm_hashes *h, struct wasm_machine *m, const struct dsdn_wasm_program *program,
                       bool beside);
void wasm_hashes_end(struct wasm_hashes *h);

/* The root of the machine as it stands, at once or, when there is a thread, some time before wasm_hashes_wait
 * returns.  False without memory. */
bool wasm_hashes_next(struct wasm_hashes *h, struct wasm_machine *m, uint8_t root[32]);
void wasm_hashes_wait(struct wasm_hashes *h);

#endif
