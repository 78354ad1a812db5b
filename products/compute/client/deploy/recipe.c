/* recipe.c: decides whether a project runs in an image, and how that is built. */
#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/project.h"

#include <stdlib.h>

/* A variable of each service whose Procfile applies in full.  Release 0.2.0 ran only `web`. */
#define PROCFILE_MARK "DSDN_PROCFILE=all"
/* The same for the script `prestart`, which release 0.3.0 did not run. */
#define NPM_MARK "DSDN_NPM=all"

void recipe_free(struct recipe *r)
{
    word_list_free(&r->packages);
    word_list_free(&r->environment);
}

bool recipe_is(const struct recipe *r, const char *base)
{
    return r->base && strcmp(r->base, base) == 0;
}

/* ---- detecting ---- */

/* A Python project may have a package.json for its styles, and a Node.js project a Python script. */
static void choose_script_language(struct project *p, const char *line)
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

/* Beside a program in a compiled language, scripts count only if the user asks for a service. */
static void choose_language(struct project *p, const char *line, bool is_asked)
{
    if (p->language == PROJECT_NO_PROGRAM || is_asked) choose_script_language(p, line);
    bool names_program = line && (strncmp(line, "bin/", strlen("bin/")) == 0 ||
                                  strncmp(line, "./bin/", strlen("./bin/")) == 0);
    bool is_script =
        p->recipe.base && (line ? !names_program || layout_has(p->dir, "bin/") : p->recipe.serves);
    if (p->language != PROJECT_GO || is_script) return;
    recipe_free(&p->recipe);
    recipe_of_go(p, line, &p->recipe);
}

static int detect(struct project *p, bool is_asked, struct dsdn_error *error)
{
    const char *line = settings_text(&p->settings, SETTING_COMMAND);
    int rc = line ? DSDN_OK : procfile_read(p, &p->procfile, error);
    if (!line) line = p->procfile.web;
    if (!rc && line && strlen(line) >= RECIPE_LINE_CAP)
        rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "a command has less than %d bytes; move it into a script",
                       RECIPE_LINE_CAP);
    if (!rc) choose_language(p, line, is_asked);
    p->recipe.serves |= line != NULL;
    return rc;
}

static int find_dockerfile(struct project *p, struct dsdn_error *error)
{
    const char *named = settings_text(&p->settings, SETTING_DOCKERFILE);
    if (named && strcmp(named, "none") == 0) return DSDN_OK;
    if (named && !layout_has(p->dir, named))
        return dsdn_fail(error, DSDN_E_USAGE,
                         INTENT_FILE " names the Dockerfile %.150s, which does not exist", named);
    p->needs_dockerfile = named != NULL;
    p->dockerfile = named                                        ? named
                    : sources_find(&p->sources, "Dockerfile")    ? "Dockerfile"
                    : sources_find(&p->sources, "Containerfile") ? "Containerfile"
                                                                 : NULL;
    return DSDN_OK;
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
    bool is_python = recipe_is(r, "python");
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
    if (recipe_is(r, "node")) return r->serves || (*r->line && !layout_find_output(p->dir));
    return r->serves || (r->base && !layout_find_output(p->dir) && !layout_is_hugo(p->dir) &&
                         (*r->line || !layout_find_manual(p->dir)));
}

static int check_complete(const struct project *p, struct dsdn_error *error)
{
    if (!p->recipe.base)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%.150s is not a project in Python, Node.js or Go; add a Dockerfile, or name a container image in " INTENT_FILE
            ", as in `image: oci-archive:app.tar`",
            p->dir);
    if (!*p->recipe.line)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "it is not clear how to start this %s project; %sadd a line such as `command: %s` to " INTENT_FILE,
            p->recipe.kind, recipe_is(&p->recipe, "python") ? "name its script main.py, or " : "",
            recipe_is(&p->recipe, "node") ? "node server.js"
            : recipe_is(&p->recipe, "go") ? "bin/server"
                                          : "python3 server.py");
    if (p->recipe.lacks_express)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the project imports express, which is not among the dependencies of its package.json; run `npm install --save-prod express`");
    return DSDN_OK;
}

static bool is_ready_made(const struct project *p)
{
    return settings_text(&p->settings, SETTING_IMAGE) || settings_text(&p->settings, SETTING_MODEL);
}

static int check_settings(const struct project *p, struct dsdn_error *error)
{
    const char *unused = p->intent.type == INTENT_SERVICE
                             ? NULL
                             : first_setting(p, p->is_image ? SETTING_MODEL : SETTING_COMMAND);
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
    if (p->needs_dockerfile && settings_text(&p->settings, SETTING_DOCKERFILE) && is_ready_made(p))
        return dsdn_fail(error, DSDN_E_USAGE,
                         INTENT_FILE " can have only one of `dockerfile`, `image` and `model`");
    return DSDN_OK;
}

