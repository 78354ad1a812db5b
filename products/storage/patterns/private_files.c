#include "products/storage/patterns/private_files.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int private_files_open(const char *folder, struct exclusions **list, struct dsdn_error *error)
{
    static const char *const patterns[] = {PRIVATE_PATTERNS};
    const struct exclusion_options options = {.built_in = patterns,
                                              .built_in_cnt = sizeof patterns / sizeof *patterns,
                                              .roots = &(struct exclusion_root){folder, ""},
                                              .root_cnt = 1,
                                              .finds_files = true};
    return exclusions_open(&options, list, error);
}

static bool has_file(const char *project, const char *folder, const char *name)
{
    char path[PATH_MAX];
    return snprintf(path, sizeof path, "%s/%s/%s", project, folder, name) < PATH_MAX &&
           access(path, F_OK) == 0;
}

bool private_files_is_installed(const char *project, const char *name)
{
    if (strcmp(name, "target") == 0 && has_file(project, ".", "Cargo.toml")) return true;
    if (strcmp(name, "node_modules") == 0 && has_file(project, ".", "package.json")) return true;
    return has_file(project, name, "pyvenv.cfg") || has_file(project, name, "conda-meta/history");
}
