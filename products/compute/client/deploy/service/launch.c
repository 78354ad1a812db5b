/* launch.c: deploys a project, or an earlier version, as a service. */
#include "products/compute/client/deploy/service/owned.h"

#include "products/compute/client/catalog/source.h"
#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/outgoing.h"
#include "products/compute/client/deploy/private.h"
#include "products/compute/client/deploy/service/data.h"
#include "products/compute/client/deploy/service/keep.h"
#include "products/compute/client/deploy/service/shipped.h"
#include "products/compute/client/images/model.h"
#include "client/light.h"
#include "net/url.h"
#include "roles/storage/chunk.h"

#include <stdlib.h>
#include <sys/param.h>

enum { MEMORY_MB = 512 };

struct launch {
    struct owned service;
    struct project *project; /* NULL: it is a rollback */
    const struct service_version *deployed; /* NULL: the service is new */
    struct image_source source;
    struct local_image image;
    struct server_needs needs;
    struct dsdn_image_manifest manifest;
    struct shipped shipped;
};

/* ---- the version ---- */

static uint64_t number_of(const struct launch *l, enum setting key, uint64_t needed, uint64_t usual)
{
    uint64_t set = l->project->settings.numbers[key];
    return set ? set : needed ? needed : usual;
}

static int join(const struct settings *settings, enum setting key, const char *separator,
                char out[VERSION_TEXT_CAP], struct dsdn_error *error)
{
    const struct word_list *items = &settings->words[key];
    memset(out, 0, VERSION_TEXT_CAP);
    for (size_t i = 0, len = 0; i < items->cnt; i++) {
        len +=
            (size_t)snprintf(out + len, VERSION_TEXT_CAP - len, "%s%s", i ? separator : "", items->items[i]);
        if (len >= VERSION_TEXT_CAP)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "`%s` must have less than %d characters",
                             setting_name(key), VERSION_TEXT_CAP);
    }
    return DSDN_OK;
}

/* The length of contracts and the chosen operators stay as they were, unless options change them. */
static int apply_settings(const struct launch *l, struct service_version *v, struct dsdn_error *error)
{
    const struct settings *settings = &l->project->settings;
    const char *health = settings_text(settings, SETTING_HEALTH) ? settings_text(settings, SETTING_HEALTH)
                                                                 : l->needs.ready_path;
    v->is_sized = v->is_sized && !settings->numbers[SETTING_MEMORY] && v->memory_mb >= l->needs.memory_mb;
    if (!v->is_sized) v->memory_mb = number_of(l, SETTING_MEMORY, l->needs.memory_mb, MEMORY_MB);
    v->disk_mb = settings->numbers[SETTING_DISK];
    v->processors = number_of(l, SETTING_PROCESSORS, l->needs.processors, 1);
    v->max_price = number_of(l, SETTING_MAX_PRICE, 0, OWNED_MAX_PRICE);
    v->save_limit = number_of(l, SETTING_SAVE_LIMIT, 0, 0);
    v->save_s = number_of(l, SETTING_SAVE_S, 0, SERVICE_SAVE_S);
    v->default_saves = !l->project->settings.numbers[SETTING_SAVE_S];
    v->probe_s = number_of(l, SETTING_PROBE_S, 0, SERVICE_PROBE_S);
    v->start_s = number_of(l, SETTING_START_S, l->needs.start_s, SERVICE_START_S);
    if (!v->hours) v->hours = DSDN_BOOK_HOURS_MAX;
    memset(v->health, 0, sizeof v->health);
    (void)snprintf(v->health, sizeof v->health, "%s", health ? health : "");
    v->has_no_port = !settings_has_port(settings);
    if (v->has_no_port && health)
        return dsdn_fail(error, DSDN_E_USAGE, "a service with `port: none` cannot have `health`");
    int rc = join(settings, SETTING_OUTBOUND, ",", v->outbound, error);
    if (!rc) rc = join(settings, SETTING_RELEASE, "\n", v->release, error);
    if (!rc) rc = join(settings, SETTING_WORKERS, "\n", v->workers, error);
    return rc ? rc : join(settings, SETTING_SCHEDULE, "\n", v->schedule, error);
}

