/* recipe.c: decides whether a project runs in an image, and tells the user. */
#include "client/deploy/layout.h"
#include "client/deploy/project.h"

#include "log/lines.h"

#include <stdlib.h>

void recipe_free(struct recipe *r)
{
    word_list_free(&r->packages);
    word_list_free(&r->environment);
}

/* ---- detecting ---- */

/* *web points into *text, which is for free(). */
static int read_procfile(struct project *p, char **text, const char **web, struct dsdn_error *error)
{
    const struct source *file = sources_find(&p->sources, "Procfile");
    uint8_t *bytes = NULL;
    int rc = file ? sources_read(&p->sources, file, INTENT_TEXT_MAX, &bytes, error) : DSDN_OK;
    if (!rc && file && (rc = dsdn_lines_decode(bytes, (size_t)file->size, text, error)))
        dsdn_error_at(error, file->name, DSDN_NO_OFFSET);
    free(bytes);
    for (char *rest = rc ? NULL : *text; rest;) {
        char *value = strsep(&rest, "\r\n");
        if (strcmp(strsep(&value, ":"), "web") == 0 && value) *web = value + strspn(value, " \t");
    }
    return rc;
}

/* A Python project may have a package.json for its styles, and a Node.js project a Python script. */
static void choose_language(struct project *p, const char *line)
{
    static const char *const node_programs[] = {"node", "npm", "yarn", "pnpm", NULL};
    struct recipe python = {.base = NULL}, node = python;
    char program[RECIPE_WORD_CAP] = "";
    if (line) (void)snprintf(program, sizeof program, "%.*s", (int)strcspn(line, " "), line);
    recipe_of_python(p, line, &python);
    recipe_of_node(p, line, &node);
    bool names_python = strstr(program, "python") || strstr(program, "icorn");
    bool is_node = !python.base || layout_is_one_of(program, node_programs) ||
                   (node.serves && !names_python && (!python.serves || strcmp(python.kind, "Python") == 0));
    p->recipe = is_node ? node : python;
    recipe_free(is_node ? &python : &node);
}

static int detect(struct project *p, struct dsdn_error *error)
{
    const char *line = settings_text(&p->settings, SETTING_COMMAND);
    char *procfile = NULL;
    int rc = line ? DSDN_OK : read_procfile(p, &procfile, &line, error);
    if (!rc && line && strlen(line) >= RECIPE_LINE_CAP)
        rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "a command has less than %d bytes; move it into a script",
                       RECIPE_LINE_CAP);
    if (!rc) choose_language(p, line);
    p->recipe.serves |= line != NULL;
    free(procfile);
    return rc;
}

/* ---- deciding ---- */

static const char *first_setting(const struct project *p, enum setting from)
{
    while (from < SETTINGS && !settings_text(&p->settings, from)) from++;
    return from < SETTINGS ? setting_name(from) : NULL;
}

/* Many sites have a server only for previews, so pages win unless the server evidently does more. */
static bool server_wins(const struct project *p)
{
    const struct recipe *r = &p->recipe;
    bool is_python = r->base && strcmp(r->base, "python") == 0;
    bool has_pages =
        sources_find(&p->sources, "index.html") || sources_find(&p->sources, "public/index.html");
    return r->serves && *r->line &&
           (!p->has_build_script || (is_python && !has_pages) ? r->has_routes : r->compiles);
}

static bool wants_image(const struct project *p, unsigned plain)
{
    const struct recipe *r = &p->recipe;
    if (p->intent.type) return r->base != NULL;
    if (plain) return server_wins(p);
    if (r->base && strcmp(r->base, "node") == 0)
        return r->serves || (*r->line && !layout_find_output(p->dir));
    return r->serves || (r->base && !layout_find_output(p->dir) && !layout_is_hugo(p->dir) &&
                         (*r->line || !layout_find_manual(p->dir)));
}

static int check_complete(const struct project *p, struct dsdn_error *error)
{
    if (!p->recipe.base)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%.150s is neither a Python nor a Node.js project; for another language, name a container image in " INTENT_FILE
            ", as in `image: oci-archive:app.tar`",
            p->dir);
    if (!*p->recipe.line)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "it is not clear how to start this %s project; add a line such as `command: %s` to " INTENT_FILE,
            p->recipe.kind, strcmp(p->recipe.base, "node") == 0 ? "node server.js" : "python3 server.py");
    if (p->recipe.lacks_express)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the project imports express, which is not among the dependencies of its package.json; run `npm install --save-prod express`");
    return DSDN_OK;
}

