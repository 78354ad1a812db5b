/* Builds a Dockerfile with the user's container tool, and converts the result like any other image. */
#include "client/images/build.h"

#include "log/lines.h"
#include "log/store/remove_tree.h"

#include <errno.h>
#include <stdlib.h>

enum { IMAGE_ID_MAX = 256 };

static int build(const struct image_builder *b, const char *tool, const char *folder, const char *dockerfile,
                 const char *id_file, struct dsdn_error *error)
{
    char failure[2 * LOCAL_NAME_CAP];
    struct word_list arguments = {0};
    (void)snprintf(failure, sizeof failure, "%s cannot build %.80s", tool, dockerfile);
    word_list_extend(&arguments, WORDS(tool, "build", "--platform=linux/amd64", "--file", dockerfile,
                                       "--iidfile", id_file));
    /* Only Docker's format obeys SHELL, and only with layers is an unchanged step not repeated. */
    if (strcmp(tool, "docker") != 0) word_list_extend(&arguments, WORDS("--format=docker", "--layers"));
    if (b->refresh) word_list_add(&arguments, "--no-cache");
    word_list_add(&arguments, ".");
    const struct build_step step = {
        .failure = failure,
        .code = DSDN_E_USAGE,
        .process = {.arguments = (const char *const *)arguments.items, .folder = folder}};
    client_notice(b->options, DSDN_NOTICE_INFO, "building %s with %s", dockerfile, tool);
    const int rc =
        arguments.failed ? dsdn_fail_errno(error, ENOMEM, "starting %s", tool) : build_run(b, &step, error);
    word_list_free(&arguments);
    return rc;
}

/* Writes WORK/image.tar. */
static int save(const struct image_builder *b, const char *tool, const char *id_file, const char *work,
                struct dsdn_error *error)
{
    char *id = NULL;
    int rc = dsdn_lines_read(id_file, IMAGE_ID_MAX, &id, error);
    if (rc) return rc;
    id[strcspn(id, "\n")] = 0;
    const struct build_step step = {
        .failure = "cannot save the image that was built",
        .process = {.arguments = strcmp(tool, "buildah") == 0
                                     ? WORDS(tool, "push", "--quiet", id, "docker-archive:image.tar")
                                     : WORDS(tool, "save", "--output", "image.tar", id),
                    .folder = work}};
    rc = build_run(b, &step, error);
    free(id);
    return rc;
}

int local_image_of_dockerfile(struct image_builder *b, const char *folder, const char *dockerfile,
                              struct local_image *image, struct dsdn_error *error)
{
    char work[PATH_MAX] = "", id_file[PATH_MAX], reference[PATH_MAX + LOCAL_NAME_CAP];
    const char *const *tool = WORDS("buildah", "podman", "docker");
    *image = (struct local_image){0};
    while (*tool && !build_has_tool(*tool)) tool++;
    if (!*tool)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "%.100s needs buildah, podman or docker; on Debian, run `apt install buildah`",
                         dockerfile);
    int rc = build_needs(WORDS("skopeo", "umoci", "mkfs.erofs"), error);
    if (!rc) rc = build_cache_scratch(b, work, error);
    if (!rc) rc = client_path(work, "id", id_file, error);
    if (!rc) rc = build(b, *tool, folder, dockerfile, id_file, error);
    if (!rc) rc = save(b, *tool, id_file, work, error);
    (void)snprintf(reference, sizeof reference, "docker-archive:%s/image.tar", work);
    if (!rc) rc = local_image_of_reference(b, reference, image, error);
    (void)dsdn_remove_tree(work, NULL);
    return rc;
}
