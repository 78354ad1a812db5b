#include "products/compute/client/images/oci_format.h"

#include "products/compute/client/images/build.h"
#include "products/compute/client/images/model.h"
#include "log/typed.h"
#include "products/compute/images/manifest.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <strings.h>

enum { OCI_LAYERS_MAX = 256, HASH_DIGITS = 64, WARNINGS_MAX = 16, REAL_TIME_MIN = 34, REAL_TIME_MAX = 64 };

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static const char *text_at(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

bool local_image_is_reference(const char *text)
{
    return after(text, "docker://") || after(text, "oci:") || after(text, "oci-archive:") ||
           after(text, "docker-archive:") || after(text, MODEL_PREFIX);
}

bool oci_reference_is_loopback(const char *reference)
{
    char host[LOCAL_NAME_CAP];
    uint8_t address[4];
    const char *name = after(reference, "docker://");
    if (!name || !strchr(name, '/')) return false;
    (void)snprintf(host, sizeof host, "%.*s", (int)strcspn(name, ":/"), name);
    return strcmp(host, "localhost") == 0 ||
           (inet_pton(AF_INET, host, address) == 1 && address[0] == IN_LOOPBACKNET);
}

static bool is_our_platform(const json_t *platform)
{
    return strcmp(text_at(platform, "os"), "linux") == 0 &&
           strcmp(text_at(platform, "architecture"), "amd64") == 0;
}

/* ---- the members of a configuration; `value` is never empty ---- */

static int read_words(const json_t *words, const char *key, struct word_list *list, struct dsdn_error *error)
{
    const bool are_variables = strcmp(key, "Env") == 0;
    bool valid = json_is_array(words);
    if (json_array_size(words) >= DSDN_IMAGE_STRINGS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image's %s has more than %u entries", key,
                         DSDN_IMAGE_STRINGS_MAX - 1);
    for (size_t i = 0; valid && i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        valid = word && (!are_variables || (*word != '=' && strchr(word, '=')));
        if (valid && are_variables) word_list_set(list, word);
        if (valid && !are_variables) word_list_add(list, "%s", word);
    }
    return valid ? DSDN_OK
                 : dsdn_fail(error, DSDN_E_MALFORMED, "the image's %s is not a list of %s", key,
                             are_variables ? "NAME=VALUE" : "strings");
}

static int read_entrypoint(json_t *value, struct local_image *image, struct dsdn_error *error)
{
    const int rc = read_words(value, "Entrypoint", &image->command, error);
    if (image->command.cnt == 1 && !*image->command.items[0])
        word_list_free(&image->command); /* ENTRYPOINT [""] */
    return rc;
}

static int read_arguments(json_t *value, struct local_image *image, struct dsdn_error *error)
{
    return read_words(value, "Cmd", &image->default_arguments, error);
}

static int read_environment(json_t *value, struct local_image *image, struct dsdn_error *error)
{
    return read_words(value, "Env", &image->environment, error);
}

static int read_folder(json_t *value, struct local_image *image, struct dsdn_error *error)
{
    const char *folder = json_string_value(value);
    if (!folder) return dsdn_fail(error, DSDN_E_MALFORMED, "the image's WorkingDir is not a path");
    if (snprintf(image->folder, sizeof image->folder, "/%s", folder + (*folder == '/')) >= PATH_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image's WorkingDir is longer than %d bytes",
                         PATH_MAX - 1);
    return DSDN_OK;
}

static int read_ports(json_t *value, struct local_image *image, struct dsdn_error *error)
{
    (void)error;
    for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at)) {
        char *protocol;
        const long port = strtol(json_object_iter_key(at), &protocol, 10);
        if (port < 1 || port > UINT16_MAX || (*protocol && strcmp(protocol, "/tcp") != 0)) continue;
        if (!image->port || port < image->port) image->port = (uint16_t)port;
    }
    return DSDN_OK;
}

static int read_volumes(json_t *value, struct local_image *image, struct dsdn_error *error)
{
    if (!json_is_object(value))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the image's Volumes is not a set of paths");
    if (json_object_size(value) >= DSDN_IMAGE_STRINGS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image has more than %u volumes",
                         DSDN_IMAGE_STRINGS_MAX - 1);
    for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at))
        word_list_add(&image->volumes, "%s", json_object_iter_key(at));
    return DSDN_OK;
}

