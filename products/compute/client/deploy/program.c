#include "products/compute/client/deploy/program.h"

#include "products/compute/client/deploy/outgoing.h"
#include "products/compute/client/deploy/priority.h"
#include "products/compute/client/deploy/project.h"
#include "client/tool.h"
#include "products/storage/client/folders/address.h"
#include "products/compute/client/images/bulk.h"
#include "products/compute/client/work/run_secrets.h"
#include "roles/wasm/machine.h"

#include <errno.h>
#include <stdlib.h>

enum { EXACT_LAYERS = 4 }; /* the machine of an exact run has places for these */

/* ---- any program ---- */

static int check_local_files(const struct dsdn_run_options *o, struct dsdn_error *error)
{
    const char *const paths[] = {o->program, o->input, o->store};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (paths[i] && folder_is_address(paths[i]))
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "%.200s is not a file of this machine; a script or an image reads a bucket with --dir",
                paths[i]);
    return DSDN_OK;
}

static int begin(struct program *p, const struct program_request *r, const struct dsdn_options *callbacks,
                 struct dsdn *client, struct dsdn_error *error)
{
    *p = (struct program){.options = r->run,
                          .run = {.source = &p->source, .mode = r->mode, .space = r->space}};
    p->options.struct_size = sizeof p->options;
    p->options.is_public = !r->is_local && !r->is_private;
    int rc = image_source_open(&p->source, &r->images, callbacks, client, error);
    if (!rc) rc = check_local_files(&r->run, error);
    return rc ? rc : client_take_piped_input(callbacks, &p->options, &p->input, error);
}

static int check_secrets(const struct program *p, const struct program_request *r,
                         const struct dsdn_run_options *options, const struct local_image *image,
                         struct dsdn_error *error)
{
    const struct outgoing_run sent = {options, image, r->is_private, r->force, r->is_of_library};
    return r->is_local ? DSDN_OK : outgoing_check_run(p->source.client, &sent, error);
}

static int add_folders(struct program *p, const struct program_request *r, const char *const *options,
                       size_t cnt, struct dsdn_error *error)
{
    const struct dsdn_options *client = p->source.builder.options;
    const char *key_file = r->is_local ? NULL : client->key_file;
    char in_home[AGENT_PATH_LEN];
    if (!r->is_local && !key_file && !client_path(client->home, "key", in_home, NULL)) key_file = in_home;
    return program_add_folders(p, options, cnt, key_file, error);
}

static bool is_fast(const struct program *p)
{
    return (p->run.mode ? p->run.mode : p->run.defaults.mode) == DSDN_IMAGE_PREFERS_FAST;
}

/* Each bucket that a run reads is one more layer. */
static int fit_layers(struct program *p, const struct program_request *r, struct dsdn_error *error)
{
    const size_t most = is_fast(p) ? LOCAL_LAYERS_MAX : EXACT_LAYERS;
    size_t spare = r->spare_layers + p->run.input_cnt;
    for (size_t i = 0; i < r->run.folder_cnt; i++) spare += folder_is_address(r->run.folders[i]);
    return spare < most ? local_image_fit(&p->source.builder, &p->image, most - spare, error) : DSDN_OK;
}

static int finish(struct program *p, const struct program_request *r, struct dsdn_error *error)
{
    int rc = add_folders(p, r, r->run.folders, r->run.folder_cnt, error);
    if (!rc && p->folders.failed) rc = folder_no_memory(error);
    p->options.folders = (const char *const *)p->folders.items;
    p->options.folder_cnt = p->folders.cnt;
    return rc || !p->run.image ? rc : fit_layers(p, r, error);
}

int program_close(struct program *p, int rc)
{
    scratch_remove(p->scratch);
    word_list_free(&p->folders);
    local_image_free(&p->image);
    image_source_close(&p->source);
    free(p->module);
    free(p->input);
    return rc;
}

/* ---- projects ---- */

