/* pages.c: builds a site, and finds the folder of its pages.  A build's configuration is a program, so what
 * counts is what it writes. */
#include "products/compute/client/deploy/build_watch.h"
#include "products/compute/client/deploy/project.h"

#include "products/compute/client/deploy/layout.h"
#include "client/tool.h"

#include <stdlib.h>

#define INDEX "index.html"
enum { OUTPUT_DEPTH_MAX = 3 };

/* Why a folder with an index may be the output, from the weakest reason to the strongest. */
enum evidence { NO_EVIDENCE, UNTOUCHED_PUBLIC, UNTOUCHED, INDEX_ELSEWHERE, FILES_WRITTEN, INDEX_WRITTEN };

struct build {
    struct project *project;
    struct sources before;
    struct timespec *changed; /* for each of those */
    bool has_run;
};

struct output {
    char folder[FOLDER_KEY_CAP]; /* with a final slash */
    enum evidence evidence;
    size_t preference; /* in layout_outputs */
    time_t modified;
};

/* ---- observing the build ---- */

static struct stat status_of(const struct project *p, const struct source *file)
{
    char path[AGENT_PATH_LEN];
    struct stat st;
    return file->real && !client_path(p->dir, file->real, path, NULL) && stat(path, &st) == 0
               ? st
               : (struct stat){.st_size = 0};
}

/* The change time also shows a copy that keeps the modification time. */
static bool was_written(const struct build *b, const struct source *file)
{
    const struct source *old = sources_find(&b->before, file->name);
    if (!old) return file->real != NULL;
    struct timespec then = b->changed[old - b->before.files], now = status_of(b->project, file).st_ctim;
    return old->size != file->size || then.tv_sec != now.tv_sec || then.tv_nsec != now.tv_nsec;
}

static bool wrote_below(const struct build *b, const char *prefix)
{
    const struct source *files;
    size_t cnt = sources_below(&b->project->sources, prefix, &files);
    for (size_t i = 0; i < cnt; i++)
        if (was_written(b, &files[i])) return true;
    return false;
}

/* ---- running it ---- */

static int run_npm(const struct project *p, const char *title, const char *const *arguments,
                   struct dsdn_error *error)
{
    const struct tool npm = {.arguments = arguments, .title = title, .package = "the package npm"};
    return project_run_tool(p, &npm, error);
}

static int install_packages(struct project *p, struct dsdn_error *error)
{
    struct word_list command = {0};
    if (layout_has(p->dir, "node_modules") || !recipe_grep(p, sources_find(&p->sources, "package.json"), "\"((devD|d)ependencies|workspaces)\"", NULL))
        return DSDN_OK;
    local_node_installation(p->dir, false, &command);
    int rc = command.failed ? folder_no_memory(error)
                            : run_npm(p, "npm install", (const char *const *)command.items, error);
    word_list_free(&command);
    return rc;
}

static int run_script(struct build *b, struct dsdn_error *error)
{
    struct project *p = b->project;
    int rc = install_packages(p, error);
    if (rc) return rc;
    rc = run_npm(p, "npm run build", (const char *[]){"npm", "run", "build", NULL}, error);
    if (rc == DSDN_E_USAGE && !layout_has(p->dir, "node_modules"))
        return dsdn_fail(error, rc, "the build failed in `npm run build`; if it needs packages, run `npm install` first");
    if (rc) return rc;
    b->has_run = true;
    b->before = p->sources;
    return sources_scan(&p->sources, p->client, p->dir, error);
}

static int run_build(struct build *b, struct dsdn_error *error)
{
    struct project *p = b->project;
    struct build_watch watch;
    if (!(b->changed = calloc(p->sources.cnt + 1, sizeof *b->changed))) return folder_no_memory(error);
    for (size_t i = 0; i < p->sources.cnt; i++) b->changed[i] = status_of(p, &p->sources.files[i]).st_ctim;
    int rc = build_watch_begin(&watch, p, error);
    if (!rc) rc = run_script(b, error);
    rc = build_watch_end_script(&watch, rc, error);
    p->is_built = !rc;
    return rc;
}

/* ---- choosing its output ---- */