static int set_manifest(struct launch *l, struct dsdn_error *error)
{
    struct service_version *v = &l->service.version;
    const struct project *p = l->project;
    const int rc = service_version_set_manifest(v, &l->manifest, error);
    if (!p) return rc;
    const struct word_list *keep = &p->settings.words[SETTING_KEEP];
    return rc ? rc : keep_configure(v, keep, l->deployed, recipe_is(&p->recipe, "python"), error);
}

/* Django answers only for the host names that it knows. */
static void tell_host(struct launch *l)
{
    const struct owned *s = &l->service;
    struct recipe *recipe = &l->project->recipe;
    struct dsdn_sign_key space;
    struct bucket_id bucket;
    uint8_t site[32];
    char url[DEPLOY_URL_CAP];
    if (!recipe->kind || strcmp(recipe->kind, "Django") != 0) return;
    bucket_space_key(&s->client->key, s->options.space, &space);
    bucket_id_of(&space, s->name, &bucket);
    dsdn_sign_wipe(&space);
    dsdn_object_key(bucket.owner, bucket.head, site);
    struct dsdn_url parts;
    if (!store_site_url(s->options.gateway, site, url, NULL) && dsdn_url_parse(url, &parts))
        word_list_add(&recipe->environment, "DSDN_HOST=%s", parts.host);
}

static int open_replaced(void *self, size_t layer, const struct layer_files **files, struct dsdn_error *error)
{
    struct launch *l = self;
    return shipped_replaced(&l->shipped, &l->manifest, (uint32_t)layer, l->image.layers[layer].path, files, error);
}

/* Flask's folder for data is replaced by a link, whether it is shipped or not. */
static int check_folders(struct launch *l, struct dsdn_error *error)
{
    const struct project *p = l->project;
    struct word_list folders = {0};
    for (size_t i = 0; i < p->empty_folders.cnt; i++)
        if (strcmp(p->empty_folders.items[i], p->recipe.instance) != 0)
            word_list_add(&folders, "%s", p->empty_folders.items[i]);
    const int rc = folders.failed ? folder_no_memory(error) : shipped_check_folders(&l->shipped, &folders, error);
    word_list_free(&folders);
    return rc;
}

/* The server of a model has none of the project's files. */
static int prepare_files(struct launch *l, struct dsdn_error *error)
{
    struct project *p = l->project;
    const char *reference = settings_text(&p->settings, SETTING_IMAGE);
    if (settings_text(&p->settings, SETTING_MODEL) ||
        (reference && strncmp(reference, MODEL_PREFIX, strlen(MODEL_PREFIX)) == 0))
        return DSDN_OK;
    version_drop_files_id(&l->manifest); /* only shipped_date may set it */
    int rc = outgoing_check_service(p, &l->image, (struct outgoing_earlier){open_replaced, l}, error);
    if (!rc) rc = check_folders(l, error);
    return rc ? rc : shipped_date(&l->shipped, &l->manifest, l->image.layers, error);
}

static int build(struct launch *l, struct dsdn_error *error)
{
    struct project *p = l->project;
    const struct service_version *old = &l->service.version;
    recipe_keep_build(p, (struct dsdn_view){old->manifest, l->service.deployed ? old->manifest_len : 0});
    tell_host(l);
    int rc = recipe_image(p, &l->source.builder, &l->image, &l->needs, error);
    if (!rc) rc = exclusions_check(p->sources.exclusions, true, error);
    owned_mark_routine(&l->service, true);
    if (!rc) rc = image_source_manifest(&l->source, &l->image, &l->manifest, error);
    owned_mark_routine(&l->service, false);
    if (!rc) rc = prepare_files(l, error);
    if (!rc) rc = set_manifest(l, error);
    return rc ? rc : apply_settings(l, &l->service.version, error);
}

