/* place.c: finds the bucket and key of an address, and makes a bucket ready for an upload. */
#include "products/storage/client/folders/private.h"

#include "log/hash.h"
#include "products/storage/buckets/redundancy.h"
#include "products/storage/buckets/seal.h"
#include "products/storage/buckets/tier.h"
#include "products/storage/files/format/format.h"
#include "sinks/unicode/unicode.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ORIGIN_ATTRIBUTE ":origin"
static const uint8_t ORIGIN_KEY[] = {BUCKET_INTERNAL, BUCKET_FOLDER};

/* ---- addresses ---- */

/* `exact`: the key itself; otherwise any user's key that begins with it. */
static int has_key(struct folders *f, struct bucket *bucket, const char *key, bool exact, bool *found, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    struct bucket_cursor *cursor = bucket_cursor_new(bucket);
    int rc;
    if (!cursor) return folder_no_memory(error);
    bucket_cursor_seek(cursor, bucket_key_of(key));
    FOLDER_AWAIT(rc, f, error, bucket_cursor_next(cursor, &entry, error));
    *found = !rc && entry->key.bytes[0] != BUCKET_INTERNAL && strncmp((const char *)entry->key.bytes, key, strlen(key) + exact) == 0;
    free(entry);
    bucket_cursor_free(cursor);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static void set_key(struct folder_place *place, const char *key, bool as_folder)
{
    bool ends_folder = !*key || key[strlen(key) - 1] == '/';
    (void)snprintf(place->key, sizeof place->key, "%s%s", key, as_folder && !ends_folder ? "/" : "");
    place->is_folder = as_folder || ends_folder;
}

static int try_key(struct folders *f, const char *key, bool as_folder, struct folder_place *place, struct dsdn_error *error)
{
    if (strlen(key) > BUCKET_KEY_MAX) return DSDN_OK;
    set_key(place, key, as_folder);
    int rc = has_key(f, place->bucket, place->key, !place->is_folder, &place->exists, error);
    if (rc || place->exists || place->is_folder) return rc;
    set_key(place, key, true);
    return has_key(f, place->bucket, place->key, false, &place->exists, error);
}

static int find_key(struct folders *f, const char *key, bool as_folder, struct folder_place *place, struct dsdn_error *error)
{
    static const enum dsdn_name_form forms[] = {DSDN_NAME_NFC, DSDN_NAME_NFD};
    int rc = try_key(f, key, as_folder, place, error);
    for (size_t i = 0; i < sizeof forms / sizeof *forms && !rc && !place->exists; i++) {
        char *other = dsdn_name_form(key, forms[i]);
        rc = !other ? folder_no_memory(error) : strcmp(other, key) != 0 ? try_key(f, other, as_folder, place, error) : DSDN_OK;
        free(other);
    }
    if (!place->exists) set_key(place, key, as_folder);
    return rc;
}

int folder_resolve(struct folders *f, const char *address, unsigned flags, struct folder_place *place, struct dsdn_error *error)
{
    struct folder_address a;
    *place = (struct folder_place){.bucket = NULL};
    int rc = folder_address_parse(address, &a, error);
    if (rc) return rc;
    set_key(place, a.key, flags & FOLDER_PREFIX);
    if (*a.name) bucket_id_of(f->key, a.name, &a.id);
    place->id = a.id;
    place->foreign = !dsdn_equal32(a.id.owner, f->key->public_key);
    memcpy(place->name, a.name, sizeof place->name);

    FOLDER_AWAIT(rc, f, error, space_visit(f->space, &a.id, NULL, &place->bucket, error));
    if (rc == DSDN_E_NOT_FOUND && !*a.name) return dsdn_fail(error, rc, "the link leads to no bucket, or to one that is not shared with your key");
    if (rc == DSDN_E_NOT_FOUND && seal_explain_missing(f->space, a.name, error)) {
        if (!(flags & FOLDER_NEW)) return rc;
        folder_report(f, FOLDER_WARNING, address, error->message, 0);
    }
    if (rc == DSDN_E_NOT_FOUND) return flags & FOLDER_NEW ? DSDN_OK : dsdn_fail(error, rc, "there is no bucket named %s; `dsdn ls` shows them", a.name);
    if (rc || (f->host.rewind && (rc = f->host.rewind(f->host.self, &place->bucket, error)))) return rc;
    memcpy(place->name, bucket_settings(place->bucket)->name, sizeof place->name);
    place->exists = !*a.key;
    if (!*a.key || (rc = find_key(f, a.key, flags & FOLDER_PREFIX, place, error))) return rc;
    if (flags & FOLDER_PATH && place->is_folder && a.key[strlen(a.key) - 1] != '/') {
        place->key[strlen(place->key) - 1] = 0;
        place->is_folder = false;
    }
    return DSDN_OK;
}

int folder_choose_version(struct folders *f, struct folder_place *place, const char *id, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    if (place->is_folder) return dsdn_fail(error, DSDN_E_USAGE, "a version belongs to one file, and this is a folder");
    place->version = id;
    int rc = folder_entry(f, place, "", &entry, error);
    place->exists = !rc;
    free(entry);
    return rc;
}

void folder_release(struct folder_place *place)
{
    if (place->bucket) bucket_release(place->bucket);
    place->bucket = NULL;
}

int folder_check_exists(const struct folder_place *place, struct dsdn_error *error)
{
    if (place->exists) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "bucket %s has no %s \"%.200s\"", place->name, place->is_folder ? "folder" : "key or folder", place->key);
}