/* Builds also write reports, caches and the templates of servers. */
static bool may_be_output(const char *folder)
{
    static const char *const never[] = {
        "node_modules",      "src",   "server", "coverage", "report", "reports",
        "playwright-report", "stats", "tmp",    NULL};
    static const char *const hidden[] = {".output", ".vitepress", ".vuepress", NULL};
    char parts[FOLDER_KEY_CAP], *rest = parts;
    (void)snprintf(parts, sizeof parts, "%s", folder);
    for (int depth = 1; *rest; depth++) {
        const char *part = strsep(&rest, "/");
        if (depth > OUTPUT_DEPTH_MAX || layout_is_one_of(part, never) ||
            (*part == '.' && !layout_is_one_of(part, hidden)))
            return false;
    }
    return true;
}

/* Whether the folder is only a part of a site: a folder above it, other than the project's, has an index too.
 */
static bool is_section(const struct build *b, const char *folder)
{
    char name[FOLDER_KEY_CAP + sizeof INDEX];
    for (const char *slash = strchr(folder, '/'); slash[1]; slash = strchr(slash + 1, '/')) {
        (void)snprintf(name, sizeof name, "%.*s/" INDEX, (int)(slash - folder), folder);
        const struct source *index = sources_find(&b->project->sources, name);
        if (index && was_written(b, index)) return true;
    }
    return false;
}

static bool examine(const struct build *b, const struct source *index, struct output *o)
{
    const char *name = layout_last_part(index->name);
    size_t len = (size_t)(name - index->name);
    if (!index->real || !len || len >= sizeof o->folder || strcmp(name, INDEX) != 0) return false;
    *o = (struct output){.modified = status_of(b->project, index).st_mtime};
    memcpy(o->folder, index->name, len - 1);
    while (layout_outputs[o->preference] && strcmp(layout_outputs[o->preference], o->folder) != 0)
        o->preference++;
    o->folder[len - 1] = '/';
    if (!layout_outputs[o->preference])
        o->evidence = may_be_output(o->folder) && !is_section(b, o->folder) && was_written(b, index)
                          ? INDEX_ELSEWHERE
                          : NO_EVIDENCE;
    else if (wrote_below(b, o->folder))
        o->evidence = was_written(b, index) ? INDEX_WRITTEN : FILES_WRITTEN;
    else
        o->evidence = strcmp(o->folder, "public/") == 0 ? UNTOUCHED_PUBLIC : UNTOUCHED;
    return o->evidence != NO_EVIDENCE;
}

static bool is_better(const struct output *a, const struct output *b)
{
    if (a->evidence != b->evidence) return a->evidence > b->evidence;
    return a->evidence == UNTOUCHED && a->modified != b->modified ? a->modified > b->modified
                                                                  : a->preference < b->preference;
}

static void rank_outputs(const struct build *b, struct output *best, struct output *second)
{
    const struct sources *s = &b->project->sources;
    for (size_t i = 0; i < s->cnt; i++) {
        struct output found;
        if (!examine(b, &s->files[i], &found) || !is_better(&found, second)) continue;
        bool is_best = is_better(&found, best);
        *second = is_best ? *best : found;
        if (is_best) *best = found;
    }
}

/* Such as dist/about/ in a site without a home page: the build has also written pages or styles beside it. */
static bool is_incomplete(const struct build *b, const char *folder)
{
    const struct source *files;
    char top[FOLDER_KEY_CAP];
    (void)snprintf(top, sizeof top, "%.*s", (int)strcspn(folder, "/") + 1, folder);
    size_t cnt = sources_below(&b->project->sources, top, &files);
    for (size_t i = 0; i < cnt; i++) {
        const char *name = files[i].name;
        if (strncmp(name, folder, strlen(folder)) == 0 || strstr(name, "/server/")) continue;
        if ((project_is_page(name) || strcmp(layout_extension(name), ".css") == 0) &&
            was_written(b, &files[i]))
            return true;
    }
    return false;
}

static const char *find_server(const struct build *b)
{
    static const char *const folders[] = {"dist/server/", "build/server/", ".output/server/", NULL};
    const char *const *folder = folders;
    while (*folder && !wrote_below(b, *folder)) folder++;
    return *folder;
}

