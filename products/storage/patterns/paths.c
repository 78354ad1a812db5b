#include "products/storage/patterns/paths.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

void pattern_path_clean(char *path)
{
    char *to = path;
    const char *from = path + (strncmp(path, "./", 2) == 0);
    size_t depth = 0;
    if (*from == '/') *to++ = *from++;
    while (*from) {
        size_t len = strcspn(from, "/"), step = len + (from[len] == '/');
        bool is_parent = len == 2 && strncmp(from, "..", 2) == 0;
        if (is_parent && depth) {
            depth--;
            for (to--; to > path && to[-1] != '/';) to--;
        } else if (len > 1 || (len && *from != '.')) {
            depth += !is_parent;
            memmove(to, from, step);
            to += step;
        }
        from += step;
    }
    *to = 0;
}

static bool join(const char *from, const char *path, char out[PATH_MAX])
{
    static const char *const homes[] = {"~/", "$HOME/", "${HOME}/"};
    const char *home = getenv("HOME");
    for (size_t i = 0; home && i < sizeof homes / sizeof *homes; i++)
        if (strncmp(path, homes[i], strlen(homes[i])) == 0)
            return snprintf(out, PATH_MAX, "%s/%s", home, path + strlen(homes[i])) < PATH_MAX;
    return snprintf(out, PATH_MAX, "%s/%s", *path == '/' ? "" : from, path) < PATH_MAX;
}

bool pattern_path_resolve(const char *from, const char *path, char out[PATH_MAX])
{
    char joined[PATH_MAX], real[PATH_MAX] = "", next[PATH_MAX];
    if (!join(from, path, joined)) return false;
    char *rest = joined;
    for (char *slash = joined; (slash = strchr(slash + 1, '/'));) {
        *slash = 0;
        bool exists = realpath(joined, next) != NULL;
        *slash = '/';
        if (!exists) break;
        memcpy(real, next, strlen(next) + 1);
        rest = slash;
    }
    if (snprintf(out, PATH_MAX, "%s%s", real, rest) >= PATH_MAX) return false;
    pattern_path_clean(out);
    return true;
}

const char *pattern_path_after_top(const char *path, const char *top)
{
    path += *path == '/';
    for (const char *tail = top; *tail; tail += strcspn(tail, "/") + 1) {
        size_t len = strlen(tail);
        if (strncmp(path, tail, len) == 0 && path[len]) return path + len - 1;
    }
    return NULL;
}

bool pattern_path_exists(const char *folder, const char *name)
{
    char path[PATH_MAX];
    struct stat st;
    if (snprintf(path, sizeof path, "%s/%s", folder, name) >= PATH_MAX) return false;
    if (lstat(path, &st) == 0) return true;
    char *to = path + strlen(folder) + 1;
    for (; *name; name++) {
        name += name[0] == '\\' && name[1];
        *to++ = *name;
    }
    *to = 0;
    return lstat(path, &st) == 0;
}
