/* input.c: from an address to a pinned version and its files. */
#include "products/compute/client/catalog/input.h"

#include "products/storage/client/buckets/bucket_pins.h"
#include "products/storage/client/buckets/space_writers.h"
#include "products/storage/client/folders/private.h"
#include "products/compute/client/work/audience.h"
#include "log/array.h"

#include <sys/stat.h>
#include <unistd.h>

struct opening {
    const struct input_request *request;
    struct client_space *space;
    struct folders folders;
    struct folder_place place;
    uint8_t root[32]; /* of the version to open; zeros: the head */
    uint64_t bytes;   /* of the files so far */
    struct bucket_input *input;
};

/* ---- files ---- */

static bool is_conflict_copy(const char *prefix, const struct bucket_entry *entry)
{
    return !*prefix && folder_is_conflict_copy(entry);
}

bool client_input_is_file(const char *prefix, const struct bucket_entry *entry)
{
    return entry->key.bytes[entry->key.len - 1] != '/' && !is_conflict_copy(prefix, entry);
}

static int refuse_key(const struct opening *o, const char *key, const char *fault, struct dsdn_error *error)
{
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "\"%.200s\" in bucket %s %s, so a run cannot get it; rename or remove it, or name another folder",
        key, o->place.name, fault);
}

static int add_file(struct opening *o, const char *name, const struct bucket_entry *entry,
                    struct dsdn_error *error)
{
    struct bucket_input *in = o->input;
    const char *key = (const char *)entry->key.bytes;
    const struct folder_file about = folder_file_of_entry(&o->place, name, entry);
    const bool is_folder = key[entry->key.len - 1] == '/';
    char path[FOLDER_KEY_CAP];
    if (!*name || is_conflict_copy(o->place.key, entry)) return DSDN_OK;
    if (!bucket_entry_attribute(entry, FOLDER_ESCAPED) || !folder_unescape(name, path))
        (void)snprintf(path, sizeof path, "%s", name);
    if (is_folder) path[strlen(path) - 1] = 0;
    const char *fault = S_ISLNK(about.mode) ? "is a symbolic link" : listing_path_fault(path);
    if (fault) return refuse_key(o, key, fault, error);
    if (in->file_cnt == LISTING_NODES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "one run takes at most %d files; --each divides an input",
                         LISTING_NODES_MAX);
    o->bytes += entry->size;
    int rc = o->request->job ? client_input_check_size(o->request->job, o->bytes, error) : DSDN_OK;
    if (rc) return rc;
    if (!ARRAY_ROOM(in->files, in->file_cnt, in->file_cap)) return folder_no_memory(error);
    CLIENT_SPACE_AWAIT(rc, o->space, error,
                       listing_file_make(o->place.bucket, is_folder ? NULL : entry, path,
                                         about.mode & S_IXUSR, &in->files[in->file_cnt], error));
    if (rc && rc != DSDN_E_INTERRUPTED) dsdn_error_at(error, key, DSDN_NO_OFFSET);
    in->file_cnt += !rc;
    return rc;
}

/* The name of an entry in the run; NULL if the entry is behind the last one. */
static const char *name_of(const struct opening *o, const struct bucket_entry *entry)
{
    const char *key = (const char *)entry->key.bytes, *prefix = o->place.key, *slash = strrchr(prefix, '/');
    const size_t len = strlen(prefix);
    if ((uint8_t)*key == BUCKET_INTERNAL || strncmp(key, prefix, len) != 0) return NULL;
    if (!o->place.is_folder) return key[len] ? NULL : key + (slash ? slash + 1 - prefix : 0);
    return o->request->last && strcmp(key + len, o->request->last) > 0 ? NULL : key + len;
}

