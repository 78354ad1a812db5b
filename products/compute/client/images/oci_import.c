/* Converts a container image: skopeo fetches it, and umoci applies its layers. */
#include "products/compute/client/images/build.h"
#include "client/program_json.h"

#include "products/compute/client/images/model.h"
#include "products/compute/client/images/oci_format.h"
#include "log/store/system/remove_tree.h"
#include "log/text/number.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DOCUMENT_BYTES_MAX = 4 << 20 };

#define REGISTRY_PREFIX "docker://"

struct container {
    char reference[PATH_MAX];
    json_t *config;
};

static bool is_in_registry(const char *reference)
{
    return strncmp(reference, REGISTRY_PREFIX, strlen(REGISTRY_PREFIX)) == 0;
}

/* Stops a tool that writes far more than an image can hold, whatever the image declares.  An archive is
 * written twice. */
static int watch_writes(void *self, pid_t pid, struct dsdn_error *error)
{
    static const char label[] = "wchar: ";
    char path[32], counters[256] = "";
    (void)self;
    (void)snprintf(path, sizeof path, "/proc/%d/io", pid);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return DSDN_OK;
    const char *written = read(fd, counters, sizeof counters - 1) > 0 ? strstr(counters, label) : NULL;
    close(fd);
    return written ? build_check_size(strtoull(written + strlen(label), NULL, 10) / 2, 0, error) : DSDN_OK;
}

/* ---- skopeo ---- */

static int run_skopeo(struct image_builder *b, const char *reference, const char *const *command,
                      struct dsdn_text *output, struct dsdn_error *error)
{
    char temporary[PATH_MAX], failure[128];
    struct word_list arguments = {0};
    int rc = build_cache_scratch(b, temporary, error);
    (void)snprintf(failure, sizeof failure, "cannot read the image %.100s", reference);
    word_list_extend(&arguments,
                     WORDS("skopeo", "--override-os=linux", "--override-arch=amd64", "--tmpdir", temporary));
    word_list_extend(&arguments, command);
    const struct build_step step = {.failure = failure,
                                    .code = is_in_registry(reference) ? DSDN_E_IO : DSDN_E_MALFORMED,
                                    .process = {.arguments = (const char *const *)arguments.items,
                                                .folder = ".",
                                                .output = output,
                                                .watch = watch_writes}};
    if (!rc)
        rc =
            arguments.failed ? dsdn_fail_errno(error, ENOMEM, "starting skopeo") : build_run(b, &step, error);
    word_list_free(&arguments);
    (void)dsdn_remove_tree(temporary, NULL);
    return rc;
}

enum document { MANIFEST, CONFIG_AS_OCI, CONFIG_AS_WRITTEN };

static int inspect(struct image_builder *b, const char *reference, enum document part, json_t **document,
                   struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, DOCUMENT_BYTES_MAX, 0);
    int rc = run_skopeo(b, reference,
                        WORDS("inspect", part == MANIFEST ? "--config=false" : "--config",
                              part == CONFIG_AS_OCI ? "--raw=false" : "--raw", reference,
                              oci_reference_is_loopback(reference) ? "--tls-verify=false" : NULL),
                        &text, error);
    *document = NULL;
    if (!rc && (program_json_read(reference, text.bytes, text.len, document, NULL) || !json_is_object(*document)))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the manifest or configuration of %.200s is not valid JSON",
                       reference);
    dsdn_text_free(&text);
    return rc;
}

/* skopeo unpacks a whole archive before it reads any of it. */
static int check_file(const char *reference, struct dsdn_error *error)
{
    char path[PATH_MAX];
    struct stat status;
    const char *name = reference + strcspn(reference, ":") + 1;
    (void)snprintf(path, sizeof path, "%.*s", (int)strcspn(name, ":"), name);
    if (stat(path, &status)) return dsdn_fail_errno(error, errno, "cannot read the image %.200s", path);
    return build_check_size((uint64_t)status.st_size, 0, error);
}

