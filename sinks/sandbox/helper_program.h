/* helper_program.h: finds the programs that DSDN starts itself, such as dsdn-guest and dsdn-lan.
   It looks near the running program, in the usual installations, and then near the SDK's library, because
   with the SDK the running program is the user's. */
#ifndef DSDN_SINKS_SANDBOX_HELPER_PROGRAM_H
#define DSDN_SINKS_SANDBOX_HELPER_PROGRAM_H

#include "log/error.h"

#include <dlfcn.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static inline void keep_folder_of(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash) slash[1] = 0;
}

static inline int find_helper_program(const char *name, char *path, size_t cap, struct dsdn_error *error)
{
    static const char root[] = "/";
    char own[PATH_MAX] = "", library[PATH_MAX] = "";
    Dl_info loaded;
    if (readlink("/proc/self/exe", own, sizeof own - 1) > 0) keep_folder_of(own);
    bool in_library = dladdr(root, &loaded) && strstr(loaded.dli_fname, "/libdsdn");
    if (in_library && !realpath(loaded.dli_fname, library)) *library = 0;
    keep_folder_of(library);

    const struct {
        const char *base, *folder;
    } places[] = {{own, "."},
                  {own, "../libexec/dsdn"},
                  {root, "usr/local/libexec/dsdn"},
                  {root, "usr/libexec/dsdn"},
                  {library, "../bin"},
                  {library, "../libexec/dsdn"}};
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        int len = snprintf(path, cap, "%s%s/%s", places[i].base, places[i].folder, name);
        if ((size_t)len < cap && *path == '/' && access(path, X_OK) == 0) return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the program %s is neither in %.200s nor in libexec/dsdn", name,
                     own);
}

#endif