/* Only the home that has uploaded a layer knows it by its content. */
static void reuse_layers(struct launch *l, const struct service_version *old)
{
    struct dsdn_image_manifest before;
    if (dsdn_image_manifest_read((struct dsdn_view){old->manifest, old->manifest_len}, &before, NULL)) return;
    for (uint32_t i = 0; i < l->manifest.layer_cnt && i < before.layer_cnt; i++) {
        struct dsdn_layer *layer = &l->manifest.layers[i];
        if (dsdn_zero32(layer->object) && dsdn_equal32(layer->hash, before.layers[i].hash) &&
            owned_is_stored(&l->service, before.layers[i].object))
            *layer = before.layers[i];
    }
}

static int store_layers(struct launch *l, const struct service_version *old, struct dsdn_error *error)
{
    struct owned *s = &l->service;
    char name[OWNED_FILE_CAP];
    int rc = agent_begin_light(s->client, AGENT_WRITES, error);
    if (rc) return rc;
    reuse_layers(l, old);
    for (uint32_t i = 0; i < l->manifest.layer_cnt && !rc; i++) {
        const struct layer_terms terms = {.name = owned_file_name(s, LAYER_NAME, name),
                                          .is_private = !(l->needs.public_layers >> i & 1),
                                          .copies = s->deployment.spec.copies,
                                          .days = s->options.days};
        if (dsdn_zero32(l->manifest.layers[i].object))
            rc =
                client_layer_store(s->client, &l->manifest.layers[i], l->image.layers[i].path, &terms, error);
    }
    owned_mark_routine(s, false); /* a deployment that buys no contract has shown no total */
    if (!rc) client_layer_reads_pay(s->client, &s->layer_reads);
    owned_mark_routine(s, true);
    s->layer_reads.layer_cnt = 0;
    return agent_end_light(s->client, rc ? rc : set_manifest(l, error), error);
}

/* ---- deploying ---- */

static void mention_dotenv(const struct launch *l)
{
    const struct owned *s = &l->service;
    if (!settings_text(&l->project->settings, SETTING_BUILD_FILES) && !s->secrets.len && layout_has(l->project->dir, ".env") &&
        !layout_has(l->project->dir, ".env/"))
        agent_warn(
            s->client,
            TR(s->client,
               "warning: .env is left out; `dsdn secret set %s --from .env` gives its variables to the service"),
            s->name);
}

/* Rollbacks order deployments by their times, so the same version keeps its time. */
static enum owned_change set_time(struct owned *s, const struct deployment *old,
                                  const struct service_version *old_version)
{
    struct deployment *d = &s->deployment;
    bool same = s->deployed && !memcmp(old_version, &s->version, sizeof s->version) &&
                !memcmp(&old->intent, &d->intent, sizeof d->intent);
    same = same && old->tier == d->tier && old->max_cost == d->max_cost;
    if (same && !memcmp(old->origin, d->origin, sizeof d->origin)) {
        *d = *old;
        return OWNED_RESTART;
    }
    d->time_ms = same ? old->time_ms : MAX(clock_time(), old->time_ms + 1);
    return OWNED_VERSION;
}

/* The deployment's own bucket counts as two small files. */
static int measure_files(struct launch *l, const struct service_version *old, struct dsdn_error *error)
{
    struct owned *s = &l->service;
    int rc = owned_measure_files(s, &s->file_bytes, error);
    s->file_bytes += 2 * owned_paid_bytes(VERSION_FILE_MAX);
    if (rc || (rc = agent_begin_light(s->client, AGENT_READS, error))) return rc;
    reuse_layers(l, old);
    for (uint32_t i = 0; i < l->manifest.layer_cnt; i++)
        if (dsdn_zero32(l->manifest.layers[i].object))
            s->file_bytes += owned_paid_bytes(l->manifest.layers[i].size);
    return agent_end_light(s->client, DSDN_OK, error);
}

