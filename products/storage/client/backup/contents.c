#include "products/storage/client/backup/contents.h"

#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/database.h"
#include "products/storage/client/folders/nodes.h"
#include "roles/amount.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

struct pick {
    char path[PATH_MAX];
    uint64_t size;
};

struct reading {
    struct backup_contents *contents;
    struct pick picks[BACKUP_SAMPLE_FILES];
    uint32_t offered;
    struct restic restic;
};

/* ---- one file ---- */

bool backup_size_counts(const char *name)
{
    const char *suffix = strrchr(name, '-');
    for (size_t i = 0; suffix && i < FOLDER_COMPANION_CNT; i++)
        if (strcmp(suffix, FOLDER_COMPANIONS[i]) == 0) return false;
    return true;
}

/* False: it is not among the files that the standard is about. */
static bool count_file(const struct backup_standard *s, const char *path, uint64_t size)
{
    bool is_wanted = !s->folder_cnt;
    if (!backup_size_counts(path)) return false;
    for (size_t len = 1; path[len - 1]; len++) {
        bool ends_name = len == 1 || !path[len] || path[len] == '/';
        struct standard_folder *folder = ends_name ? standard_find(s, path, len) : NULL;
        if (!folder) continue;
        folder->size =
            (struct backup_size){folder->size.files + 1, dsdn_capped_add(folder->size.bytes, size)};
        is_wanted = true;
    }
    return is_wanted;
}

/* Reservoir sampling. */
static void offer(struct reading *r, const char *path, uint64_t size)
{
    if (!r->contents->restores || !size || strlen(path) >= PATH_MAX) return;
    uint32_t at = r->offered < BACKUP_SAMPLE_FILES ? r->offered : randombytes_uniform(r->offered + 1);
    r->offered++;
    if (at >= BACKUP_SAMPLE_FILES) return;
    r->picks[at].size = size;
    (void)snprintf(r->picks[at].path, PATH_MAX, "%s", path);
}

/* ---- the plain mode ---- */

static int take_entry(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                      struct dsdn_error *error)
{
    struct reading *r = self;
    struct folder_item item = {.file = *file};
    char path[FOLDER_KEY_CAP + 1], raw[FOLDER_KEY_CAP + 1] = "/";
    (void)error;
    folder_node_parse(bucket_entry_attribute(entry, FOLDER_NODE), &item);
    if (!S_ISREG(item.file.mode)) return DSDN_OK;
    (void)snprintf(path, sizeof path, "/%s", file->name);
    bool is_escaped = bucket_entry_attribute(entry, FOLDER_ESCAPED) && folder_unescape(file->name, raw + 1);
    if (count_file(r->contents->standard, is_escaped ? raw : path, file->size)) offer(r, path, file->size);
    return DSDN_OK;
}

static int restore_entry(const struct reading *r, const struct pick *pick, struct dsdn_error *error)
{
    struct folder_place place = {.bucket = r->contents->state->bucket, .exists = true};
    uint8_t *bytes;
    size_t len;
    (void)snprintf(place.key, sizeof place.key, "%.*s", FOLDER_KEY_CAP - 1, pick->path + 1);
    int rc = folder_get_bytes(r->contents->f, &place, 0, BACKUP_SAMPLE_BYTES, &bytes, &len, error);
    free(bytes);
    return rc;
}

/* ---- restic ---- */

static int list_folder(struct reading *r, const char *folder, struct dsdn_error *error)
{
    const struct backup_result *result = backup_record_find(r->contents->record, folder);
    struct folder_items list = {.cnt = 0};
    char path[2 * PATH_MAX];
    int rc = restic_list(&r->restic, r->contents->record, folder, &list, error);
    if (!rc && !list.cnt && result && result->has_files && strcmp(result->path, folder) == 0)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "restic finds no snapshot of %.200s in the repository",
                       folder);
    for (size_t i = 0; i < list.cnt && !rc; i++) {
        const struct folder_file *file = &list.items[i].file;
        (void)snprintf(path, sizeof path, "%s%s%s", folder, *file->name && folder[1] ? "/" : "", file->name);
        if (!S_ISREG(file->mode) || !count_file(r->contents->standard, path, file->size)) continue;
        if (!strstr(file->name, RESTIC_REPLACEMENT)) offer(r, path, file->size);
    }
    folder_items_free(&list);
    return rc;
}

static bool is_outermost(const struct backup_standard *s, size_t at)
{
    for (size_t i = 0; i < at; i++)
        if (folder_path_within(s->folders[at].path, s->folders[i].path)) return false;
    return true;
}

static int list_trees(struct reading *r, struct dsdn_error *error)
{
    const struct backup_standard *s = r->contents->standard;
    int rc = restic_open(&r->restic, false, error);
    if (!rc && r->contents->restores) rc = restic_check_index(&r->restic, error);
    if (!rc && !s->folder_cnt) rc = list_folder(r, "/", error);
    for (size_t i = 0; i < s->folder_cnt && !rc; i++)
        if (is_outermost(s, i)) rc = list_folder(r, s->folders[i].path, error);
    return rc;
}

static int take_bytes(void *self, struct dsdn_text *output, struct dsdn_error *error)
{
    uint64_t *dumped = self;
    *dumped += output->len;
    dsdn_text_clear(output);
    return *dumped > BACKUP_SAMPLE_BYTES ? dsdn_fail(error, DSDN_E_TOO_LARGE, "that is enough") : DSDN_OK;
}

/* restic verifies what it prints. */
static int restore_node(struct reading *r, const struct pick *pick, struct dsdn_error *error)
{
    struct restic_parts parts;
    uint64_t dumped = 0;
    int rc = restic_parts(r->contents->record, pick->path, &parts, error);
    r->restic.drain = (struct restic_drain){&dumped, take_bytes};
    if (!rc && parts.cnt)
        rc = restic_run(&r->restic, "/", (const char *[]){"dump", "--", parts.items->tree, pick->path, NULL},
                        error);
    r->restic.drain = (struct restic_drain){0};
    free(parts.items);
    if (dumped > BACKUP_SAMPLE_BYTES) {
        r->contents->f->stopped = false; /* take_bytes has ended restic */
        return DSDN_OK;
    }
    return rc || dumped >= pick->size
               ? rc
               : dsdn_fail(error, DSDN_E_INCOMPLETE, "it is shorter than restic lists it");
}

/* ---- both ---- */

static int restore_pick(struct reading *r, const struct pick *pick, struct dsdn_error *error)
{
    int rc = r->contents->record->restic ? restore_node(r, pick, error) : restore_entry(r, pick, error);
    r->contents->restored += !rc;
    if (!rc || r->contents->f->stopped) return rc;
    const struct dsdn_error why = *error;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%.120s cannot be restored: %s", pick->path, why.message);
}

int backup_contents_read(struct backup_contents *c, struct dsdn_error *error)
{
    struct reading r = {.contents = c, .restic = {.host = c->restic, .f = c->f, .top = c->state}};
    for (size_t i = 0; i < c->standard->folder_cnt; i++)
        c->standard->folders[i].size = (struct backup_size){0, 0};
    int rc =
        c->record->restic ? list_trees(&r, error) : folder_list(c->f, c->state, true, take_entry, &r, error);
    for (uint32_t i = 0; i < MIN(r.offered, BACKUP_SAMPLE_FILES) && !rc; i++)
        rc = restore_pick(&r, &r.picks[i], error);
    restic_close(&r.restic);
    return rc;
}
