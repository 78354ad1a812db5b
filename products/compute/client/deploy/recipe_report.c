/* recipe_report.c: tells the user what was detected, and what of the project has no effect. */
#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/project.h"

enum { NAMES_MAX = 1024 };

/* These tell other platforms and tools how to build or run a project. */
void recipe_name_unread_files(struct project *p)
{
    static const char *const files[] = {"app.json",
                                        "app.yaml",
                                        "Aptfile",
                                        "bin/post_compile",
                                        "bin/pre_compile",
                                        "build.sh",
                                        "compose.yaml",
                                        "compose.yml",
                                        "docker-compose.yaml",
                                        "docker-compose.yml",
                                        "fly.toml",
                                        "heroku.yml",
                                        "nixpacks.toml",
                                        "packages.txt",
                                        "railway.json",
                                        "railway.toml",
                                        "render.yaml",
                                        "vercel.json",
                                        ".nvmrc",
                                        ".node-version",
                                        NULL};
    struct dsdn_text names;
    dsdn_text_init(&names, NAMES_MAX, 0);
    for (const char *const *name = files; *name; name++)
        if (sources_find(&p->sources, *name)) dsdn_text_format(&names, "%s%s", names.len ? ", " : "", *name);
    if (!p->procfile.text && sources_find(&p->sources, "Procfile"))
        dsdn_text_format(&names, "%sProcfile", names.len ? ", " : "");
    if (names.len)
        agent_warn(
            p->client,
            TR(p->client,
               "warning: these files have no effect: %s; settings belong in dsdn.yaml, and build steps in a Dockerfile"),
            names.bytes);
    dsdn_text_free(&names);
}

static void describe_service(struct project *p)
{
    const struct dsdn *a = p->client;
    const struct recipe *r = &p->recipe;
    if (settings_has_port(&p->settings))
        agent_info(a, TR(a, "detected a server (%s): %s"), r->kind, r->line);
    else
        agent_info(a, TR(a, "detected a worker (%s): %s"), r->kind, r->line);
}

static void describe_other(const struct project *p)
{
    const struct dsdn *a = p->client;
    const char *type = intent_value_name(INTENT_TYPE, p->intent.type);
    if (p->other_type)
        agent_warn(
            a,
            TR(a,
               "warning: the project looks like a service, but stays of type %s; `type: service` in dsdn.yaml changes that, and `type: %s` confirms it"),
            type, type);
    else if (!p->is_image && p->is_ambiguous)
        agent_warn(
            a, "%s",
            TR(a,
               "warning: only the pages are deployed; `type: service` in dsdn.yaml runs the project's server, and `type: static` confirms this choice"));
    else if (p->dockerfile || p->procfile.release || p->procfile.workers.cnt)
        agent_warn(
            a,
            TR(a, "warning: %s has no effect on a project of type %s; `type: service` in dsdn.yaml uses it"),
            p->dockerfile ? p->dockerfile : "Procfile", type);
    if (p->is_image && p->recipe.base)
        agent_info(a, TR(a, "detected a %s program that runs once: %s"), p->recipe.kind, p->recipe.line);
}

void recipe_describe(struct project *p)
{
    if (p->intent.type != INTENT_SERVICE)
        describe_other(p);
    else if (!p->dockerfile && p->recipe.base)
        describe_service(p);
}

/* Which module has the settings is known only when the program runs, so any Python file counts. */
static int check_debug(struct project *p, struct dsdn_error *error)
{
    const bool is_django = p->recipe.kind && strcmp(p->recipe.kind, "Django") == 0;
    const struct source *file = is_django ? recipe_search(p, "python", "^DEBUG *= *True") : NULL;
    if (!file) return DSDN_OK;
    return project_object(p, file->name,
                          "it sets DEBUG, so error pages show code and settings to visitors; set it to False",
                          error);
}

int recipe_check_sources(struct project *p, struct dsdn_error *error)
{
    int rc = check_debug(p, error);
    for (size_t i = 0; !rc && i < p->sources.cnt; i++)
        rc = sources_check_content(&p->sources, p->client, &p->sources.files[i], p->force, error);
    return rc;
}
