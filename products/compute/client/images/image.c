/* Assembles an image from its base and further layers. */
#include "products/compute/client/images/build.h"

#include "products/compute/images/manifest.h"

#include <errno.h>

_Static_assert(LOCAL_LAYERS_MAX == DSDN_IMAGE_LAYERS_MAX, "a local image must fit into a manifest");

void local_image_free(struct local_image *image)
{
    word_list_free(&image->command);
    word_list_free(&image->default_arguments);
    word_list_free(&image->environment);
    word_list_free(&image->volumes);
    word_list_free(&image->warnings);
    word_list_free(&image->local_packages);
}

int local_image_of_base(struct image_builder *b, const char *name, struct local_image *image,
                        struct dsdn_error *error)
{
    /* Refreshing an image does not rebuild its base. */
    const bool refresh = b->refresh;
    *image = (struct local_image){0};
    b->refresh = false;
    const int rc =
        b->find_base ? b->find_base(b->self, name, image, error) : local_base(b, name, image, error);
    b->refresh = refresh;
    (void)snprintf(image->base, sizeof image->base, "%s", name);
    (void)snprintf(image->folder, sizeof image->folder, "/");
    image->base_layer_cnt = image->layer_cnt;
    return rc ? rc : build_check_image(image, error);
}

int build_base_version(const struct local_image *base, const char *name, char version[LOCAL_NAME_CAP],
                       struct dsdn_error *error)
{
    const size_t name_len = strlen(name);
    for (const char *at = base->platform; *at; at += strcspn(at, " "), at += strspn(at, " ")) {
        if (strncmp(at, name, name_len) != 0 || at[name_len] != '=') continue;
        const char *digits = at + name_len + 1;
        (void)snprintf(version, LOCAL_NAME_CAP, "%.*s", (int)strspn(digits, "0123456789."), digits);
        if (strchr(version, '.')) return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_FORMAT, "the base %s does not state its version of %s", base->base, name);
}

int build_add_layer(struct local_image *image, const struct local_layer *layer, struct dsdn_error *error)
{
    if (image->layer_cnt >= LOCAL_LAYERS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "an image has at most %d layers", LOCAL_LAYERS_MAX);
    image->layers[image->layer_cnt++] = *layer;
    return DSDN_OK;
}

int build_add_recipe(struct image_builder *b, const struct layer_recipe *recipe, struct local_image *image,
                     struct dsdn_error *error)
{
    struct built built;
    const int rc = build_cache_make(b, recipe, &built, error);
    json_decref(built.facts);
    return rc ? rc : build_add_layer(image, &built.layer, error);
}

/* Web servers derive ETags from a file's size and time.  With one fixed time, browsers would keep a file
 * after an edit that keeps its size, so the time is derived from the content. */
int build_add_sources(struct image_builder *b, const char *work, struct local_image *image,
                      struct dsdn_error *error)
{
    char root[PATH_MAX];
    uint8_t hash[32] = {0};
    struct local_layer layer = {.is_code = true};
    int rc = client_path(work, "root", root, error);
    if (!rc) rc = tree_hash(root, hash, error);
    const time_t age = hash[0] << 16 | hash[1] << 8 | hash[2];
    if (!rc) rc = build_layer(b, work, (struct tree_style){.time = TREE_TIME - age}, &layer, error);
    return rc ? rc : build_add_layer(image, &layer, error);
}

int build_check_image(const struct local_image *image, struct dsdn_error *error)
{
    const struct word_list *lists[] = {&image->command, &image->default_arguments, &image->environment, NULL};
    size_t bytes = 0;
    for (const struct word_list **list = lists; *list; list++) {
        if ((*list)->failed) return dsdn_fail_errno(error, ENOMEM, "describing the image");
        for (size_t i = 0; i < (*list)->cnt; i++) bytes += strlen((*list)->items[i]);
    }
    if (bytes <= DSDN_IMAGE_MANIFEST_MAX) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image's command and environment exceed %u KiB",
                     DSDN_IMAGE_MANIFEST_MAX >> 10);
}
