#include "client/outgoing/surroundings.h"

#include "log/array.h"
#include "log/io.h"
#include "log/typed.h"
#include "products/storage/patterns/private_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { EQUAL_FILES_MAX = 256 /* that are compared by their paths */ };

const char *const ignore_file_names[IGNORE_FILES] = {".gitignore", ".dockerignore"};

struct original {
    char *path, *name;
    uint64_t size;
    uint8_t hash[32]; /* zeros: it cannot be read */
    bool is_hashed;
};

void surroundings_warn(const struct surroundings *s, const char *format, ...)
{
    char text[2 * PATH_MAX];
    va_list arguments;
    if (!s->client || !s->client->notice) return;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    text[dsdn_shown(text, strlen(text))] = 0;
    s->client->notice(s->client->self, DSDN_NOTICE_WARNING, text);
}

/* ---- learning ---- */

/* A .env may be a link.  One that is a pipe, as password managers make, would block. */
static int read_dotenv(struct surroundings *s, const char *path, const char *name, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct stat st;
    for (size_t i = 0; i < s->dotenvs.cnt; i++)
        if (strcmp(s->dotenvs.items[i], path) == 0) return DSDN_OK;
    word_list_add(&s->dotenvs, "%s", path);
    if (stat(path, &st) || !S_ISREG(st.st_mode)) return DSDN_OK;
    if (s->allowed && *name != '/' && exclusions_match(s->allowed, name)) return DSDN_OK;
    const int rc = secrets_read_dotenv(&s->values, path, name, &why);
    if (rc && access(path, R_OK) == 0)
        word_list_extend(&s->unread, (const char *[]){name, why.message, NULL});
    else if (rc)
        surroundings_warn(s, TR(s, "warning: the files are not searched for the secrets of %s: %s"), name,
                          why.message);
    const bool has_failed = rc == DSDN_E_NO_MEMORY || s->unread.failed;
    return has_failed ? dsdn_fail_errno(error, ENOMEM, "reading %.200s", name) : DSDN_OK;
}

static int add_original(struct surroundings *s, const FTSENT *e, const char *name, struct dsdn_error *error)
{
    if (!ARRAY_ROOM(s->originals, s->original_cnt, s->original_cap))
        return dsdn_fail_errno(error, ENOMEM, "listing %.200s", name);
    struct original *o = &s->originals[s->original_cnt++];
    *o = (struct original){strdup(e->fts_path), strdup(name), .size = (uint64_t)e->fts_statp->st_size};
    s->originals_are_sorted = false;
    return o->path && o->name ? DSDN_OK : dsdn_fail_errno(error, ENOMEM, "listing %.200s", name);
}

static int learn_in(struct surroundings *s, const char *root, const char *prefix, bool descends,
                    struct dsdn_error *error)
{
    static const char *const of_tools[] = {PRIVATE_HISTORY, "node_modules", "__pycache__", NULL};
    FTS *tree = fts_open((char *[]){(char *)root, NULL},
                         FTS_PHYSICAL | FTS_NOCHDIR | (descends ? 0 : FTS_NOSTAT), NULL);
    int rc = tree ? DSDN_OK : dsdn_fail_errno(error, errno, "reading %.200s", root);
    for (FTSENT *e; !rc && (e = fts_read(tree));) {
        char name[2 * PATH_MAX];
        if (!e->fts_level) continue;
        const char *below = e->fts_path + strlen(root) + (root[1] != 0);
        (void)snprintf(name, sizeof name, "%s%s", prefix, below);
        if (e->fts_info == FTS_D &&
            (!descends || secrets_name_is(of_tools, e->fts_name) || private_files_is_installed(root, below)))
            (void)fts_set(tree, e, FTS_SKIP);
        if (secrets_is_dotenv(e->fts_name)) rc = read_dotenv(s, e->fts_path, name, error);
        if (!rc && descends && e->fts_info == FTS_F && e->fts_statp->st_size)
            rc = add_original(s, e, name, error);
    }
    if (tree) (void)fts_close(tree);
    return rc;
}

static bool is_repository(const char *folder)
{
    char path[PATH_MAX];
    return snprintf(path, sizeof path, "%s/.git", folder) < PATH_MAX && access(path, F_OK) == 0;
}

/* As for .dsdnignore, the search also ends before a folder in which anyone could have put a file. */
int surroundings_learn(struct surroundings *s, const char *folder, const char *prefix, bool descends,
                       struct dsdn_error *error)
{
    char root[PATH_MAX], above[PATH_MAX + 1];
    struct stat st;
    if (!realpath(folder, root)) return dsdn_fail_errno(error, errno, "reading %.200s", folder);
    int rc = learn_in(s, root, prefix, descends, error);
    for (char *slash; !rc && !is_repository(root) && (slash = strrchr(root, '/')) != root;) {
        *slash = 0;
        if (stat(root, &st) || st.st_mode & S_ISVTX) break;
        (void)snprintf(above, sizeof above, "%s/", root);
        rc = learn_in(s, root, above, false, error);
    }
    return rc;
}

int surroundings_learn_here(struct surroundings *s, struct dsdn_error *error)
{
    char here[PATH_MAX];
    return access(".", R_OK) || !realpath(".", here) ? DSDN_OK
                                                     : surroundings_learn(s, here, "", false, error);
}

int surroundings_learn_beside(struct surroundings *s, const char *file, struct dsdn_error *error)
{
    char folder[PATH_MAX];
    if (!file || !realpath(file, folder) || dsdn_io_special(folder)) return DSDN_OK;
    folder[basename(folder) - folder] = 0;
    return surroundings_learn(s, folder, folder, false, error);
}

