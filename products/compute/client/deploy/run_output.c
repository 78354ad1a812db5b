#include "products/compute/client/deploy/run_output.h"

#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/buckets/space_guest.h"
#include "client/describe.h"
#include "products/storage/client/folders/address.h"
#include "products/compute/client/work/audience.h"
#include "products/compute/client/work/product.h"
#include "log/array.h"
#include "roles/dsdn.h"
#include "products/storage/buckets/seal.h"
#include "products/storage/buckets/stream.h"
#include "products/compute/wasi/image.h"
#include "products/storage/files/format/format.h"
#include "net/server/file_headers.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

enum { KEY_CAP = BUCKET_KEY_MAX + 1, TURN_FILES = 64 };

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the output of a run");
}

static void drop_changes(struct run_output *o)
{
    while (o->change_cnt) free((void *)o->changes[--o->change_cnt].entry);
}

/* ---- opening ---- */

static int parse(const char *text, struct folder_address *address, struct dsdn_error *error)
{
    if (!folder_is_address(text))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the output %.200s is not a folder of a bucket, such as " FOLDER_SCHEME "NAME/FOLDER", text);
    const int rc = folder_address_parse(text, address, error);
    if (rc || *address->name) return rc;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "a link can only be read; give the output a bucket of your own, as " FOLDER_SCHEME
                     "NAME/FOLDER");
}

int run_output_check_address(const char *address, struct dsdn_error *error)
{
    return parse(address, &(struct folder_address){0}, error);
}

static int find_bucket(struct run_output *o, struct dsdn_error *error)
{
    int rc;
    CLIENT_SPACE_AWAIT(rc, o->space, error, space_find(o->space->space, o->name, &o->bucket, error));
    if (rc) o->bucket = NULL;
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    return client_audience_may_write(&(struct dsdn_run_options){.is_public = o->is_public}, o->name,
                                     bucket_settings(o->bucket)->enc != DSDN_FILE_PLAIN, error);
}

int run_output_open(struct run_output *o, struct dsdn_error *error)
{
    const struct client_space_options how = {.number = o->space_number, .writes = true, .is_guest = true};
    struct folder_address address;
    assert(!o->space);
    int rc = parse(o->address, &address, error);
    if (rc) return rc;
    const size_t len = strlen(address.key);
    memcpy(o->name, address.name, sizeof o->name);
    (void)snprintf(o->folder, sizeof o->folder, "%s%s", address.key,
                   len && address.key[len - 1] != '/' ? "/" : "");
    o->files = o->bytes = o->first_serial = 0;
    rc = client_space_open(o->client, &how, &o->space, error);
    if (!rc && !o->has_begun) rc = client_guest_begin(o->space, o->name, o->variable, o->gateway, error);
    o->has_begun = !rc;
    return rc ? rc : find_bucket(o, error);
}

int run_output_close(struct run_output *o, int rc)
{
    drop_changes(o);
    free(o->changes);
    if (o->bucket) bucket_release(o->bucket);
    client_space_close(o->space);
    o->changes = NULL;
    o->change_cap = 0;
    o->bucket = NULL;
    o->space = NULL;
    return rc;
}

int run_output_next(struct run_output *o, struct bucket_cursor *cursor, struct dsdn_view prefix,
                    struct bucket_entry **entry, struct dsdn_error *error)
{
    int rc;
    CLIENT_SPACE_AWAIT(rc, o->space, error, bucket_cursor_next(cursor, entry, error));
    if (!rc) {
        const struct dsdn_view key = (*entry)->key;
        if (prefix.len ? key.len >= prefix.len && memcmp(key.bytes, prefix.bytes, prefix.len) == 0
                       : key.bytes[0] != BUCKET_INTERNAL)
            return DSDN_OK;
        free(*entry);
    }
    *entry = NULL;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- the files of a result ---- */

struct walk {
    const struct run_output *output;
    const char *subfolder;
    int (*each)(void *self, const char *key, struct dsdn_view content, struct dsdn_error *error);
    void *self;
    bool has_stdout; /* /data has that name */
};

static int visit_file(void *self, const struct dsdn_wasi_file *file, struct dsdn_error *error)
{
    struct walk *w = self;
    char key[KEY_CAP];
    w->has_stdout |= strcmp(file->path, "stdout") == 0;
    if (file->is_directory) return DSDN_OK;
    const int len = snprintf(key, sizeof key, "%s%s%s", w->output->folder, w->subfolder, file->path);
    if (len > BUCKET_KEY_MAX || bucket_key_check(bucket_key_of(key), NULL))
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the output's file %.200s cannot be stored, because a key must be UTF-8 of at most 1,024 bytes",
            file->path);
    return w->each(w->self, key, file->content, error);
}

