#include "products/storage/remote/space_requests.h"

#include "log/text/number.h"
#include "services/host/control/client.h"
#include "products/storage/buckets/restore.h"
#include "products/storage/buckets/seal.h"

#include <stdio.h>

const char *const space_requests_modes[] = {[UPKEEP_COMPACT] = "compact", [UPKEEP_PURGE] = "purge", [UPKEEP_SWEEP] = "sweep"};

#define FIGURE(name) {#name, offsetof(struct upkeep_report, name)}
static const struct {
    const char *key;
    size_t offset;
} figures[] = {FIGURE(deleted_packs),   FIGURE(deleted_bytes), FIGURE(rewritten_packs), FIGURE(moved_bytes),
               FIGURE(expired_uploads), FIGURE(spared_packs),  FIGURE(spared_bytes),    FIGURE(snapshot_bytes),
               FIGURE(deleted_volumes), FIGURE(merged_packs),  FIGURE(merged_bytes),    FIGURE(merged_volumes),
               FIGURE(replaced_bytes),  FIGURE(locked_bytes),  FIGURE(expired_objects), FIGURE(planned_bytes),
               FIGURE(deferred_bytes)};

/* ---- the gateway ---- */

static void put_bool(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

static int write_status(struct space *space, const char *name, bool pauses, struct dsdn_text *t, struct dsdn_error *error)
{
    struct bucket *bucket = NULL;
    struct space_status status;
    int rc = name ? space_find(space, name, &bucket, error) : DSDN_OK;
    if (rc) return rc == DSDN_E_NOT_FOUND ? dsdn_fail(error, DSDN_E_USAGE, "there is no bucket \"%s\"", name) : rc;
    space_status(space, bucket, &status);
    if (bucket && pauses) bucket_pause(bucket);
    if (bucket) bucket_release(bucket);
    dsdn_text_member_u64(t, "unpublished", status.unpublished_cnt);
    dsdn_text_member_u64(t, "unpublished_age_ms", status.unpublished_age_ms);
    dsdn_text_member_u64(t, "unstored_bytes", status.packs.unstored_bytes);
    struct seal_status locks;
    seal_status(space, &locks);
    dsdn_text_member_u64(t, "lock_owed", locks.owed);
    dsdn_text_member_u64(t, "seal_work", status.upkeep_work + status.packs.stored_bytes + status.packs.fetched_bytes);
    return DSDN_OK;
}

static void write_flush(struct space *space, uint64_t serial, enum bucket_level level, struct dsdn_text *t)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = space_reached(space, NULL, serial, level, &why);
    bool flushed = !rc || rc == DSDN_E_EXISTS; /* a condition that has failed is its writer's concern */
    put_bool(t, "flushed", flushed);
    put_bool(t, "lacks_funds", rc == DSDN_E_INCOMPLETE);
    put_bool(t, "failed", !flushed && rc != DSDN_E_AGAIN && rc != DSDN_E_INCOMPLETE);
    dsdn_text_member_string(t, "waits", flushed ? "" : why.message);
}

static int write_upkeep(struct space *space, enum upkeep_mode mode, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct upkeep_report report = {0};
    struct space_status status;
    if (!r->cnt || (r->cnt == 2 && strcmp(r->arguments[1], "start") != 0)) return dsdn_fail(error, DSDN_E_USAGE, "usage: %s BUCKET [start]", r->name);
    if (r->cnt == 2) space_upkeep_cancel(space);
    int rc = space_upkeep(space, r->arguments[0], mode, &report, &why);
    space_status(space, NULL, &status);
    dsdn_text_member_string(t, "waits", rc ? why.message : "");
    dsdn_text_key(t, "upkeep");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "code", (uint64_t)rc);
    dsdn_text_member_u64(t, "work", status.upkeep_work + status.commits + status.packs.stored_bytes + status.packs.fetched_bytes);
    for (size_t i = 0; i < sizeof figures / sizeof *figures; i++)
        dsdn_text_member_u64(t, figures[i].key, *(const uint64_t *)(const void *)((const char *)&report + figures[i].offset));
    dsdn_text_close(t, '}');
    return DSDN_OK;
}

