/* restic_parts.c: which snapshots of restic make up a path of a record, and which files they have. */
#include "client/backup/restic.h"

#include "client/folders/backup.h"
#include "client/folders/private.h"
#include "log/text/date.h"

#include <jansson.h>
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
    struct restic_part *items = reallocarray(parts->items, parts->cnt + 1, sizeof *items);
    if (!items) return backup_no_memory(error);
    for (size_t i = 0; i < parts->cnt; i++)
        if (!folder_path_within(items[i].path, part.path)) items[cnt++] = items[i];
    items[cnt++] = part;
    *parts = (struct restic_parts){items, cnt};
    return DSDN_OK;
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
};

static bool is_in_later_part(const struct listing *l, const char *path)
{
    char listed[RESTIC_NAME_CAP];
    for (const struct restic_part *later = l->part + 1; later < l->parts->items + l->parts->cnt; later++)
        if (folder_path_within(path, restic_listed_name(later->path, listed))) return true;
    return false;
}

static struct folder_file file_of_node(const json_t *node, const char *type)
{
    const char *time = json_string_value(json_object_get(node, "mtime"));
    struct folder_file file = {.size = (uint64_t)json_integer_value(json_object_get(node, "size"))};
    struct text_date date;
    if (time && text_date(time, &date)) file.time.tv_sec = date.ms / 1000;
    if (strcmp(type, "file") == 0) file.mode = S_IFREG;
    if (strcmp(type, "dir") == 0) file.mode = S_IFDIR;
    if (strcmp(type, "symlink") == 0) file.mode = S_IFLNK;
    return file;
}

static int add_node(const struct listing *l, const json_t *node, struct dsdn_error *error)
{
    const char *path = json_string_value(json_object_get(node, "path"));
    const char *type = json_string_value(json_object_get(node, "type"));
    char name[RESTIC_NAME_CAP];
    if (!path || *path != '/' || !type || !folder_path_within(path, l->top) || is_in_later_part(l, path))
        return DSDN_OK;
    struct folder_item item = {.file = file_of_node(node, type)};
    const char *rest = path + strlen(l->top);
    l->part->exists = true;
    if (!*rest && S_ISDIR(item.file.mode)) return DSDN_OK;
    (void)snprintf(name, sizeof name, "%s%s", rest + (*rest == '/'), S_ISDIR(item.file.mode) ? "/" : "");
    item.file.name = name;
    l->list->has_raw_names |= strstr(name, RESTIC_REPLACEMENT) != NULL;
    return folder_items_add(l->list, item, error);
}

static int take_lines(void *self, struct dsdn_text *output, struct dsdn_error *error)
{
    const char *line = output->bytes;
    int rc = DSDN_OK;
    for (const char *end; !rc && (end = strchr(line, '\n')); line = end + 1) {
        json_t *node = json_loadb(line, (size_t)(end - line), 0, NULL);
        rc = add_node(self, node, error);
        json_decref(node);
    }
    output->len -= (size_t)(line - output->bytes);
    memmove(output->bytes, line, output->len + 1);
    return rc;
}

int restic_list_parts(struct restic *r, const struct restic_parts *parts, const char *path,
                      struct folder_items *list, struct dsdn_error *error)
{
    char top[RESTIC_NAME_CAP];
    struct listing l = {.parts = parts, .top = restic_listed_name(path, top), .list = list};
    int rc = DSDN_OK;
    r->drain = (struct restic_drain){&l, take_lines};
    for (size_t i = 0; i < parts->cnt && !r->f->stopped; i++) {
        l.part = &parts->items[i];
        int listed = restic_run(
            r, "/", (const char *[]){"ls", "--json", "--recursive", "--", l.part->tree, l.part->path, NULL},
            error);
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
