/* recipe_image.c: builds the image of a project. */
#include "client/deploy/project.h"

#include <stdlib.h>

/* The folder is copied only once, and as a whole, so that a local database never replaces the service's. */
#define MAP_INSTANCE                                                                                                                \
    "i='%s'; [ -d /data/instance ] || { mkdir -p \"$i\" && cp -RT \"$i\" /data/.instance && mv /data/.instance /data/instance; }; " \
    "[ -L \"$i\" ] || { rm -rf \"$i\" && ln -s /data/instance \"$i\"; } || exit; "

static int build_sources(struct project *p, struct image_builder *builder, struct local_image *image,
                         struct dsdn_error *error)
{
    struct local_file *files = calloc(p->sources.cnt + 1, sizeof *files);
    struct local_project project = {.base = p->recipe.base,
                                    .folder = p->dir,
                                    .files = files,
                                    .packages = (const char *const *)p->recipe.packages.items};
    if (!files) return folder_no_memory(error);
    for (size_t i = 0; i < p->sources.cnt; i++) {
        const struct source *file = &p->sources.files[i];
        if (recipe_includes(file))
            files[project.file_cnt++] = (struct local_file){file->name, file->real};
        else if (!file->real && *file->name != '.')
            agent_warn(
                p->client,
                TR(p->client,
                   "warning: %s is left out: it is a link to something that is not part of the project"),
                file->name);
    }
    int rc = local_image_of_project(builder, &project, image, error);
    free(files);
    return rc;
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

/* A simple command replaces the shell, and so gets the signals. */
static void set_command(const struct project *p, struct local_image *image)
{
    const char *line = p->recipe.base ? p->recipe.line : settings_text(&p->settings, SETTING_COMMAND);
    char prelude[sizeof MAP_INSTANCE + FOLDER_KEY_CAP] = "";
    if (!line) return;
    word_list_free(&image->command);
    word_list_free(&image->default_arguments);
    image->command = image->default_arguments = (struct word_list){.items = NULL};
    if (*p->recipe.instance) (void)snprintf(prelude, sizeof prelude, MAP_INSTANCE, p->recipe.instance);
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

static void set_environment(const struct project *p, struct local_image *image)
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
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        for (size_t j = 0; j < lists[i]->cnt; j++) word_list_set(&image->environment, lists[i]->items[j]);
}

int recipe_image(struct project *p, struct image_builder *builder, struct local_image *image,
                 struct server_needs *needs, struct dsdn_error *error)
{
    const char *model = settings_text(&p->settings, SETTING_MODEL),
               *reference = settings_text(&p->settings, SETTING_IMAGE);
    *image = (struct local_image){.layer_cnt = 0};
    *needs = (struct server_needs){.memory_mb = 0};
    int rc = model       ? model_server(builder, p->dir, model, image, needs, error)
             : reference ? convert(p, reference, builder, image, error)
                         : build_sources(p, builder, image, error);
    if (rc) return rc;
    set_command(p, image);
    set_environment(p, image);
    if (image->command.failed || image->environment.failed) return folder_no_memory(error);
    if (!image->command.cnt && !image->default_arguments.cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "the image has no command; set `command` in " INTENT_FILE);
    return p->intent.type == INTENT_SERVICE ? local_image_for_service(builder, image, error) : DSDN_OK;
}
