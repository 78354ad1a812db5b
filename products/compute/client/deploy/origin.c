#include "products/compute/client/deploy/origin.h"

#include "products/compute/client/deploy/layout.h"
#include "client/tool.h"

#include <ctype.h>
#include <sodium.h>
#include <stdlib.h>

/* ---- marks ---- */

/* Many projects have a folder with such a name. */
static bool is_generic(const char *name)
{
    static const char *const names[] = {
        "app",    "apps",   "browser", "client",   "docs",        "frontend",   "htdocs",
        "html",   "output", ".output", "packages", "public_html", "site",       "src",
        "static", "ui",     "web",     "website",  "www",         ".vitepress", NULL};
    return layout_is_one_of(name, names) || layout_is_one_of(name, layout_outputs);
}

/* The hash is keyed, because anyone can read the record of a public deployment. */
static void set_mark(const struct dsdn *client, const char *text, const char *more,
                     uint8_t mark[DEPLOY_MARK_LEN])
{
    static const char purpose[] = "dsdn deployment origin";
    crypto_generichash_state hash;
    if (!*text) return;
    crypto_generichash_init(&hash, client->key.secret, 32, DEPLOY_MARK_LEN);
    crypto_generichash_update(&hash, (const uint8_t *)purpose, sizeof purpose);
    crypto_generichash_update(&hash, (const uint8_t *)text, strlen(text) + 1);
    crypto_generichash_update(&hash, (const uint8_t *)more, strlen(more));
    crypto_generichash_final(&hash, mark, DEPLOY_MARK_LEN);
    sodium_memzero(&hash, sizeof hash);
}

static bool go_up(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash) *slash = 0;
    return slash != NULL;
}

static void cut_suffix(char *text, const char *suffix)
{
    size_t len = strlen(text);
    if (len >= strlen(suffix) && strcmp(text + len - strlen(suffix), suffix) == 0)
        text[len - strlen(suffix)] = 0;
}

/* git@host:a/b.git and https://token@host/a/b both become host/a/b.  The first is no URL, and the result
 * goes into a stored hash, so it must not depend on the version of libcurl. */
static const char *normalize_remote(char *url)
{
    char *scheme_end = strstr(url, "://");
    url[strcspn(url, "\n")] = 0;
    if (scheme_end) url = scheme_end + 3;
    cut_suffix(url, "/.");
    cut_suffix(url, "/");
    cut_suffix(url, ".git");
    cut_suffix(url, "/");
    if (*url == '/') return url;
    char *user_end = memrchr(url, '@', strcspn(url, "/"));
    if (user_end) url = user_end + 1;
    for (char *c = url; *c; c++) *c = (char)(*c == ':' ? '/' : tolower((unsigned char)*c));
    return url;
}

static void mark_repository(const struct dsdn *client, const char *root, struct deployment *d)
{
    char top[PATH_MAX];
    struct dsdn_text url;
    memcpy(top, root, strlen(root) + 1);
    while (!layout_has(top, ".git"))
        if (!go_up(top)) return;
    dsdn_text_init(&url, PATH_MAX, 0);
    const struct tool git = {.arguments =
                                 (const char *[]){"git", "config", "--local", "remote.origin.url", NULL},
                             .package = "git",
                             .output = &url,
                             .silent = true};
    const char *remote = !tool_run(client, top, &git, NULL) && url.len ? normalize_remote(url.bytes) : top;
    set_mark(client, remote, root + strlen(top),
             d->origin[*remote == '/' ? DEPLOY_MARK_CLONE : DEPLOY_MARK_REMOTE]);
    dsdn_text_free(&url);
}

void origin_mark(const struct project *p, struct deployment *d)
{
    char root[PATH_MAX], named[PATH_MAX];
    struct package package = {.has_build_script = false};
    (void)layout_project_root(p->dir, root);
    (void)project_read_package(root, &package, &(struct dsdn_error){0});
    set_mark(p->client, root, "", d->origin[DEPLOY_MARK_PATH]);
    set_mark(p->client, package.name, "", d->origin[DEPLOY_MARK_PACKAGE]);
    mark_repository(p->client, root, d);
    memcpy(named, root, strlen(root) + 1);
    while (is_generic(layout_last_part(named)) && go_up(named)) continue;
    set_mark(p->client, layout_last_part(named), root + strlen(named), d->origin[DEPLOY_MARK_FOLDER]);
}

