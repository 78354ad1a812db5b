/* recipe_image.c: builds the image of a project. */
#include "products/compute/client/deploy/build_watch.h"
#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/project.h"
#include "client/tool.h"
#include "products/compute/client/images/project.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>

#define GO_PROGRAMS "bin/" /* in the image's copy of the project */

/* ---- from sources ---- */

/* The pages of a Python or Go server may do without their build, but a Node.js server cannot. */
static int build_assets(struct project *p, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    bool has_run;
    int rc = project_run_build(p, &has_run, &why);
    if (!rc) return DSDN_OK;
    if (recipe_is(&p->recipe, "node") || (rc != DSDN_E_USAGE && rc != DSDN_E_NOT_FOUND) || has_run)
        return client_fail(error, &why);
    agent_warn(p->client,
               TR(p->client, "warning: the service lacks what the build script of package.json makes: %s"),
               why.message);
    return DSDN_OK;
}

/* `paths` gets the name in the image and the path of each program. */
static int compile_programs(struct project *p, const char *folder, struct word_list *paths,
                            struct dsdn_error *error)
{
    struct build_watch watch;
    int rc = build_watch_begin(&watch, p, error);
    rc = build_watch_end(&watch, rc ? rc : recipe_compile_go(p, folder, error), error);
    DIR *programs = rc ? NULL : opendir(folder);
    if (!programs) return rc ? rc : dsdn_fail_errno(error, errno, "reading %.200s", folder);
    for (const struct dirent *entry; (errno = 0, entry = readdir(programs));) {
        if (*entry->d_name == '.') continue;
        word_list_add(paths, GO_PROGRAMS "%s", entry->d_name);
        word_list_add(paths, "%s/%s", folder, entry->d_name);
    }
    const int cause = errno;
    closedir(programs);
    if (cause) return dsdn_fail_errno(error, cause, "reading %.200s", folder);
    return paths->failed ? folder_no_memory(error) : DSDN_OK;
}

static bool is_replaced(const struct source *file, const struct word_list *programs)
{
    for (size_t i = 0; i < programs->cnt; i += 2)
        if (strcmp(file->name, programs->items[i]) == 0) return true;
    return false;
}

static int assemble(struct project *p, const struct word_list *programs, struct image_builder *builder,
                    struct local_image *image, struct dsdn_error *error)
{
    const bool is_go = recipe_is(&p->recipe, "go");
    struct local_file *files = calloc(p->sources.cnt + programs->cnt + 1, sizeof *files);
    struct local_project project = {.base = is_go ? "python" : p->recipe.base,
                                    .folder = p->dir,
                                    .files = files,
                                    .empty_folders = (const char *const *)p->empty_folders.items,
                                    .packages = (const char *const *)p->recipe.packages.items,
                                    .is_service = p->intent.type == INTENT_SERVICE,
                                    .runs_once = p->intent.type != INTENT_SERVICE,
                                    .is_compiled = is_go};
    if (!files) return folder_no_memory(error);
    for (size_t i = 0; i < programs->cnt; i += 2)
        files[project.file_cnt++] = (struct local_file){programs->items[i], programs->items[i + 1]};
    for (size_t i = 0; i < p->sources.cnt; i++) {
        const struct source *file = &p->sources.files[i];
        if (project.runs_once && project_is_input(file->name)) continue;
        if (recipe_includes(file) && !is_replaced(file, programs))
            files[project.file_cnt++] = (struct local_file){file->name, file->real};
        else if (!file->real && *file->name != '.')
            agent_warn(
                p->client,
                TR(p->client,
                   "warning: %s is left out: it is a link to something that is not part of the project"),
                file->name);
    }
    project_mark_routine(p, true);
    int rc = local_image_of_project(builder, &project, image, error);
    project_mark_routine(p, false);
    free(files);
    return rc;
}

