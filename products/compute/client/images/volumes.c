/* Puts an image's volumes and stop signal into its command and environment, where a service's guest finds
 * them (products/compute/guest/streams.h).  They are thus part of the manifest, and follow it through
 * rollbacks and moves. */
#include "products/compute/client/images/build.h"

#include "products/compute/client/images/path.h"
#include "products/compute/guest/streams.h"
#include "log/json.h"
#include "log/typed.h"

#include <errno.h>
#include <stdlib.h>

enum { VOLUME_PATH_MAX = 255 };

static bool is_within(const char *path, const char *folder)
{
    const size_t len = strlen(folder);
    return strncmp(path, folder, len) == 0 && (!path[len] || path[len] == '/');
}

void image_path_clean(const char *path, char *out)
{
    size_t at = 0;
    for (size_t len; *(path += strspn(path, "/")); path += len) {
        len = strcspn(path, "/");
        if (len == 2 && strncmp(path, "..", len) == 0) {
            while (at && out[--at] != '/') continue;
        } else if (len != 1 || *path != '.') {
            out[at++] = '/';
            memcpy(out + at, path, len);
            at += len;
        }
    }
    out[at] = 0;
}

static int add_path(const struct image_builder *b, const char *declared, struct word_list *paths,
                    struct dsdn_error *error)
{
    char path[VOLUME_PATH_MAX + 2], shown[VOLUME_PATH_MAX + 1];
    (void)snprintf(shown, sizeof shown, "%s", declared);
    shown[dsdn_shown(shown, strlen(shown))] = 0;
    if (strcmp(shown, declared) != 0 || strchr(declared, ':'))
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "cannot keep the volume %.100s: a volume's path has at most %d bytes, and neither "
                         "colons nor control characters",
                         shown, VOLUME_PATH_MAX);
    image_path_clean(declared, path);
    if (!*path)
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "cannot keep the volume '%s', which is the whole image; declare the folders that "
                         "hold data",
                         shown);
    if (is_within(path, "/proc") || is_within(path, "/sys") || is_within(path, "/dev"))
        client_notice(b->options, DSDN_NOTICE_WARNING,
                      "the volume %s is not kept, because that folder belongs to the system", path);
    else
        word_list_add(paths, "%s", path);
    return DSDN_OK;
}

static int by_name(const void *left, const void *right)
{
    return strcmp(*(char *const *)left, *(char *const *)right);
}

/* The guest attaches the volumes in this order, so a folder must precede those within it. */
static void list_paths(const struct image_builder *b, struct word_list *paths, struct dsdn_text *variable,
                       bool *outside_data)
{
    if (paths->cnt) qsort(paths->items, paths->cnt, sizeof *paths->items, by_name);
    for (size_t i = 0; i < paths->cnt; i++) {
        const char *path = paths->items[i];
        if (i && strcmp(path, paths->items[i - 1]) == 0) continue;
        dsdn_text_format(variable, "%s%s", i ? ":" : DSDN_GUEST_VOLUMES "=", path);
        if (is_within(path, "/data")) continue;
        *outside_data = true;
        client_notice(b->options, DSDN_NOTICE_INFO,
                      "the volume %s is kept in /data/volumes%s, and is filled from the image only the first "
                      "time",
                      path, path);
    }
}

static void add_guard(struct word_list *command)
{
    struct word_list guarded = {.failed = command->failed};
    word_list_add(&guarded, DSDN_GUEST_VOLUMES_GUARD);
    word_list_extend(&guarded, (const char *const *)command->items);
    word_list_free(command);
    *command = guarded;
}

int local_image_for_service(const struct image_builder *b, struct local_image *image,
                            struct dsdn_error *error)
{
    struct word_list paths = {0};
    struct dsdn_text variable;
    char stop[sizeof DSDN_GUEST_STOP_SIGNAL + 16];
    bool outside_data = false;
    int rc = DSDN_OK;
    dsdn_text_init(&variable, DSDN_IMAGE_MANIFEST_MAX, 0);
    for (size_t i = 0; !rc && i < image->volumes.cnt; i++)
        rc = add_path(b, image->volumes.items[i], &paths, error);
    if (!rc && (paths.failed || image->volumes.failed))
        rc = dsdn_fail_errno(error, ENOMEM, "describing the image");
    if (!rc) list_paths(b, &paths, &variable, &outside_data);
    if (!rc) rc = dsdn_text_status(&variable, error);
    if (!rc && variable.len) word_list_set(&image->environment, variable.bytes);
    if (!rc && outside_data) add_guard(&image->command);
    (void)snprintf(stop, sizeof stop, DSDN_GUEST_STOP_SIGNAL "=%d", image->stop_signal);
    if (!rc && image->stop_signal) word_list_set(&image->environment, stop);
    dsdn_text_free(&variable);
    word_list_free(&paths);
    return rc ? rc : build_check_image(image, error);
}
