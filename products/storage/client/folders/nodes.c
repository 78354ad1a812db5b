#include "products/storage/client/folders/nodes.h"

#include "log/text/number.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PART FOLDER_PART "node"

static const struct {
    char letter;
    uint32_t type;
} KINDS[] = {{'f', S_IFREG}, {'p', S_IFIFO}, {'c', S_IFCHR}, {'b', S_IFBLK}};
enum { KIND_CNT = sizeof KINDS / sizeof *KINDS };

/* ---- the attribute ---- */

static uint64_t identity_of(const struct stat *st)
{
    return st->st_ino ^ st->st_dev * UINT64_C(0x9e3779b97f4a7c15);
}

uint64_t folder_node_of_stat(const struct stat *st)
{
    if (S_ISCHR(st->st_mode) || S_ISBLK(st->st_mode)) return st->st_rdev;
    return S_ISREG(st->st_mode) && st->st_nlink > 1 ? identity_of(st) : 0;
}

bool folder_node_format(const struct folder_item *item, char text[FOLDER_VALUE_CAP])
{
    if (!item->node && !folder_is_special(item->file.mode)) return false;
    for (size_t i = 0; i < KIND_CNT; i++)
        if ((item->file.mode & S_IFMT) == KINDS[i].type)
            return snprintf(text, FOLDER_VALUE_CAP, "%c%" PRIu64, KINDS[i].letter, item->node) > 0;
    return false;
}

void folder_node_parse(const char *text, struct folder_item *item)
{
    if (!text || !S_ISREG(item->file.mode) || (item->file.size && *text != 'f')) return;
    for (size_t i = 0; i < KIND_CNT; i++)
        if (*text == KINDS[i].letter && text_number(text + 1, &item->node))
            item->file.mode = KINDS[i].type | (item->file.mode & ALLPERMS);
}

/* ---- the names of one file ---- */

static int compare_nodes(const void *left, const void *right)
{
    const struct folder_item *a = *(struct folder_item *const *)left,
                             *b = *(struct folder_item *const *)right;
    if (a->node != b->node) return a->node < b->node ? -1 : 1;
    return (a > b) - (a < b);
}

/* A file system uses a number again, and the entries of a bucket may be from different nights. */
static bool is_same_file(const struct folder_item *a, const struct folder_item *b)
{
    return a->node == b->node && folder_stamp(&a->file) == folder_stamp(&b->file) &&
           a->ownership == b->ownership && memcmp(a->content.md5, b->content.md5, FOLDER_MD5_LEN) == 0;
}

int folder_find_leaders(struct folder_items *list, struct dsdn_error *error)
{
    struct folder_item **linked = (struct folder_item **)calloc(list->cnt + 1, sizeof(struct folder_item *));
    size_t cnt = 0;
    if (!linked) return folder_no_memory(error);
    for (size_t i = 0; i < list->cnt; i++) {
        struct folder_item *item = &list->items[i];
        if (item->node && S_ISREG(item->file.mode) && item->todo == FOLDER_TODO_COPY && !item->is_in_use)
            linked[cnt++] = item;
    }
    qsort((void *)linked, cnt, sizeof(struct folder_item *), compare_nodes);
    for (size_t first = 0, i = 1; i < cnt; i++) {
        if (is_same_file(linked[first], linked[i]))
            linked[i]->leader = linked[first];
        else
            first = i;
    }
    free((void *)linked);
    return DSDN_OK;
}

/* ---- making them, each first under the name PART ---- */

/* Other users may be able to write to the folder, so the leader must have only the names that we gave it. */
static int link_part(struct folder_tree *tree, struct folder_item *item, struct dsdn_error *error)
{
    struct folder_item *leader = item->leader;
    char source[32];
    const char *leaf;
    struct stat st;
    int fd;
    if (leader->failed) return dsdn_fail(error, DSDN_E_IO, "its other name was not restored");
    int rc = folder_tree_open(tree, leader->file.name, &fd, &st, error);
    if (rc) return rc;
    (void)snprintf(source, sizeof source, "/proc/self/fd/%d", fd);
    if (leader->is_linked ? identity_of(&st) != leader->node : st.st_nlink > 1)
        rc = dsdn_fail(error, DSDN_E_EXISTS, "its other name has been changed meanwhile");
    if (!rc) rc = folder_tree_enter(tree, item->file.name, true, &leaf, error);
    if (!rc) folder_tree_unlock(tree);
    if (!rc && linkat(AT_FDCWD, source, tree->fd, PART, AT_SYMLINK_FOLLOW) != 0)
        rc = dsdn_fail_errno(error, errno, "making a hard link");
    close(fd);
    if (rc) return rc;
    item->is_linked = leader->is_linked = true;
    item->node = leader->node = identity_of(&st);
    return DSDN_OK;
}

