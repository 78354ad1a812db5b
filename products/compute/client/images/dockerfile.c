/* Builds a Dockerfile with the user's container tool, and converts the result like any other image. */
#include "products/compute/client/images/build.h"
#include "products/compute/client/images/context.h"
#include "products/storage/patterns/exclusions.h"

#include "log/lines.h"
#include "log/store/system/remove_tree.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum { IMAGE_ID_MAX = 256, NAMES_CAP = 200 };

/* Writes the image's ID to the file `id` beside the context. */
static int build(const struct image_builder *b, const char *tool, const char *folder, const char *dockerfile,
                 const char *context, struct dsdn_error *error)
{
    char failure[2 * LOCAL_NAME_CAP], path[PATH_MAX], file[PATH_MAX];
    struct word_list arguments = {0};
    if (client_path(folder, dockerfile, path, NULL) || !realpath(path, file))
        return dsdn_fail_errno(error, errno, "reading %.200s", dockerfile);
    (void)snprintf(failure, sizeof failure, "%s cannot build %.80s", tool, dockerfile);
    word_list_extend(&arguments,
                     WORDS(tool, "build", "--platform=linux/amd64", "--file", file, "--iidfile", "../id"));
    /* Only Docker's format obeys SHELL, and only with layers is an unchanged step not repeated. */
    if (strcmp(tool, "docker") != 0) word_list_extend(&arguments, WORDS("--format=docker", "--layers"));
    if (b->refresh) word_list_add(&arguments, "--no-cache");
    word_list_add(&arguments, ".");
    const struct build_step step = {
        .failure = failure,
        .code = DSDN_E_USAGE,
        .process = {.arguments = (const char *const *)arguments.items, .folder = context}};
    client_notice(b->options, DSDN_NOTICE_INFO, "building %s with %s", dockerfile, tool);
    const int rc =
        arguments.failed ? dsdn_fail_errno(error, ENOMEM, "starting %s", tool) : build_run(b, &step, error);
    word_list_free(&arguments);
    return rc;
}

/* ---- what is left out ---- */

/* Whether a text has this path, or one below it, as a whole word. */
static bool mentions(const char *text, const char *name)
{
    static const char borders[] = " \t\r\n\"'`/:,*[]=";
    const size_t len = strlen(name) - (name[strlen(name) - 1] == '/');
    for (const char *at = text; (at = memmem(at, strlen(at), name, len)); at++)
        if ((at == text || strchr(borders, at[-1])) && strchr(borders, at[len])) return true;
    return false;
}

/* The tool's own list applies even if it is private, or a link.  *text is for free(). */
static int copy_ignore_files(const char *folder, const char *context, char **text, struct dsdn_error *error)
{
    for (const char *const *name = WORDS(".dockerignore", ".containerignore"); *name; name++) {
        char from[PATH_MAX], to[PATH_MAX];
        int rc = client_path(folder, *name, from, error);
        if (rc || (rc = client_path(context, *name, to, error))) return rc;
        if (access(from, F_OK)) continue;
        (void)unlink(to);
        if ((rc = tree_copy_file(from, to, error))) return rc;
        if (!*text) (void)dsdn_lines_read(to, EXCLUSIONS_FILE_MAX, text, NULL);
    }
    return DSDN_OK;
}

/* It spares the user the names that no build misses, and those that the tool would leave out too. */
static void name_left_out(const struct image_builder *b, const struct word_list *names, const char *ignored)
{
    char text[NAMES_CAP] = "";
    size_t cnt = 0;
    for (size_t i = 0; i < names->cnt; i++) {
        const char *name = names->items[i];
        const size_t len = strlen(text);
        if (context_matches(WORDS(".git*", "*.dsdnignore", "*.DS_Store", ".idea/", ".vscode/"), name) ||
            (ignored && mentions(ignored, name)))
            continue;
        (void)snprintf(text + len, sizeof text - len, "%s%s", cnt++ ? ", " : "", name);
    }
    if (cnt)
        client_notice(b->options, DSDN_NOTICE_WARNING,
                      "the build does not get %s (%zu in all); `" CONTEXT_SETTING
                      "` in dsdn.yaml lists exceptions",
                      text, cnt);
}

static int build_from_copy(const struct image_builder *b, const char *tool, const char *folder,
                           const char *dockerfile, const char *work, bool *needs_private,
                           struct dsdn_error *error)
{
    char context[PATH_MAX], *ignored = NULL;
    struct word_list left_out = {0};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = client_path(work, "context", context, error);
    if (!rc) rc = context_copy((struct build_context){folder, b->build_files}, context, &left_out, error);
    if (!rc) rc = copy_ignore_files(folder, context, &ignored, error);
    if (!rc) name_left_out(b, &left_out, ignored);
    if (!rc && build(b, tool, folder, dockerfile, context, &why)) rc = client_fail(error, &why);
    for (size_t i = 0; why.code == DSDN_E_USAGE && i < left_out.cnt && !*needs_private; i++) {
        const char *name = left_out.items[i];
        *needs_private = strcmp(name, dockerfile) != 0 && mentions(why.message, name) &&
                         !(ignored && mentions(ignored, name));
        if (!*needs_private) continue;
        client_notice(b->options, DSDN_NOTICE_WARNING, "%s", why.message);
        rc = context_refuse(name, error);
    }
    word_list_free(&left_out);
    free(ignored);
    return rc;
}

/* ---- the image ---- */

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
                              struct local_image *image, bool *needs_private, struct dsdn_error *error)
{
    char work[PATH_MAX] = "", id_file[PATH_MAX], reference[PATH_MAX + LOCAL_NAME_CAP];
    const char *const *tool = WORDS("buildah", "podman", "docker");
    *image = (struct local_image){0};
    *needs_private = false;
    while (*tool && !build_has_tool(*tool)) tool++;
    if (!*tool)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "%.100s needs buildah, podman or docker; on Debian, run `apt install buildah`",
                         dockerfile);
    int rc = build_needs(WORDS("skopeo", "umoci", "mkfs.erofs"), error);
    if (!rc) rc = build_cache_scratch(b, work, error);
    if (!rc) rc = client_path(work, "id", id_file, error);
    if (!rc) rc = build_from_copy(b, *tool, folder, dockerfile, work, needs_private, error);
    if (!rc) rc = save(b, *tool, id_file, work, error);
    (void)snprintf(reference, sizeof reference, "docker-archive:%s/image.tar", work);
    if (!rc) rc = local_image_of_reference(b, reference, image, error);
    (void)dsdn_remove_tree(work, NULL);
    return rc;
}
