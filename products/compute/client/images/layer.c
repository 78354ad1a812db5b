/* From a folder to an EROFS file, and back. */
#include "products/compute/client/images/build.h"

#include "products/compute/runtimes/image/run.h"
#include "products/compute/images/layer.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

/* A virtual machine maps a file without copying it only if the file has whole blocks.  That is worth this
 * much padding. */
enum { PADDING_PERCENT_MAX = 12 };

int build_check_size(uint64_t bytes, uint64_t file_cnt, struct dsdn_error *error)
{
    if (bytes > DSDN_LAYER_BYTES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "the image is too large: a layer holds at most %" PRIu64 " GiB, unpacked",
                         DSDN_LAYER_BYTES_MAX >> 30);
    if (file_cnt > DSDN_LAYER_INODES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image is too large: a layer holds at most %u files",
                         DSDN_LAYER_INODES_MAX);
    return DSDN_OK;
}

static int run_mkfs(const struct image_builder *b, const char *work, const struct tree_summary *tree,
                    struct dsdn_error *error)
{
    char epoch[48], user[32], group[32];
    /* Unlike -T, this keeps older times. */
    (void)snprintf(epoch, sizeof epoch, "SOURCE_DATE_EPOCH=%jd", (intmax_t)tree->newest);
    (void)snprintf(user, sizeof user, "--force-uid=%u", DSDN_GUEST_USER);
    (void)snprintf(group, sizeof group, "--force-gid=%u", DSDN_GUEST_USER);
    const bool whole_blocks = tree->padding_bytes * 100 <= tree->bytes * PADDING_PERCENT_MAX;
    const char *layout = whole_blocks ? "-Eforce-inode-extended,noinline_data" : "-Eforce-inode-extended";
    const struct build_step mkfs = {.failure = "mkfs.erofs cannot make a layer",
                                    .process = {.arguments = WORDS("mkfs.erofs", "--quiet", "-x-1",
                                                                   "-U00000000-0000-0000-0000-000000000000",
                                                                   user, group, layout, "layer", "root"),
                                                .environment = WORDS(epoch),
                                                .folder = work}};
    return build_run(b, &mkfs, error);
}

int build_layer(struct image_builder *b, const char *work, struct tree_style style, struct local_layer *layer,
                struct dsdn_error *error)
{
    char root[PATH_MAX], file[PATH_MAX];
    struct tree_summary tree = {0};
    int rc = client_path(work, "root", root, error);
    if (!rc) rc = client_path(work, "layer", file, error);
    if (!rc) rc = tree_normalize(root, style, &tree, error);
    if (!rc) rc = build_check_size(tree.bytes, 0, error);
    if (!rc) rc = run_mkfs(b, work, &tree, error);
    if (!rc) rc = dsdn_layer_check(file, error);
    return rc ? rc : build_cache_add(b, file, layer, error);
}

int build_extract_base(struct image_builder *b, const struct local_image *base, const char *work,
                       char folder[PATH_MAX], struct dsdn_error *error)
{
    if (base->base_layer_cnt != 1)
        return dsdn_fail(error, DSDN_E_FORMAT, "the base %s has several layers", base->base);
    struct local_layer layer = base->layers[0];
    int rc = client_path(work, "base", folder, error);
    if (!rc) rc = local_layer_fetch(b, &layer, error);
    if (!rc) rc = dsdn_run_extract(&(struct dsdn_run_layer){layer.path, folder}, NULL, error);
    if (!rc && chmod(folder, 0755)) rc = dsdn_fail_errno(error, errno, "opening %.200s", folder);
    return rc;
}