static int choose_output(const struct build *b, struct dsdn_error *error)
{
    static const char next_server[] =
        "Next.js has built a server; set `output: 'export'` in next.config.js, or `type: service` in dsdn.yaml";
    struct project *p = b->project;
    struct output best = {.evidence = NO_EVIDENCE}, second = best;
    const char *server = find_server(b);
    rank_outputs(b, &best, &second);
    memcpy(p->pages, best.folder, sizeof p->pages);
    p->lacks_pages = !best.evidence;
    if (best.evidence <= UNTOUCHED && wrote_below(b, ".next/"))
        return best.evidence ? project_object(p, ".next/", next_server, error)
                             : dsdn_fail(error, DSDN_E_USAGE, "%s", next_server);
    if (server && !(p->lacks_pages && p->may_become_server))
        agent_warn(
            p->client,
            TR(p->client,
               "warning: the build has written a server to %s, which DSDN does not run; visitors get only static files"),
            server);
    if (!best.evidence && sources_find(&p->sources, INDEX))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "`npm run build` has left no index.html in a folder of the project, such as dist/; "
                         "if it builds only styles or scripts, put them and the pages into public/; "
                         "if its output is elsewhere or in " EXCLUSIONS_FILE ", deploy that folder");
    if (!best.evidence || is_incomplete(b, best.folder))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "`npm run build` has left no index.html in a folder of the project, such as dist/; "
                         "if its output is elsewhere or in " EXCLUSIONS_FILE ", deploy that folder");
    if (best.evidence == INDEX_ELSEWHERE && second.evidence == INDEX_ELSEWHERE)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "`npm run build` has written pages to both %.100s and %.100s; deploy the folder that you mean, with --name",
            best.folder, second.folder);
    if (best.evidence <= UNTOUCHED)
        agent_warn(
            p->client,
            TR(p->client, "warning: `npm run build` has not written to %s, so the pages there may be stale"),
            best.folder);
    else if (best.evidence == INDEX_ELSEWHERE
                 ? second.evidence != NO_EVIDENCE
                 : second.evidence >= INDEX_ELSEWHERE && best.evidence == FILES_WRITTEN)
        agent_warn(p->client, TR(p->client, "warning: %s is deployed, but %s has an index.html too"),
                   best.folder, second.folder);
    else
        agent_info(p->client, TR(p->client, "the pages are in %s"), best.folder);
    return DSDN_OK;
}

static int build_pages(struct project *p, struct dsdn_error *error)
{
    struct build b = {.project = p};
    int rc = run_build(&b, error);
    if (!rc) rc = choose_output(&b, error);
    sources_free(&b.before);
    free(b.changed);
    return rc;
}

int project_run_build(struct project *p, bool *has_run, struct dsdn_error *error)
{
    struct build b = {.project = p};
    int rc = p->is_built ? DSDN_OK : run_build(&b, error);
    *has_run = b.has_run || p->is_built;
    sources_free(&b.before);
    free(b.changed);
    return rc;
}

/* ---- without a build script ---- */

/* Source code is not published just because a page lies beside it. */
static int find_ready_pages(struct project *p, bool *found, struct dsdn_error *error)
{
    bool is_static = p->intent.type == INTENT_STATIC, at_top = sources_find(&p->sources, INDEX),
         in_public = sources_find(&p->sources, "public/" INDEX);
    const char *output = layout_find_output(p->dir);
    char path[AGENT_PATH_LEN];
    *found = at_top || in_public;
    if (!*found)
        return is_static ? dsdn_fail(error, DSDN_E_USAGE, "a site needs index.html or public/index.html")
                         : DSDN_OK;
    if (!in_public && !is_static && p->language != PROJECT_WASM)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "move the pages into public/, so that the source code is not deployed with them");
    if (in_public) memcpy(p->pages, "public/", sizeof "public/");
    if (at_top && output)
        agent_warn(p->client, TR(p->client, "warning: %s is deployed, but %s has an index.html too"),
                   in_public ? p->pages : p->dir, in_public ? p->dir : output);
    if (!client_path(p->dir, p->pages, path, NULL)) layout_warn_if_stale(p->client, path);
    return DSDN_OK;
}

int project_find_pages(struct project *p, bool *found, struct dsdn_error *error)
{
    *found = true;
    return p->has_build_script ? build_pages(p, error) : find_ready_pages(p, found, error);
}
