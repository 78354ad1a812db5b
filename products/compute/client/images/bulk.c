#include "products/compute/client/images/bulk.h"

#include "products/compute/client/images/build.h"
#include "log/array.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <sys/stat.h>

enum {
    ENTRY_BYTES = 64,            /* that a file takes beside its name and content */
    SENT_REST_BYTES = 768 << 10, /* the largest rest that goes with each run */
};

/* ---- trees ---- */

int bulk_tree_add(struct bulk_tree *tree, const char *name, const char *source, struct dsdn_error *error)
{
    struct stat s = {0};
    if (source && stat(source, &s)) return dsdn_fail_errno(error, errno, "reading %.200s", source);
    const struct bulk_file file = {.name = strdup(name),
                                   .source = source ? strdup(source) : NULL,
                                   .size = (uint64_t)s.st_size,
                                   .version = {s.st_dev, s.st_ino, (uint64_t)s.st_size,
                                               (uint64_t)s.st_ctim.tv_sec, (uint64_t)s.st_ctim.tv_nsec}};
    if (!file.name || (source && !file.source) || !ARRAY_ADD(tree->files, tree->cnt, tree->cap, file)) {
        free(file.name);
        free(file.source);
        return dsdn_fail_errno(error, ENOMEM, "listing %.200s", name);
    }
    tree->bytes += file.size;
    if (!build_check_size(tree->bytes, tree->cnt, NULL)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_TOO_LARGE,
        "a local folder may have %u GiB and %u files; copy a larger one to a bucket with `dsdn sync`, "
        "and pass it with --dir dsdn://BUCKET",
        (unsigned)(DSDN_LAYER_BYTES_MAX >> 30), DSDN_LAYER_INODES_MAX);
}

void bulk_tree_free(struct bulk_tree *tree)
{
    for (size_t i = 0; i < tree->cnt; i++) {
        free(tree->files[i].name);
        free(tree->files[i].source);
    }
    free(tree->files);
    *tree = (struct bulk_tree){.target = tree->target};
}

/* ---- dividing ---- */

bool bulk_is_code(const char *name)
{
    static const char *const code[] = {"*.py", "*.js", "*.[cm]js", "*.ts",  "*.sh",      "*.[rR]", "*.jl",
                                       "*.rb", "*.pl", "*.lua",    "*.php", "dsdn.yaml", NULL};
    for (const char *const *pattern = code; *pattern; pattern++)
        if (fnmatch(*pattern, name, 0) == 0) return true;
    return false;
}

static bool is_data(const struct bulk_file *file)
{
    return file->source && !bulk_is_code(file->name);
}

static uint64_t weight_of(const struct bulk_file *file)
{
    return file->size + strlen(file->name) + ENTRY_BYTES;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct bulk_file *)a)->name, ((const struct bulk_file *)b)->name);
}

void bulk_tree_divide(struct bulk_tree *tree)
{
    uint64_t all = 0, small = 0;
    if (tree->cnt) qsort(tree->files, tree->cnt, sizeof *tree->files, by_name);
    for (size_t i = 0; i < tree->cnt; i++) {
        const struct bulk_file *file = &tree->files[i];
        if (!is_data(file)) continue;
        all += weight_of(file);
        if (file->size < BULK_FILE_BYTES) small += weight_of(file);
    }
    for (size_t i = 0; i < tree->cnt; i++) {
        struct bulk_file *file = &tree->files[i];
        file->is_bulk = is_data(file) && all > BULK_REST_BYTES &&
                        (file->size >= BULK_FILE_BYTES || small > BULK_REST_BYTES);
    }
}

bool bulk_tree_has_bulk(const struct bulk_tree *tree, const char *name)
{
    const struct bulk_file key = {.name = (char *)name};
    const struct bulk_file *file =
        tree->cnt ? bsearch(&key, tree->files, tree->cnt, sizeof key, by_name) : NULL;
    return file && file->is_bulk;
}

/* ---- layers ---- */

/* The bulk of a tree, or its rest. */
struct part {
    const struct bulk_tree *tree;
    bool is_bulk;
};

static int copy_part(struct part part, const char *folder, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < part.tree->cnt; i++) {
        const struct bulk_file *file = &part.tree->files[i];
        char path[PATH_MAX];
        if (file->is_bulk != part.is_bulk) continue;
        rc = (file->source ? tree_make_parents : tree_make_folder)(folder, file->name, path, error);
        if (!rc && file->source) rc = tree_copy_file(file->source, path, error);
    }
    return rc;
}

