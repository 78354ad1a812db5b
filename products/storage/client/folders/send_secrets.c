/* send_secrets.c: keeps secrets out of public buckets (client/outgoing/upload.h).
 *
 * All files that would be copied are checked before the first is sent, and one refusal stops them all.  A
 * file that changes after that is checked again when it is opened. */
#include "products/storage/client/folders/send.h"

#include <stdio.h>
#include <unistd.h>

/* The key counts only for a file that the user has named.  Those of a folder keep their names. */
static int check_open_file(struct outgoing *o, const struct folder_item *item, const char *key,
                           struct file_content content, struct dsdn_error *error)
{
    const struct folder_tree *tree = item->tree;
    const char *below = tree->is_file ? NULL : item->file.name + tree->skip;
    const bool has_slash = tree->path[strlen(tree->path) - 1] == '/';
    char path[PATH_MAX + FOLDER_KEY_CAP];
    (void)snprintf(path, sizeof path, "%s%s%s", tree->path, below && !has_slash ? "/" : "",
                   below ? below : "");
    content.name = path;
    return outgoing_upload_file(o, &(struct outgoing_upload){path, below ? NULL : key, content, below},
                                error);
}

/* The upload reports a file that cannot be read.  If it can by then, it checks it. */
static int check_item(struct folders *f, struct outgoing *o, struct folder_item *item, const char *key,
                      struct dsdn_error *error)
{
    struct stat st;
    int fd;
    if (folder_tree_open(item->tree, item->file.name, &fd, &st, NULL)) return DSDN_OK;
    const int rc =
        check_open_file(o, item, key, (struct file_content){.fd = fd, .size = (uint64_t)st.st_size}, error);
    close(fd);
    item->is_checked = !rc;
    return rc == DSDN_E_NO_MEMORY ? rc : folder_work(f, FOLDER_FILE_WORK, error);
}

static const char *key_of(const struct sending *s, const struct folder_item *item)
{
    return *item->file.name ? item->file.name : s->place->key;
}

int send_check_secrets(struct sending *s, struct dsdn_error *error)
{
    struct folder_tree *last = NULL;
    bool copies = false;
    for (size_t i = 0; i < s->local.cnt; i++) copies |= s->local.items[i].todo == FOLDER_TODO_COPY;
    if (!copies) return DSDN_OK;
    int rc = outgoing_upload_begin(&s->outgoing, s->f->client, s->f->options.allow_secrets, error);
    for (uint32_t i = 0; i < s->tree_cnt && !rc; i++)
        rc = outgoing_upload_learn(&s->outgoing, s->trees[i].path, error);
    for (size_t i = 0; i < s->local.cnt && !rc; i++) {
        struct folder_item *item = &s->local.items[i];
        if (item->todo != FOLDER_TODO_COPY || !S_ISREG(item->file.mode)) continue;
        if (last && last != item->tree) folder_tree_close(last);
        if (last != item->tree && !item->tree->is_file) outgoing_upload_enter(&s->outgoing, item->tree->path);
        last = item->tree;
        rc = check_item(s->f, &s->outgoing, item, key_of(s, item), error);
    }
    if (last) folder_tree_close(last);
    return rc ? rc : outgoing_verdict(&s->outgoing, error);
}

int send_check_again(struct sending *s, const struct folder_item *item, struct file_content content,
                     struct dsdn_error *error)
{
    if (!s->is_public || !content.size) return DSDN_OK;
    *s->outgoing.private_folder = 0;
    if (!item->tree->is_file) outgoing_upload_enter(&s->outgoing, item->tree->path);
    const int rc = check_open_file(&s->outgoing, item, key_of(s, item), content, error);
    return rc ? rc : outgoing_verdict(&s->outgoing, error);
}

/* ---- sources that are uploaded one after another ---- */

static int check_source(struct folders *f, struct outgoing *o, const char *path, struct dsdn_error *error)
{
    const struct folder_source source = {path, "", -1};
    struct folder_items items = {.cnt = 0};
    struct folder_tree tree;
    struct stat st;
    if (send_is_stream(&source) || stat(path, &st) != 0) return DSDN_OK;
    folder_tree_init(&tree, f, path);
    tree.is_file = !S_ISDIR(st.st_mode);
    int rc = tree.is_file
                 ? DSDN_OK
                 : folder_exclusions_open(f, (struct folder_scope){&source, 1, .publishes = true}, error);
    if (!rc)
        rc = tree.is_file ? folder_items_add(&items, folder_item_of_stat(f, &tree, "", &st), error)
                          : folder_scan(f, &tree, "", NULL, &items, error);
    folder_items_sort(&items);
    if (!tree.is_file) outgoing_upload_enter(o, path);
    for (size_t i = 0; i < items.cnt && !rc; i++)
        if (S_ISREG(items.items[i].file.mode)) rc = check_item(f, o, &items.items[i], NULL, error);
    folder_items_free(&items);
    folder_tree_close(&tree);
    folder_exclusions_close(f);
    return rc;
}

static int go_on(void *self, struct dsdn_error *error)
{
    const struct dsdn_options *client = self;
    if (!client->cancelled || !client->cancelled(client->self)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped; nothing was uploaded");
}

/* The upload itself will report all that. */
static void ignore_event(void *self, const struct folder_event *event)
{
    (void)self, (void)event;
}

int folder_check_secrets(const struct dsdn_options *client, const struct folder_options *options,
                         const char *const *paths, uint32_t cnt, struct dsdn_error *error)
{
    struct folders f = {.home = client->home,
                        .host = {.self = (void *)client, .turn = go_on, .event = ignore_event},
                        .options = *options};
    struct outgoing o;
    int rc = outgoing_upload_begin(&o, client, options->allow_secrets, error);
    for (uint32_t i = 0; i < cnt && !rc; i++) rc = outgoing_upload_learn(&o, paths[i], error);
    for (uint32_t i = 0; i < cnt && !rc; i++) rc = check_source(&f, &o, paths[i], error);
    return outgoing_end(&o, rc, error);
}