/* The store of a bare module is not a folder. */
static int walk_result(struct walk *w, const struct dsdn_result *r, bool with_stdout,
                       struct dsdn_error *error)
{
    const struct dsdn_view store = {r->store, r->store_len};
    const size_t magic_len = sizeof DSDN_WASI_IMAGE_MAGIC - 1;
    int rc = DSDN_OK;
    if (store.len >= magic_len && memcmp(store.bytes, DSDN_WASI_IMAGE_MAGIC, magic_len) == 0)
        rc = dsdn_wasi_image_read(store, visit_file, w, error);
    else if (store.len)
        rc = visit_file(w, &(struct dsdn_wasi_file){.path = "store", .content = store}, error);
    if (rc || !with_stdout || (w->has_stdout && !r->output_len)) return rc;
    if (w->has_stdout)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the program wrote both standard output and /data/stdout, which would get the same name");
    return visit_file(w, &(struct dsdn_wasi_file){.path = "stdout", .content = {r->output, r->output_len}},
                      error);
}

static int count_file(void *self, const char *key, struct dsdn_view content, struct dsdn_error *error)
{
    struct space_need *need = self;
    (void)key;
    (void)error;
    need->files++;
    need->bytes += content.len;
    return DSDN_OK;
}

static int measure(const struct run_output *o, const char *subfolder, const struct dsdn_result *r,
                   struct space_need *need, struct dsdn_error *error)
{
    return walk_result(&(struct walk){o, subfolder, count_file, need, false}, r, r->output_len != 0, error);
}

int run_output_check(const struct run_output *o, const char *subfolder, const struct dsdn_result *result,
                     struct dsdn_error *error)
{
    return measure(o, subfolder, result, &(struct space_need){0}, error);
}

/* ---- one transaction ---- */

static int look_up(struct run_output *o, struct dsdn_view key, struct bucket_version *version,
                   struct dsdn_error *error)
{
    struct bucket_entry *entry;
    int rc;
    *version = (struct bucket_version){0};
    CLIENT_SPACE_AWAIT(rc, o->space, error, bucket_get(o->bucket, key, &entry, error));
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    *version = entry->version;
    free(entry);
    return DSDN_OK;
}

static int copy_entry(const struct bucket_entry *entry, struct bucket_entry **copy, struct dsdn_error *error)
{
    size_t len;
    int rc = bucket_entry_len(entry, &len, error);
    if (rc) return rc;
    uint8_t *value = malloc(len);
    if (!value) return no_memory(error);
    bucket_entry_encode(entry, value);
    rc = bucket_entry_decode(entry->key, (struct dsdn_view){value, len}, copy, error);
    free(value);
    return rc;
}

int run_output_change(struct run_output *o, const struct bucket_entry *entry, struct dsdn_error *error)
{
    struct bucket_change change = {.conditional = true};
    struct bucket_entry *copy = NULL;
    assert(o->bucket);
    if (!ARRAY_ROOM(o->changes, o->change_cnt, o->change_cap)) return no_memory(error);
    int rc = look_up(o, entry->key, &change.expected, error);
    if (rc || (rc = copy_entry(entry, &copy, error))) return rc;
    change.entry = copy;
    change.expected.generation = o->change_cnt; /* it does not count in the condition, and keeps the order */
    o->changes[o->change_cnt++] = change;
    return o->change_cnt % TURN_FILES ? DSDN_OK : client_space_turn(o->space, error);
}

