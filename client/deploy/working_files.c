/* working_files.c: dumps, logs, backups and other files that collect beside pages.  A site may offer any of
 * them on purpose, and Git also ignores generated assets, so a file is refused only if both signs agree. */
#include "client/deploy/project.h"

#include "client/deploy/layout.h"

enum { NAMES_CAP = 200 };

static bool is_working_file(const char *name)
{
    static const char *const extensions[] = {".bak", ".conf", ".db",     ".dump",    ".ini",
                                             ".log", ".old",  ".orig",   ".php",     ".sql",
                                             ".swp", ".save", ".sqlite", ".sqlite3", NULL};
    return layout_is_one_of(layout_extension(name), extensions) || name[strlen(name) - 1] == '~' ||
           strstr(name, ".sql.gz");
}

static bool is_compiled_asset(const char *name)
{
    static const char *const extensions[] = {".css", ".js", ".mjs", ".map", ".wasm", NULL};
    return layout_is_one_of(layout_extension(name), extensions);
}

/* NULL: there is no usable .gitignore, or it lists the whole site, as it does a build's output. */
static struct exclusions *open_gitignore(const struct project *p, const struct exclusion_root *root,
                                         char path[AGENT_PATH_LEN])
{
    const struct exclusion_options options = {.roots = root, .root_cnt = 1, .pattern_file = path};
    const struct artifact_file *index = project_file(p, "index.html");
    struct exclusions *ignored;
    if (!index || client_path(p->dir, ".gitignore", path, NULL) || dsdn_io_special(path) ||
        exclusions_open(&options, &ignored, &(struct dsdn_error){0}))
        return NULL;
    if (!exclusions_match(ignored, index->source->name)) return ignored;
    exclusions_close(ignored);
    return NULL;
}

int project_check_working_files(const struct project *p, struct dsdn_error *error)
{
    const struct exclusion_root root = {p->dir, ""};
    char path[AGENT_PATH_LEN], names[NAMES_CAP] = "";
    struct exclusions *ignored = open_gitignore(p, &root, path);
    size_t doubtful = 0;
    int rc = DSDN_OK;
    for (size_t i = 0; i < p->file_cnt && !rc; i++) {
        const char *name = p->files[i].source->name;
        bool is_ignored = ignored && !is_compiled_asset(name) && exclusions_match(ignored, name);
        size_t len = strlen(names);
        if (is_ignored && is_working_file(name))
            rc = project_object(p, name, "Git ignores it, and it looks private; list it in " EXCLUSIONS_FILE,
                                error);
        else if (is_ignored || is_working_file(name))
            (void)snprintf(names + len, sizeof names - len, "%s%s", doubtful++ ? ", " : "", name);
    }
    exclusions_close(ignored);
    if (!rc && doubtful)
        agent_warn(p->client,
                   TR(p->client, "warning: these files become public, but may be private: %s (%zu in all)"),
                   names, doubtful);
    return rc;
}
