/* edit.c: renames and deletes keys, and adds readers. */
#include "products/storage/client/folders/private.h"

#include <stdio.h>
#include <stdlib.h>

/* Checks that the bucket may be written, and pays for the commit. */
static int prepare(struct folders *f, const struct folder_place *place, uint64_t changes, struct dsdn_error *error)
{
    int rc = folder_check_writable(f, place, error);
    return rc || !changes || f->options.dry_run ? rc : f->host.fund(f->host.self, 0, changes, bucket_settings(place->bucket), error);
}

/* ---- deleting ---- */

static int delete_keys(struct folders *f, const struct folder_place *place, const struct folder_items *list, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < list->cnt && !rc; i++) {
        char key[FOLDER_KEY_CAP];
        if ((rc = folder_key(place, list->items[i].file.name, key, error))) break;
        const struct bucket_entry entry = {.key = bucket_key_of(key), .kind = BUCKET_DELETED};
        if (!f->options.dry_run) FOLDER_AWAIT(rc, f, error, bucket_write(place->bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, error));
        if (!rc) folder_report(f, FOLDER_DELETE, key, NULL, list->items[i].file.size);
        if (!rc) rc = folder_work(f, FOLDER_ITEM_WORK, error);
    }
    return rc;
}

/* It pays nothing in advance, so that a key without tokens can try to delete too. */
int folder_remove(struct folders *f, const struct folder_place *place, struct dsdn_error *error)
{
    struct folder_items list = {.cnt = 0};
    int rc = folder_check_exists(place, error);
    if (!rc) rc = folder_check_writable(f, place, error);
    if (!rc) rc = folder_exclusions_open(f, (struct folder_scope){.place = place, .deletes = true}, error);
    if (!rc) rc = folder_index(f, place, true, &list, error);
    if (!rc) rc = folder_exclusions_check(f, error);
    folder_exclusions_close(f);
    if (!rc) rc = delete_keys(f, place, &list, error);
    folder_items_free(&list);
    return rc;
}

/* ---- moving ---- */

/* The key or folder that takes the place of `from`. */
static int destination(const struct folder_place *from, const struct folder_place *to, struct folder_place *target, struct dsdn_error *error)
{
    size_t end = strlen(from->key) - from->is_folder, start = end;
    while (start && from->key[start - 1] != '/') start--;
    *target = *to;
    target->is_folder = from->is_folder;
    if (from->is_folder && !to->is_folder && to->exists)
        return dsdn_fail(error, DSDN_E_EXISTS, "\"%.200s\" is a file, and cannot be replaced by a folder", to->key);
    return folder_key(to, to->is_folder && (to->exists || !from->is_folder) ? from->key + start : from->is_folder && !to->is_folder ? "/" : "",
                      target->key, error);
}

/* *old is NULL if the key is free. */
static int look_at_target(struct folders *f, const struct folder_place *target, const char *name, struct bucket_entry **old, struct dsdn_error *error)
{
    int rc = folder_entry(f, target, name, old, error);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc || f->options.replaces || (*old)->key.bytes[(*old)->key.len - 1] == '/') return rc;
    return dsdn_fail(error, DSDN_E_EXISTS, "\"%.200s\" exists; use --force to replace it", (const char *)(*old)->key.bytes);
}

static int check_move(struct folders *f, const struct folder_place *from, const struct folder_place *target, const char *name, struct dsdn_error *error)
{
    struct bucket_entry *old = NULL;
    char key[FOLDER_KEY_CAP];
    int rc = folder_key(target, name, key, error);
    if (!rc && strncmp(key, from->key, strlen(from->key) + !from->is_folder) == 0)
        rc = dsdn_fail(error, DSDN_E_USAGE, "\"%.200s\" cannot be moved onto or into itself", from->key);
    if (!rc) rc = look_at_target(f, target, name, &old, error);
    free(old);
    return rc ? rc : folder_work(f, FOLDER_ITEM_WORK, error);
}

