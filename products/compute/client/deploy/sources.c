#include "products/compute/client/deploy/sources.h"

#include "log/array.h"
#include "log/typed.h"
#include "products/storage/buckets/names.h"
#include "products/storage/patterns/private_files.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum { FILES_MAX = 1 << 20, KEY_FILE_MAX = 256, BUILT_IN_MAX = 32, POINTER_MIN = 100, POINTER_MAX = 400, POINTERS_NAMED = 5 };

struct scanning {
    const struct dsdn *client;
    struct dsdn_error failure;
};

/* ---- the walk ---- */

static int on_turn(void *self, struct dsdn_error *error)
{
    const struct dsdn_options *o = &((struct scanning *)self)->client->options;
    return o->cancelled && o->cancelled(o->self) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped; nothing was deployed") : DSDN_OK;
}

static void on_event(void *self, const struct folder_event *e)
{
    struct scanning *c = self;
    if (e->action == FOLDER_WARNING)
        agent_warn(c->client, TR(c->client, "warning: %s: %s"), e->name, e->detail);
    else if (!c->failure.code)
        dsdn_fail(&c->failure, DSDN_E_USAGE,
                  "%.150s cannot be deployed: %.120s; fix that, or list it in " EXCLUSIONS_FILE, e->name,
                  e->detail);
}

static void on_doubt(void *self, const char *subject, const char *text)
{
    const struct dsdn *client = self;
    agent_warn(client, TR(client, "warning: %s: %s"), subject, text);
}

static int open_exclusions(struct sources *s, const struct dsdn *client, const char *dir,
                           struct dsdn_error *error)
{
    const char *built_in[BUILT_IN_MAX] = {PRIVATE_PATTERNS};
    char environments[BUILT_IN_MAX][NAME_MAX + sizeof "//"];
    struct exclusion_options options = {.built_in = built_in,
                                        .roots = &(struct exclusion_root){dir, ""},
                                        .root_cnt = 1,
                                        .finds_files = true,
                                        .publishes = true,
                                        .warn = on_doubt,
                                        .self = (void *)client};
    while (built_in[options.built_in_cnt]) options.built_in_cnt++;
    DIR *top = opendir(dir);
    for (const struct dirent *entry; top && options.built_in_cnt < BUILT_IN_MAX && (entry = readdir(top));) {
        char *pattern = environments[options.built_in_cnt];
        (void)snprintf(pattern, sizeof *environments, "/%s/", entry->d_name);
        bool is_literal = entry->d_name[strspn(entry->d_name, ".")] && !strpbrk(entry->d_name, "*?[]{}\\");
        if (is_literal && private_files_is_installed(dir, entry->d_name)) built_in[options.built_in_cnt++] = pattern;
    }
    if (top) closedir(top);
    return exclusions_open(&options, &s->exclusions, error);
}

static int walk(struct sources *s, const struct dsdn *client, const char *dir, struct dsdn_error *error)
{
    struct scanning c = {.client = client};
    int rc = open_exclusions(s, client, dir, error);
    struct folders f = {.host = {.self = &c, .turn = on_turn, .event = on_event},
                        .exclusions = s->exclusions};
    if (!rc) rc = folder_scan(&f, &s->tree, "", NULL, &s->items, error);
    if (!rc) rc = exclusions_failure(s->exclusions, error);
    folder_items_sort(&s->items);
    return rc || !c.failure.code ? rc : client_fail(error, &c.failure);
}

/* ---- keys ---- */

static bool is_own_key(const struct dsdn *client, const uint8_t seed[32])
{
    struct dsdn_sign_key space;
    bool found = dsdn_equal32(seed, client->key.secret);
    for (uint32_t number = 0; number < 20 && !found; number++) {
        bucket_space_key(&client->key, number, &space);
        found = dsdn_equal32(seed, space.secret);
    }
    dsdn_sign_wipe(&space);
    return found;
}

/* Leaves the printable ASCII, so that a key is found in any encoding, even in one that is not read.  Returns the new length. */
static size_t keep_ascii(uint8_t *bytes, size_t len)
{
    size_t kept = 0;
    for (size_t i = 0; i < len; i++)
        if (bytes[i] >= ' ' && bytes[i] <= '~') bytes[kept++] = bytes[i];
    return kept;
}

