/* links.c: finds what the pages of a site refer to, and visitors would not get at its address. */
#include "products/compute/client/deploy/private.h"

#include "products/compute/client/deploy/layout.h"
#include "net/url.h"
#include "products/storage/gateway/site_path.h"

#include <stdlib.h>
#include <strings.h>

enum {
    READ_MAX = 64 << 20 /* bytes of all pages */,
    BASE_DEPTH_MAX = 3,
    PATH_CAP = FOLDER_KEY_CAP + HTML_VALUE_CAP
};

enum fault { OTHER_HOST, BASE_PATH, MISSING_ASSET, MISSING_PAGE, FAULTS, NO_FAULT = FAULTS };

struct checking {
    struct project *project;
    struct store *store; /* NULL: the site is the project's; otherwise the deployed one */
    const char *host;    /* of the site, up to a slash */
    bool has_base_url;   /* its generator writes links with a host */
    struct {
        size_t cnt;
        const char *page;
        char url[HTML_VALUE_CAP];
    } faults[FAULTS];  /* with the first of each kind */
    size_t broken_cnt; /* scripts and style sheets that cannot load */
};

/* ---- URLs ---- */

/* What follows the two slashes of a web address; NULL: it names no host. */
static const char *host_of(const char *url)
{
    url += strncasecmp(url, "https:", 6) == 0 ? 6 : strncasecmp(url, "http:", 5) == 0 ? 5 : 0;
    return strncmp(url, "//", 2) == 0 ? url + 2 : NULL;
}

static void remove_dot_segments(char *path)
{
    size_t len = 0;
    for (const char *part = path, *next; *part; part = next) {
        size_t part_len = strcspn(part, "/");
        next = part + part_len + (part[part_len] == '/');
        if (part_len == 2 && strncmp(part, "..", 2) == 0) {
            const char *slash = len ? memrchr(path, '/', len - 1) : NULL;
            len = slash ? (size_t)(slash - path) + 1 : 0;
        } else if (part_len != 1 || *part != '.') {
            memmove(path + len, part, (size_t)(next - part));
            len += (size_t)(next - part);
        }
    }
    path[len] = 0;
}

/* Writes the path that a gateway sees.  `url` has no host. */
static void resolve(const char *base, const char *url, char path[PATH_CAP])
{
    int kept = *url == '/' ? 0 : (int)(layout_last_part(base) - base);
    url += *url == '/';
    (void)snprintf(path, PATH_CAP, "%.*s%.*s", kept, base, (int)strcspn(url, "?#"), url);
    (void)dsdn_url_decode(path + kept); /* a gateway leaves a malformed escape too */
    remove_dot_segments(path);
}

/* ---- one reference ---- */

static bool has_key(const struct checking *c, const char *key)
{
    return c->store ? store_has(c->store, key) : project_file(c->project, key) != NULL;
}

static bool is_served(const struct checking *c, const char *path)
{
    char key[SITE_KEY_CAP];
    for (enum site_candidate candidate = SITE_THE_FILE; candidate < SITE_APP_PAGE; candidate++)
        if (site_path_key(path, candidate, key) && has_key(c, key)) return true;
    return false;
}

static bool is_served_without_base(const struct checking *c, const char *path)
{
    for (int depth = 0; depth < BASE_DEPTH_MAX && (path = strchr(path, '/')) && *++path; depth++)
        if (is_served(c, path)) return true;
    return false;
}

static enum fault judge(const struct checking *c, const char *base, const char *url, bool is_asset)
{
    const struct project *p = c->project;
    const char *host = host_of(url);
    size_t host_len = host ? strcspn(host, "/?#") : 0;
    const char *local = host ? host + host_len : url;
    char path[PATH_CAP];
    /* Nothing is known about other schemes, character references and the placeholders of templates. */
    if (!strcspn(local, "?#") || local[strcspn(local, ":/?#")] == ':' ||
        strcspn(local, "&{") < strcspn(local, "?#"))
        return NO_FAULT;
    resolve(base, local, path);
    if (host && strncasecmp(host, c->host, host_len + 1) != 0)
        return (is_asset || c->has_base_url) && *path &&
                       (is_served(c, path) || is_served_without_base(c, path))
                   ? OTHER_HOST
                   : NO_FAULT;
    if (is_served(c, path) || (p->intent.type == INTENT_WEB_APP && strncmp(path, "api/", 4) == 0))
        return NO_FAULT;
    if (!is_asset && project_file(p, SITE_APP_KEY) && site_path_is_route(path, "text/html", NULL))
        return NO_FAULT;
    return *local == '/' && is_served_without_base(c, path) ? BASE_PATH
           : is_asset                                       ? MISSING_ASSET
                                                            : MISSING_PAGE;
}

/* ---- pages ---- */