bool folder_is_public(const struct folder_place *place)
{
    return bucket_settings(place->bucket)->enc == DSDN_FILE_PLAIN;
}

/* ---- a file and a folder of one name ---- */

/* The first `len` bytes of the key name the file itself, or one of its folders. */
static int warn_of_clash(struct folders *f, struct bucket *bucket, const char *key, size_t len,
                         struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    char name[FOLDER_KEY_CAP];
    bool has_folder = false;
    int rc;
    (void)snprintf(name, sizeof name, "%.*s/", (int)len, key);
    if (key[len])
        FOLDER_AWAIT(rc, f, error,
                     bucket_get(bucket, (struct dsdn_view){(const uint8_t *)key, len}, &entry, error));
    else
        rc = has_key(f, bucket, name, false, &has_folder, error);
    if (entry || has_folder)
        folder_report(f, FOLDER_WARNING, entry ? name : key, FOLDER_CLASH "; rename or remove one of them",
                      0);
    free(entry);
    return rc && rc != DSDN_E_NOT_FOUND ? rc : folder_work(f, FOLDER_ITEM_WORK, error);
}

static bool is_on_path(const char *key, size_t len, const char *path)
{
    return path && strncmp(key, path, len) == 0 && (!path[len] || path[len] == '/');
}

int folder_warn_of_clashes(struct folders *f, const struct folder_place *place,
                           const struct folder_items *list, const char *leaving, struct dsdn_error *error)
{
    char key[FOLDER_KEY_CAP], previous[FOLDER_KEY_CAP] = "";
    int rc = DSDN_OK;
    for (size_t i = 0; place->bucket && i < list->cnt && !rc; i++) {
        if (folder_key(place, list->items[i].file.name, key, error))
            continue; /* the upload has reported it */
        for (size_t len = 1; key[len - 1] && !rc; len++) {
            bool ends_name = key[len - 1] != '/' && (!key[len] || key[len] == '/');
            if (ends_name && !is_on_path(key, len, previous) && !is_on_path(key, len, leaving))
                rc = warn_of_clash(f, place->bucket, key, len, error);
        }
        memcpy(previous, key, strlen(key) + 1);
    }
    return f->stopped ? rc : DSDN_OK;
}

/* ---- the folder that a bucket was made for ---- */

