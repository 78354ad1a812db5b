/* Writes a base as a container image, for users to extend. */
#include "products/compute/client/images/build.h"

#include "products/compute/client/images/oci_format.h"

#include <errno.h>

#define CREATED "2026-01-01T00:00:00Z" /* TREE_TIME */

static int run(const struct image_builder *b, const char *folder, const char *const *arguments,
               struct dsdn_error *error)
{
    return build_run(b,
                     &(struct build_step){.failure = "cannot export the base",
                                          .process = {.arguments = arguments, .folder = folder}},
                     error);
}

static int configure(const struct image_builder *b, const struct local_image *base, const char *work,
                     struct dsdn_error *error)
{
    struct word_list arguments = {0};
    word_list_extend(&arguments, WORDS("umoci", "config", "--image=oci:base", "--no-history", "--os=linux",
                                       "--architecture=amd64", "--created", CREATED));
    for (size_t i = 0; i < base->environment.cnt; i++)
        word_list_add(&arguments, "--config.env=%s", base->environment.items[i]);
    const int rc = arguments.failed ? dsdn_fail_errno(error, ENOMEM, "starting umoci")
                                    : run(b, work, (const char *const *)arguments.items, error);
    word_list_free(&arguments);
    return rc;
}

/* Makes the layout WORK/oci. */
static int make_layout(struct image_builder *b, const struct local_image *base, const char *work,
                       struct dsdn_error *error)
{
    char tree[PATH_MAX] = "";
    int rc = build_extract_base(b, base, work, tree, error);
    if (!rc)
        rc = run(b, work,
                 WORDS("tar", "-cf", "base.tar", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                       "--mtime", CREATED, "-C", tree, "."),
                 error);
    if (!rc) rc = run(b, work, WORDS("umoci", "init", "--layout=oci"), error);
    if (!rc) rc = run(b, work, WORDS("umoci", "new", "--image=oci:base"), error);
    if (!rc)
        rc = run(
            b, work,
            WORDS("umoci", "raw", "add-layer", "--image=oci:base", "--history.created", CREATED, "base.tar"),
            error);
    return rc ? rc : configure(b, base, work, error);
}

int local_base_export(struct image_builder *b, const char *name, const char *reference,
                      struct dsdn_error *error)
{
    char work[PATH_MAX], layout[PATH_MAX + 16];
    struct local_image base = {0};
    if (!local_image_is_reference(reference))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "'%.100s' is not an image; use oci:FOLDER:TAG, oci-archive:FILE, docker-archive:FILE:NAME or docker://",
            reference);
    int rc = build_needs(WORDS("skopeo", "umoci", "tar"), error);
    if (!rc) rc = local_image_of_base(b, name, &base, error);
    if (!rc) rc = build_cache_scratch(b, work, error);
    if (!rc) rc = make_layout(b, &base, work, error);
    local_image_free(&base);
    if (rc) return rc;
    (void)snprintf(layout, sizeof layout, "oci:%s/oci:base", work);
    return run(b, ".",
               WORDS("skopeo", "--tmpdir", work, "copy", "--quiet", layout, reference,
                     oci_reference_is_loopback(reference) ? "--dest-tls-verify=false" : NULL),
               error);
}
