#include "products/storage/client/folders/compare.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum finding { MISSING, UNREAD, OTHER_TYPE, OTHER_SIZE, AS_LISTED };

static const char *const FAULTS[] = {
    [MISSING] = "it is missing after the restore; the file system may take its name for that of another file",
    [UNREAD] = "its folder cannot be read, so it is not known to be restored",
    [OTHER_TYPE] = "after the restore, it is another type of file than in the snapshot",
    [OTHER_SIZE] = "after the restore, it has another size than in the snapshot"};

struct comparing {
    struct folders *f;
    const struct folder_items *listing;
    folder_spelling_fn *spell;
    uint8_t *findings;            /* for each item */
    char name[FOLDER_LISTED_CAP]; /* of the entry that is being compared, as the listing spells it */
    char spelled[FOLDER_LISTED_CAP];
};

static enum finding judge(const struct folder_item *item, const struct stat *st)
{
    if ((item->file.mode ^ st->st_mode) & S_IFMT) return OTHER_TYPE;
    bool has_size = S_ISREG(st->st_mode) && !item->is_in_use;
    return has_size && item->file.size != (uint64_t)st->st_size ? OTHER_SIZE : AS_LISTED;
}

/* One local file answers for at most one item. */
static void note_file(const struct comparing *c, const struct stat *st)
{
    const struct folder_item *first = folder_items_find(c->listing, c->name);
    for (size_t i = first ? (size_t)(first - c->listing->items) : c->listing->cnt;
         i < c->listing->cnt && strcmp(c->listing->items[i].file.name, c->name) == 0; i++) {
        if (c->findings[i] == AS_LISTED) continue;
        c->findings[i] = (uint8_t)judge(&c->listing->items[i], st);
        if (c->findings[i] == AS_LISTED) return;
    }
}

static void note_unread(const struct comparing *c)
{
    const struct folder_items below = folder_items_below(c->listing, c->name);
    for (size_t i = 0; i < below.cnt; i++) {
        uint8_t *finding = &c->findings[below.items + i - c->listing->items];
        if (*finding == MISSING) *finding = UNREAD;
    }
}

static int compare_folder(struct comparing *c, int fd, struct dsdn_error *error);

/* NOLINTNEXTLINE(misc-no-recursion): the length of names bounds the depth */
static int compare_entry(struct comparing *c, int parent, const char *leaf, struct dsdn_error *error)
{
    const size_t len = strlen(c->name), room = sizeof c->name - len;
    struct stat st;
    if (room <= 3 * strlen(leaf) + strlen("/") || fstatat(parent, leaf, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return DSDN_OK; /* it stays MISSING */
    char *end = stpcpy(c->name + len, c->spell ? c->spell(leaf, c->spelled) : leaf);
    if (S_ISDIR(st.st_mode)) memcpy(end, "/", sizeof "/");
    note_file(c, &st);
    int rc = folder_work(c->f, FOLDER_ITEM_WORK, error);
    if (!rc && S_ISDIR(st.st_mode) && folder_items_have_prefix(c->listing, c->name))
        rc = compare_folder(c, openat(parent, leaf, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), error);
    c->name[len] = 0;
    return rc;
}

/* Closes fd, which may be -1. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static int compare_folder(struct comparing *c, int fd, struct dsdn_error *error)
{
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry;
    int rc = DSDN_OK;
    while (dir && !rc && (errno = 0, entry = readdir(dir)))
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            rc = compare_entry(c, fd, entry->d_name, error);
    if (!dir || (!rc && errno)) note_unread(c);
    if (dir)
        closedir(dir);
    else if (fd >= 0)
        close(fd);
    return rc;
}

/* A missing folder stands for all that is in it. */
static void report(const struct comparing *c)
{
    const char *lost = NULL;
    for (size_t i = 0; i < c->listing->cnt; i++) {
        struct folder_item *item = &c->listing->items[i];
        const char *name = item->file.name;
        if (c->findings[i] == AS_LISTED || !(item->file.mode & S_IFMT)) continue;
        bool is_in_lost = lost && strncmp(name, lost, strlen(lost)) == 0;
        if (!is_in_lost && !item->failed) folder_report(c->f, FOLDER_FAILED, name, FAULTS[c->findings[i]], 0);
        if (!is_in_lost && S_ISDIR(item->file.mode)) lost = name;
        item->failed = true;
    }
}

int folder_compare_restored(struct folders *f, const char *folder, struct folder_items *listing,
                            folder_spelling_fn *spell, struct dsdn_error *error)
{
    struct comparing c = {
        .f = f, .listing = listing, .spell = spell, .findings = calloc(listing->cnt + 1, 1)};
    if (!c.findings) return folder_no_memory(error);
    int rc = compare_folder(&c, open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC), error);
    if (!rc) report(&c);
    free(c.findings);
    return rc;
}
