/* version.c: the file is a nonce, which is a keyed hash of the text, and a secret box with a JSON object. */
#include "products/compute/client/deploy/service/version.h"

#include "products/compute/client/images/image.h"
#include "log/json.h"
#include "log/json_value.h"
#include "products/storage/buckets/entry.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum { NONCE = crypto_secretbox_NONCEBYTES, OVERHEAD = NONCE + crypto_secretbox_MACBYTES };

#define NUMBERS(X) X(memory_mb) X(processors) X(max_price) X(hours) X(save_s) X(probe_s) X(start_s)
#define TEXTS(X)   X(outbound) X(health) X(on)
/* These are written only if they are set.  Release 0.2.0 would ignore them and restart the service without
 * them, so such a file has its manifest under another key. */
#define LATER_NUMBERS(X) X(has_no_port) X(disk_mb) X(save_limit)
#define LATER_TEXTS(X)   X(release) X(workers) X(schedule)
/* Release 0.2.0 may ignore these. */
#define OPTIONAL_NUMBERS(X) X(default_saves) X(is_sized)
#define LATER_MANIFEST   "manifest2"

int service_version_set_manifest(struct service_version *v, const struct dsdn_image_manifest *manifest,
                                 struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_image_manifest_write(manifest, &bytes, &len, error);
    if (rc) return rc;
    memset(v->manifest, 0, sizeof v->manifest);
    if (len <= sizeof v->manifest) memcpy(v->manifest, bytes, v->manifest_len = len);
    free(bytes);
    return len <= sizeof v->manifest
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_TOO_LARGE,
                           "the command and the variables of a service have at most %zu bytes",
                           sizeof v->manifest);
}

struct keys {
    uint8_t box[32], nonce[32];
};

static void derive_keys(const struct dsdn_sign_key *owner, struct keys *keys)
{
    static const uint8_t tag[] = "DSDN-service-version-v1";
    crypto_generichash((uint8_t *)keys, sizeof *keys, tag, sizeof tag - 1, owner->secret, 32);
}

static void write_members(const struct service_version *v, struct dsdn_text *t)
{
#define WRITE_NUMBER(name) dsdn_text_member_decimal(t, #name, v->name);
#define WRITE_TEXT(name)   dsdn_text_member_string(t, #name, v->name);
#define WRITE_LATER_NUMBER(name)                                                                             \
    if (v->name) is_later = true, WRITE_NUMBER(name)
#define WRITE_LATER_TEXT(name)                                                                               \
    if (*v->name) is_later = true, WRITE_TEXT(name)
#define WRITE_OPTIONAL_NUMBER(name) if (v->name) WRITE_NUMBER(name)
    bool is_later = false;
    dsdn_text_open(t, '{');
    LATER_NUMBERS(WRITE_LATER_NUMBER)
    LATER_TEXTS(WRITE_LATER_TEXT)
    dsdn_text_member_hex(t, is_later ? LATER_MANIFEST : "manifest", v->manifest, v->manifest_len);
    NUMBERS(WRITE_NUMBER)
    OPTIONAL_NUMBERS(WRITE_OPTIONAL_NUMBER)
    TEXTS(WRITE_TEXT)
    dsdn_text_close(t, '}');
}

int service_version_seal(const struct service_version *v, const struct dsdn_sign_key *owner,
                         struct dsdn_buffer *file, struct dsdn_error *error)
{
    struct dsdn_text t;
    struct keys keys;
    dsdn_text_init(&t, VERSION_FILE_MAX - OVERHEAD, 0);
    write_members(v, &t);
    int rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_buffer_reserve(file, OVERHEAD + t.len, error);
    if (!rc) {
        derive_keys(owner, &keys);
        crypto_generichash(file->bytes, NONCE, (uint8_t *)t.bytes, t.len, keys.nonce, sizeof keys.nonce);
        crypto_secretbox_easy(file->bytes + NONCE, (uint8_t *)t.bytes, t.len, file->bytes, keys.box);
        sodium_memzero(&keys, sizeof keys);
        file->len = OVERHEAD + t.len;
    }
    dsdn_text_free(&t);
    return rc;
}

static bool read_text(const json_t *value, char out[VERSION_TEXT_CAP])
{
    return json_is_string(value) &&
           snprintf(out, VERSION_TEXT_CAP, "%s", json_string_value(value)) < VERSION_TEXT_CAP;
}