/* 0 leaves them to the run.  Fast runs seldom agree, so those of type ai have one node. */
static uint32_t nodes_of(const struct program *p, const struct program_request *r)
{
    const struct intent i = p->intent;
    if (r->is_private) return i.type == INTENT_AI && i.priority != INTENT_HIGH;
    if (i.type == INTENT_BATCH && (!i.priority || (!p->run.image && i.priority == INTENT_NORMAL))) return 0;
    return intent_compile((struct intent){i.type, i.priority, INTENT_PUBLIC}).nodes;
}

int program_refuse_image_option(const char *name, bool is_of_library, struct dsdn_error *error)
{
    if (is_of_library)
        return dsdn_fail(error, DSDN_E_USAGE, "the option \"%s\" is for scripts and images", name);
    return dsdn_fail(error, DSDN_E_USAGE, "--%s has no effect: it applies only to scripts and images", name);
}

/* Emulation serves only to make nodes agree. */
static int take_intent(struct program *p, const struct program_request *r, const char *name,
                       struct dsdn_error *error)
{
    struct dsdn_run_options *o = &p->options;
    struct intent_spec spec = intent_compile(p->intent);
    const bool is_image = p->run.image != NULL;
    if (r->requirements) return client_job_refuse_unused("--requirements", "Python scripts", error);
    if (!is_image && r->image_option)
        return program_refuse_image_option(r->image_option, r->is_of_library, error);
    (void)snprintf(p->name, sizeof p->name, "%.*s%s", NAME_MAX, name, is_image ? "" : ".wasm");
    o->program = p->name;
    if (!is_image && !o->steps) o->steps = spec.steps;
    if (!p->run.mode && (r->is_local || p->intent.type == INTENT_AI)) p->run.mode = DSDN_IMAGE_PREFERS_FAST;
    if (!o->copies && p->intent.priority == INTENT_HIGH) o->copies = spec.copies;
    if (r->is_local || o->nodes) return DSDN_OK;

    spec = (struct intent_spec){.nodes = (uint8_t)nodes_of(p, r)};
    const int rc = spec.nodes > 1 ? deploy_schedule(p->source.client, &spec, error) : DSDN_OK;
    const bool has_trial = !is_image && !r->is_private;
    o->nodes = has_trial && spec.nodes == 1 ? 0 : spec.nodes; /* one is enough only if the trial finishes */
    return rc;
}

static int build_image(struct program *p, struct project *project, struct dsdn_error *error)
{
    struct server_needs needs;
    p->run.image = &p->image;
    if (!p->options.memory_mb) p->options.memory_mb = (uint32_t)project->settings.numbers[SETTING_MEMORY];
    return recipe_image(project, &p->source.builder, &p->image, &needs, error);
}

static int copy_module(struct program *p, const struct project *project, struct dsdn_error *error)
{
    if (!(p->module = malloc(project->program_len))) return folder_no_memory(error);
    p->options.program_bytes = memcpy(p->module, project->program, project->program_len);
    p->options.program_len = project->program_len;
    return DSDN_OK;
}

static bool has_input(const struct program *p)
{
    return p->options.input || p->options.input_bytes;
}

static int take_input(struct program *p, struct project *project, struct dsdn_error *error)
{
    const struct artifact_file *file = project_file(project, DEPLOY_INPUT);
    if (!file) return program_add_input(p, project, error);
    if (has_input(p)) return DSDN_OK;
    const int rc = sources_read(&project->sources, file->source, DSDN_WASM_INPUT_MAX, &p->input, error);
    p->options.input_bytes = p->input;
    p->options.input_len = (size_t)file->source->size;
    return rc;
}

/* project_build has checked the project's own files, but not packages from other folders. */
static int check_given(const struct program *p, const struct program_request *r, struct dsdn_error *error)
{
    struct dsdn_run_options given = p->options;
    given.program = NULL;
    return check_secrets(p, r, &given, p->image.local_packages.cnt ? &p->image : NULL, error);
}

static int take_project(struct program *p, const struct program_request *r, struct project *project,
                        const char *name, struct dsdn_error *error)
{
    p->intent = project->intent;
    p->max_cost = project->settings.numbers[SETTING_MAX_COST];
    int rc = project->is_image ? build_image(p, project, error) : DSDN_OK;
    if (!rc) rc = check_given(p, r, error);
    if (!rc && !project->is_image) rc = copy_module(p, project, error);
    if (!rc) rc = take_input(p, project, error);
    return rc ? rc : take_intent(p, r, name, error);
}