/* Replaces the tag or digest of a registry's image. */
static void pin(char reference[PATH_MAX], const char *hash)
{
    const char *name = basename(reference);
    const size_t len = (size_t)(name - reference) + strcspn(name, ":@");
    (void)snprintf(reference + len, PATH_MAX - len, "@sha256:%s", hash);
}

/* Refuses what it can before any layer is fetched. */
static int describe(struct image_builder *b, struct container *c, struct dsdn_error *error)
{
    json_t *manifest = NULL;
    int rc = is_in_registry(c->reference) ? DSDN_OK : check_file(c->reference, error);
    if (!rc) rc = inspect(b, c->reference, MANIFEST, &manifest, error);
    const char *chosen = oci_index_choose(manifest);
    if (chosen && is_in_registry(c->reference)) {
        pin(c->reference, chosen);
        json_decref(manifest);
        rc = inspect(b, c->reference, MANIFEST, &manifest, error);
    }
    if (!rc) rc = oci_manifest_check(manifest, error);
    json_decref(manifest);
    return rc ? rc : inspect(b, c->reference, CONFIG_AS_OCI, &c->config, error);
}

/* skopeo drops the members that OCI lacks, such as Docker's Healthcheck.  Docker's oldest format has no
 * configuration but the converted one. */
static int read_config(struct image_builder *b, const struct container *c, struct local_image *image,
                       struct dsdn_error *error)
{
    json_t *written = NULL, *config = json_deep_copy(c->config);
    json_t *settings = json_object_get(config, "config");
    if (!config) return dsdn_fail_errno(error, ENOMEM, "describing the image");
    if (!inspect(b, c->reference, CONFIG_AS_WRITTEN, &written, NULL))
        (void)json_object_update_missing(settings, json_object_get(written, "config")); /* either may be NULL */
    const int rc = oci_config_read(config, image, error);
    for (size_t i = 0; !rc && i < image->warnings.cnt; i++)
        client_notice(b->options, DSDN_NOTICE_WARNING, "%s", image->warnings.items[i]);
    json_decref(written);
    json_decref(config);
    return rc;
}

/* Copies the image to the layout WORK/oci, in a compression that umoci reads. */
static int fetch(struct image_builder *b, const struct container *c, const char *work, json_t **manifest,
                 struct dsdn_error *error)
{
    char copy[PATH_MAX + 16];
    json_t *config = NULL;
    (void)snprintf(copy, sizeof copy, "oci:%s/oci:image", work);
    int rc = run_skopeo(b, c->reference,
                        WORDS("copy", "--quiet", "--remove-signatures", "--retry-times=2",
                              "--dest-compress-format=gzip", c->reference, copy,
                              oci_reference_is_loopback(c->reference) ? "--src-tls-verify=false" : NULL),
                        NULL, error);
    if (!rc) rc = inspect(b, copy, CONFIG_AS_OCI, &config, error);
    if (!rc && !json_equal(json_object_get(config, "rootfs"), json_object_get(c->config, "rootfs")))
        rc = dsdn_fail(error, DSDN_E_AGAIN, "%.200s changed while it was fetched; try again", c->reference);
    json_decref(config);
    if (!rc) rc = inspect(b, copy, MANIFEST, manifest, error);
    return rc ? rc : oci_manifest_check(*manifest, error);
}

/* ---- unpacking ---- */

static bool is_user(const struct passwd *entry, const char *user)
{
    char name[LOGIN_NAME_MAX];
    uint64_t id = 0;
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(user, ":"), user);
    return !*name || text_number(name, &id) ? entry->pw_uid == id : strcmp(entry->pw_name, name) == 0;
}

/* Sets the fact "home" to the home folder of the image's User.  Links could lead out of the image, and are
 * not followed. */
