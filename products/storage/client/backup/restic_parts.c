/* restic_parts.c: which snapshots of restic make up a path of a record, and which files they have. */
#include "products/storage/client/backup/restic.h"

#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/private.h"
#include "log/array.h"
#include "log/text/date.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- parts ---- */

static int add_part(struct restic_parts *parts, struct restic_part part, const char *wanted,
                    struct dsdn_error *error)
{
    size_t cnt = 0;
    if (!folder_path_within(part.path, wanted)) {
        if (!folder_path_within(wanted, part.path)) return DSDN_OK;
        part.path = wanted;
        part.is_whole = false;
    }
    for (size_t i = 0; i < parts->cnt; i++)
        if (!folder_path_within(parts->items[i].path, part.path)) parts->items[cnt++] = parts->items[i];
    parts->cnt = cnt;
    return ARRAY_ADD(parts->items, parts->cnt, parts->cap, part) ? DSDN_OK : backup_no_memory(error);
}

int restic_parts(const struct backup_record *record, const char *path, struct restic_parts *parts,
                 struct dsdn_error *error)
{
    int rc = DSDN_OK;
    *parts = (struct restic_parts){0};
    for (size_t i = 0; i < record->result_cnt && !rc; i++) {
        const struct backup_result *result = &record->results[i];
        if (result->tree)
            rc = add_part(
                parts, (struct restic_part){result->path, result->tree, result->databases, .is_whole = true},
                path, error);
        for (size_t k = 0; k + 2 < result->kept.cnt && !rc; k += 3) {
            char *const *kept = result->kept.items + k;
            if (*kept[0] != '/') continue;
            rc = add_part(
                parts, (struct restic_part){kept[0], kept[1], *kept[2] ? kept[2] : NULL, .is_whole = false},
                path, error);
        }
    }
    return rc;
}

int restic_keep_last_copy(const struct backup_record *record, const char *path, struct backup_result *result,
                          struct dsdn_error *error)
{
    struct restic_parts parts;
    int rc = restic_parts(record, path, &parts, error);
    for (size_t i = 0; i < parts.cnt && !rc; i++) {
        const struct restic_part *part = &parts.items[i];
        if (!part->is_whole || strcmp(part->path, result->path) != 0) {
            word_list_extend(&result->kept, (const char *[]){part->path, part->tree,
                                                             part->databases ? part->databases : "", NULL});
            continue;
        }
        result->tree = strdup(part->tree);
        result->databases = part->databases ? strdup(part->databases) : NULL;
        if (!result->tree || !result->databases != !part->databases) rc = backup_no_memory(error);
    }
    free(parts.items);
    return rc || !result->kept.failed ? rc : backup_no_memory(error);
}

/* ---- files ---- */

const char *restic_listed_name(const char *name, char listed[RESTIC_NAME_CAP])
{
    enum { CHARACTER_MAX = 4 };
    char *to = listed;
    if (folder_is_utf8(name)) return name;
    while (*name && to + CHARACTER_MAX < listed + RESTIC_NAME_CAP) {
        size_t len = 1, most = strnlen(name, CHARACTER_MAX);
        while (len <= most && !dsdn_utf8_valid((const uint8_t *)name, len)) len++;
        to = len <= most ? mempcpy(to, name, len) : stpcpy(to, RESTIC_REPLACEMENT);
        name += len <= most ? len : 1;
    }
    *to = 0;
    return listed;
}

struct listing {
    const struct restic_parts *parts;
    struct restic_part *part;
    const char *top; /* as restic lists it */
    struct folder_items *list;
    struct program_lines lines;
    bool has_snapshot; /* its line comes first */
};

static bool is_in_later_part(const struct listing *l, const char *path)
{
    char listed[RESTIC_NAME_CAP];
    for (const struct restic_part *later = l->part + 1; later < l->parts->items + l->parts->cnt; later++)
        if (folder_path_within(path, restic_listed_name(later->path, listed))) return true;
    return false;
}

static const char *text_of(const json_t *object, const char *member)
{
    return json_string_value(json_object_get(object, member));
}

/* 0: restic restores nothing of this type. */
static uint32_t mode_of_type(const char *type)
{
    static const struct {
        const char *type;
        uint32_t mode;
    } types[] = {{"file", S_IFREG}, {"dir", S_IFDIR}, {"symlink", S_IFLNK},
                 {"fifo", S_IFIFO}, {"dev", S_IFBLK}, {"chardev", S_IFCHR}};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(type, types[i].type) == 0) return types[i].mode;
    return 0;
}