static int check_settings(const struct project *p, struct dsdn_error *error)
{
    const char *unused =
        p->intent.type == INTENT_SERVICE ? NULL : first_setting(p, p->is_image ? SETTING_MODEL : SETTING_COMMAND);
    if (unused)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "`%s` in " INTENT_FILE
                         " does not apply to this kind of project; remove it, or set `type: service`",
                         unused);
    if (settings_text(&p->settings, SETTING_IMAGE) &&
        (settings_text(&p->settings, SETTING_MODEL) || p->intent.type != INTENT_SERVICE))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "`image` in " INTENT_FILE
                         " is for a service without `model`; `dsdn run IMAGE` runs an image once");
    return DSDN_OK;
}

int recipe_choose(struct project *p, unsigned plain, struct dsdn_error *error)
{
    const enum intent_type type = p->intent.type;
    bool is_ready_made =
        settings_text(&p->settings, SETTING_IMAGE) || settings_text(&p->settings, SETTING_MODEL);
    bool is_asked = is_ready_made || type == INTENT_SERVICE || settings_text(&p->settings, SETTING_COMMAND);
    if (type == INTENT_STATIC || (!is_asked && p->language != PROJECT_NO_PROGRAM))
        return check_settings(p, error);
    int rc = is_ready_made ? DSDN_OK : detect(p, error);
    p->is_image = !rc && (is_asked || wants_image(p, plain));
    if (p->is_image && !is_ready_made) rc = check_complete(p, error);
    p->recipe.serves |= p->is_image && p->recipe.base && strcmp(p->recipe.base, "node") == 0;
    p->is_ambiguous = !type && !is_asked && *p->recipe.line && (plain != 0) == p->recipe.serves;
    if (p->is_image && type != INTENT_BATCH)
        p->intent.type = is_asked || p->recipe.serves || type == INTENT_WEB_APP ? INTENT_SERVICE
                         : type                                                 ? type
                                                                                : INTENT_BATCH;
    return rc ? rc : check_settings(p, error);
}

void recipe_keep_type(struct project *p, unsigned deployed)
{
    if (deployed != INTENT_SERVICE && (deployed != INTENT_STATIC || !p->recipe.serves)) return;
    p->intent.type = deployed;
    p->is_image = deployed == INTENT_SERVICE;
}

/* ---- telling ---- */

static bool mentions_data(struct project *p)
{
    const struct word_list *variables = &p->settings.words[SETTING_ENV];
    for (size_t i = 0; i < variables->cnt; i++)
        if (strstr(variables->items[i], "/data")) return true;
    return recipe_search(p, p->recipe.base, "['\"`]/data[/'\"`]|////data/") != NULL;
}

static void warn_of_database(struct project *p)
{
#define OPENS "(sqlite3?\\.connect|shelve\\.open|TinyDB|new (sqlite3\\.)?Database(Sync)?|JSONFilePreset)\\("
    /* With an instance folder, only a literal file name is evidently elsewhere. */
    const char *pattern =
        *p->recipe.instance ? OPENS "['\"][^:i]" : OPENS "($|[^:][^:])|sqlite(\\+\\w+)?:///[^:]|db\\.sqlite3";
    const struct source *file = recipe_search(p, p->recipe.base, pattern);
    if (file && !mentions_data(p))
        agent_warn(
            p->client,
            TR(p->client,
               "warning: %s keeps a database outside /data, so it is lost at each deployment and whenever the service moves; use a path such as /data/app.db"),
            file->name);
}

void recipe_describe(struct project *p)
{
    const struct dsdn *a = p->client;
    const struct recipe *r = &p->recipe;
    if (!p->is_image && p->is_ambiguous)
        agent_warn(
            a, "%s",
            TR(a,
               "warning: only the pages are deployed; `type: service` in dsdn.yaml runs the project's server, and `type: static` confirms this choice"));
    if (!p->is_image || !r->base) return;
    if (p->intent.type != INTENT_SERVICE) {
        agent_info(a, TR(a, "detected a %s program that runs once: %s"), r->kind, r->line);
        return;
    }
    agent_info(a, TR(a, "detected a server (%s): %s"), r->kind, r->line);
    if (*r->instance)
        agent_info(a, TR(a, "%s/ is kept in /data/instance; the project's copy is used only the first time"),
                   r->instance);
    if (recipe_grep(p, sources_find(&p->sources, "Procfile"), "^(worker|release|clock):", NULL))
        agent_warn(a, "%s", TR(a, "warning: only the `web` process of the Procfile is run"));
    warn_of_database(p);
}