static int add_files(struct opening *o, struct dsdn_error *error)
{
    const struct input_request *r = o->request;
    char first[2 * FOLDER_KEY_CAP];
    struct bucket_cursor *cursor = bucket_cursor_new(o->place.bucket);
    int rc = DSDN_OK;
    if (!cursor) return folder_no_memory(error);
    (void)snprintf(first, sizeof first, "%s%s", o->place.key, r->first && o->place.is_folder ? r->first : "");
    bucket_cursor_seek(cursor, bucket_key_of(first));
    for (bool more = true; more && !rc && (!r->most || o->input->file_cnt < r->most);) {
        struct bucket_entry *entry = NULL;
        CLIENT_SPACE_AWAIT(rc, o->space, error, bucket_cursor_next(cursor, &entry, error));
        const char *name = rc ? NULL : name_of(o, entry);
        more = name != NULL;
        if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK; /* the end: a commit cannot be deleted meanwhile */
        if (name) rc = add_file(o, name, entry, error);
        if (!rc) rc = folder_work(&o->folders, FOLDER_ITEM_WORK, error);
        free(entry);
    }
    bucket_cursor_free(cursor);
    return rc;
}

static int compare_files(const void *left, const void *right)
{
    return listing_path_compare(((const struct listing_file *)left)->path,
                                ((const struct listing_file *)right)->path);
}

/* Also drops the folders that other paths imply. */
static int sort_files(struct opening *o, struct dsdn_error *error)
{
    struct bucket_input *in = o->input;
    size_t kept = 0;
    int rc = DSDN_OK;
    if (!in->file_cnt) return dsdn_fail(error, DSDN_E_NOT_FOUND, "%.200s has no files", o->request->address);
    qsort(in->files, in->file_cnt, sizeof *in->files, compare_files);
    for (size_t i = 0; i < in->file_cnt; i++) {
        struct listing_file *f = &in->files[i];
        const size_t len = strlen(f->path);
        const char *rest = i + 1 < in->file_cnt && !strncmp(f[1].path, f->path, len) ? f[1].path + len : NULL;
        const bool is_parent = rest && *rest == '/';
        if (!rc && rest && (!*rest || (is_parent && !f->is_folder)))
            rc = refuse_key(o, f->path, "has the same name as a folder or another file", error);
        if (is_parent && f->is_folder)
            listing_file_free(f);
        else
            in->files[kept++] = *f;
    }
    in->file_cnt = kept;
    return rc;
}

static void drop_files(struct bucket_input *in)
{
    while (in->file_cnt) listing_file_free(&in->files[--in->file_cnt]);
}

/* ---- the version ---- */

static int on_wait(void *self, struct dsdn_error *error)
{
    return client_space_wait(((struct opening *)self)->space, error);
}

static int on_turn(void *self, struct dsdn_error *error)
{
    return client_space_turn(((struct opening *)self)->space, error);
}

/* Replaces a bucket that follows its head with one version of it. */
static int fix_version(void *self, struct bucket **bucket, struct dsdn_error *error)
{
    struct opening *o = self;
    struct space_status head;
    struct bucket *fixed;
    int rc;
    space_status(o->space->space, *bucket, &head);
    if (dsdn_zero32(o->root)) memcpy(o->root, head.root, 32);
    if (dsdn_zero32(o->root))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the network lacks that bucket; run `dsdn bucket flush`");
    CLIENT_SPACE_AWAIT(rc, o->space, error,
                       space_visit(o->space->space, bucket_id(*bucket), o->root, &fixed, error));
    if (rc) return rc;
    bucket_release(*bucket);
    *bucket = fixed;
    return DSDN_OK;
}

static int read_version(struct opening *o, struct dsdn_error *error)
{
    const struct dsdn_run_options audience = {.is_public = o->request->audience == INPUT_PUBLIC};
    struct bucket_input *in = o->input;
    drop_files(in);
    o->bytes = 0;
    folder_release(&o->place);
    int rc = folder_resolve(&o->folders, o->request->address, 0, &o->place, error);
    if (rc || (rc = folder_check_exists(&o->place, error))) return rc;
    in->bucket = o->place.id;
    in->is_private = !folder_is_public(&o->place);
    in->is_file = !o->place.is_folder;
    memcpy(in->root, o->root, 32);
    memcpy(in->name, o->place.name, sizeof in->name);
    memcpy(in->prefix, o->place.key, sizeof in->prefix);
    rc = client_audience_may_read(&audience, in->name, in->is_private, error);
    if (!rc) rc = add_files(o, error);
    return rc ? rc : sort_files(o, error);
}

/* The files were read first, so that no refused input leaves a pin.  They are read again if the pin has
 * another commit: somebody has written meanwhile, or it is an earlier pin of the same files. */
