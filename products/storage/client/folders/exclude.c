#include "products/storage/client/folders/private.h"

#include "products/storage/patterns/exclusions.h"
#include "products/storage/patterns/paths.h"

#include <stdio.h>
#include <stdlib.h>

static void warn(void *folders, const char *subject, const char *text)
{
    folder_report(folders, FOLDER_WARNING, subject, text, 0);
}

/* A download gets the same files as an upload to that bucket, so that it does not delete what the upload left
 * out. */
static bool finds_files(const struct folders *f, struct folder_scope scope)
{
    struct stat st;
    bool is_one_file = scope.local_cnt == 1 && stat(scope.local->path, &st) == 0 && !S_ISDIR(st.st_mode);
    if (f->options.no_ignore || is_one_file) return false;
    bool is_own_site =
        scope.place && scope.place->bucket && !scope.place->foreign && folder_is_public(scope.place);
    return scope.publishes || is_own_site;
}

/* A .dsdnignore keeps files off the web, and a backup needs just those. */
static void warn_of_unread_file(struct folders *f, struct folder_scope scope)
{
    for (uint32_t i = 0; i < scope.local_cnt && !f->options.no_ignore && !f->options.exclude_from; i++) {
        if (!pattern_path_exists(scope.local[i].path, EXCLUSIONS_FILE)) continue;
        warn(f, EXCLUSIONS_FILE, "not applied, because nothing is published; --exclude-from applies it");
        return;
    }
}

int folder_exclusions_open(struct folders *f, struct folder_scope scope, struct dsdn_error *error)
{
    char address[sizeof FOLDER_SCHEME + BUCKET_NAME_MAX + FOLDER_KEY_CAP + 1] = "";
    struct exclusion_root *roots = calloc(scope.local_cnt + 1, sizeof *roots);
    if (!roots) return folder_no_memory(error);
    for (uint32_t i = 0; i < scope.local_cnt; i++)
        roots[i] = (struct exclusion_root){scope.local[i].path, scope.local[i].name};
    if (scope.place) {
        const char *key = scope.place->key, *slash = strrchr(key, '/');
        (void)snprintf(address, sizeof address, FOLDER_SCHEME "%s/%.*s", scope.place->name,
                       slash ? (int)(slash + 1 - key) : 0, key);
    }
    const struct exclusion_options options = {.patterns = f->options.excludes,
                                              .pattern_cnt = f->options.exclude_cnt,
                                              .roots = roots,
                                              .root_cnt = scope.local_cnt,
                                              .address = scope.place ? address : NULL,
                                              .pattern_file = f->options.exclude_from,
                                              .finds_files = finds_files(f, scope),
                                              .publishes = scope.publishes,
                                              .deletes = scope.deletes,
                                              .warn = warn,
                                              .self = f};
    int rc = exclusions_open(&options, &f->exclusions, error);
    if (!rc && scope.place && !options.finds_files) warn_of_unread_file(f, scope);
    free(roots);
    return rc;
}

bool folder_excluded(const struct folders *f, const char *name)
{
    return f->exclusions && exclusions_match(f->exclusions, name);
}

bool folder_keeps_excluded(const struct folders *f)
{
    return !f->options.backup;
}

int folder_exclusions_check(struct folders *f, struct dsdn_error *error)
{
    const char *ignored = exclusions_first_ignored(f->exclusions);
    int rc = exclusions_check(f->exclusions, f->options.force, error);
    if (!rc && ignored)
        warn(f, ignored, "left out, like all that " EXCLUSIONS_FILE " lists; --no-ignore includes it");
    return rc;
}

void folder_exclusions_close(struct folders *f)
{
    exclusions_close(f->exclusions);
    f->exclusions = NULL;
}
