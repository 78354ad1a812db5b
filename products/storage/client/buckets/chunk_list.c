#include "products/storage/client/buckets/chunk_list.h"

#include "log/array.h"
#include "roles/storage/queries.h"

#include <inttypes.h>
#include <stdlib.h>

static int append(struct chunk_list *list, const uint8_t key[32], struct dsdn_error *error)
{
    if (!ARRAY_ROOM(list->keys, list->cnt, list->cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u chunks", list->cnt + 1);
    memcpy(list->keys[list->cnt++], key, 32);
    return DSDN_OK;
}

static int fail_missing(struct needed_place place, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log lacks a chunk of pack %016" PRIx64, place.pack);
}

int client_chunks_add_slots(const struct dsdn_state *s, uint32_t object, uint32_t first, uint32_t cnt,
                            struct chunk_list *list, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        uint32_t chunk = dsdn_query_chunk(s, object, first + i);
        rc = chunk == DSDN_NO_ROW ? dsdn_fail(error, DSDN_E_INCOMPLETE, "the log lacks a chunk of the bucket")
                                  : append(list, dsdn_chunk_at(s, chunk)->chunk, error);
    }
    return rc;
}

int client_chunks_add_place(const struct dsdn_state *s, const struct bucket_id *id, struct needed_place place,
                            struct chunk_list *list, struct dsdn_error *error)
{
    uint8_t name[32];
    if (place.volume)
        bucket_volume_name(id, place.volume, name);
    else
        bucket_container_name(id, place.pack, name);
    uint32_t object = dsdn_query_object(s, id->owner, name);
    if (object == DSDN_NO_ROW) return fail_missing(place, error);
    uint32_t first = place.volume ? 0 : (uint32_t)(place.pack % BUCKET_SLOTS);
    uint32_t cnt = place.volume ? dsdn_object_at(s, object)->chunk_count : 1;
    int rc = client_chunks_add_slots(s, object, first, cnt, list, error);
    return rc == DSDN_E_INCOMPLETE ? fail_missing(place, error) : rc;
}

int client_chunks_of_needs(struct client_space *s, const struct bucket_id *id, struct bucket_needs *needs,
                           struct chunk_list *list, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc) {
        struct needed_place place;
        CLIENT_SPACE_AWAIT(rc, s, error, bucket_needs_next(needs, &place, error));
        if (!rc) rc = client_chunks_add_place(follower_state(&s->client->follower), id, place, list, error);
    }
    return rc == DSDN_E_NOT_FOUND && list->cnt ? DSDN_OK : rc;
}
