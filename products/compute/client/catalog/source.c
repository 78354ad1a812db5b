#include "products/compute/client/catalog/source.h"

#include "products/compute/client/catalog/publish.h"
#include "client/light.h"
#include "products/compute/runtimes/qemu/machine.h"
#include "views/address.h"

#include <stdlib.h>

enum { KEY_TEXT_CAP = 128 };

/* ---- catalogs ---- */

int image_source_publisher(const struct image_source *source, uint8_t publisher[32], struct dsdn_error *error)
{
    const char *named =
        source->settings.publisher ? source->settings.publisher : getenv(DSDN_CATALOG_VARIABLE);
    if (named && *named) return address_parse("--image-publisher", named, publisher, error);
    if (dsdn_catalog_default_publisher(&source->client->follower.genesis, follower_state(&source->client->follower), publisher)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "this network has no default publisher of images; name one with --image-publisher");
}

int image_source_load(struct image_source *source, const uint8_t object[32], struct dsdn_error *error)
{
    struct dsdn_buffer text = {0};
    if (!dsdn_zero32(object) && dsdn_equal32(object, source->catalog_object)) return DSDN_OK;
    memset(source->catalog, 0, sizeof *source->catalog);
    memset(source->catalog_object, 0, 32);
    if (dsdn_zero32(object)) return DSDN_OK;
    int rc = client_object_read(source->client, object, DSDN_CATALOG_BYTES_MAX, "the catalog of images",
                                &text, error);
    if (!rc) rc = dsdn_catalog_parse((struct dsdn_view){text.bytes, text.len}, source->catalog, error);
    if (!rc) memcpy(source->catalog_object, object, 32);
    dsdn_buffer_free(&text);
    return rc;
}

int image_source_read(struct image_source *source, const uint8_t publisher[32], struct dsdn_error *error)
{
    uint8_t object[32] = {0};
    const bool is_published = dsdn_catalog_locate(follower_state(&source->client->follower), publisher, object);
    int rc = is_published ? DSDN_OK : agent_require_full(source->client, error); /* publishing one is a write */
    return rc ? rc : image_source_load(source, object, error);
}

/* ---- published files ---- */

static const struct dsdn_layer *find_published(const struct image_source *source, const uint8_t hash[32])
{
    for (uint32_t i = 0; i < source->published_cnt; i++)
        if (dsdn_equal32(source->published[i].hash, hash)) return &source->published[i];
    return NULL;
}

static int remember(struct image_source *source, const struct dsdn_layer *stored, struct local_layer *local,
                    struct dsdn_error *error)
{
    *local = (struct local_layer){.size = stored->size};
    memcpy(local->hash, stored->hash, 32);
    if (find_published(source, stored->hash)) return DSDN_OK;
    if (source->published_cnt == IMAGE_SOURCE_FILES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "one command uses at most %d published layers",
                         IMAGE_SOURCE_FILES_MAX);
    source->published[source->published_cnt++] = *stored;
    return DSDN_OK;
}

static int fetch_layer(void *self, const struct local_layer *layer, const char *path,
                       struct dsdn_error *error)
{
    const struct image_source *source = self;
    const struct dsdn_layer *stored = find_published(source, layer->hash);
    struct dsdn *a = source->client;
    if (!a || !stored)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "a layer of the image is not on this machine");
    int rc = agent_begin_light(a, AGENT_READS, error);
    return rc ? rc
              : agent_end_light(
                    a,
                    client_object_save(a, stored->object, stored->size, "a file of the image", path, error),
                    error);
}

int image_source_fetch(struct image_source *source, const struct dsdn_layer *stored,
                       struct local_layer *local, struct dsdn_error *error)
{
    int rc = remember(source, stored, local, error);
    return rc ? rc : local_layer_fetch(&source->builder, local, error);
}

/* ---- bases ---- */

bool image_source_can_build(const char *name)
{
    const char *const *known = local_base_names;
    while (*known && strcmp(*known, name) != 0) known++;
    return *known != NULL;
}

static int provide_base(struct image_source *source, const uint8_t publisher[32], const char *name,
                        struct dsdn_error *error)
{
    struct local_image base = {.layer_cnt = 0};
    if (dsdn_catalog_base(source->catalog, name) || !image_source_can_build(name) ||
        !catalog_is_automatic(source, publisher))
        return DSDN_OK;
    int rc = local_base(&source->builder, name, &base, error);
    if (!rc)
        rc = catalog_publish_automatically(source, &(struct catalog_entry){.name = name, .base = &base},
                                           error);
    local_image_free(&base);
    return rc ? rc : image_source_read(source, publisher, error);
}

