/* merge.c: makes one layer of two, for an image that has more than a run may have (bulk.h). */
#include "products/compute/client/images/build.h"
#include "products/compute/client/images/bulk.h"
#include "log/store/system/remove_tree.h"
#include "products/compute/runtimes/image/run.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

/* As in an overlay, two folders join, and anything else of the upper layer replaces what is below. */
static int move_entry(void *lower, const FTSENT *entry, const char *name)
{
    char path[PATH_MAX];
    struct stat below;
    if (entry->fts_info == FTS_DP) return 0;
    if (client_path(lower, name, path, NULL)) return ENAMETOOLONG;
    if (!*name) return 0;
    const bool exists = lstat(path, &below) == 0, is_folder = entry->fts_info == FTS_D;
    if (exists && is_folder && S_ISDIR(below.st_mode)) return 0;
    if (exists && (S_ISDIR(below.st_mode) ? dsdn_remove_tree(path, NULL) : remove(path))) return EIO;
    if (!is_folder) return rename(entry->fts_path, path) ? errno : 0;
    return mkdir(path, 0700) || chmod(path, (entry->fts_statp->st_mode & ALLPERMS) | S_IRWXU) ? errno : 0;
}

static int make_merged(struct image_builder *b, const void *input, const char *work, struct built *out,
                       struct dsdn_error *error)
{
    const struct tree_style as_they_are = {.time = TREE_TIME, .keep_file_times = true, .keep_modes = true};
    const struct local_layer *pair = input;
    char lower[PATH_MAX], upper[PATH_MAX];
    int rc = client_path(work, "root", lower, error);
    if (!rc) rc = client_path(work, "upper", upper, error);
    if (!rc) rc = dsdn_run_extract(&(struct dsdn_run_layer){pair[0].path, lower}, NULL, error);
    if (!rc) rc = dsdn_run_extract(&(struct dsdn_run_layer){pair[1].path, upper}, NULL, error);
    if (!rc && chmod(lower, 0755)) rc = dsdn_fail_errno(error, errno, "opening %.200s", lower);
    if (!rc) rc = tree_walk(upper, move_entry, lower, error);
    return rc ? rc : build_layer(b, work, as_they_are, &out->layer, error);
}

static int merge(struct image_builder *b, struct local_image *image, size_t lower, struct dsdn_error *error)
{
    struct local_layer *pair = &image->layers[lower];
    struct layer_recipe recipe = {.title = "one layer of two", .make = make_merged, .input = pair};
    struct built built;
    recipe_depends_on_text(&recipe, "merged 1");
    recipe_depends_on(&recipe, pair[0].hash, sizeof pair[0].hash);
    recipe_depends_on(&recipe, pair[1].hash, sizeof pair[1].hash);
    const int rc = build_cache_make(b, &recipe, &built, error);
    json_decref(built.facts);
    if (rc) return rc;
    pair[0] = built.layer;
    image->layer_cnt--;
    memmove(pair + 1, pair + 2, (image->layer_cnt - lower - 1) * sizeof *pair);
    return DSDN_OK;
}

int local_image_fit(struct image_builder *b, struct local_image *image, size_t most, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = image->base_layer_cnt; !rc && image->layer_cnt > most && i + 1 < image->layer_cnt;) {
        const struct local_layer *pair = &image->layers[i];
        if (pair[0].is_code || pair[1].is_code || pair[0].size + pair[1].size > DSDN_LAYER_BYTES_MAX)
            i++;
        else
            rc = merge(b, image, i, error);
    }
    return rc;
}