/* The hash is keyed, so the readers of a bucket cannot test guesses of the path. */
static int origin_of(const struct folders *f, const char *path, char origin[65], struct dsdn_error *error)
{
    static const char domain[] = "dsdn/folder/1";
    char whole[PATH_MAX], host[HOST_NAME_MAX + 1] = "";
    struct dsdn_sha256 sha;
    uint8_t hash[32];
    if (!realpath(path, whole)) return dsdn_fail_errno(error, errno, "resolving %s", path);
    (void)gethostname(host, HOST_NAME_MAX);
    dsdn_sha256_init(&sha);
    dsdn_sha256_update(&sha, domain, sizeof domain);
    dsdn_sha256_update(&sha, f->key->secret, 32);
    dsdn_sha256_update(&sha, host, strlen(host) + 1);
    dsdn_sha256_update(&sha, whole, strlen(whole) + 1);
    dsdn_sha256_final(&sha, hash);
    dsdn_hex_encode(hash, 16, origin);
    return DSDN_OK;
}

/* *used: the bucket has files.  *ours: it was made for this folder. */
static int look_at_origin(struct folders *f, const struct folder_place *place, const char *origin, bool *used, bool *ours, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    int rc = has_key(f, place->bucket, "", false, used, error);
    if (!rc) FOLDER_AWAIT(rc, f, error, bucket_get(place->bucket, (struct dsdn_view){ORIGIN_KEY, sizeof ORIGIN_KEY}, &entry, error));
    const char *recorded = rc ? NULL : bucket_entry_attribute(entry, ORIGIN_ATTRIBUTE);
    *ours = recorded && strcmp(recorded, origin) == 0;
    free(entry);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int record_origin(struct folders *f, const struct folder_place *place, const char *path, struct dsdn_error *error)
{
    char origin[65];
    bool used = false, ours = false;
    int rc = origin_of(f, path, origin, error);
    if (!rc) rc = look_at_origin(f, place, origin, &used, &ours, error);
    if (rc || used || ours) return rc;
    const struct bucket_attribute attribute = {ORIGIN_ATTRIBUTE, origin};
    const struct bucket_entry entry = {.key = {ORIGIN_KEY, sizeof ORIGIN_KEY}, .kind = BUCKET_OBJECT, .attribute_cnt = 1, .attributes = &attribute};
    FOLDER_AWAIT(rc, f, error, bucket_write(place->bucket, &(struct bucket_change){.entry = &entry}, 1, BUCKET_NO_RESCUE, NULL, error));
    return rc;
}

/* ---- buckets for uploads ---- */

int folder_check_writable(const struct folders *f, const struct folder_place *place, struct dsdn_error *error)
{
    if (place->foreign) return dsdn_fail(error, DSDN_E_LOCKED, "bucket %s belongs to another key or space, and can only be read", place->name);
    if (!place->bucket || f->options.dry_run) return DSDN_OK;
    return bucket_writable(place->bucket, 0, error) == DSDN_E_LOCKED ? DSDN_E_LOCKED : DSDN_OK; /* anything else may pass, or be paid for */
}

int folder_check_bucket(struct folders *f, const struct folder_place *place, const struct folder_bucket *want, const char *path,
                        struct dsdn_error *error)
{
    char origin[65];
    bool used = false, ours = false, wants_public = want->settings.enc == DSDN_FILE_PLAIN;
    int rc = folder_check_writable(f, place, error);
    if (rc || !place->bucket) return rc;
    if (folder_is_public(place) && !wants_public)
        return dsdn_fail(error, DSDN_E_USAGE, "bucket %s is public; add --public to publish these files, or choose another bucket", place->name);
    if (!folder_is_public(place) && wants_public)
        return dsdn_fail(error, DSDN_E_USAGE, "bucket %s is private, which cannot be changed; choose another bucket for --public", place->name);
    if (!want->exclusive || !path) return DSDN_OK;
    if ((rc = origin_of(f, path, origin, error)) || (rc = look_at_origin(f, place, origin, &used, &ours, error)) || !used || ours) return rc;
    return dsdn_fail(error, DSDN_E_EXISTS, "bucket %s has files from another folder or machine; choose another --name, or add dsdn://%s to merge them",
                     place->name, place->name);
}

/* Returns the settings that differ. */
static unsigned take_changes(const struct bucket_settings *now, const struct folder_bucket *want, struct bucket_settings *after)
{
    const struct bucket_erasure *code = &after->features.erasure;
    *after = *now;
    if (want->which & BUCKET_SET_ENC) after->enc = want->settings.enc;
    if (want->which & BUCKET_SET_COPIES) after->copies = want->settings.copies;
    if (want->which & (BUCKET_SET_COPIES | BUCKET_SET_ERASURE)) after->features.erasure = want->settings.features.erasure;
    if (want->which & BUCKET_SET_TIER) after->features.tier = want->settings.features.tier;
    return (now->enc != after->enc ? BUCKET_SET_ENC : 0u) | (now->copies != after->copies ? BUCKET_SET_COPIES : 0u) |
           (memcmp(&now->features.erasure, code, sizeof *code) != 0 ? BUCKET_SET_ERASURE : 0u) |
           (now->features.tier != after->features.tier ? BUCKET_SET_TIER : 0u);
}

/* Whether the log has files of the bucket, or may have some in its history. */
static int holds_data(struct folders *f, struct bucket *bucket, bool *holds, struct dsdn_error *error)
{
    struct space_status head;
    space_status(f->space, bucket, &head);
    *holds = head.generation > 1;
    return head.generation == 1 ? has_key(f, bucket, "", false, holds, error) : DSDN_OK;
}

/* Upkeep converts all of a bucket to its settings, so the options of one upload may not weaken them. */
static int keep_redundancy(struct folders *f, const struct folder_place *place, unsigned *which, struct bucket_settings *after,
                           struct dsdn_error *error)
{
    const struct bucket_settings now = *bucket_settings(place->bucket);
    bool endangers = false;
    int rc = bucket_is_weaker(after, &now) ? holds_data(f, place->bucket, &endangers, error) : DSDN_OK;
    if (rc || !endangers) return rc;
    folder_warn(f, place->name, "the bucket keeps %s, also for these files; `dsdn bucket set %s %s` lowers the redundancy of all its data",
                bucket_redundancy_option(&now).text, place->name, bucket_redundancy_option(after).text);
    after->copies = now.copies;
    after->features.erasure = now.features.erasure;
    *which &= ~(unsigned)(BUCKET_SET_COPIES | BUCKET_SET_ERASURE);
    return bucket_tier_check(after, error);
}

static void tell_changes(struct folders *f, const struct folder_place *place, unsigned which)
{
    const struct bucket_settings *now = bucket_settings(place->bucket);
    if (which & (BUCKET_SET_COPIES | BUCKET_SET_ERASURE))
        folder_warn(f, place->name, "the whole bucket now has %s", bucket_redundancy_option(now).text);
    if (which & BUCKET_SET_TIER) folder_warn(f, place->name, "the whole bucket now has --tier %s", tier_terms[now->features.tier].name);
    if (which & BUCKET_SET_ENC) folder_warn(f, place->name, "the bucket now uses this --cipher for all new data");
}

int folder_prepare_bucket(struct folders *f, struct folder_place *place, const struct folder_bucket *want, const char *path, uint64_t bytes,
                          uint64_t files, struct dsdn_error *error)
{
    struct bucket_settings settings = want->settings;
    struct folder_bucket change = *want;
    if (place->bucket && bucket_tier_complete(bucket_settings(place->bucket), &change.which, &change.settings, error)) return DSDN_E_USAGE;
    unsigned which = place->bucket ? take_changes(bucket_settings(place->bucket), &change, &settings) : 0;
    if (place->bucket) seal_expect(place->bucket, bytes, files);
    if (place->bucket && !which && !files) return DSDN_OK;
    memcpy(settings.name, place->name, sizeof settings.name);
    int rc = place->bucket ? bucket_check_features(place->bucket, which, &settings.features, error) : space_check_features(f->space, &settings, error);
    if (!rc && which) rc = keep_redundancy(f, place, &which, &settings, error);
    if (!rc) rc = f->host.fund(f->host.self, bytes, files, &settings, error);
    if (!rc && !place->bucket) FOLDER_AWAIT(rc, f, error, space_create(f->space, &settings, &place->bucket, NULL, error));
    if (!rc && which) FOLDER_AWAIT(rc, f, error, bucket_configure(place->bucket, which, &settings, NULL, error));
    if (!rc && which) tell_changes(f, place, which);
    return rc || !path ? rc : record_origin(f, place, path, error);
}