/* A checksum has the same form as a key, so the name, the mode or the value must also be that of one. */
static bool is_key(struct sources *s, const struct dsdn *client, const struct folder_file *file)
{
    const char *dot = strrchr(file->name, '.'), *slash = strrchr(file->name, '/');
    uint8_t *text = NULL, seed[32];
    size_t len = (size_t)file->size;
    if (!S_ISREG(file->mode) || len < 64 || len > KEY_FILE_MAX) return false;
    bool found = !sources_read(s, &(struct source){.real = file->name, .size = len}, len, &text, &(struct dsdn_error){0}) &&
                 !dsdn_typed_hex("", (char *)text, keep_ascii(text, len), seed, 32, NULL);
    found = found && (!(file->mode & 077) || !strcmp(slash ? slash + 1 : file->name, "key") || (dot && !strcmp(dot, ".key")) || is_own_key(client, seed));
    if (text) sodium_memzero(text, len);
    sodium_memzero(seed, sizeof seed);
    free(text);
    return found;
}

/* ---- the list ---- */

static int add(struct sources *s, const char *name, const char *rest, const struct folder_file *real, struct dsdn_error *error)
{
    if (s->cnt == FILES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "the project has more than %d files; list some in " EXCLUSIONS_FILE, FILES_MAX);
    if (!ARRAY_ROOM(s->files, s->cnt, s->cap)) return folder_no_memory(error);
    struct source *file = &s->files[s->cnt];
    *file = (struct source){.real = real ? real->name : NULL, .size = real ? real->size : 0};
    if (asprintf(&file->name, "%s%s", name, rest) < 0) return folder_no_memory(error);
    if (*rest && exclusions_match(s->exclusions, file->name)) /* its name through a link */
        free(file->name);
    else
        s->cnt++;
    return DSDN_OK;
}

/* root: the project's real path, with a final slash. */
static int add_link(struct sources *s, const char *root, const char *name, struct dsdn_error *error)
{
    char path[2 * PATH_MAX], target[PATH_MAX + 1];
    size_t before = s->cnt;
    int rc = DSDN_OK;
    (void)snprintf(path, sizeof path, "%s%s", root, name);
    if (!realpath(path, target) || strncmp(target, root, strlen(root)) != 0) return add(s, name, "", NULL, error);
    char *inside = target + strlen(root);
    size_t len = strlen(inside);
    const struct folder_item *item = folder_items_find(&s->items, inside);
    if (item && S_ISREG(item->file.mode)) return add(s, name, "", &item->file, error);
    memcpy(inside + len, "/", 2);
    item = folder_items_from(&s->items, inside);
    for (; item && item < s->items.items + s->items.cnt && strncmp(item->file.name, inside, len + 1) == 0 && !rc; item++)
        if (S_ISREG(item->file.mode)) rc = add(s, name, item->file.name + len, &item->file, error);
    return rc || s->cnt > before ? rc : add(s, name, "", NULL, error);
}

/* The patterns keep the walk out of the environments in the top folder.  This finds the deeper ones. */
static void drop_environments(struct sources *s)
{
    static const char *const marks[] = {"/pyvenv.cfg", "/conda-meta/history"};
    for (size_t i = 0; i < s->items.cnt; i++) {
        const char *name = s->items.items[i].file.name;
        for (size_t m = 0; m < sizeof marks / sizeof *marks; m++) {
            const char *mark = strstr(name, marks[m]);
            if (!mark || strcmp(mark, marks[m]) != 0) continue;
            size_t kept = 0;
            for (size_t j = 0; j < s->cnt; j++)
                if (strncmp(s->files[j].name, name, (size_t)(mark - name) + 1) == 0)
                    free(s->files[j].name);
                else
                    s->files[kept++] = s->files[j];
            s->cnt = kept;
        }
    }
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct source *)a)->name, ((const struct source *)b)->name);
}