void surroundings_free(struct surroundings *s)
{
    for (size_t i = 0; i < s->original_cnt; i++) {
        free(s->originals[i].path);
        free(s->originals[i].name);
    }
    free(s->originals);
    secret_values_free(&s->values);
    word_list_free(&s->dotenvs);
    word_list_free(&s->unread);
    for (enum ignore_file list = 0; list < IGNORE_FILES; list++) surroundings_drop_list(s, list);
}

/* ---- tracing ---- */

static int by_content(const void *left, const void *right)
{
    const struct original *a = left, *b = right;
    return a->size != b->size ? (a->size < b->size ? -1 : 1) : memcmp(a->hash, b->hash, sizeof a->hash);
}

/* The first that is not less than `key`. */
static struct original *lower_bound(const struct surroundings *s, const struct original *key)
{
    size_t low = 0, high = s->original_cnt;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (by_content(&s->originals[middle], key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return s->originals + low;
}

/* Only the originals whose size is asked for are read.  One that cannot be read was not copied either. */
static void hash_all_of_size(struct original *first, const struct original *end)
{
    size_t cnt = 0;
    for (struct original *o = first; o < end && o->size == first->size; o++, cnt++) {
        const struct file_content content = {o->path, .fd = open(o->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC),
                                             .size = o->size};
        if (content.fd < 0 || file_content_hash(&content, o->hash, NULL)) memset(o->hash, 0, sizeof o->hash);
        if (content.fd >= 0) close(content.fd);
        o->is_hashed = true;
    }
    qsort(first, cnt, sizeof *first, by_content);
}

static size_t common_ending(const char *a, const char *b)
{
    const size_t a_len = strlen(a), b_len = strlen(b);
    size_t len = 0;
    while (len < a_len && len < b_len && a[a_len - 1 - len] == b[b_len - 1 - len]) len++;
    return len;
}

/* The longer common ending wins, and then the shorter name: a.js rather than dist/a.js for /app/a.js. */
static bool is_closer(const char *path, const char *name, const char *other)
{
    const size_t own = common_ending(path, name) + (common_ending(path, name) == strlen(name)),
                 others = common_ending(path, other) + (common_ending(path, other) == strlen(other));
    return own != others ? own > others : strlen(name) < strlen(other);
}

int surroundings_trace(struct surroundings *s, const char *path, const struct file_content *content,
                       const char **name, struct dsdn_error *error)
{
    struct original key = {.size = content->size};
    *name = NULL;
    if (!s->original_cnt) return DSDN_OK;
    if (!s->originals_are_sorted) qsort(s->originals, s->original_cnt, sizeof key, by_content);
    s->originals_are_sorted = true;
    struct original *o = lower_bound(s, &key), *end = s->originals + s->original_cnt;
    if (o == end || o->size != key.size) return DSDN_OK;
    if (!o->is_hashed) hash_all_of_size(o, end);
    const int rc = file_content_hash(content, key.hash, error);
    o = lower_bound(s, &key);
    for (size_t i = 0; !rc && i < EQUAL_FILES_MAX && o + i < end && !by_content(o + i, &key); i++)
        if (!*name || is_closer(path, o[i].name, *name)) *name = o[i].name;
    return rc;
}

/* ---- the lists of other tools ---- */

void surroundings_drop_list(struct surroundings *s, enum ignore_file list)
{
    exclusions_close(s->lists[list]);
    s->lists[list] = NULL;
}

static void give_up_list(struct surroundings *s, enum ignore_file list, const struct dsdn_error *why)
{
    surroundings_warn(s, TR(s, "warning: the files are not compared with %s: %s"), ignore_file_names[list],
                      why->message);
    surroundings_drop_list(s, list);
}

static void open_list(struct surroundings *s, enum ignore_file list, struct exclusion_options options)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    options.roots = &s->root;
    options.root_cnt = 1;
    if (exclusions_open(&options, &s->lists[list], &why)) give_up_list(s, list, &why);
}

void surroundings_enter_git(struct surroundings *s, const char *folder)
{
    for (enum ignore_file list = 0; list < IGNORE_FILES; list++) surroundings_drop_list(s, list);
    (void)snprintf(s->folder, sizeof s->folder, "%s", folder);
    s->root = (struct exclusion_root){s->folder, ""};
    open_list(s, IGNORE_GIT,
              (struct exclusion_options){.finds_files = true, .file_name = ignore_file_names[IGNORE_GIT]});
}

/* Git reads a list in each folder, and Docker only that of the top one. */
void surroundings_enter(struct surroundings *s, const char *folder)
{
    char docker[PATH_MAX];
    const bool has_docker =
        snprintf(docker, sizeof docker, "%s/%s", folder, ignore_file_names[IGNORE_DOCKER]) < PATH_MAX &&
        access(docker, F_OK) == 0 && !dsdn_io_special(docker);
    surroundings_enter_git(s, folder);
    open_list(s, IGNORE_DOCKER, (struct exclusion_options){.pattern_file = has_docker ? docker : NULL});
}

size_t surroundings_listed(struct surroundings *s, enum ignore_file list, const char *name)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char part[PATH_MAX];
    if (!s->lists[list] || !exclusions_match(s->lists[list], name)) return 0;
    if (exclusions_failure(s->lists[list], &why)) {
        give_up_list(s, list, &why);
        return 0;
    }
    for (const char *slash = name; (slash = strchr(slash, '/')); slash++) {
        (void)snprintf(part, sizeof part, "%.*s", (int)(slash + 1 - name), name);
        if (exclusions_match(s->lists[list], part)) return strlen(part);
    }
    return strlen(name);
}