static int pin(struct opening *o, struct dsdn_error *error)
{
    const struct input_request *r = o->request;
    const uint64_t stay_ms = client_work_input_stay_ms(r->audience == INPUT_PRIVATE, r->days);
    uint8_t root[32];
    int rc = client_pin_take(o->space, o->place.name, stay_ms, root, &o->input->pin, error);
    if (rc || dsdn_equal32(root, o->root)) return rc;
    memcpy(o->root, root, 32);
    return read_version(o, error);
}

static bool is_own(const struct dsdn *a, const struct folder_address *address, uint32_t space)
{
    struct dsdn_sign_key key;
    bucket_space_key(&a->key, space, &key);
    const bool is_owner = dsdn_equal32(key.public_key, address->id.owner);
    dsdn_sign_wipe(&key);
    return *address->name || is_owner;
}

/* The newest version has what this home and the bucket's gateway have accepted, so they publish first. */
static int open_space(struct opening *o, struct dsdn *a, struct dsdn_error *error)
{
    const struct input_request *r = o->request;
    struct folder_address address;
    int rc = folder_address_parse(r->address, &address, error);
    if (rc) return rc;
    const struct client_space_options options = {.number = r->space,
                                                 .writes = !r->root && r->audience != INPUT_ESTIMATE &&
                                                           is_own(a, &address, r->space),
                                                 .with_deleted = r->root != NULL};
    if ((rc = client_space_open(a, &options, &o->space, error))) return rc;
    o->folders =
        (struct folders){.space = o->space->space,
                         .key = &o->space->key,
                         .host = {.self = o, .wait = on_wait, .turn = on_turn, .rewind = fix_version}};
    if (!options.writes || (rc = client_space_flush(o->space, error))) return rc;
    const struct writers_query query = {
        .bucket = *address.name ? address.name : NULL, .flushes = true, .lenient = true, .variable = getenv};
    return client_space_ask_writers(o->space, &query, NULL, error);
}

/* The log does not say which release a node has.  One that knows no listings would fail the run, in a slot
 * that is paid for, and its upkeep would move pinned files.  But no such release can follow this protocol. */
static int check_protocol(const struct dsdn *a, struct dsdn_error *error)
{
    if (dsdn_head(follower_state(&a->follower))->version >= DSDN_PROTOCOL(8, 0, 0)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "this network's nodes read buckets only once it has upgraded to protocol 8.0.0; use "
                     "--local, or pass a local folder.  Nothing was paid");
}

int client_input_open(struct dsdn *a, const struct input_request *request, struct bucket_input **input,
                      struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct opening o = {.request = request, .input = calloc(1, sizeof *o.input)};
    *input = NULL;
    if (!o.input) return folder_no_memory(error);
    if (request->root) memcpy(o.root, request->root, 32);
    o.input->pin = request->root ? client_pin_hold(a, request->root) : -1;
    int rc = open_space(&o, a, &why);
    if (!rc && request->audience != INPUT_LOCAL) rc = check_protocol(a, &why);
    if (!rc) rc = read_version(&o, &why);
    if (!rc && o.space->options.writes && request->audience != INPUT_LOCAL) rc = pin(&o, &why);
    folder_release(&o.place);
    client_space_close(o.space);
    if (rc) client_input_close(o.input);
    *input = rc ? NULL : o.input;
    why.code = rc;
    return rc ? client_fail(error, &why) : DSDN_OK;
}

void client_input_close(struct bucket_input *input)
{
    if (!input) return;
    if (input->pin >= 0) close(input->pin);
    drop_files(input);
    free(input->files);
    free(input);
}

int client_input_split(const char *option, char address[INPUT_ADDRESS_CAP], const char **target,
                       struct dsdn_error *error)
{
    const char *end = NULL;
    for (const char *found = option; (found = strstr(found, "::/")); found++) end = found;
    const size_t len = end ? (size_t)(end - option) : strlen(option);
    *target = end ? end + 2 : NULL;
    if (len >= INPUT_ADDRESS_CAP) return dsdn_fail(error, DSDN_E_USAGE, "%.100s... is too long", option);
    memcpy(address, option, len);
    address[len] = 0;
    return DSDN_OK;
}