static int check_tier(struct owned *s, struct dsdn_error *error)
{
    int rc = agent_begin_light(s->client, AGENT_READS, error);
    return rc ? rc : agent_end_light(s->client, owned_check_tier(s, error), error);
}

/* It pays nothing. */
static int plan_launch(struct launch *l, const struct service_version *old, struct slot_plan *plan,
                       struct dsdn_error *error)
{
    struct owned *s = &l->service;
    const uint32_t first = l->image.base[0] ? 1 : 0; /* nodes fetch bases in advance */
    s->layer_reads = (struct layer_reads){.layers = l->manifest.layers + first, .layer_cnt = l->manifest.layer_cnt - first};
    if (!l->project->settings.numbers[SETTING_MEMORY])
        s->least_memory_mb = MAX(l->needs.memory_mb, SERVICE_MEMORY_MIN_MB);
    int rc = s->deployment.tier ? check_tier(s, error) : DSDN_OK;
    if (!rc && s->deployment.max_cost) rc = measure_files(l, old, error);
    return rc ? rc : owned_choose(s, plan, error);
}

static int launch(struct launch *l, struct replaced *old, struct deployment *d, struct dsdn_error *error)
{
    struct owned *s = &l->service;
    const struct service_version old_version = s->version;
    struct slot_plan plan;
    int rc = deploy_check_replaced(s->client, &s->options, l->project, old, d, error);
    s->deployment = *d;
    l->deployed = s->deployed ? &old_version : NULL;
    if (rc || (rc = owned_prepare(s, error))) return rc;
    shipped_open(&l->shipped, s);
    if ((rc = build(l, error))) return rc;
    mention_dotenv(l);
    if ((rc = owned_keep_present_files(s, &old->deployment, &old_version, error))) return rc;
    owned_mark_routine(s, true);
    rc = image_source_enable(&l->source, error);
    owned_mark_routine(s, false);
    if (rc || (rc = plan_launch(l, &old_version, &plan, error))) return rc;
    owned_mark_routine(s, true);
    deploy_stage(s->client, &s->options, DEPLOY_UPLOADING);
    if (!(rc = store_layers(l, &old_version, error))) {
        deploy_stage(s->client, &s->options, DEPLOY_SCHEDULING);
        deploy_stage(s->client, &s->options, DEPLOY_WAITING);
        rc = owned_roll_out(s, &plan, set_time(s, &old->deployment, &old_version), error);
    }
    owned_mark_routine(s, false);
    if (rc) return rc;
    if (s->version.is_sized && s->version.memory_mb != old_version.memory_mb)
        agent_warn(
            s->client,
            TR(s->client,
               "%s runs with %u MiB of memory, and later deployments begin with that; `memory` sets another size"),
            s->name, (unsigned)s->version.memory_mb);
    owned_warn_of_lost_files(s);
    owned_tell_one_disk(s);
    rc = owned_lock_out(s, error);
    *d = s->deployment;
    d->has_no_port = s->version.has_no_port;
    owned_tidy_layers(s, UINT64_MAX);
    owned_tell_limits(s);
    return rc;
}

int deploy_service(struct dsdn *client, const struct deploy_options *options, struct project *p,
                   struct replaced *old, struct deployment *d, struct dsdn_error *error)
{
    struct launch *l = calloc(1, sizeof *l);
    if (!l) return folder_no_memory(error);
    l->project = p;
    int rc = owned_open_current(&l->service, client, options, error);
    if (!rc)
        rc = image_source_open(&l->source, &(struct image_settings){.refresh = options->refresh},
                               &client->options, client, error);
    rc = owned_close(&l->service, rc ? rc : launch(l, old, d, error));
    shipped_close(&l->shipped);
    local_image_free(&l->image);
    image_source_close(&l->source);
    free(l);
    return rc;
}

/* ---- restoring ---- */

