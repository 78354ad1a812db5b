#include "products/compute/client/work/series.h"

#include "roles/work/queries.h"

#include <assert.h>

enum { HELD_BYTES_MAX = 32 << 20 };

void client_series_variant(const uint8_t name[32], uint32_t variant, uint8_t out[32])
{
    assert(variant < WORK_NAME_VARIANTS);
    memcpy(out, name, 32);
    dsdn_store32(out, dsdn_load32(name) ^ variant);
}

uint32_t client_series_find(const struct dsdn *a, const uint8_t name[32])
{
    uint32_t row = DSDN_NO_ROW;
    for (uint32_t i = 0; row == DSDN_NO_ROW && i < WORK_NAME_VARIANTS; i++) {
        uint8_t variant[32], key[32];
        client_series_variant(name, i, variant);
        dsdn_work_key(a->key.public_key, variant, key);
        row = dsdn_workload_find(follower_state(&a->follower), key);
    }
    return row;
}

bool client_group_has_room(const struct work_group *group)
{
    return group->cnt < WORK_GROUP_MAX && group->held_bytes < HELD_BYTES_MAX;
}
