#include "adapters/da.h"

const char *dsdn_da_kind_name(enum dsdn_da_kind kind)
{
    return kind == DSDN_DA_PRIMARY ? "primary" : kind == DSDN_DA_QUORUM ? "quorum" : "emergency";
}

int dsdn_da_next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height,
                 enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    return da->ops->next(da, wait_ms, height, answer, error);
}

int dsdn_da_seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted,
                 struct dsdn_error *error)
{
    return da->ops->seek(da, height, trusted, error);
}

void dsdn_da_release(struct dsdn_da *da, uint64_t height)
{
    if (da->ops->release) da->ops->release(da, height);
}

uint64_t dsdn_da_wanted(const struct dsdn_da *da)
{
    return da->ops->wanted(da);
}

struct dsdn_da_head dsdn_da_head(const struct dsdn_da *da)
{
    return da->ops->head(da);
}

struct dsdn_da_health dsdn_da_health(const struct dsdn_da *da)
{
    return da->ops->health(da);
}

bool dsdn_da_counter(const struct dsdn_da *da, uint32_t index, struct dsdn_da_counter *counter)
{
    return da->ops->counter(da, index, counter);
}

void dsdn_da_write(const struct dsdn_da *da, struct dsdn_text *t)
{
    da->ops->write(da, t);
}

void dsdn_da_close(struct dsdn_da *da)
{
    if (da) da->ops->close(da);
}