static int take_base(struct image_source *source, const struct dsdn_catalog_base *entry,
                     struct local_image *base, struct dsdn_error *error)
{
    char what[DSDN_CATALOG_NAME_CAP + 16];
    int rc = DSDN_OK;
    (void)snprintf(what, sizeof what, "the base %s", entry->name);
    (void)snprintf(base->platform, sizeof base->platform, "%s", entry->platform);
    for (const char *at = entry->environment; *at; at += strlen(at) + 1)
        word_list_set(&base->environment, at);
    base->layer_cnt = entry->layer_cnt;
    for (uint32_t i = 0; !rc && i < entry->layer_cnt; i++) {
        rc = client_layer_check(source->client, &entry->layers[i], what, error);
        if (!rc) rc = remember(source, &entry->layers[i], &base->layers[i], error);
    }
    return rc;
}

/* `named` is NAME or KEY/NAME. */
static int look_up_base(struct image_source *source, const char *named, struct local_image *base,
                        struct dsdn_error *error)
{
    const char *slash = strchr(named, '/'), *name = slash ? slash + 1 : named;
    char key[KEY_TEXT_CAP];
    uint8_t publisher[32];
    (void)snprintf(key, sizeof key, "%.*s", (int)strcspn(named, "/"), named);
    int rc = slash ? address_parse("the publisher in --base", key, publisher, error)
                   : image_source_publisher(source, publisher, error);
    if (!rc) rc = image_source_read(source, publisher, error);
    if (rc || (rc = provide_base(source, publisher, name, error))) return rc;
    const struct dsdn_catalog_base *entry = dsdn_catalog_base(source->catalog, name);
    if (entry) return take_base(source, entry, base, error);
    dsdn_hex_encode(publisher, 32, key);
    return dsdn_fail(
        error, DSDN_E_NOT_FOUND,
        "the account %s has published no base \"%.64s\"; see `dsdn image list`.  --base KEY/NAME uses anybody's base, and "
        "`dsdn image publish` makes your own",
        key, name);
}

static int find_base(void *self, const char *name, struct local_image *base, struct dsdn_error *error)
{
    struct image_source *source = self;
    if (source->settings.base) name = source->settings.base;
    if (!source->client) return local_base(&source->builder, name, base, error);
    int rc = agent_begin_light(source->client, AGENT_READS, error);
    return rc ? rc : agent_end_light(source->client, look_up_base(source, name, base, error), error);
}

/* ---- machines ---- */

static int provide_machine(struct image_source *source, const uint8_t publisher[32], uint32_t memory_mib,
                           struct dsdn_error *error)
{
    struct local_layer machine;
    if (!catalog_is_automatic(source, publisher)) return DSDN_OK;
    int rc =
        dsdn_machine_find_qemu(machine.path, sizeof machine.path, error); /* the nodes are on this machine */
    if (rc || dsdn_catalog_newest_machine(source->catalog, DSDN_MACHINE_VERSION, memory_mib)) return rc;
    rc = local_machine(&source->builder, memory_mib, &machine, error);
    if (!rc) rc = catalog_publish_automatically(source, &(struct catalog_entry){.machine = &machine}, error);
    return rc ? rc : image_source_read(source, publisher, error);
}

static int look_up_machine(struct image_source *source, uint32_t memory_mib, struct local_layer *machine,
                           struct dsdn_error *error)
{
    uint8_t publisher[32];
    int rc = image_source_publisher(source, publisher, error);
    if (!rc) rc = image_source_read(source, publisher, error);
    if (rc || (rc = provide_machine(source, publisher, memory_mib, error))) return rc;
    const struct dsdn_catalog_machine *entry =
        dsdn_catalog_newest_machine(source->catalog, DSDN_MACHINE_VERSION, memory_mib);
    if (!entry)
        return dsdn_fail(
            error, DSDN_E_NOT_FOUND,
            "an exact run needs a machine with %u MiB, and the catalog has none for this release; see `dsdn image list`, or use --fast",
            memory_mib);
    rc = client_layer_check(source->client, &entry->file, "the machine", error);
    return rc ? rc : remember(source, &entry->file, machine, error);
}

int image_source_machine(struct image_source *source, uint32_t memory_mib, struct local_layer *machine,
                         struct dsdn_error *error)
{
    if (!source->client) return local_machine(&source->builder, memory_mib, machine, error);
    int rc = agent_begin_light(source->client, AGENT_READS, error);
    return rc ? rc
              : agent_end_light(source->client, look_up_machine(source, memory_mib, machine, error), error);
}

