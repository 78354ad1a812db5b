#include "sinks/buckets/seal_private.h"

uint64_t seal_price(const struct bucket *b, uint64_t bytes, uint64_t locked_ms, uint64_t until_ms)
{
    const struct bucket_remote *remote = b->space->options.remote;
    return remote->lock_price ? remote->lock_price(remote->self, bytes * b->settings.copies, locked_ms, until_ms) : 0;
}

int seal_afford(struct bucket *b, uint64_t units, struct dsdn_error *error)
{
    const struct bucket_remote *remote = b->space->options.remote;
    return remote->afford_lock ? remote->afford_lock(remote->self, units, error) : DSDN_OK;
}

void seal_schedule(struct bucket *b, uint64_t until_ms, uint64_t units)
{
    b->sealing.owed += until_ms ? units : 0;
}

int lock_follow(struct bucket *b, struct dsdn_error *error)
{
    return bucket_follow(b, error) == DSDN_E_AGAIN ? DSDN_E_AGAIN : DSDN_OK;
}

bool lock_is_sealed(struct bucket *b, const struct bucket_entry *e)
{
    return b->sealing.sealer && lock_generation(e);
}
