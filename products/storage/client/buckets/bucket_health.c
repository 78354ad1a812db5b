#include "products/storage/client/buckets/bucket_health.h"

#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/buckets/damage.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "products/storage/buckets/survey_places.h"

#include <assert.h>
#include <stdlib.h>

/* ---- all that a bucket keeps ---- */

struct places {
    const struct dsdn_state *state;
    const struct bucket_id *bucket;
    struct chunk_list chunks;
    struct dsdn_buffer starts; /* uint32_t for each place: its first chunk, or NOT_LISTED */
    struct chunk_health *health;
    size_t judged;
    bool lacks_memory;
};

#define NOT_LISTED UINT32_MAX

/* A writer may have deleted a place since the survey, which is no loss. */
static bool list_place(void *self, struct needed_place place)
{
    struct places *p = self;
    uint32_t start = p->chunks.cnt;
    int rc = client_chunks_add_place(p->state, p->bucket, place, &p->chunks, NULL);
    if (rc) {
        p->chunks.cnt = start;
        start = NOT_LISTED;
    }
    if (rc == DSDN_E_NO_MEMORY || dsdn_buffer_add(&p->starts, (const uint8_t *)&start, sizeof start, NULL))
        p->lacks_memory = true;
    return true;
}

static bool judge_place(void *self, struct needed_place place)
{
    struct places *p = self;
    uint32_t start;
    (void)place;
    assert(p->judged < p->starts.len / sizeof start);
    memcpy(&start, p->starts.bytes + p->judged++ * sizeof start, sizeof start);
    return start == NOT_LISTED || p->health[start].copies >= p->health[start].wanted;
}

int client_bucket_verify(struct client_space *s, struct bucket *bucket, struct bucket_usage *usage,
                         struct dsdn_error *error)
{
    struct bucket_survey *survey = NULL;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, bucket_survey_run(bucket, &survey, usage, error));
    struct places p = {.state = follower_state(&s->client->follower), .bucket = bucket_id(bucket)};
    if (!rc) (void)dsdn_chunks_with(p.state, p.bucket->owner); /* in few round trips */
    if (!rc) bucket_survey_places(survey, list_place, &p, usage);
    if (p.lacks_memory) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of chunks");
    if (!rc) rc = client_chunks_health(s->client, &p.chunks, &p.health, error);
    if (!rc) bucket_survey_places(survey, judge_place, &p, usage);
    bucket_survey_free(survey);
    dsdn_buffer_free(&p.starts);
    free(p.chunks.keys);
    free(p.health);
    return rc;
}

/* ---- one backup ---- */

/* A chunk that lacks copies is weaker than any that is whole. */
static bool is_weaker(struct chunk_health a, struct chunk_health b)
{
    const bool a_lacks = a.copies < a.wanted, b_lacks = b.copies < b.wanted;
    return a_lacks != b_lacks ? a_lacks : a.copies < b.copies;
}

static int judge_chunks(struct dsdn *a, const struct chunk_list *list, struct dsdn_text *json,
                        struct dsdn_error *error)
{
    struct chunk_health *health = NULL, weakest = {};
    bool is_denied = false;
    int rc = client_chunks_health(a, list, &health, error);
    for (uint32_t i = 0; !rc && i < list->cnt; i++) {
        if (!i || is_weaker(health[i], weakest)) weakest = health[i];
        is_denied |= health[i].is_denied;
    }
    free(health);
    if (rc) return rc;
    dsdn_text_member_u64(json, "copies", weakest.copies);
    dsdn_text_member_u64(json, "copies_wanted", weakest.wanted);
    if (!weakest.copies)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the backup cannot be read now: too few holders of some of its data respond");
    if (weakest.copies < weakest.wanted)
        agent_warn(a,
                   TR(a, "warning: some data of the backup has only %u of %u copies on nodes that respond"),
                   weakest.copies, weakest.wanted);
    if (!is_denied) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "a node has lost the copy that it was asked for as a sample; `dsdn bucket verify BUCKET "
                     "--read-data` reads all copies");
}

static int need_entries(struct client_space *s, struct bucket_cursor *cursor, struct bucket_needs *needs,
                        struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc) {
        struct bucket_entry *entry = NULL;
        CLIENT_SPACE_AWAIT(rc, s, error, bucket_cursor_next(cursor, &entry, error));
        if (!rc) rc = bucket_needs_add(needs, entry, error);
        free(entry);
    }
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

int client_health_of_state(struct client_space *s, struct bucket *state, struct dsdn_text *json,
                           struct dsdn_error *error)
{
    struct chunk_list list = {.cnt = 0};
    struct bucket_needs *needs = bucket_needs_new(state);
    struct bucket_cursor *cursor = bucket_cursor_new(state);
    int rc = needs && cursor ? need_entries(s, cursor, needs, error)
                             : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of packs");
    if (!rc) rc = client_chunks_of_needs(s, bucket_id(state), needs, &list, error);
    if (!rc) rc = judge_chunks(s->client, &list, json, error);
    const int damaged = client_damage_check(s, rc ? NULL : error);
    if (!rc) rc = damaged;
    if (cursor) bucket_cursor_free(cursor);
    if (needs) bucket_needs_free(needs);
    free(list.keys);
    return rc;
}

int client_health_of_lock(struct dsdn *a, const struct bucket_id *bucket, uint64_t until_ms,
                          struct dsdn_text *json, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct chunk_list list = {.cnt = 0};
    struct dsdn_row_object *rows;
    size_t cnt;
    (void)dsdn_chunks_with(s, bucket->owner); /* in few round trips */
    int rc = client_locks_in_log(a, bucket->owner, &rows, &cnt, error);
    for (size_t i = 0; !rc && i < cnt; i++)
        if (client_locks_is_of(&rows[i], bucket) && rows[i].locked_ms >= until_ms)
            rc = client_chunks_add_slots(s, dsdn_object_find(s, rows[i].object), 0, rows[i].chunk_count,
                                         &list, error);
    if (!rc) rc = judge_chunks(a, &list, json, error);
    free(rows);
    free(list.keys);
    return rc;
}
