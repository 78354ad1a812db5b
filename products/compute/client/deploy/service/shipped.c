#include "products/compute/client/deploy/service/shipped.h"

#include "products/compute/client/deploy/service/keep.h"
#include "client/light.h"
#include "products/compute/client/work/layers.h"
#include "products/storage/patterns/exclusions.h"

#include <assert.h>

/* ---- the deployed layers ---- */

static int download(void *self, const struct local_layer *layer, const char *path, struct dsdn_error *error)
{
    const struct shipped *sh = self;
    struct dsdn *a = sh->service->client;
    assert(dsdn_equal32(layer->hash, sh->fetching->hash));
    const int rc = agent_begin_light(a, AGENT_READS, error);
    return rc ? rc : agent_end_light(a, client_layer_save(a, sh->fetching, path, error), error);
}

static int fetch(struct shipped *sh, const struct dsdn_layer *stored, struct local_layer *layer,
                 struct dsdn_error *error)
{
    *layer = (struct local_layer){.size = stored->size};
    memcpy(layer->hash, stored->hash, sizeof layer->hash);
    sh->fetching = stored;
    owned_mark_routine(sh->service, true);
    const int rc = local_layer_fetch(&sh->cache, layer, error);
    owned_mark_routine(sh->service, false);
    return rc;
}

void shipped_open(struct shipped *sh, struct owned *service)
{
    const struct service_version *v = &sh->version;
    *sh = (struct shipped){
        .service = service,
        .version = service->version,
        .cache = {.options = &service->client->options, .fetch_layer = download, .self = sh}};
    if (!service->deployed ||
        dsdn_image_manifest_read((struct dsdn_view){v->manifest, v->manifest_len}, &sh->deployed, NULL))
        sh->deployed = (struct dsdn_image_manifest){.layer_cnt = 0};
}

void shipped_close(struct shipped *sh)
{
    for (size_t i = 0; i < DSDN_IMAGE_LAYERS_MAX; i++) layer_files_close(&sh->files[i]);
    image_builder_close(&sh->cache);
}

static bool has_same_files(const struct shipped *sh, const struct dsdn_image_manifest *manifest)
{
    char id[VERSION_FILES_ID_LEN + 1], deployed[VERSION_FILES_ID_LEN + 1];
    if (!sh->deployed.layer_cnt) return false;
    version_files_id(manifest, id);
    version_files_id(&sh->deployed, deployed);
    return strcmp(id, deployed) == 0;
}

/* Layers correspond by their distance from the own one.  The public ones are bases and models. */
int shipped_replaced(struct shipped *sh, const struct dsdn_image_manifest *manifest, uint32_t layer,
                     const char *path, const struct layer_files **files, struct dsdn_error *error)
{
    struct local_layer local;
    *files = NULL;
    if (!sh->deployed.layer_cnt) return DSDN_OK;
    const uint32_t own = version_own_layer(manifest), i = version_own_layer(&sh->deployed) + layer - own;
    if (i >= sh->deployed.layer_cnt || !dsdn_layer_is_private(&sh->deployed.layers[i])) return DSDN_OK;
    const bool is_same = layer == own && has_same_files(sh, manifest);
    int rc = DSDN_OK;
    if (!sh->files[i].is_open && !is_same) rc = fetch(sh, &sh->deployed.layers[i], &local, error);
    if (!rc && !sh->files[i].is_open)
        rc = layer_files_open(&sh->files[i], is_same ? path : local.path, error);
    if (rc) layer_files_close(&sh->files[i]);
    if (!rc) *files = &sh->files[i];
    return rc;
}

/* ---- dating ---- */

static int keeps_deployed_layer(struct shipped *sh, const struct dsdn_image_manifest *manifest, bool *keeps,
                                struct dsdn_error *error)
{
    struct dsdn *a = sh->service->client;
    *keeps = false;
    if (!has_same_files(sh, manifest)) return DSDN_OK;
    const int rc = agent_begin_light(a, AGENT_READS, error);
    if (rc) return rc;
    *keeps = owned_is_stored(sh->service, sh->deployed.layers[version_own_layer(&sh->deployed)].object);
    return agent_end_light(a, DSDN_OK, error);
}