int program_open_built(struct program *p, const struct program_request *r, struct dsdn *client,
                       struct project *project, const char *name, struct dsdn_error *error)
{
    int rc = begin(p, r, &client->options, client, error);
    if (!rc) rc = take_project(p, r, project, name, error);
    return rc ? rc : finish(p, r, error);
}

/* ---- a project's folder ---- */

bool program_is_project(const char *path)
{
    struct stat st;
    return path && stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static int check_runs_once(const struct project *project, struct dsdn_error *error)
{
    const bool is_server = project->is_image && !project->is_type_stated && project->recipe.has_routes;
    if (is_server)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%.100s looks like a server, which `dsdn deploy %.100s` deploys; `type: batch` in its " INTENT_FILE
            " makes it a program that runs once",
            project->dir, project->dir);
    if (!intent_compile(project->intent).site) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "%.100s is of type %s, which `dsdn deploy %.100s` deploys; only the types batch and ai run once",
        project->dir, intent_value_name(INTENT_TYPE, project->intent.type), project->dir);
}

static int build_folder(struct project *project, const struct program_request *r, const struct dsdn *voice,
                        struct dsdn_error *error)
{
    const bool is_public = !r->is_local && !r->is_private;
    int rc = project_open_as(project, voice, r->run.program, INTENT_BATCH, error);
    if (rc || (rc = check_runs_once(project, error))) return rc;
    if (is_public && project->intent.visibility == INTENT_PRIVATE)
        return dsdn_fail(error, DSDN_E_USAGE,
                         INTENT_FILE " says `visibility: private`; change that, or leave out --public");
    project->intent.visibility = is_public ? INTENT_PUBLIC : INTENT_PRIVATE;
    project->use = r->is_local ? PROJECT_RUNS_HERE : PROJECT_RUNS_ON_NODES;
    project->force = r->force;
    recipe_describe(project);
    return project_build(project, error);
}

/* A project uses its client only for notices, so it gets one that has nothing else. */
static int take_folder(struct program *p, const struct program_request *r, struct dsdn_error *error)
{
    char whole[PATH_MAX];
    struct project project;
    if (!realpath(r->run.program, whole))
        return dsdn_fail_errno(error, errno, "opening %.200s", r->run.program);
    struct dsdn *voice = calloc(1, sizeof *voice);
    if (!voice) return folder_no_memory(error);
    voice->options = *p->source.builder.options;
    voice->words = voice->options.translate;
    int rc = build_folder(&project, r, p->source.client ? p->source.client : voice, error);
    if (!rc) rc = take_project(p, r, &project, strrchr(whole, '/') + 1, error);
    project_close(&project);
    free(voice);
    return rc;
}

/* ---- a file or a reference ---- */

static int take_named(struct program *p, const struct program_request *r, struct dsdn_error *error)
{
    const enum program_form form = image_run_form(r->run.program);
    if (form == PROGRAM_OTHER) return check_secrets(p, r, &p->options, NULL, error);
    if (r->requirements && form != PROGRAM_PYTHON)
        return client_job_refuse_unused("--requirements", "Python", error);
    int rc = form == PROGRAM_REFERENCE ? DSDN_OK : program_check_neighbours(p, r, error);
    if (!rc) rc = image_run_build(&p->run, r->run.program, r->requirements, &p->image, error);
    if (rc) return rc;
    if (r->images.base && form == PROGRAM_REFERENCE && !p->image.base_layer_cnt)
        return client_job_refuse_unused("--base", "scripts, and images that extend that base", error);
    return check_secrets(p, r, &p->options, &p->image, error);
}

int program_open(struct program *p, const struct program_request *r, const struct dsdn_options *callbacks,
                 struct dsdn *client, struct dsdn_error *error)
{
    int rc = begin(p, r, callbacks, client, error);
    if (!rc) rc = (program_is_project(r->run.program) ? take_folder : take_named)(p, r, error);
    return rc ? rc : finish(p, r, error);
}

