#include "products/storage/client/folders/backup.h"

#include "products/storage/client/folders/ownership.h"
#include "products/storage/client/folders/send.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

bool folder_path_within(const char *path, const char *folder)
{
    size_t len = strlen(folder);
    return len == 1 || (strncmp(path, folder, len) == 0 && (!path[len] || path[len] == '/'));
}

/* `name` is a folder below the root of the file system, and of the bucket. */
static int record_folder(struct sending *s, const char *name, bool with_time, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    struct stat st;
    const char *leaf;
    char *ownership;
    int rc = folder_tree_enter(s->trees, name, false, &leaf, error);
    if (rc) return rc;
    if (fstat(s->trees->fd, &st) != 0) return dsdn_fail_errno(error, errno, "reading /%s", name);
    struct folder_item item = {.file = folder_file_of_stat(name, &st), .tree = s->trees};
    rc = folder_ownership_read(&item, &ownership, error);
    if (rc) return rc;
    rc = folder_entry(s->f, s->place, name, &entry, error);
    bool same = entry && folder_ownership_hash(bucket_entry_attribute(entry, FOLDER_OWNERSHIP)) ==
                             folder_ownership_hash(ownership);
    if (same && with_time) same = folder_time_same(folder_file_of_entry(s->place, name, entry).time, st.st_mtim);
    free(ownership);
    free(entry);
    if (same || (rc && rc != DSDN_E_NOT_FOUND)) return rc;
    return send_bytes(s, &item, bucket_key_of(""), error);
}

/* A restore could not have both. */
static int remove_file_of_name(struct sending *s, const char *folder, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    char name[FOLDER_KEY_CAP];
    (void)snprintf(name, sizeof name, "%.*s", (int)strlen(folder) - 1, folder);
    int rc = folder_entry(s->f, s->place, name, &entry, error);
    if (!rc && bucket_entry_attribute(entry, FOLDER_OWNERSHIP)) rc = send_deletion(s, &(struct folder_item){.file.name = name}, error);
    free(entry);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* A restore must not open up what only the mode of a folder above it protects. */
static int record_folders_above(struct folders *f, const struct folder_place *place, struct dsdn_error *error)
{
    struct folder_place top = *place;
    struct folder_tree root;
    struct sending s = {.f = f, .place = &top, .trees = &root, .tree_cnt = 1};
    char path[FOLDER_KEY_CAP + 1] = "/", *name = path + 1;
    int rc = DSDN_OK;
    *top.key = 0;
    top.is_folder = true;
    for (const char *slash = strchr(place->key, '/'); slash && !rc; slash = strchr(slash + 1, '/')) {
        (void)snprintf(name, FOLDER_KEY_CAP, "%.*s", (int)(slash - place->key) + 1, place->key);
        folder_tree_init(&root, f, path); /* it may have become a link */
        root.skip = strlen(name);
        rc = record_folder(&s, name, !slash[1], error);
        if (!rc) rc = remove_file_of_name(&s, name, error);
        folder_tree_close(&root);
    }
    folder_state_free(&s.plan.state);
    if (rc && !f->stopped) folder_warn(f, name, "its owner and mode are not stored: %s", error->message);
    return f->stopped ? rc : DSDN_OK;
}

int folder_back_up(struct folders *f, const struct folder_tree *tree, struct folder_items *scanned, const struct folder_bucket *bucket,
                   struct dsdn_error *error)
{
    char address[BUCKET_NAME_MAX + PATH_MAX + sizeof FOLDER_SCHEME];
    struct folder_place place = {.bucket = NULL};
    (void)snprintf(address, sizeof address, FOLDER_SCHEME "%s%s", bucket->settings.name, tree->path);
    f->options.deletes = !tree->is_file;
    f->done = f->total = 0;
    int rc = folder_resolve(f, address, FOLDER_NEW | (tree->is_file ? 0 : FOLDER_PREFIX), &place, error);
    if (!rc && place.is_folder && tree->is_file) rc = dsdn_fail(error, DSDN_E_EXISTS, FOLDER_CLASH);
    if (!rc) rc = send_sources(f, &(struct folder_source){tree->path, "", -1}, 1, scanned, &place, bucket, error);
    if (!rc && !f->options.dry_run) rc = record_folders_above(f, &place, error);
    folder_release(&place);
    return rc;
}
