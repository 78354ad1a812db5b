#include "products/compute/client/deploy/outgoing.h"

#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/project.h"
#include "products/compute/client/images/context.h"
#include "products/compute/client/work/run_secrets.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* ---- images ---- */

/* A project's own layer has its files under their names. */
static int check_source(struct outgoing *o, const char *root, const struct layer_file *file,
                        struct dsdn_error *error)
{
    static const char app[] = LOCAL_APP_FOLDER "/";
    char path[PATH_MAX], real[PATH_MAX];
    if (strncmp(file->path, app, strlen(app)) != 0) return DSDN_OK; /* a helper of ours */
    struct outgoing_file f = {.name = file->path + strlen(app), .content = file->content};
    const size_t len = strlen(root);
    f.is_named = client_path(root, f.name, path, NULL) || !realpath(path, real); /* a compiled program */
    if (!f.is_named && strncmp(real, root, len) == 0 && real[len] == '/') f.other_name = real + len + 1;
    return outgoing_file(o, &f, error);
}

static int check_copy(struct outgoing *o, const struct layer_file *file, bool has_local_packages,
                      struct dsdn_error *error)
{
    const char *name;
    const int rc = surroundings_trace(&o->around, file->path, &file->content, &name, error);
    if (rc || (!name && !has_local_packages && layer_path_is_installed(file->path))) return rc;
    return outgoing_file(o,
                         &(struct outgoing_file){.name = name ? name : file->path,
                                                 .other_name = name ? file->path : NULL,
                                                 .content = file->content,
                                                 .is_foreign = !name,
                                                 .is_named = name && *name == '/'},
                         error);
}

/* Packages from a registry cannot have the user's secrets, so their layer is read only if some are local.
 * The last layer comes first, because it shows whether the project has archives of packages. */
static int check_image(struct outgoing *o, const struct local_image *image, struct dsdn_error *error)
{
    static const char *const archives[] = {"*.tgz", "*.whl", "*.tar.gz", NULL};
    char root[PATH_MAX] = "";
    bool has_local_packages = image->local_packages.cnt;
    if (*image->sources && !realpath(image->sources, root))
        return dsdn_fail_errno(error, errno, "reading %.200s", image->sources);
    int rc = DSDN_OK;
    for (size_t i = image->layer_cnt; !rc && i-- > image->base_layer_cnt;) {
        const bool is_source = *root && i + 1 == image->layer_cnt;
        struct layer_files list;
        if (*root && !is_source && !has_local_packages) break;
        outgoing_set_layer(o, i);
        rc = layer_files_open(&list, image->layers[i].path, error);
        for (const struct layer_file *file = list.files; !rc && file < list.files + list.cnt; file++) {
            has_local_packages |= is_source && context_matches(archives, file->path);
            rc = is_source ? check_source(o, root, file, error)
                           : check_copy(o, file, has_local_packages, error);
        }
        layer_files_close(&list);
    }
    return rc;
}

static bool is_inside(const char *path, const char *folder)
{
    char real[PATH_MAX];
    const size_t len = folder && realpath(folder, real) ? strlen(real) : 0;
    return len && strncmp(path, real, len) == 0 && (!path[len] || path[len] == '/');
}

/* `learned` is a folder whose files are known already, or NULL. */
static int learn_packages(struct outgoing *o, const struct local_image *image, const char *learned,
                          struct dsdn_error *error)
{
    int rc = image->local_packages.failed ? folder_no_memory(error) : DSDN_OK;
    for (size_t i = 0; !rc && i < image->local_packages.cnt; i++) {
        const char *folder = image->local_packages.items[i];
        char prefix[PATH_MAX];
        (void)snprintf(prefix, sizeof prefix, "%s/", folder);
        if (!is_inside(folder, learned)) rc = surroundings_learn(&o->around, folder, prefix, true, error);
    }
    return rc;
}

/* ---- projects ---- */

