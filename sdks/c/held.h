/* held.h: keeps the space open between writes that follow each other with `"flush": false`.
 *
 * Opening a space to write reads its journal and syncs every pack that the log lacks, and each opening
 * begins a pack.  If each of N writes did that, they would cost N * N.  So such a write leaves the space
 * open for the next one.  It has reached the disk all the same.
 *
 * An open space keeps other writers waiting, so it is closed:
 *
 * - before any other call of the handle, and after a failure;
 * - when no further write has come for a moment;
 * - every few seconds, for long enough that a waiting process gets the lock;
 * - before a fork, because the child would keep the lock for as long as it lives.
 *
 * Only its handle's thread uses a held space. */
#ifndef DSDN_SDKS_C_HELD_H
#define DSDN_SDKS_C_HELD_H

#include "sdks/c/options.h"

struct client_space;

struct held_space {
    struct client_space *space; /* NULL: none is held, or a call has taken it */
    uint64_t opened_ms, used_ms;
};

/* Whether a call with these options may take the held space, and leave it open. */
bool held_space_serves(const struct sdk_options *options);

/* The space for a call, which then owns it.  NULL: nothing is held any more, so the call opens one. */
struct client_space *held_space_take(struct held_space *held, const struct sdk_options *options);
/* Takes the space of a call that it serves, and that has succeeded. */
void held_space_keep(struct held_space *held, struct client_space *space);

void held_space_close(struct held_space *held);
/* Closes it if that is due.  Call this several times a second. */
void held_space_expire(struct held_space *held);

/* The handlers of a fork.  The first waits until each handle's thread has closed its space. */
void held_space_before_fork(void);
void held_space_in_parent(void);
void held_space_in_child(void);

#endif