/* ---- judging ---- */

enum match { UNKNOWN, EQUAL, DIFFERENT };

static enum match match_marks(const uint8_t *a, const uint8_t *b)
{
    if (sodium_is_zero(a, DEPLOY_MARK_LEN) || sodium_is_zero(b, DEPLOY_MARK_LEN)) return UNKNOWN;
    return memcmp(a, b, DEPLOY_MARK_LEN) == 0 ? EQUAL : DIFFERENT;
}

static bool is_title_of_template(const char *title)
{
    static const char *const titles[] = {
        "Astro",   "Astro Basics",     "Create Next App", "Document", "Home",
        "Index",   "My New Hugo Site", "React App",       "Vite App", "vite-project",
        "My Docs", "My Site",          "Untitled",        "Welcome",  NULL};
    return layout_is_one_of(title, titles) || is_generic(title) || strncmp(title, "Vite + ", 7) == 0;
}

static enum match match_titles(struct store *s, const struct project *p)
{
    char title[HTML_VALUE_CAP];
    uint8_t *page;
    size_t len;
    if (!*p->title ||
        store_read(s, s->bucket, "index.html", HTML_PAGE_MAX, &page, &len, &(struct dsdn_error){0}))
        return UNKNOWN;
    html_title((const char *)page, title);
    free(page);
    if (*title && strcmp(title, p->title) != 0) return DIFFERENT;
    return !*title || is_title_of_template(title) ? UNKNOWN : EQUAL;
}

/* Projects from one template share assets, so pages count first. */
static enum match match_content(struct store *s, const struct project *p, const struct overlap *o)
{
    enum match titles = match_titles(s, p);
    bool loses_pages = o->removed_pages && 2 * o->removed_pages >= o->pages;
    /* The sites of one owner often have the same title. */
    if (titles == EQUAL && loses_pages && !o->same_pages) return UNKNOWN;
    if (titles == EQUAL || (o->same_pages && 2 * o->same_pages >= o->pages + (titles == DIFFERENT)))
        return EQUAL;
    if (titles == DIFFERENT || loses_pages) return DIFFERENT;
    return UNKNOWN;
}

enum origin_verdict origin_judge(struct store *s, const struct project *p, const struct deployment *current,
                                 const struct deployment *d, const struct overlap *overlap)
{
    enum match marks[DEPLOY_MARKS];
    for (int i = 0; i < DEPLOY_MARKS; i++) marks[i] = match_marks(current->origin[i], d->origin[i]);
    bool same_place = marks[DEPLOY_MARK_PATH] == EQUAL,
         same_repository = marks[DEPLOY_MARK_REMOTE] == EQUAL || marks[DEPLOY_MARK_CLONE] == EQUAL;
    bool renamed = marks[DEPLOY_MARK_REMOTE] == DIFFERENT || marks[DEPLOY_MARK_PACKAGE] == DIFFERENT;
    if (overlap->same_files == overlap->files || (same_place && (same_repository || !renamed)))
        return ORIGIN_SAME;

    enum match content = current->spec.site == d->spec.site ? match_content(s, p, overlap) : DIFFERENT;
    if (same_repository)
        return content == DIFFERENT || renamed ? ORIGIN_UNSURE
                                               : ORIGIN_SAME; /* both may be clones of a template */
    if (renamed) return same_place && content == EQUAL ? ORIGIN_UNSURE : ORIGIN_OTHER;
    if (marks[DEPLOY_MARK_FOLDER] == DIFFERENT) return content == EQUAL ? ORIGIN_UNSURE : ORIGIN_OTHER;
    if (content != DIFFERENT) return content == EQUAL ? ORIGIN_SAME : ORIGIN_UNSURE;
    /* A record without marks may come from this very folder. */
    return marks[DEPLOY_MARK_PATH] == UNKNOWN && !is_generic(d->name) ? ORIGIN_UNSURE : ORIGIN_OTHER;
}