/* ---- a deployment ---- */

/* That of Python shows only afterwards whether it has local packages. */
static bool may_build_without_data(struct project *project)
{
    if (settings_text(&project->settings, SETTING_MODEL) || settings_text(&project->settings, SETTING_IMAGE))
        return false;
    if (!recipe_is(&project->recipe, "node")) return recipe_is(&project->recipe, "python");
    return !recipe_grep(project, sources_find(&project->sources, "package.json"),
                        "\"(workspaces\"|file:|link:|\\./)", NULL);
}

static int build_stored(struct program *p, const struct program_stored *stored, bool lacks_data,
                        struct dsdn_error *error)
{
    struct project project;
    int rc = project_open_as(&project, p->source.client, stored->sources, stored->intent.type, error);
    if (!rc && !project.is_image)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "the deployed files lack the program or " INTENT_FILE "; check " EXCLUSIONS_FILE);
    if (!rc && lacks_data && !may_build_without_data(&project)) rc = DSDN_E_NOT_FOUND;
    if (!rc) rc = build_image(p, &project, error);
    if (!rc && lacks_data && p->image.local_packages.cnt) rc = DSDN_E_NOT_FOUND;
    project_close(&project);
    return rc;
}

/* Nodes fetch a model from the deployment's bucket, so that it is not stored once more as a layer. */
static int take_sources(struct program *p, const struct program_stored *stored, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!stored->open_data) return build_stored(p, stored, false, error);
    int rc = build_stored(p, stored, true, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (!rc) {
        p->run.input_cnt = 1;
        return stored->open_data(stored->self, &p->run.inputs, error);
    }
    local_image_free(&p->image);
    rc = stored->copy_data(stored->self, error);
    return rc ? rc : build_stored(p, stored, false, error);
}

int program_open_stored(struct program *p, const struct program_request *r, struct dsdn *client,
                        const struct program_stored *stored, struct dsdn_error *error)
{
    struct dsdn_run_options *o = &p->options;
    int rc = begin(p, r, &client->options, client, error);
    p->intent = stored->intent;
    p->max_cost = stored->max_cost;
    if (!rc) rc = check_given(p, r, error);
    if (!rc && stored->sources) rc = take_sources(p, stored, error);
    if (!rc && stored->input_folder) rc = add_folders(p, r, &stored->input_folder, 1, error);
    o->program_bytes = stored->module.bytes;
    o->program_len = stored->module.len;
    if (!has_input(p)) {
        o->input_bytes = stored->input.bytes;
        o->input_len = stored->input.len;
    }
    if (!rc) rc = take_intent(p, r, stored->name, error);
    return rc ? rc : finish(p, r, error);
}

/* ---- running ---- */

int program_run_here(const struct program *p, const struct dsdn_run_options *options,
                     struct dsdn_result **result, struct dsdn_error *error)
{
    if (p->run.image) return image_run_here(&p->run, options, result, error);
    return dsdn_run_local(p->source.builder.options, options, result, error);
}

struct work_terms program_terms(const struct program *p, const struct work_terms *given)
{
    struct work_terms terms = *given;
    if (!terms.ceiling) terms.ceiling = p->max_cost;
    terms.keeps_steps |= p->intent.type == INTENT_AI;
    terms.least_seconds = p->least_seconds;
    return terms;
}

int program_submit(const struct program *p, const struct dsdn_run_options *options,
                   const struct work_terms *terms, uint8_t workload[32], struct dsdn_error *error)
{
    const struct work_terms all = program_terms(p, terms);
    struct intent_spec waiting = {.patient = p->intent.priority == INTENT_LOW};
    memset(workload, 0, 32);
    if (all.privacy && all.auction)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a private run cannot be auctioned, because its node must be known first");
    const int rc = waiting.patient ? deploy_schedule(p->source.client, &waiting, error) : DSDN_OK;
    return rc ? rc : image_run_submit(&p->run, options, &all, workload, error);
}