/* Takes "SIGQUIT", "quit", "3", "SIGRTMIN+3" and "RTMAX-1".  Returns 0 for any other text. */
static int signal_number(const char *text)
{
    char name[LOCAL_NAME_CAP];
    const char *bare = strncasecmp(text, "SIG", strlen("SIG")) == 0 ? text + strlen("SIG") : text;
    for (int number = 1; number <= REAL_TIME_MAX; number++) {
        (void)snprintf(name, sizeof name, "%d", number);
        if (strcmp(text, name) == 0) return number;
        if (sigabbrev_np(number) && strcasecmp(bare, sigabbrev_np(number)) == 0) return number;
        if (number < REAL_TIME_MIN) continue;
        (void)snprintf(name, sizeof name, number == REAL_TIME_MIN ? "RTMIN" : "RTMIN+%d",
                       number - REAL_TIME_MIN);
        if (strcasecmp(bare, name) == 0) return number;
        (void)snprintf(name, sizeof name, number == REAL_TIME_MAX ? "RTMAX" : "RTMAX-%d",
                       REAL_TIME_MAX - number);
        if (strcasecmp(bare, name) == 0) return number;
    }
    return 0;
}

static int read_stop_signal(json_t *value, struct local_image *image, struct dsdn_error *error)
{
    const int number = json_is_string(value) ? signal_number(json_string_value(value)) : 0;
    (void)error;
    if (!number)
        word_list_add(&image->warnings, "the image's StopSignal names no signal, so a service gets SIGTERM");
    image->stop_signal = number == SIGTERM ? 0 : number;
    return DSDN_OK;
}

static int read_health_check(json_t *value, struct local_image *image, struct dsdn_error *error)
{
    const char *kind = json_string_value(json_array_get(json_object_get(value, "Test"), 0));
    (void)error;
    if (kind && strcmp(kind, "NONE") != 0)
        word_list_add(&image->warnings, "the image's Healthcheck is not run; a service is checked at the "
                                        "path that `health` in dsdn.yaml names");
    return DSDN_OK;
}

/* The members of the OCI specification and of Docker's.  One with neither `read` nor `instead` is harmless. */
static const struct member {
    const char *name;
    int (*read)(json_t *value, struct local_image *image, struct dsdn_error *error);
    const char *instead; /* what applies in its place */
} members[] = {
    {"Entrypoint", .read = read_entrypoint},
    {"Cmd", .read = read_arguments},
    {"Env", .read = read_environment},
    {"WorkingDir", .read = read_folder},
    {"ExposedPorts", .read = read_ports},
    {"Volumes", .read = read_volumes},
    {"StopSignal", .read = read_stop_signal},
    {"Healthcheck", .read = read_health_check},
    {"StopTimeout", .instead = "a service gets 10 seconds to stop"},
    {"Memory", .instead = "the run or service has its own limit"},
    {"MemorySwap", .instead = "there is no swap"},
    {"CpuShares", .instead = "the run or service has its own processors"},
    {"NetworkDisabled", .instead = "only a service with `outbound` reaches other hosts"},
    /* There is one user, who owns every file.  oci_import.c takes HOME from this. */
    {.name = "User"},
    /* Descriptions, and what applies only to builds or to Windows. */
    {.name = "Labels"},
    {.name = "Image"},
    {.name = "OnBuild"},
    {.name = "Shell"},
    {.name = "ArgsEscaped"},
    /* Left over from the container that built the image.  Docker does not inherit them either. */
    {.name = "Hostname"},
    {.name = "Domainname"},
    {.name = "MacAddress"},
    {.name = "AttachStdin"},
    {.name = "AttachStdout"},
    {.name = "AttachStderr"},
    {.name = "OpenStdin"},
    {.name = "StdinOnce"},
    {.name = "Tty"},
};