/* Both keys change together, or neither if another writer changes one of them first. */
static int move_one(struct folders *f, const struct folder_place *from, const struct folder_place *target, const char *name, struct dsdn_error *error)
{
    struct bucket_entry *entry, *old = NULL;
    char key[FOLDER_KEY_CAP];
    int rc = folder_entry(f, from, name, &entry, error);
    if (!rc) rc = folder_key(target, name, key, error);
    if (!rc) rc = look_at_target(f, target, name, &old, error);
    if (!rc) {
        struct bucket_entry moved = *entry, deleted = {.key = entry->key, .kind = BUCKET_DELETED};
        struct bucket_change changes[] = {{&deleted, true, entry->version}, {.entry = &moved, .conditional = true}};
        moved.key = bucket_key_of(key);
        if (old) changes[1].expected = old->version;
        if (!f->options.dry_run) FOLDER_AWAIT(rc, f, error, bucket_write(from->bucket, changes, 2, BUCKET_NO_RESCUE, NULL, error));
        if (!rc && !f->first_move) f->first_move = space_serial(f->space);
        if (!rc) folder_report(f, FOLDER_MOVE, (const char *)entry->key.bytes, key, entry->size);
    }
    free(entry);
    free(old);
    return rc ? rc : folder_work(f, FOLDER_ITEM_WORK, error);
}

int folder_move(struct folders *f, const struct folder_place *from, const struct folder_place *to, struct dsdn_error *error)
{
    struct folder_items list = {.cnt = 0};
    struct folder_place target;
    if (memcmp(&from->id, &to->id, sizeof from->id) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "keys move only within a bucket; download and upload them to reach another");
    if (!*from->key) return dsdn_fail(error, DSDN_E_USAGE, "a bucket cannot be renamed; give a key or a folder in it");
    int rc = folder_check_exists(from, error);
    if (!rc) rc = destination(from, to, &target, error);
    if (!rc) rc = folder_index(f, from, true, &list, error);
    for (size_t i = 0; i < list.cnt && !rc; i++) rc = check_move(f, from, &target, list.items[i].file.name, error);
    if (!rc) rc = prepare(f, from, list.cnt, error);
    for (size_t i = 0; i < list.cnt && !rc; i++) rc = move_one(f, from, &target, list.items[i].file.name, error);
    /* A new folder has nothing in it to clash with, so its first key stands for all. */
    const struct folder_items checked = {.items = list.items, .cnt = to->exists || !list.cnt ? list.cnt : 1};
    if (!rc) rc = folder_warn_of_clashes(f, &target, &checked, f->options.dry_run ? from->key : NULL, error);
    folder_items_free(&list);
    return rc;
}

/* ---- sharing ---- */

int folder_share(struct folders *f, const struct folder_place *place, const uint8_t reader[32], struct dsdn_error *error)
{
    struct bucket_settings settings = *bucket_settings(place->bucket);
    if (folder_is_public(place)) return DSDN_OK;
    if (*place->key)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a reader gets the whole bucket; share dsdn://%s, or upload these files to a bucket of their own.  For one file, run "
                         "`dsdn upload FILE --reader ADDRESS`, and then `dsdn share HASH` with the hash that it prints",
                         place->name);
    if (!dsdn_key_valid(reader)) return dsdn_fail(error, DSDN_E_USAGE, "the reader's key is not a valid public key");
    for (uint32_t i = 0; i < settings.reader_cnt; i++)
        if (dsdn_equal32(settings.readers[i], reader)) return DSDN_OK;
    settings.reader_cnt = 1;
    memcpy(settings.readers[0], reader, 32);
    int rc = prepare(f, place, 1, error);
    if (!rc) FOLDER_AWAIT(rc, f, error, bucket_configure(place->bucket, BUCKET_ADD_READERS, &settings, NULL, error));
    return rc;
}
