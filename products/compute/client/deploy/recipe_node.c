/* recipe_node.c: finds the server of a Node.js project. */
#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/project.h"

#include "products/compute/client/images/context.h"
#include "log/json_value.h"

#include <stdlib.h>

#define BASE "node"
enum { SCRIPT_DEPTH_MAX = 4 };

static const char *after(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0 ? text + strlen(start) : NULL;
}

static const char *script_of(const json_t *package, const char *name)
{
    return name ? json_string_value(json_object_get(json_object_get(package, "scripts"), name)) : NULL;
}

static bool depends_on(const json_t *package, const char *name)
{
    return json_object_get(json_object_get(package, "dependencies"), name) != NULL;
}

static const char *find_framework(const json_t *package)
{
    static const char *const names[][2] = {{"@nestjs/core", "NestJS"}, {"express", "Express"},
                                           {"fastify", "Fastify"},     {"koa", "Koa"},
                                           {"@hapi/hapi", "hapi"},     {"@hono/node-server", "Hono"}};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (depends_on(package, names[i][0])) return names[i][1];
    return NULL;
}

/* The image has no tools for development, and the build script has run before the deployment. */
static bool only_builds(const char *script)
{
    return context_matches((const char *[]){"*build*", "tsc*", "* tsc*", "*compile*", "*webpack*", "*lint*", "*npm i*", "*npm ci*", NULL}, script);
}

/* Whether a script needs more of npm than its line: the script before it, or npm's variables. */
static bool needs_runner(struct project *p, const json_t *package, const char *name, struct recipe *r)
{
    static const char variables[] = "npm_(package|lifecycle)_|INIT_CWD";
    char hook[RECIPE_WORD_CAP];
    (void)snprintf(hook, sizeof hook, "pre%s", name);
    const char *before = script_of(package, hook);
    const bool can_run = p->intent.type != INTENT_BATCH && !p->skips_npm_hooks && !after(script_of(package, name), "nodemon ") && !(before && only_builds(before));
    r->skips_hook |= before && !can_run && strcmp(before, "npm run build") != 0;
    return can_run && (before || recipe_search(p, BASE, variables) || recipe_grep(p, sources_find(&p->sources, "package.json"), variables, NULL));
}

/* A script that can do without the runner (images/npm.sh) is replaced with its line. */
static void write_line(struct project *p, const json_t *package, const char *line, struct recipe *r)
{
    static const char *const runners[] = {"npm run ", "npm ", "yarn ", "pnpm ", NULL};
    for (int depth = 0; depth < SCRIPT_DEPTH_MAX; depth++)
        for (const char *const *runner = runners; *runner; runner++) {
            const char *name = after(line, *runner), *script = script_of(package, name);
            if (script && !needs_runner(p, package, name, r)) line = script;
        }
    const char *watched = depends_on(package, "nodemon") ? NULL : after(line, "nodemon ");
    (void)snprintf(r->line, sizeof r->line, "%s%s", watched ? "node " : "", watched ? watched : line);
}

/* Any other build script makes pages. */
static bool compiles_server(const struct project *p, const char *build)
{
    static const char *const compilers[] = {"tsc", "nest build", "tsup", "babel", "swc", "esbuild", NULL};
    const char *const *compiler = compilers;
    for (size_t i = 0; i < p->sources.cnt; i++)
        if (strcmp(layout_last_part(p->sources.files[i].name), "index.html") == 0) return false;
    while (*compiler && !after(build, *compiler)) compiler++;
    return *compiler && !strstr(build, "&&");
}

static void examine(struct project *p, const json_t *package, const char *line, struct recipe *r)
{
    const struct source *server = recipe_search(p, BASE, "\\.listen\\(");
    const char *framework = find_framework(package), *build = script_of(package, "build");
    if (!package && !server && !(line && strstr(line, BASE))) return;
    *r = (struct recipe){
        .base = BASE, .kind = framework ? framework : "Node.js", .serves = server || framework};
    r->has_routes =
        framework &&
        recipe_search(
            p, BASE,
            "express\\.Router\\(|\\b(app|router|server|fastify)\\.(get\\(./\\w|(post|put|delete)\\()");
    r->compiles = build && compiles_server(p, build);
    r->lacks_express = !framework && recipe_grep(p, server, "(require\\(|from )['\"]express['\"]", NULL);
    word_list_add(&r->environment, "NODE_ENV=production");
    if (!line && script_of(package, "start:prod")) line = "npm run start:prod";
    if (!line && script_of(package, "start")) line = "npm start";
    if (line)
        write_line(p, package, line, r);
    else if (server && strcmp(layout_extension(server->name), ".ts") != 0)
        (void)snprintf(r->line, sizeof r->line, "node './%s'", server->name);
}

void recipe_of_node(struct project *p, const char *line, struct recipe *r)
{
    struct dsdn_json_document document;
    bool has_package = !project_load_package(p->dir, &document, &(struct dsdn_error){0}) && document.root;
    examine(p, has_package ? document.root : NULL, line, r);
    if (has_package) dsdn_json_unload(&document);
}
