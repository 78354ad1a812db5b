#include "roles/authority/downtime.h"

#include "log/array.h"
#include "log/hash.h"
#include "roles/authority/liveness.h"

#include <stdlib.h>

/* The file has a record for each node, in the order of their ids, and then H(TAG, records).  A record is the
 * id and the members of struct dsdn_downtime, little-endian. */
#define TAG "dsdn/downtime/1"
enum {
    DAY_MS = 86400000,
    DAY_AT = 32,
    MS_AT = 36,
    RECORD_LEN = MS_AT + 4 * DSDN_DOWNTIME_DAYS,
    HASH_LEN = 32
};

/* The number of its days that are too old at time_ms. */
static uint32_t expired_days(const struct dsdn_downtime *d, uint64_t time_ms)
{
    uint64_t passed = time_ms / DAY_MS > d->day ? time_ms / DAY_MS - d->day : 0;
    return passed < DSDN_DOWNTIME_DAYS ? (uint32_t)passed : DSDN_DOWNTIME_DAYS;
}

void dsdn_downtime_add(struct dsdn_downtime *d, uint64_t time_ms, uint64_t ms)
{
    uint32_t expired = expired_days(d, time_ms);
    memmove(d->ms + expired, d->ms, (DSDN_DOWNTIME_DAYS - expired) * sizeof *d->ms);
    memset(d->ms, 0, expired * sizeof *d->ms);
    if (expired) d->day = (uint32_t)(time_ms / DAY_MS);
    d->ms[0] = ms < UINT32_MAX - d->ms[0] ? d->ms[0] + (uint32_t)ms : UINT32_MAX;
}

uint64_t dsdn_downtime_total(const struct dsdn_downtime *d, uint64_t time_ms)
{
    uint64_t total = 0;
    for (uint32_t i = DSDN_DOWNTIME_DAYS - expired_days(d, time_ms); i--;) total += d->ms[i];
    return total;
}

int dsdn_downtime_save(const struct dsdn_liveness *l, struct dsdn_buffer *out, struct dsdn_error *error)
{
    uint8_t record[RECORD_LEN] = {0}, hash[HASH_LEN];
    for (uint32_t i = 0; i < l->cnt; i++) {
        const struct dsdn_downtime *d = &l->nodes[i].downtime;
        if (!dsdn_downtime_total(d, l->batch_ms)) continue;
        memcpy(record, l->nodes[i].id, 32);
        dsdn_store32(record + DAY_AT, d->day);
        for (size_t day = 0; day < DSDN_DOWNTIME_DAYS; day++)
            dsdn_store32(record + MS_AT + 4 * day, d->ms[day]);
        int rc = dsdn_buffer_add(out, record, sizeof record, error);
        if (rc) return rc;
    }
    dsdn_tagged(TAG, out->len ? out->bytes : record, out->len, hash);
    return dsdn_buffer_add(out, hash, sizeof hash, error);
}

int dsdn_downtime_load(struct dsdn_liveness *l, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    uint8_t hash[HASH_LEN];
    size_t cnt = len / RECORD_LEN;
    dsdn_tagged(TAG, bytes, cnt * RECORD_LEN, hash);
    if (len % RECORD_LEN != HASH_LEN || !dsdn_equal32(hash, bytes + len - HASH_LEN))
        return dsdn_fail(error, DSDN_E_FORMAT, "the file is damaged");
    if (!ARRAY_RESERVE_ZEROED(l->nodes, l->cap, cnt + 1))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to watch %zu nodes", cnt);
    for (; l->cnt < cnt; l->cnt++, bytes += RECORD_LEN) {
        struct dsdn_node_health *h = &l->nodes[l->cnt];
        memcpy(h->id, bytes, 32);
        h->downtime.day = dsdn_load32(bytes + DAY_AT);
        for (size_t day = 0; day < DSDN_DOWNTIME_DAYS; day++)
            h->downtime.ms[day] = dsdn_load32(bytes + MS_AT + 4 * day);
    }
    return DSDN_OK;
}
