#include "products/compute/client/deploy/layout.h"

#include <fts.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    WALK_MAX = 20000 /* entries of one folder */,
    CHECKOUT_S = 1 /* files that were copied together may differ by this much */
};

const char *const layout_outputs[] = {"dist", "build", "out", "public", "_site", NULL};

bool layout_is_one_of(const char *name, const char *const *names)
{
    while (*names && strcasecmp(name, *names) != 0) names++;
    return *names != NULL;
}

const char *layout_last_part(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

const char *layout_extension(const char *path)
{
    const char *dot = strrchr(layout_last_part(path), '.');
    return dot ? dot : "";
}

bool layout_has(const char *dir, const char *name)
{
    char path[AGENT_PATH_LEN];
    return !client_path(dir, name, path, NULL) && access(path, F_OK) == 0;
}

bool layout_is_hugo(const char *dir)
{
    if (layout_has(dir, "hugo.toml") || layout_has(dir, "hugo.yaml") || layout_has(dir, "hugo.json") ||
        layout_has(dir, "config/_default"))
        return true;
    return (layout_has(dir, "config.toml") || layout_has(dir, "config.yaml")) && layout_has(dir, "content") &&
           !layout_has(dir, "templates");
}

static bool has_index(const char *dir, const char *folder)
{
    char path[AGENT_PATH_LEN];
    return !client_path(dir, folder, path, NULL) && layout_has(path, "index.html");
}

static const char *first_with_index(const char *dir, const char *const *folders)
{
    while (*folders && !has_index(dir, *folders)) folders++;
    return *folders;
}

const char *layout_find_output(const char *dir)
{
    return first_with_index(dir, layout_outputs);
}

const char *layout_find_manual(const char *dir)
{
    static const char *const folders[] = {"site", "book", "_build/html", "build/html", "html", "docs", NULL};
    return first_with_index(dir, folders);
}

const char *layout_project_root(const char *dir, char root[PATH_MAX])
{
    if (!realpath(dir, root)) (void)snprintf(root, PATH_MAX, "%s", dir);
    char *slash = strrchr(root, '/');
    if (!slash || !layout_is_one_of(slash + 1, layout_outputs)) return NULL;
    *slash = 0;
    return slash + 1;
}

/* ---- stale output ---- */

/* The time of a file, or of a folder's newest file that is not hidden; 0: there is none. */
static time_t newest_time(const char *dir, const char *name)
{
    char path[AGENT_PATH_LEN];
    time_t newest = 0;
    FTS *walk = client_path(dir, name, path, NULL)
                    ? NULL
                    : fts_open((char *[]){path, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    if (!walk) return 0;
    FTSENT *entry;
    for (int i = 0; i < WALK_MAX && (entry = fts_read(walk)); i++) {
        if (entry->fts_name[0] == '.')
            (void)fts_set(walk, entry, FTS_SKIP);
        else if (entry->fts_info == FTS_F && entry->fts_statp->st_mtime > newest)
            newest = entry->fts_statp->st_mtime;
    }
    (void)fts_close(walk);
    return newest;
}

void layout_warn_if_stale(const struct dsdn *client, const char *pages)
{
    static const char *const sources[] = {"src",        "app",       "pages",     "components",  "content",
                                          "layouts",    "themes",    "assets",    "static",      "_posts",
                                          "index.html", "hugo.toml", "hugo.yaml", "config.toml", NULL};
    char root[PATH_MAX];
    const char *folder = layout_project_root(pages, root);
    if (!folder) return;
    time_t built = newest_time(root, folder) + CHECKOUT_S;
    for (const char *const *other = layout_outputs; *other; other++)
        if (strcmp(*other, folder) != 0 && has_index(root, *other) && newest_time(root, *other) > built)
            agent_warn(client, TR(client, "warning: %s/ is deployed, but %s/ beside it is newer"), folder,
                       *other);
    bool is_generated = strcmp(folder, "public") != 0 || layout_is_hugo(root) || layout_has(root, "content");
    for (const char *const *source = sources; *source && is_generated; source++) {
        if (newest_time(root, *source) <= built) continue;
        agent_warn(
            client,
            TR(client, "warning: %s/ is older than its source %s; build the site again, and deploy it"),
            folder, *source);
        return;
    }
}