int space_requests_answer(struct space *space, const uint8_t key[32], uint64_t sequence, const struct request *r, struct dsdn_text *t,
                          struct dsdn_error *error)
{
    enum upkeep_mode mode = UPKEEP_SWEEP;
    while (mode && strcmp(r->name, space_requests_modes[mode]) != 0) mode--;
    bool seals = strcmp(r->name, "seal") == 0;
    bool flushes = seals || strcmp(r->name, "flush") == 0, tidies = strcmp(r->name, space_requests_modes[mode]) == 0;
    struct space_status status;
    bool pauses = strcmp(r->name, "pause") == 0;
    if (!flushes && !tidies && !pauses && strcmp(r->name, "space") != 0) return DSDN_E_NOT_FOUND;
    if (!space) return dsdn_fail(error, DSDN_E_AGAIN, "the gateway is starting");
    uint64_t serial = space_serial(space), asked = serial;
    if ((r->cnt > 1 && !tidies) || (flushes && r->cnt && !text_number(r->arguments[0], &asked)))
        return dsdn_fail(error, DSDN_E_USAGE, "usage: space [BUCKET] | flush [SERIAL]");
    if (seals && !r->cnt) seal_look_again(space);
    if (asked < serial) serial = asked;
    dsdn_text_member_hex(t, "key", key, 32);
    dsdn_text_member_u64(t, "sequence", sequence);
    dsdn_text_member_u64(t, "serial", serial);
    if (tidies) return write_upkeep(space, mode, r, t, error);
    space_status(space, NULL, &status);
    if (flushes)
        write_flush(space, serial, seals ? BUCKET_SEALED : BUCKET_LOG, t);
    else
        dsdn_text_member_string(t, "waits", status.trouble.code ? status.trouble.message : "");
    return write_status(space, !flushes && r->cnt ? r->arguments[0] : NULL, pauses, t, error);
}

/* ---- commands ---- */

static uint64_t number_of(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

static int read_reply(const json_t *root, const char *dir, struct space_reply *reply, struct dsdn_error *error)
{
    const char *key = json_string_value(json_object_get(root, "key")), *waits = json_string_value(json_object_get(root, "waits"));
    *reply = (struct space_reply){.sequence = number_of(root, "sequence"),
                                  .serial = number_of(root, "serial"),
                                  .flushed = json_is_true(json_object_get(root, "flushed")),
                                  .lacks_funds = json_is_true(json_object_get(root, "lacks_funds")),
                                  .failed = json_is_true(json_object_get(root, "failed")),
                                  .seals = json_object_get(root, "lock_owed") != NULL,
                                  .lock_owed = number_of(root, "lock_owed"),
                                  .seal_work = number_of(root, "seal_work"),
                                  .unpublished_cnt = number_of(root, "unpublished"),
                                  .unpublished_age_ms = number_of(root, "unpublished_age_ms"),
                                  .unstored_bytes = number_of(root, "unstored_bytes")};
    const json_t *upkeep = json_object_get(root, "upkeep");
    reply->upkeep_code = (int)number_of(upkeep, "code");
    reply->upkeep_work = number_of(upkeep, "work");
    for (size_t i = 0; i < sizeof figures / sizeof *figures; i++)
        *(uint64_t *)(void *)((char *)&reply->upkeep + figures[i].offset) = number_of(upkeep, figures[i].key);
    (void)snprintf(reply->waits, sizeof reply->waits, "%s", waits ? waits : "");
    const char *writer = json_string_value(json_object_get(root, "writer"));
    if (writer && strlen(writer) == 2 * sizeof reply->writer)
        (void)dsdn_hex_decode(writer, sizeof reply->writer, reply->writer);
    if (key && strlen(key) == 64 && dsdn_hex_decode(key, 32, reply->key)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED, "the daemon in %s is not an S3 gateway", dir);
}

int space_requests_read(const struct dsdn_text *text, const char *where, struct space_reply *reply,
                        struct dsdn_error *error)
{
    struct dsdn_json_document document = {NULL, NULL};
    int rc = control_read_reply(text, &document, error);
    if (rc) return rc;
    rc = read_reply(document.root, where, reply, error);
    dsdn_json_unload(&document);
    return rc;
}

int space_requests_ask(const char *dir, const char *request, struct space_reply *reply,
                       struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, 1 << 16, 0);
    int rc = control_ask(dir, request, &text, error);
    if (!rc) rc = space_requests_read(&text, dir, reply, error);
    dsdn_text_free(&text);
    return rc;
}