/* Without the deployed layer, all files count as changed, which costs a program only some compiling. */
static int date_layer(struct shipped *sh, const struct dsdn_image_manifest *manifest,
                      struct local_layer *layer, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = sh->service->client;
    const struct layer_files *earlier = NULL;
    const uint32_t own = version_own_layer(manifest);
    int rc = *layer->path ? DSDN_OK : fetch(sh, &manifest->layers[own], layer, error);
    if (rc) return rc;
    if (!has_same_files(sh, manifest)) rc = shipped_replaced(sh, manifest, own, layer->path, &earlier, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc) agent_warn(a, TR(a, "warning: cannot read the files of the deployed version: %s"), why.message);
    return local_layer_date(&sh->cache, layer, earlier, clock_time() / 1000 + 1, error);
}

int shipped_date(struct shipped *sh, struct dsdn_image_manifest *manifest, struct local_layer *layers,
                 struct dsdn_error *error)
{
    const uint32_t own = version_own_layer(manifest);
    struct dsdn_layer *layer = &manifest->layers[own];
    char id[VERSION_FILES_ID_LEN + 1], hash[65];
    bool keeps;
    version_files_id(manifest, id);
    int rc = keeps_deployed_layer(sh, manifest, &keeps, error);
    if (!rc && !keeps) rc = date_layer(sh, manifest, &layers[own], error);
    if (rc) return rc;
    if (keeps) {
        *layer = sh->deployed.layers[version_own_layer(&sh->deployed)];
    } else if (!dsdn_equal32(layer->hash, layers[own].hash)) {
        *layer = (struct dsdn_layer){.size = layers[own].size};
        memcpy(layer->hash, layers[own].hash, sizeof layer->hash);
    }
    dsdn_hex_encode(layer->hash, sizeof layer->hash, hash);
    (void)snprintf(sh->variable, sizeof sh->variable, VERSION_FILES_ID "=%s", id);
    const bool is_dated = strncmp(hash, id, VERSION_FILES_ID_LEN) != 0;
    if (!is_dated) version_drop_files_id(manifest);
    if (!is_dated || version_has_files_id(manifest)) return DSDN_OK;
    return dsdn_image_list_add(manifest->environment, sh->variable, error);
}

/* ---- what the program has written ---- */

/* A service that does not run has no guest to ask. */
static bool list_written(const struct shipped *sh, struct written *w)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct owned *s = sh->service;
    const struct dsdn *a = s->client;
    const int rc = s->listed.place_cnt ? owned_list_written(s, w, &why) : DSDN_E_NOT_FOUND;
    if (rc && rc != DSDN_E_NOT_FOUND)
        agent_warn(a, TR(a, "warning: cannot list the files that the program has changed: %s"), why.message);
    return !rc;
}

int shipped_check_folders(struct shipped *sh, const struct word_list *folders, struct dsdn_error *error)
{
    static const char app[] = LOCAL_APP_FOLDER "/";
    struct written w = {.cnt = 0};
    if (!folders->cnt || !sh->deployed.layer_cnt || version_has_files_id(&sh->deployed) ||
        sh->service->options.force)
        return DSDN_OK;
    const bool is_listed = list_written(sh, &w);
    int rc = DSDN_OK;
    for (size_t i = 0; is_listed && !rc && i < w.cnt; i++)
        for (size_t j = 0; !rc && j < folders->cnt && strncmp(w.files[i].path, app, strlen(app)) == 0; j++)
            if (strcmp(w.files[i].path + strlen(app), folders->items[j]) == 0)
                rc = dsdn_fail(
                    error, DSDN_E_USAGE,
                    "the empty folder %.150s is now deployed, where the program has put a link or a file; "
                    "list the folder in " EXCLUSIONS_FILE ", or deploy it with --force",
                    folders->items[j]);
    written_free(&w);
    return rc;
}