struct adding {
    struct run_output *output;
    const char *job;
};

static int upload(struct run_output *o, struct bucket_upload *u, struct dsdn_view content,
                  struct bucket_entry *entry, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t at = 0; !rc && at < content.len; at += BUCKET_FEED_MAX) {
        bucket_upload_feed(u, (struct dsdn_view){content.bytes + at, MIN(content.len - at, BUCKET_FEED_MAX)});
        CLIENT_SPACE_AWAIT(rc, o->space, error, bucket_upload_drain(u, error));
        if (!rc && at) rc = client_space_turn(o->space, error);
    }
    if (!rc) CLIENT_SPACE_AWAIT(rc, o->space, error, bucket_upload_finish(u, entry, error));
    return rc;
}

static int add_file(void *self, const char *key, struct dsdn_view content, struct dsdn_error *error)
{
    const struct adding *adding = self;
    struct run_output *o = adding->output;
    const char *type = dsdn_http_type_of_name(key);
    struct bucket_attribute attributes[2];
    struct bucket_upload *u = NULL;
    struct bucket_entry entry = {0};
    int rc;
    CLIENT_SPACE_AWAIT(rc, o->space, error, bucket_upload_new(o->bucket, content.len, &u, error));
    if (!rc) rc = upload(o, u, content, &entry, error);
    entry.key = bucket_key_of(key);
    entry.attributes = attributes;
    if (type) attributes[entry.attribute_cnt++] = (struct bucket_attribute){"content-type", type};
    if (adding->job)
        attributes[entry.attribute_cnt++] = (struct bucket_attribute){RUN_OUTPUT_JOB, adding->job};
    if (!rc) rc = run_output_change(o, &entry, error);
    bucket_upload_free(u);
    o->files++;
    o->bytes += content.len;
    return rc;
}

/* Pays for the files, and creates the bucket. */
static int make_room(struct run_output *o, struct space_need need, struct dsdn_error *error)
{
    struct bucket_settings settings;
    int rc = o->bucket ? DSDN_OK : client_bucket_settings(o->name, false, NULL, 0, &settings, error);
    if (o->bucket) settings = *bucket_settings(o->bucket);
    if (o->bucket) seal_expect(o->bucket, need.bytes, need.files);
    need.files++;
    need.settings = &settings;
    need.copies = bucket_copies(&settings);
    if (!rc) rc = client_space_fund(o->space, &need, error);
    if (!rc && !o->bucket)
        CLIENT_SPACE_AWAIT(rc, o->space, error,
                           space_create(o->space->space, &settings, &o->bucket, NULL, error));
    return rc;
}

/* An earlier run's `stdout` must not pass for that of a run which has printed nothing. */
static int has_old_stdout(struct run_output *o, bool *has, struct dsdn_error *error)
{
    char key[sizeof o->folder + sizeof "stdout"];
    struct bucket_version version;
    (void)snprintf(key, sizeof key, "%sstdout", o->folder);
    const int rc = look_up(o, bucket_key_of(key), &version, error);
    *has = version.origin || version.serial;
    return rc;
}

int run_output_add(struct run_output *o, const char *subfolder, const struct dsdn_result *result,
                   const char *job, struct dsdn_error *error)
{
    struct space_need need = {0};
    bool with_stdout = result->output_len != 0;
    assert(!result->failure.code);
    int rc = measure(o, subfolder, result, &need, error);
    if (!rc) rc = make_room(o, need, error);
    if (!rc && !with_stdout && !job) rc = has_old_stdout(o, &with_stdout, error);
    if (rc) return rc;
    return walk_result(&(struct walk){o, subfolder, add_file, &(struct adding){o, job}, false}, result,
                       with_stdout, error);
}

static int by_key_and_order(const void *one, const void *other)
{
    const struct bucket_change *a = one, *b = other;
    const int order = bucket_key_compare(a->entry->key, b->entry->key);
    return order ? order : a->expected.generation < b->expected.generation ? -1 : 1;
}

