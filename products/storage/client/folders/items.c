/* items.c: lists of files. */
#include "products/storage/client/folders/private.h"

#include "log/array.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* One call is cheaper than a fault for each page.  If it fails, the faults do the work. */
static void prefault(const struct folder_items *list)
{
    enum { STEP = 2048 };
    if (list->cnt % STEP || list->cnt + STEP > list->cap) return;
#ifdef MADV_POPULATE_WRITE
    char *next = (char *)(list->items + list->cnt);
    (void)madvise(next - (uintptr_t)next % (uintptr_t)getpagesize(), STEP * sizeof *list->items,
                  MADV_POPULATE_WRITE);
#endif
}

int folder_items_add(struct folder_items *list, struct folder_item item, struct dsdn_error *error)
{
    if (!ARRAY_ROOM(list->items, list->cnt, list->cap)) return folder_no_memory(error);
    if (!(item.file.name = strdup(item.file.name))) return folder_no_memory(error);
    prefault(list);
    list->items[list->cnt++] = item;
    return DSDN_OK;
}

int folder_items_leave_out(struct folder_items *list, struct folder_file file, bool failed, struct dsdn_error *error)
{
    if (!list->unlisted) return DSDN_OK;
    return folder_items_add(list->unlisted, (struct folder_item){.file = file, .failed = failed}, error);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct folder_item *)a)->file.name, ((const struct folder_item *)b)->file.name);
}

void folder_items_sort(struct folder_items *list)
{
    if (list->cnt) qsort(list->items, list->cnt, sizeof *list->items, compare_names);
}

void folder_items_free(struct folder_items *list)
{
    for (size_t i = 0; i < list->cnt; i++) free((void *)list->items[i].file.name);
    free(list->items);
}

struct folder_item *folder_items_from(const struct folder_items *list, const char *name)
{
    size_t low = 0, high = list->cnt;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(list->items[middle].file.name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < list->cnt ? &list->items[low] : NULL;
}

struct folder_item *folder_items_find(const struct folder_items *list, const char *name)
{
    struct folder_item *item = folder_items_from(list, name);
    return item && strcmp(item->file.name, name) == 0 ? item : NULL;
}

bool folder_items_covering(const struct folder_items *list, const char *name)
{
    char path[FOLDER_KEY_CAP];
    for (size_t len = 0; list->cnt && len < sizeof path; len++) {
        path[len] = 0;
        bool at_boundary = !len || !name[len] || name[len] == '/' || name[len - 1] == '/';
        if (at_boundary && folder_items_find(list, path)) return true;
        if (!(path[len] = name[len])) break;
    }
    return false;
}

bool folder_items_have_prefix(const struct folder_items *list, const char *prefix)
{
    const struct folder_item *item = folder_items_from(list, prefix);
    return item && strncmp(item->file.name, prefix, strlen(prefix)) == 0;
}

struct folder_items folder_items_below(const struct folder_items *list, const char *folder)
{
    struct folder_items part = {.items = folder_items_from(list, folder)};
    size_t len = strlen(folder), left = part.items ? list->cnt - (size_t)(part.items - list->items) : 0;
    while (part.cnt < left && strncmp(part.items[part.cnt].file.name, folder, len) == 0) part.cnt++;
    return part;
}