static int note_home(const char *root, const json_t *config, json_t *facts, struct dsdn_error *error)
{
    const char *user = json_string_value(json_object_get(json_object_get(config, "config"), "User"));
    char path[PATH_MAX], line[PATH_MAX];
    struct stat status;
    struct passwd entry, *found = NULL;
    if (client_path(root, "etc", path, NULL) || lstat(path, &status) || !S_ISDIR(status.st_mode))
        return DSDN_OK;
    if (client_path(root, "etc/passwd", path, NULL) || lstat(path, &status) || !S_ISREG(status.st_mode))
        return DSDN_OK;
    FILE *file = fopen(path, "re");
    if (!file) return dsdn_fail_errno(error, errno, "reading %.200s", path);
    int cause;
    while (!(cause = fgetpwent_r(file, &entry, line, sizeof line, &found)) && !is_user(found, user ? user : ""))
        continue;
    (void)fclose(file);
    if (cause && cause != ENOENT) return dsdn_fail_errno(error, cause, "reading the image's /etc/passwd");
    if (found && json_object_set_new(facts, "home", json_string(found->pw_dir)))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the image's /etc/passwd has an invalid home folder");
    return DSDN_OK;
}

static void set_default_home(struct word_list *environment, const char *home)
{
    for (size_t i = 0; i < environment->cnt; i++)
        if (strncmp(environment->items[i], "HOME=", strlen("HOME=")) == 0) return;
    word_list_add(environment, "HOME=%s", home ? home : "/");
}

static int unpack(const struct image_builder *b, const char *work, const char *root, struct dsdn_error *error)
{
    char unpacked[PATH_MAX];
    struct stat status;
    const struct build_step umoci = {
        .failure = "cannot unpack the image",
        .code = DSDN_E_MALFORMED,
        .process = {.arguments = WORDS("umoci", "--log=error", "unpack", "--rootless", "--image", "oci:image",
                                       "bundle"),
                    .folder = work,
                    .watch = watch_writes}};
    int rc = client_path(work, "bundle/rootfs", unpacked, error);
    if (!rc) rc = build_run(b, &umoci, error);
    if (rc) return rc;
    if (lstat(unpacked, &status) || !S_ISDIR(status.st_mode))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the image's root is not a folder");
    return chmod(unpacked, 0755) || rename(unpacked, root)
               ? dsdn_fail_errno(error, errno, "moving %.200s", unpacked)
               : DSDN_OK;
}

/* ---- images that extend a base ---- */

static bool read_marker(const char *root, char name[LOCAL_NAME_CAP])
{
    char path[PATH_MAX];
    const int fd =
        client_path(root, BASE_MARKER, path, NULL) ? -1 : open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return false;
    const ssize_t len = read(fd, name, LOCAL_NAME_CAP - 1);
    close(fd);
    name[len > 0 ? len : 0] = 0;
    return *name && !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-")];
}

/* The fact "extends" names the base, and "below" has the hash of its layer, or "" if there is no such base.
 * "difference" is true if that layer is needed. */
static int subtract_base(struct image_builder *b, const char *work, const char *root, const char *name,
                         json_t *facts, struct dsdn_error *error)
{
    char tree[PATH_MAX] = "", missing[PATH_MAX] = "", hash[65] = "";
    struct local_image base;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int unusable = local_image_of_base(b, name, &base, &why);
    if (!unusable) dsdn_hex_encode(base.layers[0].hash, 32, hash);
    if (!unusable) unusable = build_extract_base(b, &base, work, tree, &why);
    local_image_free(&base);
    if (unusable == DSDN_E_INTERRUPTED) return dsdn_fail(error, unusable, "stopped");
    const int rc = unusable ? DSDN_OK : tree_subtract(root, tree, missing, error);
    if (unusable)
        client_notice(b->options, DSDN_NOTICE_WARNING,
                      "the image is stored whole, because its base %s cannot be used: %s", name, why.message);
    if (*missing)
        client_notice(b->options, DSDN_NOTICE_WARNING,
                      "the image is stored whole, because it lacks %s of the base %s", missing, name);
    if (json_object_update_new(facts, json_pack("{ss,ss,sb}", "extends", name, "below", hash, "difference",
                                                !unusable && !*missing)))
        return dsdn_fail_errno(error, ENOMEM, "describing the image");
    return rc;
}

/* Gives the image the base that its layer needs.  False: the layer was compared with another version of that
 * base. */