int owned_restart(struct owned *s, enum owned_change change, struct dsdn_error *error)
{
    struct slot_plan plan;
    int rc = owned_check_layers(s, error);
    if (!rc) rc = owned_choose(s, &plan, error);
    return rc ? rc : owned_roll_out(s, &plan, change, error);
}

/* A rollback is often urgent, so it goes on with the old times if the layer cannot be read.  Of the versions
 * of earlier releases, only those made from sources are known not to be models. */
static int date_restored(struct launch *l, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = l->service.client;
    const struct dsdn_image_manifest *m = &l->manifest;
    const bool has_files = version_has_files_id(m) || version_has_files_id(&l->shipped.deployed) ||
                           strcmp(m->folder, LOCAL_APP_FOLDER) == 0;
    if (!has_files || !dsdn_layer_is_private(&m->layers[version_own_layer(m)])) return DSDN_OK;
    const int rc = shipped_date(&l->shipped, &l->manifest, l->image.layers, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc)
        agent_warn(a, TR(a, "warning: the restored files keep their old times, so the program may go on using what it has made from the newer ones: %s"),
                   why.message);
    return DSDN_OK;
}

/* `version` is the one to restore. */
static int restore(struct launch *l, const struct service_version *version, struct dsdn_error *error)
{
    struct owned *s = &l->service;
    struct slot_plan plan;
    int rc = owned_check_layers(s, error);
    if (!rc) rc = dsdn_image_manifest_read((struct dsdn_view){version->manifest, version->manifest_len}, &l->manifest, error);
    if (rc || (rc = date_restored(l, error))) return rc;
    const struct dsdn_layer *own = &l->manifest.layers[version_own_layer(&l->manifest)];
    if (dsdn_zero32(own->object)) s->layer_reads = (struct layer_reads){.layers = own, .layer_cnt = 1};
    if ((rc = owned_choose(s, &plan, error))) return rc;
    owned_mark_routine(s, true);
    rc = store_layers(l, &l->shipped.version, error);
    owned_mark_routine(s, false);
    return rc ? rc : owned_roll_out(s, &plan, OWNED_VERSION, error);
}

static int roll_back(struct launch *l, struct service_version *version, struct deployment *d, struct dsdn_error *error)
{
    struct owned *s = &l->service;
    const struct dsdn *client = s->client;
    int rc = DSDN_OK;
    shipped_open(&l->shipped, s);
    if (s->deployed)
        memcpy(version->on, s->version.on, sizeof version->on); /* today's secrets go only to today's operators */
    if (s->deployed && keep_of(&s->version) && !keep_of(version))
        rc = keep_turn_on(version, keep_of(&s->version), error); /* a rollback does not turn keeping off */
    s->deployment = *d;
    s->version = *version;
    if (!rc) rc = owned_prepare(s, error);
    if (!rc && s->creates_data)
        agent_warn(client, TR(client, "warning: /data of %s is no longer stored, and starts empty"), s->name);
    if (!rc) rc = restore(l, version, error);
    if (rc == DSDN_E_INCOMPLETE && s->generation && !s->creates_data)
        agent_warn(client, TR(client, "if a later version has migrated /data, `dsdn service restore %s --at SNAPSHOT --with-code` brings back code and data together; `dsdn service snapshots %s` lists the snapshots"),
                   s->name, s->name);
    if (rc) return rc;
    rc = owned_lock_out(s, error);
    *d = s->deployment;
    d->has_no_port = s->version.has_no_port;
    owned_tell_limits(s);
    return rc;
}

int deploy_restore_service(struct dsdn *client, const struct deploy_options *options,
                           struct service_version *version, struct deployment *d, struct dsdn_error *error)
{
    struct launch *l = calloc(1, sizeof *l);
    if (!l) return folder_no_memory(error);
    int rc = owned_open(&l->service, client, options, true, error);
    rc = owned_close(&l->service, rc ? rc : roll_back(l, version, d, error));
    shipped_close(&l->shipped);
    free(l);
    return rc;
}