/* What would otherwise be a batch program, a handler or nothing. */
static bool is_evidently_service(struct project *p, unsigned plain)
{
    if (plain == INTENT_STATIC) return false;
    if (p->procfile.workers.cnt && p->recipe.base) return true;
    if (recipe_is(&p->recipe, "go") && p->recipe.serves) return true;
    if (!p->dockerfile) return false;
    return (!plain && !*p->recipe.line && !layout_find_output(p->dir)) ||
           recipe_grep(p, sources_find(&p->sources, p->dockerfile), "^\\s*(EXPOSE|expose)\\s", NULL);
}

static void choose_type(struct project *p, unsigned plain, bool is_asked)
{
    const enum intent_type type = p->intent.type;
    const bool is_script = p->language == PROJECT_NO_PROGRAM;
    p->is_image = is_asked || (is_script && wants_image(p, plain));
    p->recipe.serves |= p->is_image && recipe_is(&p->recipe, "node");
    p->is_ambiguous = is_script && !type && !is_asked && *p->recipe.line && (plain != 0) == p->recipe.serves;
    if (p->is_image && type != INTENT_BATCH)
        p->intent.type = is_asked || p->recipe.serves || type == INTENT_WEB_APP ? INTENT_SERVICE
                         : type                                                 ? type
                                                                                : INTENT_BATCH;
    if (type || p->intent.type == INTENT_SERVICE || !is_evidently_service(p, plain)) return;
    p->other_type = p->is_image ? INTENT_BATCH : plain;
    p->is_ambiguous = p->other_type != 0;
    p->is_image = true;
    p->intent.type = INTENT_SERVICE;
}

/* Without a server, the first worker is the program.  Lines that dsdn.yaml replaces or confirms are then
 * forgotten, so that those which remain can be taken back. */
static int apply_procfile(struct project *p, struct dsdn_error *error)
{
    struct settings *s = &p->settings;
    const struct word_list *workers = &p->procfile.workers;
    const bool has_own_workers = settings_text(s, SETTING_WORKERS) != NULL;
    const bool is_worker = workers->cnt && !p->recipe.serves && !p->dockerfile;
    const bool are_workers_chosen = has_own_workers || !settings_has_port(s);
    int rc = DSDN_OK;
    if (settings_text(s, SETTING_RELEASE)) p->procfile.release = NULL;
    if (is_worker && !settings_text(s, SETTING_PORT)) rc = settings_add(s, SETTING_PORT, "none", error);
    if (!rc && p->procfile.release) rc = settings_add(s, SETTING_RELEASE, p->procfile.release, error);
    for (size_t i = is_worker; !rc && !has_own_workers && i < workers->cnt; i++)
        rc = procfile_add_worker(p, workers->items[i], error);
    if (rc) dsdn_error_at(error, "Procfile", DSDN_NO_OFFSET);
    if (is_worker) (void)snprintf(p->recipe.line, sizeof p->recipe.line, "%s", workers->items[0]);
    p->procfile.is_program = is_worker;
    if (are_workers_chosen) word_list_free(&p->procfile.workers);
    return rc;
}

static bool asks_for_service(const struct project *p)
{
    static const enum setting keys[] = {SETTING_COMMAND, SETTING_RELEASE, SETTING_WORKERS, SETTING_SCHEDULE};
    bool is_asked = is_ready_made(p) || p->needs_dockerfile || p->intent.type == INTENT_SERVICE;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        is_asked |= settings_text(&p->settings, keys[i]) != NULL;
    return is_asked;
}

int recipe_choose(struct project *p, unsigned plain, struct dsdn_error *error)
{
    const enum intent_type type = p->intent.type;
    const bool may_be_service =
        !type || type == INTENT_SERVICE || settings_text(&p->settings, SETTING_DOCKERFILE);
    int rc = may_be_service ? find_dockerfile(p, error) : DSDN_OK;
    const bool is_asked = asks_for_service(p);
    if (rc || type == INTENT_STATIC || (type && !is_asked && p->language != PROJECT_NO_PROGRAM))
        return rc ? rc : check_settings(p, error);
    if (!is_ready_made(p) && (rc = detect(p, is_asked, error))) return rc;
    choose_type(p, plain, is_asked);
    if ((rc = check_settings(p, error))) return rc;
    if (is_ready_made(p)) p->dockerfile = NULL;
    if (p->intent.type == INTENT_SERVICE) rc = apply_procfile(p, error);
    if (rc || !p->is_image || is_ready_made(p)) return rc;
    if (p->intent.type != INTENT_SERVICE || !p->dockerfile) return check_complete(p, error);
    p->needs_dockerfile |= check_complete(p, NULL) != DSDN_OK || !p->recipe.serves;
    return DSDN_OK;
}