static int begin_project(struct outgoing *o, const struct project *p, enum outgoing_audience audience,
                         struct dsdn_error *error)
{
    const struct word_list *allowed = &p->settings.words[SETTING_BUILD_FILES];
    const struct exclusion_options options = {.built_in = (const char *const *)allowed->items,
                                              .built_in_cnt = allowed->cnt};
    *o = (struct outgoing){.audience = audience,
                           .is_built = p->is_built,
                           .force = p->force,
                           .around = surroundings_for(&p->client->options)};
    surroundings_enter(&o->around, p->dir);
    const int rc = exclusions_open(&options, &o->around.allowed, error);
    return rc ? rc : surroundings_learn(&o->around, p->dir, "", true, error);
}

static int check_artifact_file(struct outgoing *o, struct project *p, const struct source *source,
                               struct dsdn_error *error)
{
    const char *program = p->module_file ? p->module_file : "the compiled program";
    struct outgoing_file f = {
        program, NULL, {program, p->program, -1, .size = p->program_len}, .is_named = true};
    if (!source) return outgoing_file(o, &f, error);
    if (!source->real) return DSDN_OK;
    f = (struct outgoing_file){source->name, source->real, .content = {source->real, .size = source->size}};
    int rc = sources_open(&p->sources, source, &f.content.fd, error);
    if (rc) return rc;
    rc = outgoing_file(o, &f, error);
    close(f.content.fd);
    return rc;
}

/* A list that has the home page has the whole site, as it does a build's output. */
int outgoing_check_artifact(struct project *p, struct dsdn_error *error)
{
    const struct artifact_file *home = project_file(p, "index.html");
    struct outgoing o;
    int rc = begin_project(&o, p, p->intent.visibility == INTENT_PUBLIC ? OUTGOING_PUBLIC : OUTGOING_CHOSEN,
                           error);
    o.is_site = intent_compile(p->intent).site;
    for (enum ignore_file list = 0; home && list < IGNORE_FILES; list++)
        if (surroundings_listed(&o.around, list, home->source->name)) surroundings_drop_list(&o.around, list);
    for (size_t i = 0; !rc && i < p->file_cnt; i++)
        rc = check_artifact_file(&o, p, p->files[i].source, error);
    return outgoing_end(&o, rc, error);
}

int outgoing_check_service(struct project *p, const struct local_image *image,
                           struct outgoing_earlier earlier, struct dsdn_error *error)
{
    struct outgoing o;
    int rc = begin_project(&o, p, OUTGOING_SERVICE, error);
    o.earlier = earlier;
    if (p->dockerfile) surroundings_drop_list(&o.around, IGNORE_DOCKER); /* the build has obeyed it */
    if (!rc) rc = learn_packages(&o, image, p->dir, error);
    return outgoing_end(&o, rc ? rc : check_image(&o, image, error), error);
}

/* ---- runs ---- */

int outgoing_check_run(const struct dsdn *client, const struct outgoing_run *run, struct dsdn_error *error)
{
    const struct local_image *image = run->image;
    struct outgoing o = {.audience = run->is_private ? OUTGOING_CHOSEN : OUTGOING_PUBLIC,
                         .is_run = true,
                         .is_of_library = run->is_of_library,
                         .force = run->force,
                         .around = surroundings_for(&client->options)};
    int rc = image ? learn_packages(&o, image, NULL, error) : DSDN_OK;
    if (!rc) rc = client_check_run_files(&o, run->options, !image, error);
    if (!rc && image && *image->sources) surroundings_enter(&o.around, image->sources);
    if (!rc && image) rc = check_image(&o, image, error);
    return outgoing_end(&o, rc, error);
}

/* ---- bases ---- */

int outgoing_check_base(const struct dsdn *client, const struct local_image *image, bool force,
                        struct dsdn_error *error)
{
    struct outgoing o = {.audience = OUTGOING_PUBLIC,
                         .is_base = true,
                         .force = force,
                         .around = surroundings_for(&client->options)};
    const int rc = surroundings_learn_here(&o.around, error);
    return outgoing_end(&o, rc ? rc : check_image(&o, image, error), error);
}