static bool is_empty(const json_t *value)
{
    if (json_is_string(value)) return !json_string_length(value);
    if (json_is_array(value)) return !json_array_size(value);
    if (json_is_object(value)) return !json_object_size(value);
    return json_is_integer(value) ? !json_integer_value(value) : json_is_null(value) || json_is_false(value);
}

/* Container runtimes match the names in any case. */
static int read_member(const char *name, json_t *value, struct local_image *image, struct dsdn_error *error)
{
    const struct member *m = members, *const end = members + sizeof members / sizeof *members;
    char shown[LOCAL_NAME_CAP];
    while (m < end && strcasecmp(m->name, name) != 0) m++;
    if (is_empty(value)) return DSDN_OK;
    if (m < end && m->read) return m->read(value, image, error);
    const char *instead = m < end ? m->instead : "this release does not know it";
    (void)snprintf(shown, sizeof shown, "%s", name);
    shown[dsdn_shown(shown, strlen(shown))] = 0;
    if (instead && image->warnings.cnt < WARNINGS_MAX)
        word_list_add(&image->warnings, "the image's %s is ignored: %s", shown, instead);
    return DSDN_OK;
}

/* ---- documents ---- */

static int refuse_platform(const json_t *config, struct dsdn_error *error)
{
    char platform[LOCAL_NAME_CAP];
    if (!*text_at(config, "architecture"))
        return dsdn_fail(error, DSDN_E_MALFORMED, "this is not a container image: it names no architecture");
    (void)snprintf(platform, sizeof platform, "%.20s/%.20s", text_at(config, "os"),
                   text_at(config, "architecture"));
    platform[dsdn_shown(platform, strlen(platform))] = 0;
    return dsdn_fail(error, DSDN_E_FORMAT,
                     "the image is for %s, but nodes run x86-64 Linux; build it with --platform linux/amd64",
                     platform);
}

int oci_config_read(const json_t *config, struct local_image *image, struct dsdn_error *error)
{
    json_t *settings = json_object_get(config, "config");
    int rc = DSDN_OK;
    if (!is_our_platform(config)) return refuse_platform(config, error);
    if (!json_array_size(json_object_get(json_object_get(config, "rootfs"), "diff_ids")))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the image has no layers");
    (void)snprintf(image->folder, sizeof image->folder, "/");
    image->port = 0;
    image->stop_signal = 0;
    for (void *at = json_object_iter(settings); !rc && at; at = json_object_iter_next(settings, at))
        rc = read_member(json_object_iter_key(at), json_object_iter_value(at), image, error);
    if (!rc && image->warnings.failed) rc = dsdn_fail_errno(error, ENOMEM, "describing the image");
    return rc ? rc : build_check_image(image, error);
}

const char *oci_descriptor_hash(const json_t *descriptor)
{
    const char *hash = after(text_at(descriptor, "digest"), "sha256:");
    return hash && strspn(hash, "0123456789abcdef") == HASH_DIGITS && !hash[HASH_DIGITS] ? hash : NULL;
}

const char *oci_index_choose(const json_t *index)
{
    const json_t *manifests = json_object_get(index, "manifests");
    for (size_t i = 0; i < json_array_size(manifests); i++) {
        const json_t *manifest = json_array_get(manifests, i);
        if (is_our_platform(json_object_get(manifest, "platform"))) return oci_descriptor_hash(manifest);
    }
    return NULL;
}

int oci_manifest_check(const json_t *manifest, struct dsdn_error *error)
{
    const json_t *layers = json_object_get(manifest, "layers");
    uint64_t bytes = 0;
    int rc = DSDN_OK;
    if (json_array_size(layers) > OCI_LAYERS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image has more than %d layers", OCI_LAYERS_MAX);
    for (size_t i = 0; !rc && i < json_array_size(layers); i++) {
        const json_t *layer = json_array_get(layers, i);
        const json_int_t size = json_integer_value(json_object_get(layer, "size"));
        if (!oci_descriptor_hash(layer))
            return dsdn_fail(error, DSDN_E_MALFORMED, "layer %zu of the image has no SHA-256 digest", i + 1);
        bytes += size > 0 ? (uint64_t)size : 0;
        rc = build_check_size(bytes, 0, error);
    }
    return rc;
}
