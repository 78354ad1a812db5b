/* volume.c: the layout, size and price of volumes. */
#include "products/storage/buckets/volume.h"

#include "log/chunk_tree.h"

#include <sodium.h>
#include <sys/param.h>

enum {
    ALIGNED_PACK = 8 << 20, /* the gap before it is at most 3 % of its size */
    SPOOL_SHARE = 3,
};

uint64_t volume_new_id(void)
{
    uint64_t id = 0;
    while (id < 2) randombytes_buf(&id, sizeof id);
    return id - id % 2;
}

uint64_t volume_place(uint64_t end, uint32_t pack_size)
{
    return pack_size < ALIGNED_PACK ? end : howmany(end, DSDN_LEAF_BYTES) * DSDN_LEAF_BYTES;
}

uint64_t volume_chunk_size(struct volume_code code, uint64_t end)
{
    return code.k ? howmany(end, (uint64_t)code.k * DSDN_LEAF_BYTES) * DSDN_LEAF_BYTES : end;
}

uint32_t volume_chunk_share(uint32_t data_cnt, uint32_t index, uint64_t offset)
{
    uint64_t band = (uint64_t)data_cnt * DSDN_LEAF_BYTES, rest = offset % band;
    uint64_t before = MIN(rest, (uint64_t)index * DSDN_LEAF_BYTES);
    return (uint32_t)(offset / band * DSDN_LEAF_BYTES + MIN(rest - before, DSDN_LEAF_BYTES));
}

uint64_t volume_offset_of(uint32_t data_cnt, uint32_t index, uint32_t offset)
{
    return ((uint64_t)(offset / DSDN_LEAF_BYTES) * data_cnt + index) * DSDN_LEAF_BYTES +
           offset % DSDN_LEAF_BYTES;
}

struct volume_policy volume_policy_of(const struct bucket_remote *remote, struct volume_code setting,
                                      uint64_t volume_size, uint64_t spool_max)
{
    struct remote_limits limits;
    struct volume_policy policy = {.small.copies = (uint8_t)(setting.k ? setting.m + 1 : setting.copies)};
    bool coded = setting.k && remote->operators(remote->self) >= volume_chunk_cnt(setting);
    policy.large = coded ? (struct volume_code){setting.k, setting.m, 1} : policy.small;
    remote->limits(remote->self, volume_chunk_cnt(policy.large) * policy.large.copies, &limits);
    uint64_t full = volume_size ? volume_size : DSDN_CHUNK_LARGE_MAX;
    full = MIN(full, (uint64_t)limits.chunk_max * volume_data_cnt(policy.large));
    if (spool_max) full = MIN(full, spool_max / SPOOL_SHARE);
    policy.min = limits.volume_min;
    policy.full = MAX(full, policy.min);
    return policy;
}

bool volume_is_mostly_stored(const struct remote_volume *v)
{
    return !v->deleted && v->live >= (v->code.k ? v->code.k + (v->code.m + 1) / 2 : v->wanted / 2 + 1);
}

bool volume_is_stored(const struct remote_volume *v)
{
    return !v->deleted && v->declared && v->live >= v->wanted;
}

void volume_prices(const struct bucket_remote *remote, struct volume_code code, uint64_t size,
                   uint64_t *rent_per_day, uint64_t *fees)
{
    uint64_t chunk_size = volume_chunk_size(code, size);
    remote->prices(remote->self, (uint32_t)MIN(chunk_size, DSDN_CHUNK_LARGE_MAX), code.copies, rent_per_day,
                   fees);
    *rent_per_day *= volume_chunk_cnt(code);
    *fees *= volume_chunk_cnt(code);
}