static int make_layer(struct image_builder *b, const void *input, const char *work, struct built *out,
                      struct dsdn_error *error)
{
    const struct part *part = input;
    char root[PATH_MAX], target[PATH_MAX];
    int rc = client_path(work, "root", root, error);
    if (!rc) rc = tree_make_folder(root, part->tree->target, target, error);
    if (!rc) rc = copy_part(*part, target, error);
    return rc ? rc : build_layer(b, work, (struct tree_style){.time = TREE_TIME}, &out->layer, error);
}

static bool is_below(const char *path, const char *folder)
{
    const size_t len = strlen(folder);
    return strncmp(path, folder, len) == 0 && (!path[len] || path[len] == '/');
}

/* Beneath the code it can be merged with the other layers that seldom change.  It stays on top if it may have
 * to replace a file of the code. */
static void sink_below_code(struct local_image *image, const char *target)
{
    if (strcmp(target, "/") == 0 || is_below(target, LOCAL_APP_FOLDER)) return;
    for (size_t i = image->layer_cnt - 1; i > image->base_layer_cnt && image->layers[i - 1].is_code; i--) {
        const struct local_layer code = image->layers[i - 1];
        image->layers[i - 1] = image->layers[i];
        image->layers[i] = code;
    }
}

static int add_part(struct image_builder *b, struct part part, struct local_image *image,
                    struct dsdn_error *error)
{
    char title[LOCAL_NAME_CAP];
    struct layer_recipe recipe = {.title = title, .again = b->refresh, .make = make_layer, .input = &part};
    bool is_empty = true;
    (void)snprintf(title, sizeof title, "the layer for the files in %.30s", part.tree->target);
    recipe_depends_on_text(&recipe, "bulk 1");
    recipe_depends_on_text(&recipe, part.tree->target);
    for (size_t i = 0; i < part.tree->cnt; i++) {
        const struct bulk_file *file = &part.tree->files[i];
        if (file->is_bulk != part.is_bulk) continue;
        recipe_depends_on_text(&recipe, file->name);
        recipe_depends_on(&recipe, file->version, sizeof file->version);
        is_empty = false;
    }
    if (is_empty) return DSDN_OK;

    int rc = build_needs(WORDS("mkfs.erofs"), error);
    if (!rc) rc = local_image_fit(b, image, LOCAL_LAYERS_MAX - 1, error);
    if (rc || (rc = build_add_recipe(b, &recipe, image, error))) return rc;
    image->layers[image->layer_cnt - 1].is_code = !part.is_bulk;
    if (part.is_bulk) sink_below_code(image, part.tree->target);
    return DSDN_OK;
}

int bulk_add_layer(struct image_builder *b, const struct bulk_tree *tree, struct local_image *image,
                   struct dsdn_error *error)
{
    return add_part(b, (struct part){tree, true}, image, error);
}

/* A folder of a layer would hide a link of the system, and a mount would hide the folder. */
static bool is_system_path(const char *target, const char *name)
{
    static const char *const folders[] = {"/bin", "/sbin", "/lib",     "/lib64",
                                          "/dev", "/proc", "/var/run", NULL};
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", strcmp(target, "/") == 0 ? "" : target, name);
    for (const char *const *folder = folders; *folder; folder++)
        if (is_below(path, *folder)) return true;
    return false;
}

int bulk_place(struct image_builder *b, struct bulk_tree *tree, struct local_image *image, const char *folder,
               struct dsdn_error *error)
{
    const struct part rest = {tree, false};
    uint64_t rest_bytes = 0;
    bool takes_layers = image != NULL;
    for (size_t i = 0; takes_layers && i < tree->cnt; i++)
        takes_layers = !is_system_path(tree->target, tree->files[i].name);
    if (!takes_layers) return copy_part(rest, folder, error);

    bulk_tree_divide(tree);
    for (size_t i = 0; i < tree->cnt; i++)
        rest_bytes += tree->files[i].is_bulk ? 0 : weight_of(&tree->files[i]);
    const int rc = bulk_add_layer(b, tree, image, error);
    if (rc) return rc;
    return rest_bytes > SENT_REST_BYTES ? add_part(b, rest, image, error) : copy_part(rest, folder, error);
}
