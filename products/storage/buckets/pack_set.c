#include "products/storage/buckets/private.h"

#include "log/array.h"

#include <stdlib.h>

static size_t place_of(const struct pack_set *set, uint64_t id)
{
    size_t low = 0, high = set->cnt;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (set->ids[middle] < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool pack_set_has(const struct pack_set *set, uint64_t id)
{
    size_t at = place_of(set, id);
    return at < set->cnt && set->ids[at] == id;
}

bool pack_set_add(struct pack_set *set, uint64_t id)
{
    size_t at = place_of(set, id);
    if (at < set->cnt && set->ids[at] == id) return true;
    return ARRAY_INSERT(set->ids, set->cnt, set->cap, at, id);
}

int pack_set_add_value(struct pack_set *set, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error)
{
    struct bucket_entry *e;
    int rc = bucket_entry_decode(key, value, &e, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < e->extent_cnt; i++)
        for (uint32_t j = 0; !rc && j < e->extents[i].span_cnt; j++)
            if (!pack_set_add(set, e->extents[i].spans[j].pack)) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of packs");
    free(e);
    return rc;
}