static int enable(struct image_source *source, struct dsdn_error *error)
{
    struct dsdn *a = source->client;
    uint8_t publisher[32], catalog[32] = {0};
    if (!dsdn_catalog_default_publisher(&a->follower.genesis, follower_state(&a->follower), publisher) ||
        !catalog_is_automatic(source, publisher))
        return DSDN_OK;
    if (!dsdn_catalog_locate(follower_state(&a->follower), publisher, catalog)) {
        int rc = catalog_publish_automatically(source, NULL, error);
        if (rc) return rc;
        (void)dsdn_catalog_locate(follower_state(&a->follower), publisher, catalog);
    }
    return catalog_await_nodes(a, catalog, error);
}

int image_source_enable(struct image_source *source, struct dsdn_error *error)
{
    int rc = agent_begin_light(source->client, AGENT_PLANS, error);
    return rc ? rc : agent_end_light(source->client, enable(source, error), error);
}

/* ---- images ---- */

static int copy_words(const struct word_list *words, const char *list[DSDN_IMAGE_STRINGS_MAX + 1],
                      struct dsdn_error *error)
{
    int rc = words->failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an image") : DSDN_OK;
    for (size_t i = 0; !rc && i < words->cnt; i++) rc = dsdn_image_list_add(list, words->items[i], error);
    return rc;
}

int image_source_manifest(const struct image_source *source, const struct local_image *image,
                          struct dsdn_image_manifest *manifest, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len;
    *manifest = (struct dsdn_image_manifest){.folder = *image->folder ? image->folder : NULL,
                                             .layer_cnt = (uint32_t)image->layer_cnt};
    int rc = copy_words(&image->command, manifest->entrypoint, error);
    if (!rc) rc = copy_words(&image->default_arguments, manifest->arguments, error);
    if (!rc) rc = copy_words(&image->environment, manifest->environment, error);
    for (size_t i = 0; !rc && i < image->layer_cnt; i++) {
        const struct local_layer *local = &image->layers[i];
        const struct dsdn_layer *published = find_published(source, local->hash);
        manifest->layers[i] = published ? *published : (struct dsdn_layer){.size = local->size};
        memcpy(manifest->layers[i].hash, local->hash, 32);
        if (!published) rc = dsdn_layer_check(local->path, error);
    }
    if (!rc) rc = dsdn_image_manifest_write(manifest, &bytes, &len, error);
    free(bytes);
    return rc;
}

int image_source_quote(const struct image_source *source, const struct local_image *image,
                       const struct layer_terms *terms, struct dsdn_image_manifest *manifest,
                       struct dsdn_error *error)
{
    struct layer_bill bill = {.files = 0};
    int rc = local_image_may_leave(image, error);
    if (!rc) rc = image_source_manifest(source, image, manifest, error);
    for (uint32_t i = 0; !rc && i < manifest->layer_cnt; i++)
        if (dsdn_zero32(manifest->layers[i].object))
            rc = client_layer_bill(source->client, &manifest->layers[i], image->layers[i].path, terms, &bill,
                                   error);
    return rc ? rc : client_layer_afford(source->client, terms, &bill, error);
}

int image_source_store(struct image_source *source, const struct local_image *image,
                       const struct layer_terms *terms, struct dsdn_image_manifest *manifest,
                       struct dsdn_error *error)
{
    int rc = agent_begin_light(source->client, AGENT_WRITES, error);
    if (rc) return rc;
    rc = image_source_quote(source, image, terms, manifest, error);
    for (uint32_t i = 0; !rc && i < manifest->layer_cnt; i++)
        if (dsdn_zero32(manifest->layers[i].object))
            rc =
                client_layer_store(source->client, &manifest->layers[i], image->layers[i].path, terms, error);
    return agent_end_light(source->client, rc, error);
}

int image_source_open(struct image_source *source, const struct image_settings *settings,
                      const struct dsdn_options *options, struct dsdn *client, struct dsdn_error *error)
{
    *source = (struct image_source){.builder = {.options = options,
                                                .find_base = find_base,
                                                .fetch_layer = fetch_layer,
                                                .self = source,
                                                .refresh = settings->refresh},
                                    .client = client,
                                    .settings = *settings,
                                    .catalog = calloc(1, sizeof *source->catalog)};
    return source->catalog ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a catalog");
}

void image_source_close(struct image_source *source)
{
    image_builder_close(&source->builder);
    free(source->catalog);
    source->catalog = NULL;
}