int sources_scan(struct sources *s, const struct dsdn *client, const char *dir, struct dsdn_error *error)
{
    char root[PATH_MAX + 1];
    *s = (struct sources){.tree = {.path = dir, .fd = -1}};
    if (!realpath(dir, root)) return dsdn_fail_errno(error, errno, "opening the folder %.200s", dir);
    if (root[1]) memcpy(root + strlen(root), "/", 2);
    int rc = walk(s, client, dir, error);
    for (size_t i = 0; i < s->items.cnt && !rc; i++) {
        const struct folder_file *file = &s->items.items[i].file;
        if (is_key(s, client, file))
            rc = dsdn_fail(
                error, DSDN_E_USAGE,
                "%.200s is a secret key of DSDN; move it out of the project, or list it in " EXCLUSIONS_FILE,
                file->name);
        else if (S_ISREG(file->mode))
            rc = add(s, file->name, "", file, error);
        else if (S_ISLNK(file->mode))
            rc = add_link(s, root, file->name, error);
    }
    drop_environments(s);
    if (s->cnt) qsort(s->files, s->cnt, sizeof *s->files, compare_names);
    return rc;
}

void sources_free(struct sources *s)
{
    for (size_t i = 0; i < s->cnt; i++) free(s->files[i].name);
    free(s->files);
    exclusions_close(s->exclusions);
    folder_items_free(&s->items);
    if (s->tree.path) folder_tree_close(&s->tree);
    *s = (struct sources){.files = NULL};
}

size_t sources_below(const struct sources *s, const char *prefix, const struct source **first)
{
    size_t low = 0, high = s->cnt, len = strlen(prefix);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(s->files[middle].name, prefix) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    while (high < s->cnt && strncmp(s->files[high].name, prefix, len) == 0) high++;
    *first = high > low ? &s->files[low] : NULL;
    return high - low;
}

const struct source *sources_find(const struct sources *s, const char *name)
{
    const struct source *file = s->cnt ? bsearch(&(struct source){.name = (char *)name}, s->files, s->cnt, sizeof *file, compare_names) : NULL;
    return file && file->real ? file : NULL;
}

/* ---- reading ---- */

int sources_open(struct sources *s, const struct source *file, int *fd, struct dsdn_error *error)
{
    struct stat st;
    int rc = folder_tree_open(&s->tree, file->real, fd, &st, error);
    if (!rc && (uint64_t)st.st_size != file->size) {
        close(*fd);
        *fd = -1;
        rc = dsdn_fail(error, DSDN_E_IO, "it has changed during the deployment; deploy again");
    }
    if (rc) dsdn_error_at(error, file->real, DSDN_NO_OFFSET);
    return rc;
}

int sources_read(struct sources *s, const struct source *file, size_t max, uint8_t **bytes, struct dsdn_error *error)
{
    int fd;
    *bytes = NULL;
    if (file->size > max) return dsdn_fail(error, DSDN_E_TOO_LARGE, "%.200s has more than %zu bytes", file->real, max);
    int rc = sources_open(s, file, &fd, error);
    if (rc) return rc;
    *bytes = malloc((size_t)file->size + 1);
    rc = *bytes ? dsdn_io_read_at(&dsdn_io_system, fd, *bytes, (size_t)file->size, 0, file->real, error) : folder_no_memory(error);
    close(fd);
    return rc;
}

int sources_check_content(struct sources *s, const struct dsdn *client, const struct source *file, bool force,
                          struct dsdn_error *error)
{
    static const char start[] = "version https://git-lfs.github.com/spec/";
    uint8_t *text = NULL;
    bool may_be_pointer = file->real && file->size >= POINTER_MIN && file->size <= POINTER_MAX && s->pointer_cnt <= POINTERS_NAMED;
    bool is_pointer = may_be_pointer && !sources_read(s, file, POINTER_MAX, &text, &(struct dsdn_error){0}) && memcmp(text, start, strlen(start)) == 0;
    free(text);
    if (!is_pointer) return DSDN_OK;
    if (!force)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%.200s is a pointer of Git LFS, and not the file itself; run `git lfs pull`, list it "
                         "in " EXCLUSIONS_FILE ", or deploy the pointer with --force",
                         file->name);
    if (s->pointer_cnt++ < POINTERS_NAMED)
        agent_warn(client, TR(client, "warning: %s is a pointer of Git LFS, and not the file itself; run `git lfs pull`, and deploy again"), file->name);
    else
        agent_warn(client, "%s", TR(client, "warning: further files are pointers of Git LFS"));
    return DSDN_OK;
}