int recipe_keep_type(struct project *p, unsigned deployed, struct dsdn_error *error)
{
    if (p->other_type) {
        if (deployed != p->other_type) return DSDN_OK;
        p->intent.type = deployed;
        p->is_image = p->language == PROJECT_NO_PROGRAM;
        recipe_free(&p->recipe); /* a worker may have become its command */
        choose_language(p, p->procfile.web, false);
        return DSDN_OK;
    }
    if (deployed != INTENT_SERVICE && (deployed != INTENT_STATIC || !p->recipe.serves)) return DSDN_OK;
    const bool becomes_service = deployed == INTENT_SERVICE && p->intent.type != INTENT_SERVICE;
    p->intent.type = deployed;
    p->is_image = deployed == INTENT_SERVICE;
    return becomes_service ? apply_procfile(p, error) : DSDN_OK;
}

bool recipe_may_be_only_server(const struct project *p)
{
    return p->intent.type != INTENT_SERVICE && p->has_build_script && p->is_ambiguous && p->recipe.has_routes;
}

/* ---- what a service keeps ---- */

static bool has_mark(struct dsdn_view manifest, const char *mark)
{
    return manifest.len && memmem(manifest.bytes, manifest.len, mark, strlen(mark));
}

/* Its owner may run them elsewhere, or rely on their not running. */
static void take_back_procfile(struct project *p)
{
    struct settings *s = &p->settings;
    agent_warn(
        p->client, "%s",
        TR(p->client,
           "warning: the service was deployed without the release and worker lines of its Procfile, and stays so; `release` and `workers` in dsdn.yaml run them"));
    if (p->procfile.release) word_list_free(&s->words[SETTING_RELEASE]);
    if (p->procfile.workers.cnt) word_list_free(&s->words[SETTING_WORKERS]);
    if (p->procfile.workers.cnt && !settings_has_port(s)) word_list_free(&s->words[SETTING_PORT]);
    p->procfile.release = NULL;
    recipe_free(&p->recipe); /* it depends on both */
    choose_language(p, p->procfile.web, true);
}

/* For a project that can do without.  NULL: there is no reason. */
static const char *reason_against_dockerfile(struct project *p, bool is_deployed)
{
    const struct source *file = sources_find(&p->sources, p->dockerfile);
    if (is_deployed) return TR(p->client, "the service was deployed without it");
    if (settings_text(&p->settings, SETTING_COMMAND)) return TR(p->client, "dsdn.yaml has a command");
    if (!recipe_grep(p, file, "^\\s*(COPY|ADD|copy|add)\\s", NULL))
        return TR(p->client, "it copies no files");
    if (!p->procfile.web &&
        !recipe_grep(p, file, "^\\s*(CMD|ENTRYPOINT|EXPOSE|cmd|entrypoint|expose)\\s", NULL))
        return TR(p->client, "it names neither a command nor a port");
    return NULL;
}

static void keep_start_script(struct project *p, struct dsdn_view manifest)
{
    const char *line = settings_text(&p->settings, SETTING_COMMAND);
    p->skips_npm_hooks = manifest.len && !has_mark(manifest, NPM_MARK);
    if (!p->skips_npm_hooks) word_list_add(&p->settings.words[SETTING_ENV], NPM_MARK);
    if (p->skips_npm_hooks && !p->procfile.is_program) {
        recipe_free(&p->recipe);
        recipe_of_node(p, line ? line : p->procfile.web, &p->recipe);
    }
}

void recipe_keep_build(struct project *p, struct dsdn_view manifest)
{
    if (is_ready_made(p)) return;
    if (recipe_is(&p->recipe, "node")) keep_start_script(p, manifest);
    if (manifest.len && !has_mark(manifest, PROCFILE_MARK) &&
        (p->procfile.release || p->procfile.workers.cnt))
        take_back_procfile(p);
    else
        word_list_add(&p->settings.words[SETTING_ENV], PROCFILE_MARK);
    p->needs_dockerfile |= p->dockerfile && has_mark(manifest, RECIPE_DOCKERFILE_MARK);
    const char *reason =
        p->dockerfile && !p->needs_dockerfile ? reason_against_dockerfile(p, manifest.len != 0) : NULL;
    if (!reason) return;
    agent_warn(
        p->client,
        TR(p->client,
           "warning: %s is not used, because %s; `dockerfile: %s` in dsdn.yaml uses it, and `dockerfile: none` confirms this choice"),
        p->dockerfile, reason, p->dockerfile);
    p->dockerfile = NULL;
    recipe_describe(p);
}