/* The name is the full path.  A file system can have times that are no date. */
static bool read_node(const json_t *node, struct folder_file *file)
{
    const char *type = text_of(node, "type"), *time = text_of(node, "mtime");
    const json_t *size = json_object_get(node, "size");
    struct text_date date;
    file->name = text_of(node, "path");
    if (!file->name || *file->name != '/' || !type) return false;
    file->mode = mode_of_type(type);
    file->size = (uint64_t)json_integer_value(size);
    if (time && text_date(time, &date))
        file->time = (struct timespec){date.ms / 1000, date.ms > 0 ? date.ms % 1000 * 1000000 : 0};
    return !S_ISREG(file->mode) || (json_is_integer(size) && json_integer_value(size) >= 0);
}

static int add_node(const struct listing *l, const json_t *node, struct dsdn_error *error)
{
    struct folder_item item = {0};
    char name[RESTIC_NAME_CAP];
    if (!read_node(node, &item.file))
        return dsdn_fail(error, DSDN_E_MALFORMED, "%s, line %" PRIu64 ", lacks a file's path, type or size",
                         l->lines.source, l->lines.cnt + 1);
    const char *path = item.file.name;
    if (!folder_path_within(path, l->top) || is_in_later_part(l, path)) return DSDN_OK;
    const char *rest = path + strlen(l->top);
    l->part->exists = true;
    if (!*rest && S_ISDIR(item.file.mode)) return DSDN_OK;
    (void)snprintf(name, sizeof name, "%s%s", rest + (*rest == '/'), S_ISDIR(item.file.mode) ? "/" : "");
    item.file.name = name;
    l->list->has_raw_names |= strstr(name, RESTIC_REPLACEMENT) != NULL;
    return folder_items_add(l->list, item, error);
}

/* restic 0.17 has renamed the member.  A line of an unknown kind may be a file, so it must read as one. */
static int take_object(void *self, const json_t *object, struct dsdn_error *error)
{
    struct listing *l = self;
    const char *kind = text_of(object, "message_type");
    if (!kind) kind = text_of(object, "struct_type");
    if (!kind || strcmp(kind, "snapshot") != 0) return add_node(l, object, error);
    l->has_snapshot = true;
    return DSDN_OK;
}

static int take_output(void *self, struct dsdn_text *output, struct dsdn_error *error)
{
    (void)error;
    program_lines_take(&((struct listing *)self)->lines, output);
    return DSDN_OK;
}

/* For a snapshot that the repository lacks, older versions list nothing and exit with 0. */
static int list_part(struct restic *r, struct listing *l, struct dsdn_error *error)
{
    l->lines = (struct program_lines){"the output of `restic ls`", l, .take_object = take_object};
    l->has_snapshot = false;
    int rc = restic_run(
        r, "/", (const char *[]){"ls", "--json", "--recursive", "--", l->part->tree, l->part->path, NULL},
        error);
    if (!rc) rc = program_lines_finish(&l->lines, &r->output, error);
    if (rc || l->has_snapshot) return rc;
    return dsdn_fail(error, DSDN_E_IO, "restic finds no snapshot of %.200s in the repository", l->part->path);
}

int restic_list_parts(struct restic *r, const struct restic_parts *parts, const char *path,
                      struct folder_items *list, struct dsdn_error *error)
{
    char top[RESTIC_NAME_CAP];
    struct listing l = {.parts = parts, .top = restic_listed_name(path, top), .list = list};
    int rc = DSDN_OK;
    r->drain = (struct restic_drain){&l, take_output};
    for (size_t i = 0; i < parts->cnt && !r->f->stopped; i++) {
        l.part = &parts->items[i];
        int listed = list_part(r, &l, error);
        l.part->exists |= listed != DSDN_OK;
        if (listed) rc = listed;
    }
    r->drain = (struct restic_drain){0};
    folder_items_sort(list);
    return rc;
}

int restic_list(struct restic *r, const struct backup_record *record, const char *path,
                struct folder_items *list, struct dsdn_error *error)
{
    struct restic_parts parts;
    int rc = restic_parts(record, path, &parts, error);
    if (!rc) rc = restic_list_parts(r, &parts, path, list, error);
    free(parts.items);
    return rc;
}