static int build_sources(struct project *p, struct image_builder *builder, struct local_image *image,
                         struct dsdn_error *error)
{
    char scratch[AGENT_PATH_LEN] = "";
    struct word_list programs = {0};
    if (p->recipe.skips_hook)
        agent_warn(p->client, "%s", TR(p->client, "warning: the prestart script of package.json is not run; if the program needs it, add it to `command` in dsdn.yaml, or write a Dockerfile"));
    int rc = p->has_build_script && p->intent.type == INTENT_SERVICE ? build_assets(p, error) : DSDN_OK;
    if (!rc && recipe_is(&p->recipe, "go") && !(rc = scratch_make(scratch, error)))
        rc = compile_programs(p, scratch, &programs, error);
    if (!rc) rc = recipe_find_empty_folders(p, error);
    if (!rc) rc = assemble(p, &programs, builder, image, error);
    word_list_free(&programs);
    scratch_remove(scratch);
    return rc;
}

/* ---- from a container image ---- */

/* A project that can do without its Dockerfile is not refused for it.  p->dockerfile is then NULL. */
static int build_dockerfile(struct project *p, struct image_builder *builder, struct local_image *image,
                            struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    bool needs_private;
    int rc = local_image_of_dockerfile(builder, p->dir, p->dockerfile, image, &needs_private, &why);
    if (!rc) word_list_set(&image->environment, RECIPE_DOCKERFILE_MARK);
    if (!rc && !p->needs_dockerfile)
        agent_info(p->client,
                   TR(p->client,
                      "the service runs the image of %s; `dockerfile: none` in dsdn.yaml deploys it without"),
                   p->dockerfile);
    if (!rc || rc == DSDN_E_INTERRUPTED || p->needs_dockerfile || needs_private)
        return rc ? client_fail(error, &why) : DSDN_OK;
    agent_warn(p->client, TR(p->client, "warning: %s: %s"), p->dockerfile, why.message);
    agent_warn(
        p->client,
        TR(p->client,
           "warning: the service is built without %s; `dockerfile: %s` in dsdn.yaml insists on it, and `dockerfile: none` skips it"),
        p->dockerfile, p->dockerfile);
    local_image_free(image);
    p->dockerfile = NULL;
    recipe_describe(p);
    return build_sources(p, builder, image, error);
}

/* A path in a reference is relative to the project. */
static int convert(const struct project *p, const char *reference, struct image_builder *builder,
                   struct local_image *image, struct dsdn_error *error)
{
    const char *path = reference + strcspn(reference, ":") + 1;
    char *whole;
    agent_info(p->client, TR(p->client, "the service runs the container image %s"), reference);
    if (*path == '/') return local_image_of_reference(builder, reference, image, error);
    if (asprintf(&whole, "%.*s%s/%s", (int)(path - reference), reference, p->dir, path) < 0)
        return folder_no_memory(error);
    int rc = local_image_of_reference(builder, whole, image, error);
    free(whole);
    return rc;
}

/* ---- the command ---- */

/* NULL: the image's own. */
static const char *command_line(struct project *p, bool is_container)
{
    const char *line = settings_text(&p->settings, SETTING_COMMAND);
    if (!is_container) return p->recipe.line;
    if (line || !p->procfile.web) return line;
    if (!recipe_grep(p, sources_find(&p->sources, p->dockerfile), "^\\s*(CMD|ENTRYPOINT|cmd|entrypoint)\\s",
                     NULL))
        return p->procfile.web;
    agent_warn(p->client,
               TR(p->client, "warning: the command of %s is used, and not the `web` line of the Procfile"),
               p->dockerfile);
    return NULL;
}

/* A simple command replaces the shell, and so gets the signals. */
static void set_command(struct project *p, bool is_container, struct local_image *image)
{
    const char *line = command_line(p, is_container);
    const char *prelude = is_container ? "" : p->recipe.prelude;
    if (!line) return;
    word_list_free(&image->command);
    word_list_free(&image->default_arguments);
    image->command = image->default_arguments = (struct word_list){.items = NULL};
    bool is_list = p->settings.command_is_list,
         is_simple = !strpbrk(line, ";&|\n") && line[variable_name_len(line)] != '=';
    if (!is_list || *prelude) {
        word_list_extend(&image->command, (const char *[]){"/bin/sh", "-c", NULL});
        word_list_add(&image->command, "%s%s%s%s", prelude, is_simple ? "exec " : "", is_list ? "" : line,
                      is_simple || p->intent.type != INTENT_SERVICE ? " \"$@\"" : "");
        word_list_add(&image->command, "sh");
    }
    if (is_list)
        word_list_extend(&image->command, (const char *const *)p->settings.words[SETTING_COMMAND].items);
}

