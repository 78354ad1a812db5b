/* screen.c: finds the keys that cannot be file names.  Anyone may have written the bucket. */
#include "products/storage/client/folders/private.h"

#include "log/hash.h"
#include "sinks/unicode/unicode.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

const char *folder_path_fault(const char *name)
{
    for (const char *p = name; *p;) {
        size_t len = strcspn(p, "/");
        if (len <= 2 && strspn(p, ".") >= len) return "it is not a file name: a part of it is empty, \".\" or \"..\"";
        if (len > NAME_MAX) return "it is not a file name: a part of it is longer than 255 bytes";
        if (strncmp(p, FOLDER_PART, strlen(FOLDER_PART)) == 0) return "its name is reserved for unfinished downloads";
        if (strncmp(p, FOLDER_ASIDE "/", strlen(FOLDER_ASIDE "/")) == 0) return "its name is reserved for conflict copies";
        p += len + (p[len] == '/');
    }
    return NULL;
}

static const char *fault_of(const struct folder_items *list, size_t at)
{
    const struct folder_file *file = &list->items[at].file;
    const struct folder_items later = {.items = list->items + at + 1, .cnt = list->cnt - at - 1};
    char folder[FOLDER_KEY_CAP];
    (void)snprintf(folder, sizeof folder, "%s/", file->name);
    if (S_ISDIR(file->mode) && file->size) return "it is not a file name: it ends with a slash";
    if (!S_ISDIR(file->mode) && folder_items_have_prefix(&later, folder)) return "the bucket also has a folder of this name; rename or remove one of them";
    return folder_path_fault(file->name);
}

static bool is_ascii(const char *name)
{
    while (*name && (uint8_t)*name < 0x80) name++;
    return !*name;
}

char *folder_folded_name(const char *name)
{
    if (!is_ascii(name) && folder_is_utf8(name)) return dsdn_name_form(name, DSDN_NAME_FOLDED);
    char *folded = strdup(name);
    for (char *p = folded; p && *p; p++)
        if (*p >= 'A' && *p <= 'Z') *p += 'a' - 'A';
    return folded;
}

struct folded {
    uint8_t hash[16];
    size_t at;
};

static int compare_folded(const void *a, const void *b)
{
    const struct folded *x = a, *y = b;
    int order = memcmp(x->hash, y->hash, sizeof x->hash);
    return order ? order : (x->at > y->at) - (x->at < y->at);
}

/* Only a warning: where the file system takes two names for one, the second file fails when it gets its name. */
static int warn_of_collisions(struct folders *f, const struct folder_items *list, struct dsdn_error *error)
{
    struct folded *all = calloc(list->cnt + 1, sizeof *all);
    int rc = all ? DSDN_OK : folder_no_memory(error);
    for (size_t i = 0; all && i < list->cnt && !rc; i++) {
        char *name = folder_folded_name(list->items[i].file.name);
        uint8_t hash[32] = {0};
        if (name) dsdn_sha256(name, strlen(name), hash);
        memcpy(all[i].hash, hash, sizeof all->hash);
        all[i].at = i;
        rc = name ? folder_work(f, FOLDER_ITEM_WORK, error) : folder_no_memory(error);
        free(name);
    }
    if (all && !rc) qsort(all, list->cnt, sizeof *all, compare_folded);
    for (size_t i = 1; all && i < list->cnt && !rc; i++) {
        char why[FOLDER_KEY_CAP + 128];
        if (memcmp(all[i].hash, all[i - 1].hash, sizeof all->hash) != 0) continue;
        (void)snprintf(why, sizeof why, "differs from %s only in case or Unicode form, so some file systems cannot hold both",
                       list->items[all[i - 1].at].file.name);
        folder_report(f, FOLDER_WARNING, list->items[all[i].at].file.name, why, 0);
    }
    free(all);
    return rc;
}

int folder_screen(struct folders *f, struct folder_items *list, struct dsdn_error *error)
{
    size_t kept = 0;
    int rc = DSDN_OK;
    for (size_t i = 0; i < list->cnt; i++) {
        const char *name = list->items[i].file.name, *fault = *name ? fault_of(list, i) : NULL; /* "" is the folder's own entry */
        if (fault) folder_report(f, FOLDER_FAILED, name, fault, 0);
        if (fault && !rc) rc = folder_items_leave_out(list, list->items[i].file, true, error);
        if (fault || !*name)
            free((void *)name);
        else
            list->items[kept++] = list->items[i];
    }
    list->cnt = kept;
    return rc ? rc : warn_of_collisions(f, list, error);
}