/* The attribute that has the URL of a tag; NULL: the tag is not checked. */
static const char *url_attribute(const struct html_tag *tag)
{
    static const char *const loaded[] = {"stylesheet", "preload stylesheet", "modulepreload", "preload",
                                         NULL};
    char relation[HTML_VALUE_CAP];
    if (html_is(tag, "script") || html_is(tag, "img")) return "src";
    return html_is(tag, "a") ||
                   (html_is(tag, "link") && layout_is_one_of(html_attribute(tag, "rel", relation), loaded))
               ? "href"
               : NULL;
}

static void note(struct checking *c, enum fault fault, const char *page, const char url[HTML_VALUE_CAP])
{
    if (fault == NO_FAULT || c->faults[fault].cnt++) return;
    c->faults[fault].page = page;
    memcpy(c->faults[fault].url, url, strlen(url) + 1);
}

/* Any other host may be the site's own domain. */
static bool is_placeholder(const char *host)
{
    static const char *const names[] = {"example.org", "example.com", "localhost", "127.0.0.1", NULL};
    char name[HTML_VALUE_CAP];
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(host, ":/"), host);
    return layout_is_one_of(name, names);
}

static void check_tag(struct checking *c, const char *page, const char *base, const struct html_tag *tag)
{
    const char *attribute = url_attribute(tag);
    bool is_code = html_is(tag, "script") || html_is(tag, "link");
    char url[HTML_VALUE_CAP];
    if (!attribute || (c->store && !is_code)) return;
    enum fault fault = judge(c, base, html_attribute(tag, attribute, url), !html_is(tag, "a"));
    const char *host = host_of(url);
    note(c, fault, page, url);
    c->broken_cnt += is_code && fault != NO_FAULT && (!host || fault != OTHER_HOST || is_placeholder(host));
}

static void check_text(struct checking *c, const char *page, const char *text)
{
    char base[PATH_CAP], url[HTML_VALUE_CAP];
    struct html_tag tag;
    (void)snprintf(base, sizeof base, "%s", page);
    for (const char *at = text; at && html_next_tag(&at, &tag);) {
        check_tag(c, page, base, &tag);
        if (!html_is(&tag, "base")) continue;
        const char *host = host_of(html_attribute(&tag, "href", url));
        if (host && strncasecmp(host, c->host, strcspn(host, "/")) != 0) note(c, OTHER_HOST, page, url);
        resolve(host ? "" : page, host ? strchrnul(host, '/') : url, base);
    }
}

static void check_page(struct checking *c, const struct artifact_file *page)
{
    char *text = project_read_page(c->project, page);
    check_text(c, page->key, text);
    free(text);
}

static void report(const struct checking *c)
{
    const struct dsdn *client = c->project->client;
    const char *const reasons[FAULTS] = {
        [OTHER_HOST] = TR(
            client,
            "the site was built for another address; unless that leads here, build it with the base URL / (`hugo --baseURL /`)"),
        [BASE_PATH] = TR(
            client,
            "visitors get 404, because the site was built for a base path; build it for / (base, basePath, baseURL or homepage)"),
        [MISSING_ASSET] = TR(client, "visitors get 404, because that file is not deployed"),
        [MISSING_PAGE] = TR(client, "visitors get 404, because that page is not deployed")};
    for (int i = 0; i < FAULTS; i++)
        if (c->faults[i].cnt)
            agent_warn(client, TR(client, "warning: %s refers to %s (%zu in all): %s"), c->faults[i].page,
                       c->faults[i].url, c->faults[i].cnt, reasons[i]);
}

/* A site that has long lacked a script can still be updated. */
static bool deployed_home_is_better(const struct checking *c, struct store *s, size_t broken_cnt)
{
    struct checking deployed = {.project = c->project, .store = s, .host = c->host};
    uint8_t *text;
    size_t len;
    if (store_read(s, s->bucket, "index.html", HTML_PAGE_MAX, &text, &len, &(struct dsdn_error){0}) ==
        DSDN_E_NOT_FOUND)
        return false;
    check_text(&deployed, "index.html", (const char *)text);
    free(text);
    return deployed.broken_cnt < broken_cnt;
}

int links_check(struct store *s, struct project *p, const struct replaced *old, struct dsdn_error *error)
{
    const struct artifact_file *index = project_file(p, "index.html");
    const char *host = host_of(old->deployment.url);
    char root[PATH_MAX];
    uint64_t bytes = 0;
    (void)layout_project_root(p->dir, root);
    struct checking c = {.project = p, .host = host ? host : "", .has_base_url = layout_is_hugo(root)};
    if (!index) return DSDN_OK;
    check_page(&c, index);
    size_t broken_at_home = c.broken_cnt;
    for (const struct artifact_file *file = p->files; file < p->files + p->file_cnt && bytes < READ_MAX;
         file++) {
        if (!project_is_page(file->key) || file->source == index->source) continue;
        check_page(&c, file);
        bytes += file->source->size;
    }
    report(&c);
    if (!broken_at_home || !old->exists || p->force || !deployed_home_is_better(&c, s, broken_at_home))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "a script or style sheet of the new index.html would not load, so %s stays as it is; "
                     "fix that, or replace it anyway with --force",
                     old->deployment.name);
}
