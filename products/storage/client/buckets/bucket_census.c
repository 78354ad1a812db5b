#include "products/storage/client/buckets/bucket_census.h"

#include "log/array.h"
#include "roles/rent/queries.h"
#include "products/storage/buckets/volume.h"
#include "products/storage/buckets/volume_brief.h"

#include <stdlib.h>

enum { DAY_MS = 86400000 };

struct counting {
    const struct bucket_remote *remote;
    const struct bucket_id *id;
    struct bucket_census *census;
};

static void count(const struct counting *c, struct volume_code code, uint64_t size, uint8_t live)
{
    uint32_t chunks = volume_chunk_cnt(code);
    uint64_t rent, fees;
    volume_prices(c->remote, code, size, &rent, &fees);
    c->census->chunks += chunks;
    c->census->bytes += size;
    c->census->paid_bytes += dsdn_rent_size(volume_chunk_size(code, size), 1) * chunks * code.copies;
    c->census->rent_per_day += rent;
    c->census->short_cnt += live < chunks * code.copies;
    c->census->empty_cnt += live < volume_data_cnt(code);
}

static void count_pack(void *self, const struct remote_pack *pack)
{
    const struct counting *c = self;
    if (pack->deleted) return;
    c->census->packs++;
    count(c, (struct volume_code){.copies = pack->copies}, pack->size, pack->live);
}

static void count_volume(void *self, const struct remote_volume *volume)
{
    const struct counting *c = self;
    struct remote_volume whole;
    if (volume_is_brief(volume))
        volume = c->remote->volume(c->remote->self, c->id, volume->id, &whole) ? &whole : NULL;
    if (!volume || volume->deleted) return;
    c->census->volumes++;
    count(c, volume->code, volume->size, volume->live);
}

void client_bucket_census(struct client_space *s, const struct bucket_id *id, struct bucket_census *census)
{
    struct counting c = {remote_calls(s->remote), id, census};
    *census = (struct bucket_census){0};
    c.remote->packs(c.remote->self, id, count_pack, &c);
    c.remote->volumes(c.remote->self, id, count_volume, &c);
}

/* ---- locks ---- */

struct calendar {
    struct locked_day *days;
    size_t cnt, cap;
    bool no_memory;
};

static void add_lock(void *self, const struct remote_volume *volume)
{
    struct calendar *c = self;
    uint64_t day = volume->locked_ms / DAY_MS;
    size_t at = 0;
    if (!volume->locked_ms) return;
    while (at < c->cnt && c->days[at].until_ms / DAY_MS < day) at++;
    if (at == c->cnt || c->days[at].until_ms / DAY_MS != day) {
        c->no_memory |= !ARRAY_INSERT(c->days, c->cnt, c->cap, at, (struct locked_day){0});
        if (c->no_memory) return;
    }
    if (volume->locked_ms > c->days[at].until_ms) c->days[at].until_ms = volume->locked_ms;
    c->days[at].volumes++;
    c->days[at].bytes += volume->size;
}

int client_bucket_locked_days(struct client_space *s, const char *name, struct locked_day **days, size_t *cnt,
                              struct dsdn_error *error)
{
    const struct bucket_remote *remote = remote_calls(s->remote);
    struct calendar c = {0};
    struct bucket_id id;
    bucket_id_of(&s->key, name, &id);
    remote->volumes(remote->self, &id, add_lock, &c);
    *days = c.days;
    *cnt = c.cnt;
    return c.no_memory ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the dates of the locks")
                       : DSDN_OK;
}