static bool attach_base(struct image_builder *b, const json_t *facts, struct local_image *image)
{
    const char *name = json_string_value(json_object_get(facts, "extends")),
               *below = json_string_value(json_object_get(facts, "below"));
    char hash[65] = "";
    struct local_image base;
    if (!name || !below) return true;
    if (!local_image_of_base(b, name, &base, NULL)) dsdn_hex_encode(base.layers[0].hash, 32, hash);
    const bool is_current = strcmp(hash, below) == 0;
    if (is_current && json_is_true(json_object_get(facts, "difference"))) {
        memcpy(image->base, base.base, sizeof base.base);
        memcpy(image->platform, base.platform, sizeof base.platform);
        image->layers[0] = base.layers[0];
        image->layer_cnt = image->base_layer_cnt = 1;
    }
    local_image_free(&base);
    return is_current;
}

/* ---- the image ---- */

static int convert(struct image_builder *b, const void *input, const char *work, struct built *out,
                   struct dsdn_error *error)
{
    const struct container *c = input;
    /* Python checks its compiled files against the times of their sources. */
    const struct tree_style style = {.time = TREE_TIME, .keep_file_times = true, .keep_modes = true};
    char root[PATH_MAX], base[LOCAL_NAME_CAP];
    struct tree_summary summary;
    json_t *manifest = NULL;
    int rc = client_path(work, "root", root, error);
    if (!rc) rc = fetch(b, c, work, &manifest, error);
    if (!rc) rc = build_measure_layers(b, work, json_object_get(manifest, "layers"), error);
    json_decref(manifest);
    if (!rc) rc = unpack(b, work, root, error);
    if (!rc) rc = tree_normalize(root, style, &summary, error);
    if (!rc) rc = note_home(root, c->config, out->facts, error);
    if (!rc && read_marker(root, base)) rc = subtract_base(b, work, root, base, out->facts, error);
    return rc ? rc : build_layer(b, work, style, &out->layer, error);
}

static int add_layers(struct image_builder *b, const struct container *c, struct local_image *image,
                      struct dsdn_error *error)
{
    struct layer_recipe recipe = {
        .title = "a layer from the container image", .again = b->refresh, .make = convert, .input = c};
    struct built built;
    char *config = json_dumps(c->config, JSON_SORT_KEYS);
    if (!config) return dsdn_fail_errno(error, ENOMEM, "describing the image");
    recipe_depends_on_text(&recipe, "oci 1");
    recipe_depends_on_text(&recipe, config); /* it has the hashes of the layers, which umoci verifies */
    free(config);
    int rc = build_cache_make(b, &recipe, &built, error);
    if (!rc && !attach_base(b, built.facts, image)) {
        json_decref(built.facts);
        recipe.again = true;
        rc = build_cache_make(b, &recipe, &built, error);
        if (!rc && !attach_base(b, built.facts, image))
            rc = dsdn_fail(error, DSDN_E_AGAIN, "the image's base changed meanwhile; try again");
    }
    set_default_home(&image->environment, json_string_value(json_object_get(built.facts, "home")));
    json_decref(built.facts);
    return rc ? rc : build_add_layer(image, &built.layer, error);
}

int local_image_of_reference(struct image_builder *b, const char *reference, struct local_image *image,
                             struct dsdn_error *error)
{
    struct container c = {0};
    *image = (struct local_image){0};
    if (strncmp(reference, MODEL_PREFIX, strlen(MODEL_PREFIX)) == 0)
        return local_image_of_model(b, ".", reference + strlen(MODEL_PREFIX), image, error);
    if (!local_image_is_reference(reference) ||
        snprintf(c.reference, sizeof c.reference, "%s", reference) >= PATH_MAX)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "'%.100s' is not an image; use docker://, oci:, oci-archive: or docker-archive:", reference);
    int rc = build_needs(WORDS("skopeo", "umoci", "mkfs.erofs", "tar"), error);
    if (!rc) rc = describe(b, &c, error);
    if (!rc) rc = read_config(b, &c, image, error);
    if (!rc) rc = add_layers(b, &c, image, error);
    json_decref(c.config);
    return rc ? rc : build_check_image(image, error);
}