static bool read_members(const json_t *root, struct service_version *v)
{
#define READ_NUMBER(name) good = good && dsdn_json_decimal(json_object_get(root, #name), false, &v->name);
#define READ_TEXT(name)   good = good && read_text(json_object_get(root, #name), v->name);
#define READ_LATER_NUMBER(name)                                                                              \
    if (json_object_get(root, #name)) READ_NUMBER(name)
#define READ_LATER_TEXT(name)                                                                                \
    if (json_object_get(root, #name)) READ_TEXT(name)
    const json_t *manifest = json_object_get(root, "manifest");
    if (!manifest) manifest = json_object_get(root, LATER_MANIFEST);
    v->manifest_len = json_string_length(manifest) / 2;
    bool good =
        v->manifest_len <= sizeof v->manifest && dsdn_json_hex(manifest, v->manifest, v->manifest_len);
    NUMBERS(READ_NUMBER)
    TEXTS(READ_TEXT)
    LATER_NUMBERS(READ_LATER_NUMBER)
    OPTIONAL_NUMBERS(READ_LATER_NUMBER)
    LATER_TEXTS(READ_LATER_TEXT)
    return good;
}

int service_version_open(struct dsdn_view file, const struct dsdn_sign_key *owner, struct service_version *v,
                         struct dsdn_error *error)
{
    struct dsdn_json_document document;
    struct keys keys;
    uint8_t *text = malloc(file.len + 1);
    if (!text) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the version of a service");
    memset(v, 0, sizeof *v);
    derive_keys(owner, &keys);
    bool loaded =
        file.len > OVERHEAD &&
        !crypto_secretbox_open_easy(text, file.bytes + NONCE, file.len - NONCE, file.bytes, keys.box) &&
        !dsdn_json_load(&document, text, file.len - OVERHEAD, NULL);
    bool good = loaded && read_members(document.root, v);
    if (loaded) dsdn_json_unload(&document);
    sodium_memzero(&keys, sizeof keys);
    free(text);
    return good
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_MALFORMED,
                           DEPLOY_VERSION " is missing, damaged, or another key's; deploy the project again");
}

/* ---- the own layer ---- */

/* The index of the variable that begins like this, or of the list's end. */
static size_t find_variable(const struct dsdn_image_manifest *m, const char *start)
{
    size_t i = 0;
    while (m->environment[i] && strncmp(m->environment[i], start, strlen(start)) != 0) i++;
    return i;
}

/* Only the hooks for the Python of a container image lie above it. */
uint32_t version_own_layer(const struct dsdn_image_manifest *m)
{
    assert(m->layer_cnt);
    const bool has_hooks = m->environment[find_variable(m, "PYTHONPATH=" LOCAL_PYTHON_HOOKS)];
    return m->layer_cnt - 1 - (has_hooks && m->layer_cnt > 1);
}

bool version_has_files_id(const struct dsdn_image_manifest *m)
{
    return m->environment[find_variable(m, VERSION_FILES_ID "=")];
}

void version_files_id(const struct dsdn_image_manifest *m, char id[VERSION_FILES_ID_LEN + 1])
{
    const char *variable = m->environment[find_variable(m, VERSION_FILES_ID "=")];
    memset(id, 0, VERSION_FILES_ID_LEN + 1);
    if (variable)
        (void)snprintf(id, VERSION_FILES_ID_LEN + 1, "%s", strchr(variable, '=') + 1);
    else
        dsdn_hex_encode(m->layers[version_own_layer(m)].hash, VERSION_FILES_ID_LEN / 2, id);
}

void version_drop_files_id(struct dsdn_image_manifest *m)
{
    for (size_t i = find_variable(m, VERSION_FILES_ID "="); m->environment[i]; i++)
        m->environment[i] = m->environment[i + 1];
}

/* ---- the code of a description ---- */

/* Writes a manifest in which the ID of its files stands for the own layer.  The caller frees *bytes. */
static bool write_undated(struct dsdn_view manifest, uint8_t **bytes, size_t *len)
{
    struct dsdn_image_manifest m;
    char id[VERSION_FILES_ID_LEN + 1];
    if (dsdn_image_manifest_read(manifest, &m, NULL) || !m.layer_cnt) return false;
    struct dsdn_layer *own = &m.layers[version_own_layer(&m)];
    version_files_id(&m, id);
    version_drop_files_id(&m);
    *own = (struct dsdn_layer){.size = own->size};
    memcpy(own->hash, id, sizeof own->hash);
    return !dsdn_image_manifest_write(&m, bytes, len, NULL);
}

static bool is_same_image(struct dsdn_view a, struct dsdn_view b)
{
    uint8_t *left = NULL, *right = NULL;
    size_t left_len, right_len;
    const bool is_same = !bucket_key_compare(a, b) ||
                         (write_undated(a, &left, &left_len) && write_undated(b, &right, &right_len) &&
                          left_len == right_len && memcmp(left, right, left_len) == 0);
    free(left);
    free(right);
    return is_same;
}

static bool equals(struct dsdn_view view, const char *text)
{
    return !bucket_key_compare(view, bucket_key_of(text));
}

/* Secrets are not part of a version, and a node of 0.2.0 is not told `health`. */
bool service_version_has_code(const struct service_version *v, const struct service_body *b)
{
    return is_same_image(b->manifest, (struct dsdn_view){v->manifest, v->manifest_len}) &&
           b->has_no_port == v->has_no_port && equals(b->release, v->release) &&
           equals(b->workers, v->workers) && equals(b->schedule, v->schedule);
}

static void set_text(char out[VERSION_TEXT_CAP], struct dsdn_view text)
{
    memset(out, 0, VERSION_TEXT_CAP);
    if (text.len) memcpy(out, text.bytes, MIN(text.len, VERSION_TEXT_CAP - 1));
}

void service_version_take_code(struct service_version *v, const struct service_body *b)
{
    assert(b->manifest.len <= sizeof v->manifest);
    memset(v->manifest, 0, sizeof v->manifest);
    memcpy(v->manifest, b->manifest.bytes, v->manifest_len = b->manifest.len);
    v->start_s = b->start_s;
    v->has_no_port = b->has_no_port;
    set_text(v->outbound, bucket_key_of(b->outbound));
    set_text(v->health, b->health);
    set_text(v->release, b->release);
    set_text(v->workers, b->workers);
    set_text(v->schedule, b->schedule);
}
