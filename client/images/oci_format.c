#include "client/images/oci_format.h"

#include "client/images/build.h"
#include "client/images/model.h"
#include "log/typed.h"
#include "sinks/images/manifest.h"

#include <arpa/inet.h>
#include <stdlib.h>

enum { OCI_LAYERS_MAX = 256, HASH_DIGITS = 64 };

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

static int read_words(const json_t *settings, const char *key, struct word_list *list,
                      struct dsdn_error *error)
{
    const json_t *words = json_object_get(settings, key);
    const bool are_variables = strcmp(key, "Env") == 0;
    bool valid = !words || json_is_null(words) || json_is_array(words);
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

static uint16_t lowest_tcp_port(json_t *ports)
{
    uint16_t lowest = 0;
    for (void *at = json_object_iter(ports); at; at = json_object_iter_next(ports, at)) {
        char *protocol;
        const long port = strtol(json_object_iter_key(at), &protocol, 10);
        if (port < 1 || port > UINT16_MAX || (*protocol && strcmp(protocol, "/tcp") != 0)) continue;
        if (!lowest || port < lowest) lowest = (uint16_t)port;
    }
    return lowest;
}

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
    const json_t *settings = json_object_get(config, "config");
    const char *folder = text_at(settings, "WorkingDir");
    if (!is_our_platform(config)) return refuse_platform(config, error);
    if (!json_array_size(json_object_get(json_object_get(config, "rootfs"), "diff_ids")))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the image has no layers");
    if (snprintf(image->folder, sizeof image->folder, "/%s", folder + (*folder == '/')) >= PATH_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image's WorkingDir is longer than %d bytes",
                         PATH_MAX - 1);
    image->port = lowest_tcp_port(json_object_get(settings, "ExposedPorts"));
    int rc = read_words(settings, "Entrypoint", &image->command, error);
    if (!rc) rc = read_words(settings, "Cmd", &image->default_arguments, error);
    if (!rc) rc = read_words(settings, "Env", &image->environment, error);
    if (image->command.cnt == 1 && !*image->command.items[0])
        word_list_free(&image->command); /* ENTRYPOINT [""] */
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