static void keep_last_changes(struct run_output *o)
{
    size_t kept = 0;
    qsort(o->changes, o->change_cnt, sizeof *o->changes, by_key_and_order);
    for (size_t i = 0; i < o->change_cnt; i++) {
        if (i + 1 < o->change_cnt &&
            !bucket_key_compare(o->changes[i].entry->key, o->changes[i + 1].entry->key))
            free((void *)o->changes[i].entry);
        else
            o->changes[kept++] = o->changes[i];
    }
    o->change_cnt = kept;
}

int run_output_write(struct run_output *o, struct dsdn_error *error)
{
    uint64_t serial = 0;
    int rc;
    if (!o->change_cnt) return DSDN_OK;
    keep_last_changes(o);
    CLIENT_SPACE_AWAIT(
        rc, o->space, error,
        bucket_write(o->bucket, o->changes, (uint32_t)o->change_cnt, BUCKET_NO_RESCUE, &serial, error));
    if (!o->first_serial) o->first_serial = serial;
    drop_changes(o);
    return rc;
}

/* ---- publishing ---- */

/* Only the bucket's writer seals its locks. */
static int seal_at_gateway(struct run_output *o, struct dsdn_error *error)
{
    const bool locks = bucket_settings(o->bucket)->features.lock.mode == BUCKET_LOCK_COMPLIANCE;
    return locks && *o->gateway ? client_space_seal_at(o->space, o->gateway, error) : DSDN_OK;
}

int run_output_publish(struct run_output *o, struct dsdn_error *error)
{
    struct space *space = o->space->space;
    const uint64_t first = o->first_serial, last = space_serial(space);
    if (!o->bucket) return DSDN_OK;
    int rc = client_guest_publish(o->space, o->bucket, o->gateway, error);
    for (uint64_t serial = first; !rc && serial && serial <= last; serial++)
        CLIENT_SPACE_AWAIT(rc, o->space, error, space_reached(space, o->bucket, serial, BUCKET_LOG, error));
    o->first_serial = 0;
    return rc ? rc : seal_at_gateway(o, error);
}

/* ---- a single run ---- */

static int save(struct run_output *o, const struct dsdn_result *result, struct dsdn_error *error)
{
    int rc = DSDN_E_EXISTS;
    for (int i = 0; rc == DSDN_E_EXISTS && i < RUN_OUTPUT_TRIES; i++) {
        rc = run_output_open(o, error);
        if (!rc) rc = run_output_add(o, "", result, NULL, error);
        if (!rc) rc = run_output_write(o, error);
        rc = run_output_close(o, rc ? rc : run_output_publish(o, error));
    }
    return rc;
}

/* If the run's input has been deleted, it counts as private. */
static bool was_public(const struct dsdn *a, const uint8_t workload[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const uint32_t row = dsdn_workload_find(s, workload);
    if (row == DSDN_NO_ROW) return false;
    const uint8_t *input = dsdn_workload_at(s, row)->input;
    const uint32_t object = dsdn_object_find(s, input);
    return dsdn_zero32(input) || (object != DSDN_NO_ROW && !dsdn_object_at(s, object)->enc);
}

int run_output_save(struct run_output *o, const uint8_t *workload, const struct dsdn_result *result,
                    struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char hex[65];
    if (client_product_of(result))
        return dsdn_fail(error, DSDN_E_USAGE, "a product is written to a file, and not to a bucket");
    if (!workload || dsdn_zero32(workload)) return save(o, result, error);
    o->is_public |= was_public(o->client, workload);
    const int rc = save(o, result, &why);
    if (!rc || rc == DSDN_E_INTERRUPTED) return rc ? client_fail(error, &why) : DSDN_OK;
    dsdn_hex_encode(workload, 8, hex);
    return dsdn_fail(error, rc, "%.300s.  The nodes keep the result, and `dsdn result %s` fetches it again",
                     why.message, hex);
}

void run_output_describe(struct dsdn_text *t, const struct run_output *o)
{
    client_describe_name(t, "output_folder", o->address);
    dsdn_text_member_u64(t, "output_files", o->files);
}
