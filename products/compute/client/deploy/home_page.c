/* home_page.c: what index.html tells about a site: whether it is built, and whether it is a single-page app.
 */
#include "products/compute/client/deploy/project.h"

#include "products/compute/client/deploy/layout.h"
#include "log/lines.h"
#include "products/storage/gateway/site_path.h"

#include <stdlib.h>

struct home_page {
    bool is_source, has_script, has_module, has_generator;
    bool has_mount, has_empty_mount; /* the element that a framework fills */
    char entry[HTML_VALUE_CAP];      /* the URL of its last local module */
};

static void read_script(struct home_page *home, const struct html_tag *tag)
{
    static const char *const compiled[] = {".ts", ".tsx", ".jsx", ".vue", ".svelte", NULL},
                             *const native[] = {"", "module", "text/javascript", NULL};
    char type[HTML_VALUE_CAP], source[HTML_VALUE_CAP];
    if (!layout_is_one_of(html_attribute(tag, "type", type), native)) return;
    home->has_script = true;
    home->has_module |= strcmp(type, "module") == 0;
    home->is_source |= !strstr(html_attribute(tag, "src", source), "//") &&
                       layout_is_one_of(layout_extension(source), compiled);
    if (strcmp(type, "module") == 0 && *source && !strstr(source, "//"))
        memcpy(home->entry, source, strlen(source) + 1);
}

static struct home_page read_home_page(const char *text)
{
    static const char *const mounts[] = {"root", "app", "q-app", NULL};
    struct home_page home = {.is_source = strncmp(text, "---\n", 4) == 0 ||
                                          strncmp(text, "---\r\n", 5) == 0 /* front matter */};
    char value[HTML_VALUE_CAP];
    for (struct html_tag tag; html_next_tag(&text, &tag);) {
        bool is_mount =
            html_is(&tag, "app-root") || layout_is_one_of(html_attribute(&tag, "id", value), mounts);
        home.has_mount |= is_mount;
        home.has_empty_mount |= is_mount && html_is_empty(&tag);
        home.has_generator |=
            html_is(&tag, "meta") && strcmp(html_attribute(&tag, "name", value), "generator") == 0;
        home.is_source |= strstr(html_attribute(&tag, "href", value), "%PUBLIC_URL%") || strstr(value, "<%=");
        if (html_is(&tag, "script")) read_script(&home, &tag);
    }
    return home;
}

/* A browser cannot import a package by its name, or a style sheet as if it were a script. */
static bool import_needs_bundler(const char *statement)
{
    static const char *const bundled[] = {".css", ".scss", ".svg", ".jsx", ".vue", ".svelte", NULL};
    char name[HTML_VALUE_CAP];
    const char *quote = strpbrk(statement, "'\"");
    if (!quote || strchr(quote, '{') /* import attributes */) return false;
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(quote + 1, "'\""), quote + 1);
    if (strchr(name, ':') || strstr(name, "//")) return false;
    return !strchr("./", *name) || layout_is_one_of(layout_extension(name), bundled);
}

/* Only the imports at the top are read, since later lines may be in strings or comments. */
static bool module_needs_bundler(struct project *p, const char *url)
{
    char statement[HTML_VALUE_CAP], *text = project_read_page(p, project_file(p, url + strspn(url, "./")));
    bool found = false;
    if (!text) return false;
    struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
    for (struct dsdn_line line; !found && dsdn_lines_next_entry(&lines, &line);) {
        if (!dsdn_line_copy(line, statement, sizeof statement)) break;
        if (strncmp(statement, "//", 2) == 0) continue;
        if (strncmp(statement, "import ", strlen("import ")) != 0) break;
        found = import_needs_bundler(statement);
    }
    free(text);
    return found;
}

/* Of the rules in Netlify's _redirects, only the one that rewrites every path to a page can be followed.
 * Returns that page. */
static const struct artifact_file *page_of_rule(const struct project *p, struct dsdn_line rule)
{
    struct dsdn_line from, to, status;
    char path[SITE_KEY_CAP];
    if (!dsdn_line_next_word(&rule, &from) || !dsdn_line_is(from, "/*")) return NULL;
    if (!dsdn_line_next_word(&rule, &to) || !dsdn_line_copy(to, path, sizeof path) || *path != '/')
        return NULL;
    if (!dsdn_line_next_word(&rule, &status) || !dsdn_line_is(status, "200")) return NULL;
    return project_file(p, path[1] ? path + 1 : "index.html");
}

static const struct artifact_file *read_redirects(struct project *p)
{
    const struct artifact_file *page = NULL;
    char *text = project_read_page(p, project_file(p, "_redirects"));
    size_t unsupported = 0;
    if (!text) return NULL;
    struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
    for (struct dsdn_line rule; dsdn_lines_next_entry(&lines, &rule);) {
        if (!page && (page = page_of_rule(p, rule))) continue;
        if (!unsupported) unsupported = lines.number;
    }
    if (unsupported)
        agent_warn(
            p->client,
            TR(p->client,
               "warning: line %zu of _redirects has no effect; only `/* /index.html 200` is supported"),
            unsupported);
    free(text);
    return page;
}

/* On hosts without a fallback, apps use a copy of their page as 404.html. */
static bool is_app(struct project *p, const struct home_page *home, const char *text)
{
    char *not_found = project_read_page(p, project_file(p, SITE_NOT_FOUND_KEY));
    if (not_found) {
        bool is_copy = strcmp(not_found, text) == 0;
        free(not_found);
        return is_copy && home->has_script;
    }
    size_t pages = 0;
    for (size_t i = 0; i < p->file_cnt; i++) pages += project_is_page(p->files[i].key);
    return home->has_script && (home->has_empty_mount || (pages == 1 && !home->has_generator &&
                                                          (home->has_mount || home->has_module)));
}

int project_examine_home(struct project *p, const struct source **app_page, struct dsdn_error *error)
{
    const struct artifact_file *index = project_file(p, "index.html"), *app = read_redirects(p);
    char *text = project_read_page(p, index);
    const struct home_page home = read_home_page(text ? text : "");
    bool has_import_map = text && strstr(text, "importmap");
    if (text) html_title(text, p->title);
    if (text && !app && is_app(p, &home, text)) app = index;
    free(text);
    *app_page = app && !project_file(p, SITE_APP_KEY) ? app->source : NULL;
    if (home.is_source || (!has_import_map && module_needs_bundler(p, home.entry)))
        return project_object(p, index->source->name,
                              "it is the source of a page; build the project and deploy its output", error);
    if (home.has_empty_mount && !home.has_script)
        agent_warn(
            p->client,
            TR(p->client, "warning: %s looks like the template of an app: it has no script that fills it"),
            index->source->name);
    return DSDN_OK;
}