/* It gets its mode with its owner. */
static int make_special_part(struct folder_tree *tree, const struct folder_item *item,
                             struct dsdn_error *error)
{
    const struct timespec times[] = {item->file.time, item->file.time};
    const char *leaf;
    int rc = folder_tree_enter(tree, item->file.name, true, &leaf, error);
    if (rc) return rc;
    folder_tree_unlock(tree);
    if (mknodat(tree->fd, PART, item->file.mode & (S_IFMT | S_IRWXU), item->node) != 0)
        return dsdn_fail_errno(error, errno, "making the pipe or device");
    (void)utimensat(tree->fd, PART, times, AT_SYMLINK_NOFOLLOW); /* its next use changes the time anyway */
    return DSDN_OK;
}

static int copy_part(const struct folder_plan *plan, const struct folder_item *item, struct dsdn_output *out,
                     struct dsdn_error *error)
{
    struct bucket_entry *entry;
    int rc = folder_entry(plan->f, plan->place, item->file.name, &entry, error);
    if (!rc) rc = folder_fetch_part(plan->f, plan->place, entry, &item->file, out, error);
    free(entry);
    return rc ? rc : dsdn_output_sync_volume(plan->root->fd, item->file.name, error);
}

/* Without a part, it makes a separate copy. */
static int give_name(struct folder_plan *plan, struct folder_aside *aside, struct folder_item *item,
                     bool has_part, struct dsdn_error *error)
{
    struct dsdn_output out;
    const char *leaf;
    int rc = folder_tree_enter(plan->root, item->file.name, true, &leaf, error);
    if (rc) return rc;
    dsdn_output_prepare_at(&out, plan->root->fd, leaf, PART, item->replaces ? DSDN_OUTPUT_REPLACE : 0);
    if (!has_part) rc = copy_part(plan, item, &out, error);
    if (!rc && item->twin) rc = folder_set_aside(plan->f, aside, item->twin, error);
    if (!rc && item->twin && folder_is_special(item->twin->file.mode))
        (void)unlinkat(plan->root->fd, leaf, 0); /* if it stays, the next step says so */
    if (!rc) rc = folder_name_part(plan->f, plan->place, &item->file, &out, error);
    dsdn_output_close(&out);
    if (rc) (void)unlinkat(plan->root->fd, PART, 0);
    return rc;
}

static int make_node(struct folder_plan *plan, struct folder_aside *aside, struct folder_item *item,
                     struct dsdn_error *error)
{
    struct folders *f = plan->f;
    int rc = item->leader ? link_part(plan->root, item, error) : make_special_part(plan->root, item, error);
    if (rc)
        folder_report(f, f->options.exact ? FOLDER_FAILED : FOLDER_WARNING, item->file.name, error->message,
                      0);
    item->failed = true;
    if (rc && !item->leader) return DSDN_OK;
    rc = give_name(plan, aside, item, !rc, error);
    if (rc) return folder_excuse(f, item->file.name, rc, error);
    item->failed = false;
    f->restored_owners = true;
    folder_state_synced(&plan->state, item, &item->content, folder_stamp(&item->file));
    folder_report(f, FOLDER_DOWNLOAD, item->file.name, NULL, item->file.size);
    return folder_work(f, FOLDER_FILE_WORK, error);
}

int folder_make_nodes(struct folder_plan *plan, struct folder_aside *aside, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < plan->from->cnt && !rc; i++) {
        struct folder_item *item = &plan->from->items[i];
        if (item->todo == FOLDER_TODO_COPY && folder_is_made_as_node(item))
            rc = make_node(plan, aside, item, error);
    }
    return rc;
}
