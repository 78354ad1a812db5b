#include "apps/dsdn/excludes.h"

#include "log/typed.h"
#include "products/storage/patterns/exclusions.h"

#include <limits.h>
#include <sys/stat.h>

static void warn(const char *path, const char *text)
{
    char line[2 * PATH_MAX];
    (void)snprintf(line, sizeof line, spoken("warning: %s: %s"), path, text);
    line[dsdn_shown(line, strlen(line))] = 0;
    (void)fprintf(stderr, "%s\n", line);
}

/* Whether one wildcard could have given both paths: they have the same depth, and begin alike or end alike.
 */
static bool look_alike(const char *a, const char *b)
{
    enum { SHARED_MIN = 3 };
    const char *a_extension = strrchr(basename(a), '.'), *b_extension = strrchr(basename(b), '.');
    size_t a_len = strlen(a), b_len = strlen(b), depth = 0;
    for (size_t i = 0; i < a_len; i++) depth += a[i] == '/';
    for (size_t i = 0; i < b_len; i++) depth -= b[i] == '/';
    if (depth || !a_len || !b_len || (strncmp(a, b, b_len) == 0 && b[b_len - 1] == '/')) return false;
    if (a_extension && b_extension && strcmp(a_extension, b_extension) == 0) return true;
    if (a_len >= SHARED_MIN && b_len >= SHARED_MIN &&
        strcmp(a + a_len - SHARED_MIN, b + b_len - SHARED_MIN) == 0)
        return true;
    bool both_hidden = *basename(a) == '.' && *basename(b) == '.' && b[strspn(b, ".")];
    return strncmp(a, b, SHARED_MIN) == 0 || both_hidden || (a[a_len - 1] == '~' && b[b_len - 1] == '~');
}

/* Excluding one of the arguments, as in `upload *.txt --exclude a.txt`, is deliberate. */
static const char *find_expanded(const char *pattern, const char *const *paths, uint32_t cnt)
{
    const char *found = NULL;
    struct stat st;
    if (cnt < 2 || lstat(pattern, &st) != 0) return NULL;
    for (uint32_t i = 0; i < cnt; i++) {
        if (strcmp(paths[i], pattern) == 0) return NULL;
        if (!found && look_alike(pattern, paths[i])) found = paths[i];
    }
    return found;
}

int excludes_check_expansion(const struct options *o, const char *const *paths, uint32_t cnt,
                             struct dsdn_error *error)
{
    static const char advice[] =
        "it seems to come from a wildcard after --exclude; put the pattern in quotes";
    for (uint32_t i = 0; i < o->excludes.cnt; i++) {
        const char *path = find_expanded(o->excludes.items[i], paths, cnt);
        if (path && o->is_public && !o->force)
            return dsdn_fail(error, DSDN_E_USAGE, "%.200s would be published, but %s, or use --force", path,
                             advice);
        if (path) warn(path, advice);
    }
    return DSDN_OK;
}

int excludes_match_argument(const struct options *o, const char *path, bool *excluded,
                            struct dsdn_error *error)
{
    char name[PATH_MAX + 1];
    struct exclusions *exclusions;
    struct stat st;
    int len = (int)strlen(path);
    while (len && path[len - 1] == '/') len--;
    const char *slash = memrchr(path, '/', (size_t)len), *start = slash ? slash + 1 : path;
    bool is_folder = stat(path, &st) == 0 && S_ISDIR(st.st_mode);
    (void)snprintf(name, sizeof name, "%.*s%s", (int)(path + len - start), start, is_folder ? "/" : "");
    const struct exclusion_options options = {.patterns = o->excludes.items,
                                              .pattern_cnt = o->excludes.cnt,
                                              .pattern_file = o->exclude_from,
                                              .roots = &(struct exclusion_root){path, name},
                                              .root_cnt = 1};
    int rc = exclusions_open(&options, &exclusions, error);
    *excluded = !rc && name[strspn(name, "./")] && exclusions_match(exclusions, name);
    if (*excluded) warn(path, "left out by --exclude");
    exclusions_close(exclusions);
    return rc;
}