static void set_environment(const struct project *p, bool is_container, struct local_image *image)
{
    const struct word_list *lists[] = {&p->recipe.environment, &p->settings.words[SETTING_ENV]};
    unsigned port =
        p->settings.numbers[SETTING_PORT] ? (unsigned)p->settings.numbers[SETTING_PORT] : image->port;
    char assignment[RECIPE_WORD_CAP];
    (void)snprintf(assignment, sizeof assignment, "PORT=%u", port);
    if (port) word_list_set(&image->environment, assignment);
    if (p->intent.type ==
        INTENT_SERVICE) /* output is a pipe, and a server's hashes must not be predictable */
        for (const char *const *v = (const char *[]){"PYTHONUNBUFFERED=1", "PYTHONHASHSEED=random", NULL}; *v;
             v++)
            word_list_set(&image->environment, *v);
    for (size_t i = is_container; i < sizeof lists / sizeof lists[0]; i++)
        for (size_t j = 0; j < lists[i]->cnt; j++) word_list_set(&image->environment, lists[i]->items[j]);
}

/* Of the recipe's variables, a container image gets those for python_service.py. */
static int adapt_python(const struct recipe *r, struct image_builder *builder, struct local_image *image,
                        struct dsdn_error *error)
{
    char instance[PATH_MAX + FOLDER_KEY_CAP + RECIPE_WORD_CAP];
    for (size_t i = 0; i < r->environment.cnt; i++)
        if (strncmp(r->environment.items[i], "DSDN_", strlen("DSDN_")) == 0)
            word_list_set(&image->environment, r->environment.items[i]);
    (void)snprintf(instance, sizeof instance, "DSDN_INSTANCE=%s/%s",
                   strcmp(image->folder, "/") == 0 ? "" : image->folder, r->instance);
    if (*r->instance) word_list_set(&image->environment, instance);
    return local_image_adapt_python(builder, image, error);
}

int recipe_image(struct project *p, struct image_builder *builder, struct local_image *image,
                 struct server_needs *needs, struct dsdn_error *error)
{
    const char *model = settings_text(&p->settings, SETTING_MODEL),
               *reference = settings_text(&p->settings, SETTING_IMAGE);
    *image = (struct local_image){.layer_cnt = 0};
    *needs = (struct server_needs){.memory_mb = 0};
    if (p->intent.type != INTENT_SERVICE) p->dockerfile = NULL;
    if (p->intent.type == INTENT_SERVICE && !model && !reference) {
        recipe_name_unread_files(p);
        const int refused = recipe_check_sources(p, error);
        if (refused) return refused;
    }
    builder->build_files = &p->settings.words[SETTING_BUILD_FILES];
    int rc = model           ? model_server(builder, p->dir, model, image, needs, error)
             : reference     ? convert(p, reference, builder, image, error)
             : p->dockerfile ? build_dockerfile(p, builder, image, error)
                             : build_sources(p, builder, image, error);
    builder->build_files = NULL;
    if (rc) return rc;
    const bool is_container = model || reference || p->dockerfile;
    set_command(p, is_container, image);
    set_environment(p, is_container, image);
    if (p->dockerfile && recipe_is(&p->recipe, "python") &&
        (rc = adapt_python(&p->recipe, builder, image, error)))
        return rc;
    if (image->command.failed || image->environment.failed) return folder_no_memory(error);
    if (!image->command.cnt && !image->default_arguments.cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "the image has no command; set `command` in " INTENT_FILE);
    return p->intent.type == INTENT_SERVICE ? local_image_for_service(builder, image, error) : DSDN_OK;
}
