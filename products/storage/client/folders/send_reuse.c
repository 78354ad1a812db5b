/* send_reuse.c: lets a renamed or hard-linked file of a backup share the bytes that are already stored.
 *
 * Size and time find a candidate, and the MD5 confirms it.  Its entry is taken before anything is written,
 * because its key may get other content in this run, as when logs are rotated. */
#include "products/storage/client/folders/send.h"

#include "products/storage/client/folders/nodes.h"

#include <stdlib.h>
#include <unistd.h>

enum { REUSE_MIN = 1024 /* bytes; a smaller file costs little more than its entry */ };

struct candidate {
    uint64_t stamp;
    const struct folder_item *item;
};

struct candidates {
    struct candidate *all;
    size_t cnt;
};

static int compare_stamps(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    return (a->stamp > b->stamp) - (a->stamp < b->stamp);
}

static int compare_contents(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    int order = compare_stamps(a, b);
    return order ? order : memcmp(a->item->content.md5, b->item->content.md5, FOLDER_MD5_LEN);
}

static bool is_worth_it(const struct folder_item *item)
{
    return S_ISREG(item->file.mode) && item->file.size >= REUSE_MIN;
}

static bool wants_reuse(const struct folder_item *item)
{
    return item->todo == FOLDER_TODO_COPY && is_worth_it(item) && !item->leader && !item->is_in_use;
}

static bool has_content_of(struct folders *f, const struct folder_item *item,
                           const struct bucket_entry *entry, struct dsdn_error *error)
{
    struct stat st;
    bool same = false;
    int fd;
    if (entry->size != item->file.size) return false;
    if (!entry->parts) return memcmp(entry->md5, item->content.md5, FOLDER_MD5_LEN) == 0;
    if (folder_tree_open(item->tree, item->file.name, &fd, &st, error)) return false;
    int rc = folder_begins_with(f, fd, entry, &same, error);
    close(fd);
    return !rc && same;
}

/* NULL also after a failure; the file is then uploaded. */
static struct bucket_entry *find_stored(struct sending *s, struct candidates c, struct folder_item *item,
                                        struct dsdn_error *error)
{
    const struct candidate wanted = {folder_stamp(&item->file), item};
    const struct candidate *found = bsearch(&wanted, c.all, c.cnt, sizeof wanted, compare_stamps);
    struct bucket_entry *entry;
    if (found && !found->item->content.multipart) {
        if (folder_hash_item(s->f, item, error)) return NULL;
        found = bsearch(&wanted, c.all, c.cnt, sizeof wanted, compare_contents);
    }
    if (!found || folder_entry(s->f, s->place, found->item->file.name, &entry, error)) return NULL;
    if (has_content_of(s->f, item, entry, error)) return entry;
    free(entry);
    return NULL;
}

int send_plan_reuse(struct sending *s, struct dsdn_error *error)
{
    int rc = folder_find_leaders(&s->local, error);
    if (rc) return rc;
    s->reused = (struct bucket_entry **)calloc(s->local.cnt + 1, sizeof(struct bucket_entry *));
    struct candidates c = {s->reused ? calloc(s->remote.cnt + 1, sizeof *c.all) : NULL, 0};
    if (!c.all) return folder_no_memory(error);
    for (size_t i = 0; i < s->remote.cnt; i++) {
        const struct folder_item *item = &s->remote.items[i];
        if (is_worth_it(item)) c.all[c.cnt++] = (struct candidate){folder_stamp(&item->file), item};
    }
    qsort(c.all, c.cnt, sizeof *c.all, compare_contents);
    for (size_t i = 0; i < s->local.cnt && !s->f->stopped; i++)
        if (wants_reuse(&s->local.items[i])) s->reused[i] = find_stored(s, c, &s->local.items[i], error);
    free(c.all);
    return s->f->stopped ? error->code : DSDN_OK;
}

bool send_can_reuse(const struct sending *s, const struct folder_item *item)
{
    return item->leader ? !item->leader->failed : s->reused && s->reused[item - s->local.items];
}

int send_reused(struct sending *s, struct folder_item *item, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    const char *name = item->file.name;
    if (!item->leader) return send_entry(s, item, *s->reused[item - s->local.items], error);
    item->file = item->leader->file;
    item->file.name = name;
    int rc = folder_entry(s->f, s->place, item->leader->file.name, &entry, error);
    if (!rc) rc = send_entry(s, item, *entry, error);
    free(entry);
    return rc;
}

void send_free_reused(struct sending *s)
{
    for (size_t i = 0; s->reused && i < s->local.cnt; i++) free(s->reused[i]);
    free((void *)s->reused);
}
