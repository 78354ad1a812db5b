#include "sdks/c/held.h"

#include "products/storage/client/buckets/space.h"
#include "net/clock.h"

#include <assert.h>
#include <stdatomic.h>

enum {
    IDLE_MS = 250,  /* without a write */
    OPEN_MS = 3000, /* in a row */
    YIELD_MS = 150, /* a process that waits for the lock tries every 100 ms */
};

/* ---- forks ---- */

/* Each side first counts itself and then looks at the other, so no space is held during a fork. */
static atomic_uint held_cnt, fork_cnt;

void held_space_before_fork(void)
{
    for (fork_cnt++; held_cnt;) clock_sleep(1);
}

void held_space_in_parent(void)
{
    fork_cnt--;
}

void held_space_in_child(void)
{
    fork_cnt = held_cnt = 0;
}

/* ---- the space ---- */

bool held_space_serves(const struct sdk_options *options)
{
    return !options->flush; /* only `put` and `remove` have that option */
}

void held_space_close(struct held_space *held)
{
    if (!held->space) return;
    client_space_close(held->space);
    held->space = NULL;
    held_cnt--;
}

void held_space_expire(struct held_space *held)
{
    if (fork_cnt || clock_ticks() - held->used_ms >= IDLE_MS) held_space_close(held);
}

struct client_space *held_space_take(struct held_space *held, const struct sdk_options *options)
{
    struct client_space *space = held->space;
    const bool fits = space && held_space_serves(options) && space->options.days == options->days;
    if (fits && clock_ticks() - held->opened_ms < OPEN_MS) {
        held->space = NULL;
        held_cnt--;
        return space;
    }
    held_space_close(held);
    if (fits) clock_sleep(YIELD_MS);
    held->opened_ms = 0;
    return NULL;
}

void held_space_keep(struct held_space *held, struct client_space *space)
{
    assert(!held->space && space->options.writes);
    held->space = space;
    held->used_ms = clock_ticks();
    if (!held->opened_ms) held->opened_ms = held->used_ms;
    held_cnt++;
    if (fork_cnt) held_space_close(held);
}
