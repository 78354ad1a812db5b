#include "tests/simulator/platform/buckets.h"

#include "products/storage/client/buckets/space.h"
#include "products/storage/client/folders/folders.h"
#include "roles/storage/queries.h"
#include "products/storage/buckets/needs.h"
#include "tests/simulator/platform/private.h"

#include <stdio.h>

struct command {
    struct client_space *space;
    struct folders folders;
    struct folder_place place;
};

static int on_wait(void *space, struct dsdn_error *error)
{
    return client_space_wait(space, error);
}

static int on_turn(void *space, struct dsdn_error *error)
{
    return client_space_turn(space, error);
}

static int on_fund(void *space, uint64_t bytes, uint64_t files, const struct bucket_settings *settings, struct dsdn_error *error)
{
    return client_space_fund(space, &(struct space_need){bytes, files, bucket_copies(settings), settings}, error);
}

static int on_flush(void *space, struct dsdn_error *error)
{
    return client_space_flush(space, error);
}

static void on_event(void *space, const struct folder_event *e)
{
    (void)space;
    if (e->detail) sim_note("%s: %s", e->name, e->detail);
}

static void on_progress(void *space, uint64_t done, uint64_t total)
{
    (void)space, (void)done, (void)total;
}

static int begin(struct command *c, struct dsdn *client, const struct test_file *f, bool writes,
                 struct dsdn_error *error)
{
    const struct client_space_options options = {.writes = writes, .nodes_only = !writes, .days = f->days};
    char address[64];
    *c = (struct command){.space = NULL};
    int rc = client_space_open(client, &options, &c->space, error);
    if (rc) return rc;
    c->folders = (struct folders){
        .space = c->space->space,
        .key = &c->space->key,
        .home = current->machine->name,
        .host = {c->space, on_wait, on_turn, on_fund, on_flush, on_event, on_progress, NULL}};
    (void)snprintf(address, sizeof address, FOLDER_SCHEME "files/%s", f->name);
    return folder_resolve(&c->folders, address, writes ? FOLDER_NEW : 0, &c->place, error);
}

/* A volume's pieces have one copy each, so of a bucket with a code only the loose packs are compared. */
static void check_place(const struct dsdn_state *s, struct bucket *b, struct needed_place place)
{
    const struct bucket_id *id = bucket_id(b);
    uint8_t name[32];
    if (place.volume)
        bucket_volume_name(id, place.volume, name);
    else
        bucket_container_name(id, place.pack, name);
    uint32_t row = dsdn_query_object(s, id->owner, name);
    SIM_CHECK(row != DSDN_NO_ROW, "the head needs a pack that the log lacks");
    const struct dsdn_row_object *object = dsdn_object_at(s, row);
    uint32_t first = place.volume ? 0 : (uint32_t)(place.pack % BUCKET_SLOTS);
    for (uint32_t i = 0; i < (place.volume ? object->chunk_count : 1); i++)
        SIM_CHECK(dsdn_query_chunk(s, row, first + i) != DSDN_NO_ROW, "the head needs a chunk that the log lacks");
    if (!place.volume || !bucket_settings(b)->features.erasure.data)
        SIM_CHECK(object->rf >= bucket_copies(bucket_settings(b)), "a pack has only %u copies", object->rf);
}

/* After a write, the log has all that the head needs, with the copies that the bucket asks for.  This never
 * waits, so it changes no schedule; it ends early if a part of the index is not in the writer's cache. */
static void check_invariants(struct client_space *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct bucket *b = NULL;
    if (space_find(s->space, "files", &b, &why)) return;
    struct bucket_needs *needs = bucket_needs_new(b);
    struct bucket_cursor *cursor = bucket_cursor_new(b);
    int rc = DSDN_OK;
    while (!rc) {
        struct bucket_entry *entry = NULL;
        rc = bucket_cursor_next(cursor, &entry, &why);
        if (!rc) rc = bucket_needs_add(needs, entry, &why);
        free(entry);
    }
    if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK;
    while (!rc) {
        struct needed_place place;
        rc = bucket_needs_next(needs, &place, &why);
        if (!rc) check_place(follower_state(&s->client->follower), b, place);
    }
    SIM_CHECK(rc != DSDN_E_INCOMPLETE, "the head cannot be read: %s", why.message);
    bucket_cursor_free(cursor);
    bucket_needs_free(needs);
    bucket_release(b);
}

static int end(struct command *c, int rc, struct dsdn_error *error)
{
    if (!rc && c->space->options.writes) rc = folder_finish(&c->folders, error);
    if (!rc) rc = folder_check_complete(&c->folders, error);
    if (!rc && c->space->options.writes) check_invariants(c->space);
    folder_release(&c->place);
    client_space_close(c->space);
    return rc;
}

int test_bucket_put(struct dsdn *client, const struct test_file *f, struct dsdn_error *error)
{
    struct command c;
    struct folder_bucket bucket = {.which = 0};
    uint8_t *bytes = malloc(f->size + 1);
    SIM_CHECK(bytes, "out of memory");
    test_file_read((void *)f, 0, bytes, f->size);
    int rc = begin(&c, client, f, true, error);
    if (!rc)
        rc = client_bucket_settings(c.place.name, false, NULL, (uint8_t)f->copies, &bucket.settings, error);
    bucket.settings.features.erasure = (struct bucket_erasure){(uint8_t)f->data, (uint8_t)f->parity};
    if (!rc)
        rc = folder_send_bytes(&c.folders, (struct dsdn_view){bytes, f->size}, "", &c.place, &bucket, error);
    free(bytes);
    return end(&c, rc, error);
}

int test_bucket_get(struct dsdn *client, const struct test_file *f, struct dsdn_error *error)
{
    struct command c;
    uint8_t *bytes = NULL;
    size_t len = 0;
    int rc = begin(&c, client, f, false, error);
    if (!rc) rc = folder_check_exists(&c.place, error);
    if (!rc) rc = folder_get_bytes(&c.folders, &c.place, 0, UINT64_MAX, &bytes, &len, error);
    SIM_CHECK(rc || (len == f->size && test_file_matches(f, 0, bytes, len)), "%s came back with other bytes",
              f->name);
    free(bytes);
    return end(&c, rc, error);
}

int test_bucket_delete(struct dsdn *client, const struct test_file *f, struct dsdn_error *error)
{
    struct command c;
    int rc = begin(&c, client, f, true, error);
    if (!rc) rc = folder_check_exists(&c.place, error);
    if (!rc) rc = folder_remove(&c.folders, &c.place, error);
    return end(&c, rc, error);
}

int test_bucket_renew(struct dsdn *client, uint32_t days, struct dsdn_error *error)
{
    struct client_space *space;
    int rc = client_space_open(client, &(struct client_space_options){.writes = true, .days = days}, &space,
                               error);
    if (!rc) rc = client_space_fund(space, &(struct space_need){.bytes = 0}, error);
    if (!rc) rc = client_space_renew(space, error);
    client_space_close(space);
    return rc;
}
