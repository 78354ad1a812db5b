/* windows.h: reads a stream of proofs ahead, in windows of consecutive heights, and checks what each proof shows by itself.
 * Private to proof_source.c.  What a window contains does not depend on the number of threads.
 *
 * Where a window ends decides which commits are verified (adapters/celestia/verify/proof_steps.c).  So one ends before each multiple of
 * WINDOW_HEIGHTS, and runs that started at different heights have the same windows from there on. */
#ifndef DSDN_AUDIT_HEIGHTS_WINDOWS_H
#define DSDN_AUDIT_HEIGHTS_WINDOWS_H

#include "adapters/celestia/verify/proof.h"
#include "products/audit/heights/stream.h"
#include "statemachine/workers.h"

enum { WINDOW_HEIGHTS = 2048 }; /* the votes of one commit usually suffice for a window */

struct window {
    struct window *next; /* for its owner's list */
    uint64_t first;      /* as the stream says */
    uint32_t cnt;
    struct dsdn_error end; /* why the stream has nothing behind this window; code 0: it has more */
    char file[256];        /* that all these proofs come from; may be "" */
    struct dsdn_buffer bytes;
    struct dsdn_proof_check checks[WINDOW_HEIGHTS];
    /* Private. */
    struct windows *of;
    struct dsdn_task read, check;
    uint64_t blobs_from;
    bool filled;
};

/* Starts at the stream's position.  The stream must outlive the windows.  NO_MEMORY; windows_free follows in any case. */
int windows_new(struct proof_stream *stream, const uint8_t ns[DSDN_NAMESPACE_LEN], uint32_t jobs, struct windows **out,
                struct dsdn_error *error);
void windows_free(struct windows *w);

/* Blobs are wanted from this height on.  Windows that have been read already may lack them. */
void windows_want_blobs(struct windows *w, uint64_t height);

/* The next window, which the caller owns until it releases it.  The stream is not read beyond an `end`, or beyond a window that
 * does not continue the one before.  NULL: no memory. */
struct window *windows_next(struct windows *w);
void windows_release(struct windows *w, struct window *window);

/* Lends the stream to the caller until the next windows_next. */
void windows_pause(struct windows *w);

/* The same, and forgets what was read ahead: the next window begins at or above this height. */
void windows_restart(struct windows *w, uint64_t height);

#endif
